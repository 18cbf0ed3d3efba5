import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { writeOf } from '@metad/kv-store';
import type { ManagedHost } from '@metad/metad-api/client';
import { expect, onTestFinished, test } from 'vitest';
import { newGatewayKey } from '../../../packages/metad-api/test/support/gateway-node.ts';
import { listening } from '../../../packages/metad-api/test/support/listening.ts';
import { ObservedNode } from '../../../packages/metad-api/test/support/observed-nodes.ts';
import { HEALTHY } from '../../../packages/metad-api/test/support/test-gateway.ts';
import { metadctl, metadctlOk, type Ran } from '../../harness/metadctl.ts';
import { agreeAfter } from '../../harness/terminal.ts';

const uuidOf = (vm: number) => `7c9e6679-7425-40de-944b-${String(vm).padStart(12, '0')}`;
const nicOf = (vm: number) => `52:54:00:00:${String(vm).padStart(4, '0').replace(/^../, '$&:')}@lan`;

/** A node with the profile `base`, and a gateway for the network `lan` whose hypervisor has the VMs in `vms`. */
async function open({ enrolls = true } = {}) {
  const node = new ObservedNode();
  const folder = mkdtempSync(join(tmpdir(), 'metad-enrollment-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const { publicKey, fingerprint } = newGatewayKey();
  await node.write('PUT', '/v1/gateways/hv1', { networks: ['lan'], publicKey });
  const [manage, metadata] = [
    await listening(node.apps.manage.listener),
    await listening(node.apps.metadataListener),
  ];
  metadata.server.prependListener('connection', (socket) => node.apps.admitGateway(socket, fingerprint));
  const argsOf = (line: string) => [...line.split(' '), '--endpoints', `127.0.0.1:${manage.port}`];
  const run = (line: string) => metadctl(...argsOf(line));
  const ok = (line: string) => metadctlOk(...argsOf(line));
  const file = (name: string, content: string | object) => {
    writeFileSync(join(folder, name), typeof content === 'string' ? content : JSON.stringify(content));
    return join(folder, name);
  };
  const send = async (path: string, headers: Record<string, string>, body?: object) => {
    const named = Object.entries(headers).map(([name, value]) => [`x-metad-gateway-${name}`, value]);
    const posted = body && { method: 'POST', body: JSON.stringify(body) };
    const url = `http://127.0.0.1:${metadata.port}${path}`;
    return (await fetch(url, { headers: Object.fromEntries(named), ...posted })).text();
  };
  const hypervisor = { vms: new Set<number>(), problem: '' };
  const hosts = async () => (await node.get<{ hosts: ManagedHost[] }>('/v1/hosts')).hosts;
  /** Returns the name of the host that has the VM's UUID. */
  const boot = async (vm: number, name: string, nic = nicOf(vm)) => {
    hypervisor.vms.add(vm);
    await send('/openstack/latest/meta_data.json', { nic, vm: encodeURIComponent(name), uuid: uuidOf(vm) });
    return (
      (await node.get<{ hosts: ManagedHost[] }>(`/v1/hosts?instance_id=${uuidOf(vm)}`)).hosts[0]?.name ?? ''
    );
  };
  const hostname = (vm: number) =>
    send('/latest/meta-data/local-hostname', { nic: nicOf(vm), uuid: uuidOf(vm) });
  /** Plays the gateway while the command runs. */
  const prune = async (flags = '') => {
    let ran: Ran | undefined;
    await send('/', { query: 'vms', vms: 'a' }, { ...HEALTHY, run: 'r' });
    const running = run(`host prune ${flags}`.trim()).then((result) => (ran = result));
    while (ran === undefined) {
      const { wantsInventory: id } = JSON.parse(await send('/', { query: 'status', vms: 'a' }));
      const inventory = { id, run: 'r', uuids: [...hypervisor.vms].map(uuidOf), problem: hypervisor.problem };
      if (id !== undefined) await send('/', { query: 'inventory' }, inventory);
      node.clock.advance(50);
      await Promise.race([running, sleep(10)]);
    }
    return ran;
  };
  await ok(`profile set base --cloud-init ${file('user-data', '#cloud-config\n{}\n')}`);
  if (enrolls) await ok('network set lan --enroll base');
  const names = async () => (await hosts()).map(({ name }) => name);
  return { node, folder, run, ok, file, boot, hostname, prune, hypervisor, names };
}

test('network set turns enrollment on and off, and the columns appear only when they are used', async () => {
  const { node, ok, run } = await open({ enrolls: false });
  await ok('network set other --hold-unregistered true');
  const plain = await ok('network list');
  expect(plain).not.toMatch(/ENROLL|CHOICES|LIMIT/);
  // This word unsets other settings.
  await ok('profile set none');
  expect(await ok('network set lan --enroll none')).toContain('new VMs boot unconfigured');
  expect(await ok('network set lan --enroll base,none --enroll-choices none --enroll-limit 5')).not.toContain(
    'warning',
  );
  expect(await node.get('/v1/networks/lan')).toMatchObject({
    enroll: ['base', 'none'],
    enrollChoices: ['none'],
    enrollLimit: 5,
  });
  expect(await ok('network list')).toMatch(/ENROLL +CHOICES +LIMIT.*\nlan .* base,none +none +5 /);
  expect(await ok('profile show none')).toContain(
    'The network lan enrolls (automatically registers) VMs with this profile.',
  );
  expect(await run('profile remove none')).toMatchObject({
    code: 4,
    output: expect.stringContaining('the network lan'),
  });
  expect(await run('network set lan --enroll bse')).toMatchObject({
    code: 3,
    output: expect.stringContaining('are base, none'),
  });
  for (const limit of ['0', '10001', '1.5'])
    expect((await run(`network set lan --enroll-limit ${limit}`)).code).toBe(2);
  await ok('network set lan --enroll= --enroll-choices= --enroll-limit default');
  expect((await ok('network list')).split('\n')[0]).toBe(plain.split('\n')[0]);
  expect(await ok('network set lan --enroll=')).toContain('Nothing to change');
});

test('apply creates a profile before the network that names it, and removes it afterwards', async () => {
  const { node, ok, run, file } = await open({ enrolls: false });
  const apply = (state: object, flags = '') => run(`apply ${file('state.json', state)} --yes${flags}`);
  const done = { code: 0, output: expect.not.stringContaining('warning') };
  const lan = { enroll: ['one'], enrollLimit: 7, holdUnregistered: true };
  expect(await apply({ profiles: { one: {} }, networks: { lan } })).toMatchObject(done);
  expect(await node.get('/v1/networks/lan')).toMatchObject(lan);

  const version = node.replica.version();
  expect(await apply({ data: { a: 'b' }, networks: { lan: { enrollChoices: ['typo'] } } })).toMatchObject({
    code: 4,
    output: expect.stringContaining('no profile is called "typo"'),
  });
  expect(await apply({ profiles: { two: {} } }, ' --prune /profiles')).toMatchObject({
    code: 4,
    output: expect.stringContaining('would remove the profile one, which the network lan uses'),
  });
  expect(node.replica.version()).toBe(version);

  const swapped = { profiles: { two: {} }, networks: { lan: { enroll: 'two' } } };
  expect(await apply(swapped, ' --prune /profiles')).toMatchObject(done);
  expect(await ok('profile list -o value')).toBe('two\n');
  expect(await apply({ profiles: { three: {} } }, ' --prune /profiles --prune lan')).toMatchObject(done);
  expect(await ok('profile list -o value')).toBe('three\n');
});

test('lists show and find the name of an enrolled VM, and keep it text', async () => {
  const { ok, boot, file } = await open();
  await ok('host add db 10.0.0.5');
  expect(await ok('host list')).not.toContain('ENROLLED');
  expect(await ok('host list --format csv')).toBe('name,address\ndb,10.0.0.5\n');
  const [web, hostile] = [await boot(1, 'Web 1'), await boot(2, '=a;=b{{c}}\u202e')];
  const table = await ok('host list');
  expect(table).toMatch(RegExp(`ENROLLED VM\\n[^]*^${web} .* Web 1$`, 'm'));
  expect(table).toContain('=a;=b{{c}}\\u{202e}');
  expect(await ok('host list --search WEB -o value')).toBe(`${nicOf(1)}\n`);
  expect(await ok(`host show ${web}`)).toContain(`for the VM "Web 1" in lan, UUID ${uuidOf(1)}`);
  expect(await ok(`host show ${web}`)).toMatch(/host name: +web-1,/);
  expect(await ok('history --tree host')).toContain('the gateway hv1');
  const csv = await ok('host list --format csv');
  expect(csv).toContain(`${hostile},${nicOf(2)},"'=a,=b{{c}}\\u{202e}"`);
  expect(await ok(`apply ${file('hosts.csv', csv)} --prune lan --dry-run`)).toBe('Nothing to change.\n');
  expect(await ok('host list --format ansible')).toContain('metad_enrolled_vm: !unsafe');
});

test('no command selects a host by the name that its VM had at the enrollment', async () => {
  const { node, ok, run, boot } = await open();
  const twins = [await boot(1, 'web'), await boot(2, 'web')].sort();
  await boot(3, 'web-2');
  const version = node.replica.version();
  for (const line of [
    'host show web',
    'host edit web --tenant red',
    'host remove web',
    'host report web',
    'host bind web 10.0.0.5@lan',
    'requests web',
    'explain web',
  ])
    expect(await run(line), line).toMatchObject({
      code: 3,
      output: expect.stringContaining(`a VM with that name is registered as ${twins.join(', ')}\n`),
    });
  expect(node.replica.version()).toBe(version);
  expect(await ok('host add web 10.0.0.5')).toContain('web is a new host, although');
  await ok(`host edit ${twins[0]} --tenant red`);
  await ok(`host bind ${twins[0]} ${nicOf(9)}`);
  expect(await node.get(`/v1/hosts/${twins[0]}`)).toMatchObject({ tenant: 'red', enrolled: { vm: 'web' } });
});

test('export and apply --prune leave enrolled hosts and their data alone, unless the files list them', async () => {
  const { ok, run, boot, folder, file, names } = await open();
  const name = await boot(1, 'web');
  await ok(`put /nodes/${name}/role web`);
  await ok('put /nodes/db/role db');
  const exported = join(folder, 'export');
  expect(await ok(`export ${exported}`)).toContain('omit 1 enrolled host');
  for (const path of [`hosts/${name}.yaml`, `cloud-init/${name}`, `data/nodes/${name}.yaml`])
    expect(existsSync(join(exported, path)), path).toBe(false);
  expect(readFileSync(join(exported, 'data/nodes/db.yaml'), 'utf8')).toBe('role: db\n');
  expect(await ok(`apply ${exported} --prune / --prune /profiles --prune lan --yes`)).toMatch(
    /keeps 1 value .*\n.*keeps 1 enrolled host.*\nNothing else to change.\n$/,
  );

  // Its name only looks like that of an enrolled host.
  await ok('put /nodes/vm-525400000013/role old');
  const other = file('other.json', { data: { nodes: { new: { role: 'new' } } } });
  await ok(`apply ${other} --prune /nodes --yes`);
  expect(JSON.parse(await ok('get /nodes -o json'))).toEqual({
    new: { role: 'new' },
    [name]: { role: 'web' },
  });
  expect(await run(`apply ${other} --prune /profiles --prune lan --yes`)).toMatchObject({
    code: 4,
    output: expect.stringContaining('the profile base, which hosts still use'),
  });
  await ok(`apply ${other} --prune / --prune lan --yes`);
  expect(await names()).toEqual([name]);
  await ok(`apply ${file('listed.json', { hosts: { [name]: { tenant: 'red' } } })} --prune /nodes --yes`);
  expect((await run(`get /nodes/${name}`)).code).toBe(3);
});

test('requests --unknown gives the reason for a reused MAC address, and suggests no host add for it', async () => {
  const { ok, boot } = await open();
  const name = await boot(1, 'old');
  await boot(2, 'new', nicOf(1));
  const output = await ok('requests --unknown');
  expect(output).toMatch(RegExp(`not enrolled: .*${name}.* metadctl host show`));
  expect(output).not.toContain('host add');
});

test('requests --unknown suggests no host add for a NIC whose VM may have a host', async () => {
  const { ok, boot } = await open();
  const [first] = [await boot(1, 'old'), await boot(2, 'new')];
  await boot(2, 'new', nicOf(1));
  await ok(`host release ${first} ${nicOf(1)}`);
  await boot(2, 'new', nicOf(1));
  const output = await ok('requests --unknown');
  expect(output).toContain('metadctl host bind');
  expect(output).toContain('enrolled for another VM');
  expect(output).not.toContain('host add');
});

test('host prune removes the hosts of deleted VMs with their data, in one write that can be undone', async () => {
  const { node, ok, run, boot, prune, hypervisor, names } = await open();
  expect(await prune()).toMatchObject({ code: 0, output: expect.stringContaining('Nothing to change') });
  const [stays, ...gone] = [await boot(1, 'stays'), await boot(2, 'gone\u202e'), await boot(3, 'gone too')];
  for (const name of [stays, gone[0]]) await ok(`put /nodes/${name}/role web`);
  hypervisor.vms = new Set([1]);
  const version = node.replica.version();
  hypervisor.problem = 'no quorum';
  expect(await prune('--yes')).toMatchObject({
    code: 4,
    output: expect.stringContaining("hv1 can't list all VMs"),
  });
  hypervisor.problem = '';
  expect(await prune()).toMatchObject({ code: 2, output: expect.stringContaining('Remove 2 hosts') });
  expect((await prune('--network other --yes')).output).toContain('other has no gateway');
  const { output } = await prune('--dry-run');
  expect(output).toContain(`${gone[0]}  lan      ${uuidOf(2)}  gone\\u{202e}\n`);
  expect(output).toContain(`- /nodes/${gone[0]}/role`);
  expect(node.replica.version()).toBe(version);

  expect((await prune('--yes')).output).toContain(`metadctl undo ${version + 1}.`);
  expect(await names()).toEqual([stays]);
  expect((await run(`get /nodes/${gone[0]}`)).code).toBe(3);
  await ok(`undo ${version + 1} --yes`);
  expect(await names()).toEqual([stays, ...gone].sort());
  expect(JSON.parse(await ok('get /nodes -o json'))).toEqual({
    [`${stays}`]: { role: 'web' },
    [`${gone[0]}`]: { role: 'web' },
  });
});

test('host prune writes nothing if a host or its data change, or its VM returns, while the user thinks', async () => {
  const { node, boot, prune, hypervisor, names } = await open();
  const name = await boot(1, 'web');
  hypervisor.vms.clear();
  for (const [method, path, body] of [
    ['PATCH', `/v1/hosts/${name}`, { tenant: 'red' }],
    ['PUT', `/v1/data/nodes/${name}`, { role: 'web' }],
    ['PUT', `/v1/data/nodes/${name}`, { role: 'db' }],
  ] as const) {
    agreeAfter(async () => void (await node.write(method, path, body)));
    expect(await prune()).toMatchObject({
      code: 4,
      output: expect.stringContaining('somebody else has changed'),
    });
  }

  agreeAfter(async () => void hypervisor.vms.add(1));
  expect(await prune()).toMatchObject({ code: 4, output: expect.stringContaining('its VM has reappeared') });
  expect(await names()).toEqual([name]);
  hypervisor.vms.clear();
  agreeAfter(async () => undefined);
  expect((await prune()).code).toBe(0);
  expect(await names()).toEqual([]);
});

test('host prune goes on if only the data of other hosts change while the user thinks', async () => {
  const { node, boot, prune, hypervisor, names } = await open();
  const [stays] = [await boot(1, 'web'), await boot(2, 'gone')];
  hypervisor.vms.delete(2);
  agreeAfter(async () => void (await node.write('PUT', `/v1/data/nodes/${stays}`, { role: 'web' })));
  expect((await prune()).code).toBe(0);
  expect(await names()).toEqual([stays]);
});

test("a guest keeps its VM's name when its boot files are replaced, unless they set another", async () => {
  const { ok, boot, file, folder, hostname } = await open();
  const name = await boot(1, 'Web 1');
  file('meta-data', 'role: web\n');
  await ok(`host edit ${name} --cloud-init ${folder}`);
  expect(await hostname(1)).toBe('web-1');
  await ok(`host edit ${name} --meta hostname=shop`);
  expect(await hostname(1)).toBe('shop');
  const nameless = await boot(2, '日本');
  expect(await hostname(2)).toBe(nameless);
});

test('host prune removes as many hosts as one write can, and says how many are left', async () => {
  const { node, ok, boot, prune, hypervisor, names } = await open();
  await ok('network set lan --enroll-limit 2000');
  await boot(0, 'first');
  const enrollments = Array.from({ length: 1000 }, (_, at) => {
    const vm = { uuid: uuidOf(at + 1), vm: 'clone', nics: [nicOf(at + 1)], tags: [], files: [] };
    return { type: 'enrollHost', network: 'lan', ...vm } as const;
  });
  node.replica.applyAll(enrollments.map((one) => writeOf([one])));
  hypervisor.vms.clear();
  expect(await prune('--yes')).toMatchObject({
    code: 0,
    output: expect.stringContaining('again for the other 2\n'),
  });
  expect(await names()).toHaveLength(2);
});

test('a mistyped network is no silent success', async () => {
  const { ok, prune } = await open({ enrolls: false });
  expect(await ok('network set lan --enroll base')).not.toContain('no gateway');
  expect(await ok('network set lna --enroll base')).toContain('no gateway serves the network lna');
  expect(await prune('--network lna --yes')).toMatchObject({ code: 4 });
});

test.for(['--tenant red', '--instance-id again-1'])(
  'after host edit %s, a VM with a new MAC address gets no second host',
  async (edit) => {
    const { ok, boot, names } = await open();
    const name = await boot(1, 'web');
    await ok(`host edit ${name} ${edit}`);
    await boot(1, 'web', nicOf(2));
    expect(await names()).toEqual([name]);
    expect(await ok(`host list --search ${uuidOf(1).toUpperCase()}`)).toContain(name);
    const output = await ok('requests --unknown');
    expect(output).toContain(`metadctl host show ${name}`);
    expect(output).not.toContain('host add');
  },
);

test('a VM whose host got another instance id is enrolled again once that host is removed', async () => {
  const { ok, boot } = await open();
  const name = await boot(1, 'web');
  await ok(`host edit ${name} --instance-id again-1`);
  await ok(`host remove ${name}`);
  expect(await boot(1, 'web', nicOf(2))).toMatch(/^vm-/);
});
