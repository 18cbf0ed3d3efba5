import { spawn, spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { MetadClient } from '../../../packages/metad-api/src/client/index.ts';
import { useCluster } from '../../harness/cluster.ts';
import { json, send } from '../../harness/http.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { read } from '../../manual/markdown.ts';
import { skipFor } from '../../runner/skips.ts';

const cluster = useCluster();
const port = (): number => cluster.node(1).ports.metadata;
const plainRead = async () =>
  json(await send({ port: port(), path: '/self', headers: { Accept: 'application/json' } }));

beforeAll(async () => {
  await cluster.form(1);
  await cluster.manage(1, 'PUT', '/v1/data/hosts/fixed', { note: 'x'.repeat(2000) });
  await cluster.manage(1, 'PUT', '/v1/mapping/127.0.0.1', { hosts: '/hosts' });
});

async function patchCount(): Promise<number> {
  const { text } = await cluster.manage(1, 'GET', '/metrics');
  return Number(/^metad_patch_reads_total{result="patch"} (\d+)/m.exec(text)?.[1]);
}

/** Adds a branch, replaces a value with a branch and back, and removes the branch. The copy must follow with patches. */
async function expectToFollow(copy: () => unknown, patches = 4): Promise<void> {
  const isCurrent = async () => isDeepStrictEqual(copy(), await plainRead());
  await waitUntil(isCurrent, 'the first copy');
  const before = await patchCount();
  for (const value of [{ ip: '1', 'a "b"': '2' }, { ip: { v4: '3' } }, { ip: '4' }, undefined]) {
    await cluster.manage(1, value === undefined ? 'DELETE' : 'POST', '/v1/data/hosts/new', value);
    await waitUntil(isCurrent, `a copy with ${JSON.stringify(value)}`);
  }
  expect(await patchCount()).toBeGreaterThanOrEqual(before + patches);
}

const missingTool = ['curl', 'jq'].find((tool) => spawnSync(tool, ['--version']).error);

/** Runs the loop of the manual that requests a URL, on /self. Returns a function that reads a JSON file of the loop. */
function runLoop(url: string, file: string): () => { readonly value?: unknown } {
  const manual = read('docs/api.md') + read('docs/patches.md');
  const script = manual.slice(manual.indexOf(`url='http://127.0.0.1:8080${url}'`)).split('```')[0] ?? '';
  const cwd = cluster.scratch(`loop-${file}`);
  const { pid } = spawn('sh', ['-c', script.replace(':8080', `:${port()}`).replace('/self/node', '/self')], {
    cwd,
    detached: true,
    stdio: 'ignore',
  });
  onTestFinished(() => void (pid !== undefined && process.kill(-pid, 'SIGKILL')));
  const path = join(cwd, file);
  return () => JSON.parse((existsSync(path) && readFileSync(path, 'utf8')) || '{}');
}

const NEEDS_TOOLS = skipFor(missingTool ? `${missingTool} is missing` : null);

test("the manual's script follows /self", NEEDS_TOOLS, async () => {
  const copy = runLoop('/self?patch=true&wait=true', 'copy.json');
  await expectToFollow(() => copy().value);
});

test("the manual's loop without patches follows /self", NEEDS_TOOLS, () =>
  expectToFollow(runLoop('/self/node', 'current.json'), 0),
);

test('a watch of the Node.js client follows /self', async () => {
  const client = new MetadClient({ endpoints: [`http://127.0.0.1:${port()}`] });
  let copy: unknown;
  const watching = (async () => {
    for await (const state of client.watch('/self')) copy = state.found && state.value;
  })();
  await expectToFollow(() => copy).finally(() => client.close());
  await watching;
});
