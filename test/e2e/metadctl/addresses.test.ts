import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ManagedHost, MetadManageClient } from '@metad/metad-api/client';
import { beforeAll, expect, test } from 'vitest';
import { runCommandLine } from '../../../integrations/metadctl/src/command-line.ts';
import { useCluster } from '../../harness/cluster.ts';
import { EventStreamClient } from '../../harness/event-stream.ts';
import { send } from '../../harness/http.ts';
import { metadctl, type Ran } from '../../harness/metadctl.ts';
import { waitUntil } from '../../harness/wait-until.ts';

// Hosts have several addresses, several operators, and successors.

const TOKEN = '0f8fad5bd9cb469fa16570867728950e';
const cluster = useCluster();
let manage: MetadManageClient;
let adminFile = '';
let seed = '';

beforeAll(async () => {
  await cluster.form(1, '--manage_token', TOKEN);
  manage = cluster.client([1], { token: TOKEN });
  adminFile = tokenFile(TOKEN);
  seed = cluster.scratch('seed');
  writeFileSync(join(seed, 'user-data'), 'boot');
  const nodes = ['web', 'split', 'old', 'new'].map((name) => [name, { name, key: `key of ${name}` }]);
  await manage.data.merge('/nodes', Object.fromEntries(nodes));
});

function tokenFile(token: string): string {
  const file = join(cluster.scratch('token'), 'token');
  writeFileSync(file, token, { mode: 0o600 });
  return file;
}

function run(line: string, token = adminFile): Promise<Ran> {
  return metadctl(...line.split(' '), ...cluster.endpoints(1), '--token_file', token);
}

async function must(line: string, token?: string): Promise<string> {
  const { code, output } = await run(line, token);
  expect(code, `${line}: ${output}`).toBe(0);
  return output;
}

/** The text of a response, or its status. */
async function read(address: string, path: string, headers = {}): Promise<string | number> {
  const { status, text } = await cluster.metadata(1, path, address, { Accept: '*/*', ...headers });
  return status === 200 ? text : status;
}

async function stored(name: string): Promise<ManagedHost | null> {
  const state = await manage.hosts.get(name);
  return state.found ? state.value : null;
}

test('a further address gets the rules and the boot files, and later edits reach all addresses', async () => {
  await must(`host add web 10.0.0.1 --cloud-init ${seed} --forbid /nodes/web/key`);
  await must('host add web FD00:0::1 10.0.0.1@red');
  expect(await read('fd00::1', '/self/node/key')).toBe(404);
  expect(await read('fd00::1', '/self/node/name')).toBe('web');
  expect(await must('get /latest/user-data --as fd00::1')).toBe('boot\n');

  await must('host edit web --forbid /nodes/web/name --tenant shop');
  expect(await read('fd00::1', '/self/node/name')).toBe(404);
  const host = await stored('web');
  expect(host).toMatchObject({ addresses: ['10.0.0.1', 'fd00::1', '10.0.0.1@red'], tenant: 'shop' });
  expect(host?.differs).toEqual({});
  expect(await must(`host show ${host?.id} -o value`)).toBe('10.0.0.1\nfd00::1\n10.0.0.1@red\n');
  expect(await run('host remove fd00::1 --data')).toMatchObject({ code: 4 });
  await must('host remove fd00::1');
  expect(await stored('web')).toMatchObject({ id: host?.id, addresses: ['10.0.0.1', '10.0.0.1@red'] });
});

test('addresses that differ keep their own rules, until the operator makes them equal', async () => {
  await manage.hosts.put('split', { addresses: ['10.0.1.1', '10.0.1.2'] });
  expect(await must('host edit 10.0.1.2 --forbid /nodes/split/key')).toContain(
    'addresses of split have different mappings or rules',
  );
  await must('host edit split --path name=/nodes/web/name --expose');
  expect(await read('10.0.1.1', '/self/node/key')).toBe('key of split');
  expect(await read('10.0.1.2', '/self/node/key')).toBe(404);
  expect(await read('10.0.1.2', '/self/name')).toBe('web');
  expect(await must('host show split')).toContain('The addresses have different mappings or rules.');
  await must('host edit split --like 10.0.1.2');
  expect(await read('10.0.1.1', '/self/node/key')).toBe(404);
});

