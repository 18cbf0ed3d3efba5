import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { cloneInto, projectFolder, runIn, userEnvironment } from '../harness/checkout.ts';
import { send } from '../harness/http.ts';
import { releasePorts, reservePorts } from '../harness/ports.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { read } from '../manual/markdown.ts';
import { isLong } from '../runner/effort.ts';
import { ROOT } from '../runner/parts.ts';
import { LONG_ONLY, skipFor } from '../runner/skips.ts';

/** The version with which `npm start` and `npm test` install. */
const [, PNPM = ''] = /pnpm@(\S+)/.exec(read('release/install-dependencies')) ?? [];
const NEEDS_GIT = skipFor(existsSync(join(ROOT, '.git')) ? null : 'not a Git checkout');
const START_LIMIT_MS = 150_000;

describe('pnpm in a fresh clone', { ...NEEDS_GIT, timeout: isLong ? 1_200_000 : 400_000 }, () => {
  const pnpm = `npx --yes pnpm@${PNPM}`;
  let folder: string;

  beforeAll(() => {
    folder = projectFolder();
    return cloneInto(folder);
  });
  afterAll(() => rmSync(folder, { recursive: true }));

  test('installs, and changes no file', async () => {
    await runIn(folder, `${pnpm} install`);
    expect(await runIn(folder, 'git diff; git ls-files --others --exclude-standard')).toBe('');
    expect(await runIn(folder, 'npm run --silent install-all'), 'npm must not install again').toBe('');
  });

  test('starts a node, which stops cleanly at one Ctrl-C', async () => {
    const ports = await reservePorts(3);
    const flags = ['metadata', 'manage', 'cluster'].map((api, i) => `--${api}_port ${ports[i]}`).join(' ');
    const options = { cwd: folder, env: userEnvironment(), detached: true };
    const child = spawn('bash', ['-c', `exec ${pnpm} start --nodes 1 ${flags} 2>&1`], options);
    let [output, isRunning] = ['', true];
    child.stdout.on('data', (text) => (output += text));
    const closed = once(child, 'close').then(() => (isRunning = false));
    // A terminal signals the whole process group.
    const pressCtrlC = async (): Promise<void> => {
      if (isRunning && child.pid !== undefined) process.kill(-child.pid, 'SIGINT');
      await closed;
    };
    onTestFinished(() => pressCtrlC().finally(() => releasePorts(ports)));

    await waitUntil(() => !isRunning || output.includes('Ctrl-C stops'), 'the overview', START_LIMIT_MS);
    expect(isRunning, output).toBe(true);
    expect(await send({ port: ports[0] ?? 0, path: '/self/cluster/release' })).toMatchObject({
      text: '2.4.1',
    });
    await pressCtrlC();
    expect(readFileSync(join(folder, '.metad/node-1.log'), 'utf8')).toContain('"msg":"stopped"');
  });

  test('runs tests', LONG_ONLY, async () => {
    await runIn(folder, `${pnpm} test packages/raft-core/test/quorum.test.ts`);
    expect(await runIn(folder, 'git diff')).toBe('');
  });
});

describe('npm start explains', NEEDS_GIT, () => {
  let folder: string;

  beforeAll(() => {
    folder = projectFolder();
    return cloneInto(folder);
  });
  afterAll(() => rmSync(folder, { recursive: true }));

  test('that it cannot download pnpm', async () => {
    const offline = { npm_config_offline: 'true', npm_config_cache: join(folder, 'empty-cache') };
    await expect(runIn(folder, 'npm start', offline)).rejects.toThrow(
      /^exit code 1\n.*ENOTCACHED.*The dependencies could not be installed/s,
    );
  });

  test('that Node.js is too old', async () => {
    for (const name of ['.pnpm', '.bin']) mkdirSync(join(folder, 'node_modules', name), { recursive: true });
    writeFileSync(join(folder, 'node_modules/.pnpm/lock.yaml'), read('pnpm-lock.yaml'));
    const oldVersion = 'data:text/javascript,Object.defineProperty(process.versions,"node",{value:"26.8.2"})';
    const oldNode = `#!/bin/sh\nexec '${process.execPath}' --import '${oldVersion}' "$@"\n`;
    writeFileSync(join(folder, 'node_modules/.bin/node'), oldNode, { mode: 0o755 });
    await expect(
      runIn(folder, 'sh release/install-dependencies', {
        PATH: `${folder}/node_modules/.bin:${process.env.PATH}`,
      }),
    ).rejects.toThrow('metad needs Node.js 26.9 or later');
  });
});
