/** `watchraft archive` runs an archiver until it gets a signal; `watchraft archive status` describes an archive. */

import { ARCHIVE_USAGE, archiveConfig, type Runtime } from '../../config/index.ts';
import { createLogger } from '../../ops/index.ts';
import { runArchiver } from '../../server/index.ts';
import { EXIT_ERROR, type ProgramIo, runCommand } from '../command.ts';
import { archiveStatus } from './archive-status.ts';

/** `argv` begins after the word `archive`. Resolves to the exit code. */
export function archiveCommand(argv: readonly string[], runtime: Runtime, io: ProgramIo): Promise<number> {
  return runCommand({ name: 'archive', usage: ARCHIVE_USAGE, argv, io }, async () => {
    if (argv[0] === 'status') return await archiveStatus(argv.slice(1), io);
    const config = archiveConfig(argv, runtime, io);
    const logger = createLogger(config.server.log);
    try {
      await runArchiver(config, io, logger);
      return 0;
    } catch (error) {
      logger.fatal('the archiver stops', { error });
      return EXIT_ERROR;
    }
  });
}
