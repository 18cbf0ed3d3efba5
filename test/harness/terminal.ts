import { spawnSync } from 'node:child_process';
import { Interface } from 'node:readline/promises';
import { onTestFinished, vi } from 'vitest';

/** A reason for `skipFor`, or null if `script` can give a command a terminal. */
export const missingScript: string | null =
  spawnSync('script', ['--version']).status === 0 ? null : 'script of util-linux is missing';

/** Plays a user at a terminal, who agrees to the next question after `thinking`. */
export function agreeAfter(thinking: () => Promise<void>): void {
  const streams = [process.stdin, process.stderr].filter(({ isTTY }) => !isTTY);
  for (const stream of streams) stream.isTTY = true;
  const question = vi.spyOn(Interface.prototype, 'question');
  question.mockImplementationOnce(() => thinking().then(() => 'y'));
  onTestFinished(() => {
    for (const stream of streams) stream.isTTY = false;
    question.mockRestore();
  });
}
