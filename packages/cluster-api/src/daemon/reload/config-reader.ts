import { type ConfigOutcome, loadConfig } from '../../config/load-config.ts';
import { PACKAGE_VERSION } from '../../process/program.ts';

// The child process of `readConfig`. It receives the arguments of the node, and sends one response.

export interface ReaderAnswer {
  /**
   * The release of metad that the child process runs. It differs from the node's release if an upgrade has replaced the
   * program's files.
   */
  readonly version: string;
  readonly outcome: ConfigOutcome;
}

process.on('message', (args: readonly string[]) => {
  const answer: ReaderAnswer = { version: PACKAGE_VERSION, outcome: loadConfig(args, process.env) };
  process.send?.(answer);
});