test('parallel edits all succeed, and lose no rule', async () => {
  await manage.hosts.put('busy', { addresses: ['10.0.2.1', '10.0.2.2'] });
  await manage.mapping.merge('/10.0.2.3', { node: '/busy' });
  const paths = ['/a', '/b', '/c', '/d'];
  const quietly = { print: () => undefined, interruption: () => new AbortController().signal };
  const edit = (host: string, path: string) =>
    runCommandLine(
      ['host', 'edit', host, '--forbid', path, ...cluster.endpoints(1), '--token_file', adminFile],
      quietly,
    );
  const codes = await Promise.all(
    ['busy', '10.0.2.3'].flatMap((host) => paths.map((path) => edit(host, path))),
  );
  expect(new Set(codes)).toEqual(new Set([0]));
  const { rules } = await manage.rules.get({ hosts: ['10.0.2.1', '10.0.2.2', '10.0.2.3'] });
  const forbidden = Object.values(rules).map((list) => list.filter(({ mode }) => mode === 0));
  expect(forbidden.map((list) => list.map(({ path }) => path).sort())).toEqual([paths, paths, paths]);
});

test('streams, session tokens and the session mode of a host do not pass to its successor', async () => {
  await must('host add old 10.0.3.1 --session reported');
  const stream = await EventStreamClient.open(cluster, {
    node: 1,
    path: '/self/node/key',
    client: '10.0.3.1',
  });
  await stream.shows('key of old');
  const { text: token } = await send({
    port: cluster.node(1).ports.metadata,
    method: 'PUT',
    path: '/latest/api/token',
    headers: { 'X-Forwarded-For': '10.0.3.1', 'X-Metad-Token-TTL-Seconds': 600 },
  });
  expect(await read('10.0.3.1', '/self/node/key', { 'X-Metad-Token': token })).toBe('key of old');

  await must('host remove old');
  await must('host add new 10.0.3.1 --session required');
  await waitUntil(() => stream.ended !== null, 'the end of the stream');
  expect(JSON.stringify(stream.events)).not.toContain('key of new');
  expect(await read('10.0.3.1', '/self/node/key', { 'X-Metad-Token': token })).toBe(401);

  await must('host edit new --address 10.0.3.2');
  expect(await read('10.0.3.2', '/self')).toBe(401);
  expect(await read('10.0.3.1', '/self')).toBe(404);
  expect(await must('host add old 10.0.3.2 --take-over')).toMatch(/^~ host of 10\.0\.3\.2 +new → old$/m);
  expect(await read('10.0.3.2', '/self/node/key')).toBe('key of old');
  expect(await stored('new')).toMatchObject({ addresses: [] });
});

test('a host of release 0.2.0 keeps its instance id, and its next life gets a new one', async () => {
  const branch = { 'meta-data': { 'instance-id': 'vm' }, 'user-data': 'earlier' };
  await manage.data.merge('/nodes/vm/cloud-init', branch);
  await manage.mapping.merge('/10.0.4.1', { node: '/nodes/vm', 'cloud-init': '/nodes/vm/cloud-init' });
  await must(`host edit vm --address 10.0.4.2 --cloud-init ${seed}`);
  expect(await read('10.0.4.2', '/latest/meta-data/instance-id')).toBe('vm');
  expect(await read('10.0.4.2', '/latest/user-data')).toBe('boot');
  expect(await read('10.0.4.2', '/self/node/cloud-init')).toBe(404);

  await must('host remove vm');
  await must(`host add vm 10.0.4.2 --cloud-init ${seed}`);
  expect(await read('10.0.4.2', '/latest/meta-data/instance-id')).toMatch(/^i-[0-9a-f]{17}$/);
});

