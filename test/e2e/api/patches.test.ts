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
import { skipFor } from '../../skips.ts';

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
async function expectToFollow(copy: () => unknown): Promise<void> {
  const isCurrent = async () => isDeepStrictEqual(copy(), await plainRead());
  await waitUntil(isCurrent, 'the first copy');
  const before = await patchCount();
  for (const value of [{ ip: '1', 'a "b"': '2' }, { ip: { v4: '3' } }, { ip: '4' }, undefined]) {
    await cluster.manage(1, value === undefined ? 'DELETE' : 'POST', '/v1/data/hosts/new', value);
    await waitUntil(isCurrent, `a copy with ${JSON.stringify(value)}`);
  }
  expect(await patchCount()).toBeGreaterThanOrEqual(before + 4);
}

const missingTool = ['curl', 'jq'].find((tool) => spawnSync(tool, ['--version']).error);

test(
  "the manual's script follows /self",
  skipFor(missingTool ? `${missingTool} is missing` : null),
  async () => {
    const script =
      /^url='http:\/\/127\.0\.0\.1:8080\/self\?patch.*?^done$/ms.exec(read('docs/api.md'))?.[0] ?? '';
    const cwd = cluster.scratch('script');
    const { pid } = spawn('sh', ['-c', script.replace(':8080', `:${port()}`)], {
      cwd,
      detached: true,
      stdio: 'ignore',
    });
    onTestFinished(() => void (pid !== undefined && process.kill(-pid, 'SIGKILL')));
    const file = join(cwd, 'copy.json');
    await expectToFollow(() => existsSync(file) && JSON.parse(readFileSync(file, 'utf8') || '{}').value);
  },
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
