/** npm run cluster: see options.ts for what it takes. Exits with 0, 1 if something failed, 2 for bad arguments. */

import { exitAfter, parsedOrUsage } from '../process/index.ts';
import { parseOptions, USAGE } from './options.ts';
import { run, sendCommand } from './runner.ts';

const options = parsedOrUsage(() => parseOptions(process.argv.slice(2), process.env['ETCDCTL_USER']), USAGE);
await exitAfter(async () => {
  if (options.command.length > 0) return await sendCommand(options, process.stdout, process.stderr);
  const stop = new AbortController();
  // npm passes Ctrl-C on, so the signal arrives twice. The first one counts.
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => stop.abort());
  return await run(options, process.stdout, stop);
});
