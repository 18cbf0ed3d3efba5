import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';

export const ROOT = join(import.meta.dirname, '../..');
/** `npm run release` writes the packages here. */
export const RELEASE = join(ROOT, 'dist/release');

/** Runs a script with Bash, and returns its output. Rejects with all output at the first command that fails. */
export async function sh(script: string, ...args: readonly string[]): Promise<string> {
  const ended = promisify(execFile)('bash', ['-eo', 'pipefail', '-c', script, 'bash', ...args], {
    maxBuffer: 2 ** 26,
  });
  const { stdout } = await ended.catch(({ code, stdout, stderr }) => {
    throw new Error(`exit code ${code}\n${args.at(-1) ?? script}\n${stdout}${stderr}`);
  });
  return stdout;
}
