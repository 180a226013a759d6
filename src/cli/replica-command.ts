/** `watchraft replica`: reads its flags and runs a replica until it gets a signal. */

import type { Runtime } from '../config/index.ts';
import { ConfigError, REPLICA_USAGE, type ReplicaConfig, replicaConfig } from '../config/index.ts';
import { createLogger } from '../ops/index.ts';
import { startReplica } from '../server/index.ts';
import type { ProgramIo } from './program-io.ts';

const EXIT_ERROR = 1;
const EXIT_BAD_FLAGS = 2;

/** `argv` begins after the word `replica`. Resolves to the exit code. */
export async function replicaCommand(argv: readonly string[], runtime: Runtime, io: ProgramIo): Promise<number> {
  if (argv.some((word) => /^--?h(?:elp)?$/.test(word))) {
    io.out(REPLICA_USAGE);
    return 0;
  }
  let config: ReplicaConfig;
  try {
    config = replicaConfig(argv, runtime, io);
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    io.err(`Error: ${error.message}. See 'watchraft replica --help'.\n`);
    return EXIT_BAD_FLAGS;
  }
  const logger = createLogger(config.server.log);
  for (const { level, message, fields } of config.notes) logger[level](message, fields);
  try {
    await startReplica(config, logger);
    return 0;
  } catch (error) {
    logger.fatal('the replica stops', { error });
    return EXIT_ERROR;
  }
}
