import { execFile } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { delimiter } from 'node:path';
import { promisify } from 'node:util';
import { ROOT } from '../runner/parts.ts';
import { testEnvironment } from './script-process.ts';

/** A folder outside the checkout. It is not in TMPDIR, because /dev/shm often forbids running programs. */
export function projectFolder(): string {
  return mkdtempSync('/var/tmp/metad-project-');
}

/** The environment of a user's shell, without the variables of `npm run`, of CI and of the checkout's tools. */
export function userEnvironment(more: NodeJS.ProcessEnv = {}): NodeJS.ProcessEnv {
  const added =
    /^(npm_(?!config_)|npm_config_(local_prefix|user_agent)$|TEST_|CI$|TMPDIR$|NODE_COMPILE_CACHE)/;
  // A registry mirror may need these certificates.
  const { NODE_EXTRA_CA_CERTS } = process.env;
  const own = Object.entries(testEnvironment({ NODE_EXTRA_CA_CERTS })).filter(([name]) => !added.test(name));
  const path = process.env.PATH?.split(delimiter).filter((folder) => !folder.endsWith('node_modules/.bin'));
  return { ...Object.fromEntries(own), PATH: path?.join(delimiter), ...more };
}

/** Runs a shell script as a user would, and returns its output. Rejects with all output if a command fails. */
export async function runIn(cwd: string, script: string, env: NodeJS.ProcessEnv = {}): Promise<string> {
  const ended = promisify(execFile)('bash', ['-eo', 'pipefail', '-c', script], {
    cwd,
    env: userEnvironment(env),
  });
  const { stdout } = await ended.catch(({ code, stdout, stderr }) => {
    throw new Error(`exit code ${code}\n${script}\n${stdout}${stderr}`);
  });
  return stdout;
}

/** Clones the repository into the empty `folder`, and stages the uncommitted changes of tracked files there. */
export async function cloneInto(folder: string): Promise<void> {
  const changes = 'git -C "$SOURCE" diff --binary HEAD | git apply --index --allow-empty';
  await runIn(folder, `git clone --quiet --shared "$SOURCE" .; ${changes}`, { SOURCE: ROOT });
}
