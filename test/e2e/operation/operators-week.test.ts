import { beforeAll, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { json } from '../../harness/http.ts';
import { metadctlWith } from '../../harness/metadctl.ts';
import { LONG_ONLY } from '../../runner/skips.ts';

// The tasks of an operator's week. Each takes one command, and any node will do.

const cluster = useCluster();
const HOSTS = 10_000;
const DATABASES = 50;

beforeAll(async () => {
  await cluster.form(3);
  const nodes = Array.from({ length: HOSTS }, (_, at) => {
    const name = at < DATABASES ? `db-${at}` : `web-${at}`;
    return [name, { ntp: '10.0.0.8', role: name.slice(0, name.indexOf('-')) }];
  });
  await cluster.client().data.merge('/nodes', Object.fromEntries(nodes), { author: 'import' });
  await cluster.add(4);
  cluster.launch(4, '--standby');
});

/** Returns the output of a command that must succeed. */
async function run(...args: readonly string[]): Promise<string> {
  const endpoints = cluster.ids.map((id) => `127.0.0.1:${cluster.node(id).ports.manage}`).join(',');
  const { code, output } = await metadctlWith({ METADCTL_ENDPOINTS: endpoints }, ...args);
  expect(code, output).toBe(0);
  return output;
}

test('add a host', LONG_ONLY, async () => {
  await run('host', 'add', 'web-77', '10.0.0.77');
  expect(json(await cluster.metadata(1, '/self/node', '10.0.0.77'))).toEqual({
    ntp: '10.0.0.8',
    role: 'web',
  });
});

test('change 50 hosts', LONG_ONLY, async () => {
  await run('put', '/nodes/*/ntp', '10.0.0.10', '--where', 'role=db', '--yes');
  const { data } = cluster.client();
  const changed = (await run('find', '10.0.0.10', '/nodes', '-o', 'value')).trim().split('\n');
  expect(changed).toHaveLength(DATABASES);
  expect(await data.get('/nodes/web-50/ntp')).toMatchObject({ value: '10.0.0.8' });
});

test('find a value', LONG_ONLY, async () => {
  expect(await run('find', 'db-49')).toContain('/nodes/db-49');
});

test('find out who changed a value', LONG_ONLY, async () => {
  await cluster.client().data.merge('/nodes/web-77/ntp', '10.0.0.9', { author: 'ann' });
  expect(await run('history', '/nodes/web-77/ntp', '--limit', '1')).toMatch(
    /^Version \d+ .+ ann \(127\.0\.0\.1\)\n {2}~ \/nodes\/web-77\/ntp {2}10\.0\.0\.8 → 10\.0\.0\.9\n/,
  );
});

test('see what a host sees, and why', LONG_ONLY, async () => {
  expect(await run('explain', 'web-77')).toBe(`web-77 (10.0.0.77)
        PATH                        VALUES  DECIDED BY
sees    /self/node → /nodes/web-77  2       mapping: /self/node → /nodes/web-77
hidden  all other paths                     nothing allows them
`);
});

test('undo a deletion of 20,000 values', LONG_ONLY, async () => {
  const { data } = cluster.client();
  const before = await data.get('/nodes');
  await data.delete('/nodes');
  const [, version = ''] =
    /^Version (\d+) .+\n {2}too many changes to list, all in \/nodes\n/.exec(await run('history')) ?? [];
  await run('undo', version, '--yes');
  expect(await data.get('/nodes')).toMatchObject({ found: true, value: before.found && before.value });
});

test('replace a dead node, and hand over the lead', LONG_ONLY, async () => {
  await cluster.kill9(3);
  expect(await run('member', 'replace', '3', '4', cluster.node(4).addr)).toContain(
    'node 4 has replaced node 3',
  );
  await run('transfer-leader', '4');
  expect(await run('status')).toMatch(/^4 .* leader /m);
});