test('a pattern that hides nothing is refused, and a range is not an address', async () => {
  await manage.hosts.put('star', { addresses: ['10.0.5.1'] });
  const before = await stored('star');
  expect(await run('host edit star --forbid /nodes/star/si*')).toMatchObject({
    code: 1,
    output: expect.stringContaining('the path "/nodes/star/si*" has a literal "*"'),
  });
  expect(await stored('star')).toEqual(before);
  expect(await run('host add all 10.0.5.0/24')).toMatchObject({
    code: 2,
    output: expect.stringContaining('use metadctl range replace'),
  });
});

test('a DHCP hook binds and releases with the scope "addresses" alone', async () => {
  const { token = '' } = await manage.credentials.make('dhcp', { scopes: { addresses: ['blue'] } });
  const hook = tokenFile(token);
  await must('host add guest --network blue');
  await manage.hosts.put('other', { addresses: ['10.0.6.2@blue'] });
  await must('host bind guest 10.0.6.1@blue', hook);
  expect(await stored('guest')).toMatchObject({
    addresses: ['10.0.6.1@blue'],
    rules: null,
  });
  const refusals = ['guest 10.0.6.2@blue', 'guest 10.0.6.2@blue --take-over', 'star 10.0.6.3@blue'];
  const refused: Ran[] = [];
  for (const words of refusals) refused.push(await run(`host bind ${words}`, hook));
  expect(refused.map(({ code }) => code)).toEqual([4, 1, 3]);
  await must('host release guest 10.0.6.1@blue', hook);
  expect(await stored('guest')).toMatchObject({ addresses: [] });
});

test('network set changes only the settings that it names', async () => {
  await manage.networks.put('green', { proxies: ['10.0.9.2'], maxLag: 5 });
  await must('network set green --max-lag none --neutron true');
  expect(await manage.networks.get('green')).toMatchObject({
    value: { proxies: ['10.0.9.2'], maxLag: null, neutron: true },
  });
  expect(await run('network set green --session required')).toMatchObject({ code: 4 });
});

async function proxiesOf(network: string) {
  const state = await manage.networks.get(network);
  return state.found ? [...(state.value.proxies ?? [])].sort() : null;
}

test('hypervisors add and take off their own proxies at once, and lose none', async () => {
  const each = (flag: string, numbers: number[]) =>
    numbers.map((number) => must(`network set shared ${flag} 10.0.9.${number}`));
  await Promise.all([...each('--add_proxies', [1, 2, 3, 4, 5]), must('network set shared --max_lag 7')]);
  await Promise.all([...each('--remove-proxies', [1, 3, 5]), ...each('--add-proxies', [6, 7])]);
  expect(await proxiesOf('shared')).toEqual(['10.0.9.2', '10.0.9.4', '10.0.9.6', '10.0.9.7']);
  expect(await manage.networks.get('shared')).toMatchObject({ value: { maxLag: 7 } });
});

test('a proxy speaks for a network from when it is added until it is taken off, and again after an undo', async () => {
  await must('host add proxied 10.0.8.1@gated');
  const ask = () => read('10.0.8.1', '/self/node/name', { 'X-Metad-Network': 'gated' });
  await manage.data.merge('/nodes/proxied', { name: 'proxied' });
  expect(await ask()).toBe(404);
  await must('network set gated --add_proxies 10.0.9.2,127.0.0.1');
  expect(await ask()).toBe('proxied');
  const output = await must('network set gated --remove_proxies ::ffff:127.0.0.1');
  expect(await ask()).toBe(404);
  await must(`undo ${/undo (\d+)/.exec(output)?.[1]} --yes --expose`);
  expect(await ask()).toBe('proxied');
});

