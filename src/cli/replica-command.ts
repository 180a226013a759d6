/** `watchraft replica`: reads its flags and runs a replica until it gets a signal. */

import { REPLICA_USAGE, type Runtime, replicaConfig } from '../config/index.ts';
import { createLogger } from '../ops/index.ts';
import { startReplica } from '../server/index.ts';
import { EXIT_ERROR, type ProgramIo, runCommand } from './command.ts';

/** `argv` begins after the word `replica`. Resolves to the exit code. */
export function replicaCommand(argv: readonly string[], runtime: Runtime, io: ProgramIo): Promise<number> {
  return runCommand({ name: 'replica', usage: REPLICA_USAGE, argv, io }, async () => {
    const config = replicaConfig(argv, runtime, io);
    const logger = createLogger(config.server.log);
    for (const { level, message, fields } of config.notes) logger[level](message, fields);
    try {
      await startReplica(config, logger);
      return 0;
    } catch (error) {
      logger.fatal('the replica stops', { error });
      return EXIT_ERROR;
    }
  });
}
