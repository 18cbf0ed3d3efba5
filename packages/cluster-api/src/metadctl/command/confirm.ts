import { createInterface } from 'node:readline/promises';
import { CommandError, EXIT } from './command-error.ts';

/** Asks the user to agree. Without a terminal there is nobody to ask, so the command fails and names `--yes`. */
export async function confirm(question: string, signal: AbortSignal): Promise<void> {
  if (!process.stdin.isTTY || !process.stderr.isTTY) {
    throw new CommandError(
      `no terminal to ask "${question}"; check it with --dry-run, then pass --yes`,
      EXIT.usage,
    );
  }
  await ask(`${question} [y/N] `, signal);
}

/** Whether somebody may be watching. A script that takes the output, or has no terminal, is not asked. */
export function isAtTerminal(): boolean {
  return [process.stdin, process.stdout, process.stderr].every(({ isTTY }) => isTTY);
}

/** For a command that never needed `--yes`. A script may have a terminal too, so the command goes on if nobody answers. */
export async function offerToStop(question: string, signal: AbortSignal, seconds = 60): Promise<void> {
  const timeout = AbortSignal.timeout(seconds * 1000);
  process.stderr.write(`Without an answer in ${seconds} seconds, the change is made.\n`);
  try {
    await ask(`${question} [y/N] `, AbortSignal.any([signal, timeout]));
  } catch (error) {
    if (signal.aborted || !timeout.aborted) throw error;
  }
}

async function ask(prompt: string, signal: AbortSignal): Promise<void> {
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  try {
    const answer = await terminal.question(prompt, { signal }).catch((error: unknown) => {
      if (signal.aborted) throw error;
      return ''; // Ctrl-D or Ctrl-C
    });
    if (!/^y(es)?$/i.test(answer.trim())) throw new CommandError('nothing was changed');
  } finally {
    terminal.close();
  }
}
