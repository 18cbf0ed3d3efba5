import { createInterface } from 'node:readline/promises';
import { CommandError, usageError } from './command-error.ts';

export function hasTerminal(): boolean {
  return process.stdin.isTTY && process.stderr.isTTY;
}

/**
 * Asks the user for confirmation. Without a terminal there is nobody to ask, so the command fails and suggests `--yes`.
 */
export async function confirm(question: string, signal: AbortSignal): Promise<void> {
  if (!hasTerminal()) {
    throw usageError(
      `no terminal to ask "${question}"; review the changes with --dry-run, then pass --yes to confirm them`,
    );
  }
  using terminal = createInterface({ input: process.stdin, output: process.stderr });
  const answer = await terminal.question(`${question} [y/N] `, { signal }).catch((error: unknown) => {
    if (signal.aborted) throw error;
    return ''; // Ctrl-D or Ctrl-C
  });
  if (!/^y(es)?$/i.test(answer.trim())) throw new CommandError('nothing was changed');
}
