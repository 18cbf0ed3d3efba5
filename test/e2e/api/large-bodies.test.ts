import { beforeAll, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { send } from '../../harness/http.ts';

const cluster = useCluster();
beforeAll(() => cluster.form(1));

const keys = (count: number) => Array.from({ length: count }, (_, i) => `"${i.toString(36)}":1`).join();
const post = (port: 'manage' | 'cluster', path: string, body: string) =>
  send({ port: cluster.node(1).ports[port], method: 'POST', path, body });

// These bodies lack their end, so a node that parsed them first would answer 400.
test.for([
  ['manage', '/v1/data', () => `{${keys(800_000)}`],
  ['manage', '/v1/mapping', () => `[${`{${keys(1000)}},`.repeat(300)}`],
  ['manage', '/v1/rule', () => `[${'{},'.repeat(300_000)}`],
  ['manage', '/v1/batch', () => `[${'[[[[[[[[[[1]]]]]]]]]],'.repeat(80_000)}`],
  ['manage', '/v1/undo', () => `{${keys(6000)}`],
  ['manage', '/v1/cluster/moved', () => `{${keys(6000)}`],
  ['cluster', '/write', () => `{${keys(6000)}`],
  ['cluster', '/read', () => `{${keys(6000)}`],
  ['cluster', '/change-membership', () => `{${keys(6000)}`],
] as const)('%s %s refuses too many parts before it parses them', async ([port, path, body]) => {
  expect((await post(port, path, body())).status).toBe(413);
});

test('a write that repeats a long path is refused before its last key is looked at', async () => {
  const reply = await post('manage', '/v1/data/a', `{"${'p'.repeat(2000)}":{${keys(20_000)}},"../out":1}`);
  expect([reply.status, reply.text]).toEqual([413, expect.stringContaining('with its full paths')]);
});

test('an error quotes only the start of a long name', async () => {
  const { status, text } = await post('manage', '/v1/undo', `{"version":1,"${'k'.repeat(1_000_000)}":1}`);
  expect(status).toBe(400);
  expect(text.length).toBeLessThan(5000);
});
