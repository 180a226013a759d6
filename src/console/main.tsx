/**
 * The console: a page that shows a cluster through the member that serves it. It knows the protocol only.
 *
 *     api/      calls to the member                text/     bytes, numbers and differences as people read them
 *     parts/    tables, charts, notices           views/    one for each page
 */

import { render } from 'preact';
import { App } from './app.tsx';

const container = document.getElementById('console');
if (container !== null) render(<App />, container);
