/** `watchraft` without a command: reads the configuration, opens the log, and runs a member until it stops. */

import type { Logger } from '../base/index.ts';
import { type Note, parse, type Runtime } from '../config/index.ts';
import { createLogger } from '../ops/index.ts';
import { startFields, startServer, welcome } from '../server/index.ts';
import type { ProgramIo } from './command.ts';

/** Resolves to the exit code. */
export async function memberCommand(argv: readonly string[], runtime: Runtime, io: ProgramIo): Promise<number> {
  const parsed = parse(argv, io.environment, io.readFile, runtime);
  if (parsed.kind === 'exit') {
    if (parsed.stderr !== '') io.err(parsed.stderr);
    if (parsed.stdout !== '') io.out(parsed.stdout);
    write(parsed.notes, defaultLogger());
    return parsed.code;
  }
  let logger: Logger;
  try {
    logger = createLogger(parsed.config.log);
  } catch (error) {
    defaultLogger().error('cannot open the log', { error });
    return 1;
  }
  logger.info('starting the server', startFields(parsed.config, runtime));
  write(parsed.notes, logger);
  try {
    await startServer(parsed.config, logger, io.environment, () => {
      if (process.stdout.isTTY) process.stdout.write(welcome(parsed.config));
    });
    return 0;
  } catch (error) {
    logger.fatal('the server stops', { error });
    return 1;
  }
}

const defaultLogger = (): Logger => createLogger({ level: 'info', format: 'json', outputs: ['default'] });

function write(notes: readonly Note[], logger: Logger): void {
  for (const { level, message, fields } of notes) logger[level](message, fields);
}
