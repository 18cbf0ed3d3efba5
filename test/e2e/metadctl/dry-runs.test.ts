import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { metadctlOk } from '../../harness/metadctl.ts';
import { waitUntil } from '../../harness/wait-until.ts';

// What metadctl says about guests before a write, on three voters. Each host of red has asked another node, without a token.

const NODES = [1, 2, 3];
const LOCK_OUT = 'network set red --session required';
const REFUSED =
  '3 guests seen in the last 24 hours would be refused: a session token is required, and the request has none';

const cluster = useCluster();

const ok = (line: string): Promise<string> => metadctlOk(...line.split(' '), ...cluster.endpoints(1));

async function statusAt(node: number): Promise<number> {
  const headers = { 'x-metad-network': 'red', 'x-forwarded-for': `10.0.0.${node}` };
  const url = `http://127.0.0.1:${cluster.node(node).ports.metadata}/self?consistency=linearizable`;
  return (await fetch(url, { headers })).status;
}

async function serveAll(): Promise<void> {
  await ok('network set red --proxies 127.0.0.1 --session default');
  for (const node of NODES)
    await waitUntil(async () => (await statusAt(node)) === 200, `a read at node ${node}`);
}

beforeAll(async () => {
  await cluster.form(NODES.length);
  const { data, hosts } = cluster.client([1]);
  await data.merge('/', { roles: { web: { port: '80' } }, tenants: { blue: { pw: 'b' }, red: { pw: 'r' } } });
  for (const node of NODES)
    await hosts.put(`web-${node}`, { addresses: [`10.0.0.${node}@red`], mapping: { role: '/roles/web' } });
  await serveAll();
});

test('the dry run of a lock-out has a reach and warns', async () => {
  const output = await ok(`${LOCK_OUT} --dry-run`);
  expect(output).toContain(`metadctl: warning: ${REFUSED}`);
  expect(output).toMatch(/\nThis change affects 3 hosts\.\n$/);
  expect(await ok('network remove red --dry-run -o json')).toMatch(/"refused": 3,\s+"refusedExact": true/);
  expect(await ok('host release web-2 10.0.0.2@red --dry-run')).toMatch(
    /1 guest .*This change affects 1 host\./s,
  );
  const preview = await cluster.client([2]).dryRun.sessions({ default: 'required' }, { reach: true });
  expect(preview?.reach).toMatchObject({ hosts: 3, refused: 3 });
  expect(await statusAt(2)).toBe(200);
});

test('the dry run of a mapping shows its gains and losses, and warns of a layer without data', async () => {
  const output = await ok('range replace 10.0.8.0/24@blue --path all=/tenants,/tenats --dry-run');
  expect(output).toContain('range 10.0.8.0/24@blue gains 2 values:\n  /tenants/blue/pw\n  /tenants/red/pw\n');
  expect(output).toContain('warning: the mapping target "/tenats" has no data');
  expect(await ok('host edit web-1 --path role=/tenants/red --dry-run')).toContain(
    'host web-1 gains 1 value:\n  /tenants/red/pw\nhost web-1 loses 1 value:\n  /roles/web/port\n',
  );
});

test('the dry run of a removal lists what the address then gets from its range', async () => {
  const { hosts, ranges } = cluster.client([1]);
  await ranges.put('10.9.0.0/24', { mapping: { secrets: '/tenants/red' } });
  await hosts.put('ranged', { addresses: ['10.9.0.1'], mapping: { role: '/roles/web' } });
  for (const command of ['remove ranged', 'release ranged 10.9.0.1'])
    expect(await ok(`host ${command} --dry-run`)).toContain(
      'address 10.9.0.1 gains 1 value:\n  /tenants/red/pw\naddress 10.9.0.1 loses 1 value:\n  /roles/web/port\n',
    );
  await hosts.delete('ranged');
});

test('apply warns of a lock-out, but not of a target that a later write fills', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'dry-runs-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  // So many ranges take two writes, and the data come with the second.
  const ranges = Array.from({ length: 1001 }, (_, n) => [
    `10.${n >> 8}.${n & 255}.0/24@blue`,
    { mapping: { all: ['/later', '/never'] } },
  ]);
  const definition = {
    networks: { red: { session: 'required' } },
    ranges: Object.fromEntries(ranges),
    data: { later: { a: '1' } },
  };
  writeFileSync(join(folder, 'fleet.json'), JSON.stringify(definition));
  const warnings = (await ok(`apply ${folder}/fleet.json --dry-run`)).match(/warning: .*/g);
  expect(warnings).toEqual([
    expect.stringContaining(REFUSED),
    'warning: the mapping target "/never" has no data',
  ]);
});

test('the write itself counts nobody, and refuses the guests that its dry run has named', async () => {
  expect(await ok(LOCK_OUT)).not.toContain('guests');
  for (const node of NODES) expect(await statusAt(node)).toBe(401);
  await serveAll();
});

test('the warning names a member that does not answer', async () => {
  await cluster.stop(3);
  const output = await ok(`${LOCK_OUT} --dry-run`);
  expect(output).toContain('warning: 2 guests seen');
  expect(output).toContain('(2) may be too low: node 3 did not respond');
});