test.each([
  ['--add_proxies 10.0.9.2/32 --add_proxies FD00:0::2', 0, 'Nothing to change'],
  ['--remove_proxies 10.0.9.3', 0, 'Nothing to change'],
  ['--remove_proxies 10.0.10.3', 4, 'overlaps the proxy 10.0.10.0/28'],
  ['--remove_proxies 10.0.9.0/24', 4, 'overlaps the proxy 10.0.9.2'],
  ['--remove_proxies 10.0.9.2 --add_proxies 10.0.9.2', 2, 'both added and removed'],
  ['--remove_proxies 10.0.9.2,hv1', 2, '"hv1" is not an IP address'],
  ['--remove_proxies ,', 2, 'is not an IP address'],
  ['--add_proxies 10.0.9.3 --proxies 10.0.9.4', 2, 'cannot be used with'],
  ['--add_proxies 0.0.0.0/0', 1, 'would trust every address'],
  [`--add_proxies ${Array.from({ length: 30 }, (_, i) => `10.0.11.${i}`)}`, 1, 'at most 32'],
])('network set %s leaves the proxies as they are', async (flags, code, message) => {
  const proxies = ['10.0.10.0/28', '10.0.9.2', 'fd00::2'];
  await manage.networks.put('steady', { proxies });
  expect(await run(`network set steady ${flags}`)).toMatchObject({
    code,
    output: expect.stringContaining(message),
  });
  expect(await proxiesOf('steady')).toEqual(proxies);
});

test('a range of proxies is replaced by a part of it in one write', async () => {
  await manage.networks.put('narrowed', { proxies: ['10.0.10.0/28', '10.0.9.2'] });
  await must('network set narrowed --remove_proxies 10.0.10.0/28 --add_proxies 10.0.10.0/29');
  expect(await proxiesOf('narrowed')).toEqual(['10.0.10.0/29', '10.0.9.2']);
});

test('the differences show the changed part of a long list, and a network that stays is not among them', async () => {
  const proxies = Array.from({ length: 30 }, (_, i) => `10.0.12.${i + 10}`);
  await manage.networks.put('long', { proxies });
  expect(await must('network set long --add_proxies 10.0.13.1')).toContain(
    '….0.12.38, 10.0.12.39 → ….0.12.38, 10.0.12.39, 10.0.13.1\n',
  );
  expect(await must('network set long --remove_proxies 10.0.12.25')).toMatch(/ …[^→]*10\.0\.12\.25.* → …/);
  await manage.networks.put('long', { proxies: ['10.0.13.1'] });
  expect(await must('network set long --remove_proxies 10.0.13.1')).toMatch(/^- proxies of .*\nDone/);
});

test('taking a proxy off a network without settings creates none', async () => {
  expect(await must('network set unset --remove_proxies 10.0.9.2')).toContain('Nothing to change');
  expect(await proxiesOf('unset')).toBeNull();
});

test('a guest reports its boot, and known-hosts has only its key under the names that the operator chose', async () => {
  await manage.hosts.put('booting', { addresses: ['10.0.7.1', '10.0.7.2@red'], instanceId: 'i-7' });
  await manage.networks.put('default', { reports: true });
  const post = (path: string, body: string) =>
    send({
      port: cluster.node(1).ports.metadata,
      method: 'POST',
      path,
      headers: { 'X-Forwarded-For': '10.0.7.1' },
      body,
    });
  const key = 'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAA';
  const form = new URLSearchParams({
    instance_id: 'i-7',
    hostname: 'bank\n*',
    pub_key_ed25519: `${key} a\n* ${key}`,
  });
  const waiting = must('host wait booting');
  expect((await post('/phone-home', String(form))).status).toBe(200);
  expect(await waiting).toMatch(/^ +hostname: +bank\\n\*$/m);
  expect(await must('host known-hosts')).toBe(`booting,10.0.7.1 ${key}\n`);
  expect(await must('host known-hosts booting --network red')).toBe(`booting,10.0.7.2 ${key}\n`);

  expect(await run('host wait booting --password --timeout 1s')).toMatchObject({ code: 1 });
  await post('/openstack/latest/password', 'b25l');
  expect(await must('host password booting')).toBe('b25l\n');
  await must('host reset-report booting');
  expect(await manage.reports.get('booting')).toMatchObject({ value: { boot: null, password: null } });
});
