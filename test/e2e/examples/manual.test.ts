import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { beforeAll, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { send } from '../../harness/http.ts';

// Runs the examples in the reference pages.

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
const cluster = useCluster();

beforeAll(() => cluster.form(1));

function read(path: string): string {
  return readFileSync(join(ROOT, path), 'utf8');
}

function codeBlock(page: string, language: string): string {
  const code = new RegExp(`^\`\`\`${language}\n(.*?)^\`\`\``, 'ms').exec(read(page))?.[1];
  if (code === undefined) throw new Error(`${page} has no ${language} block`);
  return code;
}

async function outputOfNode(...args: string[]): Promise<string> {
  return (await promisify(execFile)(process.execPath, args, { cwd: ROOT })).stdout;
}

test('the README of examples/raft-core shows its output and its loop', async () => {
  const output = codeBlock('examples/raft-core/README.md', 'console').replace(/^\$.*\n/, '');
  expect(await outputOfNode('examples/raft-core/main.ts')).toBe(output);
  const loop = codeBlock('examples/raft-core/README.md', 'ts').replace(/^ +/gm, '');
  expect(read('examples/raft-core/counter-node.ts').replace(/^ +/gm, '')).toContain(loop);
});

test.for(['docs/client.md', 'release/client/README.md'])('%s reads its own write', async (page) => {
  const { manage, metadata } = cluster.node(1).ports;
  await cluster.client().mapping.merge('/127.0.0.1', { cluster: '/clusters/shop' });
  const program = codeBlock(page, 'js')
    .replace('metad-client', '@metad/metad-api/client')
    .replace(':9611', `:${manage}`)
    .replace(':8080', `:${metadata}`);
  expect(await outputOfNode('--input-type=module', '--eval', program)).toBe('3.0.0\n');
});

test('a node changes a list as docs/api.md says', async () => {
  const [, section = ''] = read('docs/api.md').split(/\n### Change a list\n(.*?)\n##/s);
  const rows = [...section.matchAll(/^\| `(.+?)` +\| `(.+?)` +\|/gm)];
  expect(rows).not.toEqual([]);
  for (const [, body, stored] of rows) {
    await cluster.manage(1, 'POST', '/v1/data/keys', ['ann', 'bob', 'eve']);
    await send({ port: cluster.node(1).ports.manage, method: 'PUT', path: '/v1/data/keys', body });
    expect((await cluster.manage(1, 'GET', '/v1/data/keys')).text).toBe(stored);
  }
});

test('a node converts JSON values as docs/api.md says', async () => {
  const [, section = ''] = read('docs/api.md').split(/\n## Lists and other JSON values\n(.*?)\n##/s);
  const rows = [...section.matchAll(/^\| `(.+?)` +\| `(.+?)`/gm)];
  expect(rows).not.toEqual([]);
  for (const [, body, stored] of rows) {
    await send({ port: cluster.node(1).ports.manage, method: 'POST', path: '/v1/data/list', body });
    expect((await cluster.manage(1, 'GET', '/v1/data/list')).text).toBe(stored);
  }
});
