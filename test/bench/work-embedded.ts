/** Servers inside of a program, as tests start them: from the call of startServer to the first response to a put. */

import { connect } from '../../src/client/index.ts';
import { startServer } from '../../src/embedded/index.ts';
import { less } from './sample.ts';
import type { Work } from './work.ts';

export const embedded: Work = {
  name: 'embedded',
  title: 'A server inside of a program',
  onlySide: 'ours',
  async run({ isQuick }) {
    const starts: number[] = [];
    const stops: number[] = [];
    for (let i = 0; i < (isQuick ? 2 : 20); i++) {
      const begun = performance.now();
      const server = await startServer();
      const client = connect(server);
      await client.put('a', 'b');
      starts.push(performance.now() - begun);
      client.close();
      const ending = performance.now();
      await server.close();
      stops.push(performance.now() - ending);
    }
    const median = (times: readonly number[]): number => times.toSorted((a, b) => a - b)[times.length >> 1] ?? 0;
    return [
      less('server inside of a program: start and first put, p50', 'ms', median(starts)),
      less('server inside of a program: longest of these', 'ms', Math.max(...starts)),
      less('server inside of a program: close, p50', 'ms', median(stops)),
    ];
  },
};
