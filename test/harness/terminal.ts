import { spawnSync } from 'node:child_process';

/** A reason for `skipFor`, or null if `script` can give a command a terminal. */
export const missingScript: string | null =
  spawnSync('script', ['--version']).status === 0 ? null : 'script of util-linux is missing';
