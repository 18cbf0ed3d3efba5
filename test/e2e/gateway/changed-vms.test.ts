import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { metadctl } from '../../harness/metadctl.ts';
import { commandsIn, LEARNER, nicOf, TwoTenants, type Vm } from './two-tenants.ts';

const cluster = useCluster();
const site = new TwoTenants(cluster);
const ok = (line: string) => site.ok(line);
const KEY = `ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI${'A'.repeat(43)}`;
let setUp = '';

async function enrolled(more: Partial<Vm> = {}): Promise<[Vm, host: string]> {
  const vm = site.create(more);
  return [vm, await site.boot(vm)];
}

function file(name: string, content: string): string {
  const path = join(cluster.scratch(`file-${site.fresh().id}`), name);
  writeFileSync(path, content);
  return path;
}

beforeAll(async () => {
  setUp = await site.open();
  return () => site.hangUp();
});

test("a tenant's profile in its own network gets no warning, and the hosts get the tenant", async () => {
  expect(setUp).not.toContain('warning');
  const [, host] = await enrolled();
  expect(await ok(`host show ${host}`)).toMatch(/condition: +running.*tenant: +red/s);
  expect(await ok('network set red1 --tenant none --enroll web --dry-run')).toMatch(
    /none.*keep their tenant/s,
  );
  await cluster.manage(1, 'PUT', '/v1/networks/red1', { reports: true });
  expect(await ok('network show red1')).toMatch(/TENANT.*web +red/s);
});

test('a VM that has stopped on a hypervisor without its first network is not pruned, bound or not', async () => {
  const [[bound, host], [unbound]] = [await enrolled(), await enrolled()];
  for (const vm of [bound, unbound]) Object.assign(vm, { network: 'red2', gateway: 'hv2', runs: false });
  expect(await ok('host prune --yes')).toContain('gone: 0 of');
  await ok(`host bind ${host} ${nicOf(bound)}`);
  expect(await site.ok('host prune --yes --network red1', LEARNER)).toContain('gone: 0 of');
});

test.for([true, false])('a VM with a new UUID gets its host back; with a proof: %s', async (hasProof) => {
  const [vm, host] = await enrolled({ hasProof });
  const before = { ...vm };
  vm.uuid = site.fresh().uuid;
  expect(await site.boot(vm)).toBe('');
  const command = `host reattach ${host} ${vm.uuid} ${nicOf(vm)}`;
  for (const line of ['host prune --yes', 'requests --unknown', `host show ${host}`, 'check health'])
    expect(commandsIn((await site.run(line)).output), line).toEqual(hasProof ? [command] : []);
  expect(await ok('host prune --yes')).toMatch(/may still exist: 1.*other UUID.*No host was removed/s);
  expect(await ok(`host edit ${host} --instance-id ${vm.uuid}`)).toContain('still serves only');
  const undo = (await ok(command)).match(/undo \d+/);
  expect([await site.boot(vm), await site.boot(before)]).toEqual([host, '']);
  expect(await ok(command)).toBe('Nothing to change.\n');
  await ok(`${undo} --yes`);
  expect([await site.boot(vm), await site.boot(before)]).toEqual(['', host]);
  await ok(command);
});

test('a VM with a new NIC shows it without a request', async () => {
  const [vm, host] = await enrolled();
  vm.mac = site.fresh().mac;
  const shown = await ok(`host show ${host}`);
  expect(shown).toMatch(/other NIC.*still has the old MAC address/s);
  expect(shown).not.toContain('stopped');
  expect(await ok(`host list --prefix ${host}`)).toContain('other NIC');
  await ok(commandsIn(shown).join());
  expect(await site.boot(vm)).toBe(host);
});

test.for([true, false])(
  'the advice of host reattach fits the VM; with the snippet: %s',
  async (hasSnippet) => {
    const [vm, host] = await enrolled(hasSnippet ? { drive: 'snippet' } : {});
    vm.uuid = site.fresh().uuid;
    const afterUuid = await ok(commandsIn(await ok(`host show ${host}`)).join());
    expect(afterUuid.includes('reboots depend on the cluster')).toBe(!hasSnippet);
    expect(afterUuid).not.toContain('first boot');
    vm.mac = site.fresh().mac;
    const shown = await ok(`host show ${host}`);
    expect(shown).toMatch(hasSnippet ? /causes a first boot/ : /still has the old MAC/);
    expect(/reset-report.*cloud-init clean --reboot/.test(await ok(commandsIn(shown).join()))).toBe(
      hasSnippet,
    );
  },
);

test('a VM that has lost its host gets a new one with its profiles', async () => {
  const vm = site.create({ tags: 'web' });
  await site.ask(vm, '/self');
  await ok(commandsIn(await ok('requests --unknown')).join());
  expect(JSON.parse((await site.ask(vm, '/self')).text).profile).toEqual({ owner: 'red', role: 'web' });
});

test("no printed command gives red's host to a VM in blue's network, not even to its own", async () => {
  const [red, host] = await enrolled();
  const blue = site.create({ network: 'blue1', uuid: red.uuid });
  for (const change of [{}, { runs: false }, { runs: true, network: 'blue2' }]) {
    Object.assign(red, change);
    expect(await site.boot(blue)).toBe('');
    for (const line of ['requests --unknown', `host show ${host}`, 'gateway show hv1'])
      expect(commandsIn(await ok(line))).toEqual([]);
  }
  expect(await ok(`host show ${host}`)).toMatch(/other tenant: .*"red".*"blue"/);
  expect(await ok(`host add ${host} ${nicOf(blue)} --expose --dry-run`)).toContain(
    'network of another tenant',
  );
  site.vms.delete(blue);
  red.network = 'red1';
});

test("host show explains a further NIC in another tenant's network", async () => {
  const [vm, host] = await enrolled();
  const further = site.create({ ...vm, mac: site.fresh().mac, network: 'blue1' });
  expect(await site.boot(further)).toBe('');
  const shown = await ok(`host show ${host}`);
  expect(shown).toMatch(/other tenant: .*"red".*additional NIC \S+@blue1.*"blue"\n.*move the NIC/);
  expect(shown).not.toMatch(/host (bind|remove|reattach)/);
  further.network = 'red2';
  await ok(commandsIn(await ok(`host show ${host}`)).join());
  expect([await site.boot(vm), await site.boot(further)]).toEqual([host, host]);
});

test.for([true, false])('host show explains a VM with the former UUID; same MAC: %s', async (hasMac) => {
  const [vm, host] = await enrolled();
  const { uuid, mac } = vm;
  vm.uuid = site.fresh().uuid;
  await ok(`host reattach ${host} ${vm.uuid} ${nicOf(vm)}`);
  vm.runs = !hasMac;
  const restored = site.create({ name: 'restored', uuid, ...(hasMac && { mac }) });
  expect(await site.boot(restored)).toBe('');
  const shown = await ok(`host show ${host}`);
  expect(shown).toMatch(
    /"restored" on hv1 does not get this host's metadata.*instance id.*a new UUID and a new MAC address/,
  );
  site.vms.delete(vm);
  const pruned = await ok('host prune --yes');
  expect(pruned).toMatch(/gone: 0 of.*other UUID: the VM "restored".*a new UUID and a new MAC address/s);
  expect(commandsIn(shown + pruned)).toEqual([]);
  await ok(`host reattach ${host} ${uuid} ${nicOf(restored)}`);
  expect(await site.boot(restored)).toBe(host);
});

test('a copy does not pass for its stopped or unreported original', async () => {
  const [vm, host] = await enrolled();
  vm.runs = false;
  const copy = site.create({ uuid: vm.uuid, mac: vm.mac });
  expect(await ok(`host show ${host}`)).toContain('may be a copy');
  // That is how a migration looks which has left a definition behind.
  vm.gateway = 'hv2';
  expect(await ok(`host show ${host}`)).not.toContain('may be a copy');
  site.vms.delete(vm);
  copy.uuid = site.fresh().uuid;
  expect(await ok(`host show ${host}`)).toMatch(/Only if the host's own VM is deleted, .* host release/);
  site.vms.delete(copy);
  site.vms.add(vm);
});

test("reattach takes neither the UUID nor the NIC of another VM's host", async () => {
  const [[vm, host], [other, name]] = [await enrolled(), await enrolled()];
  for (const taken of [`${other.uuid} ${nicOf(vm)}`, `${vm.uuid} ${nicOf(other)}`])
    expect(await site.run(`host reattach ${host} ${taken}`)).toMatchObject({
      code: 4,
      output: expect.stringContaining(name),
    });
});

test('apply --prune says which data of an enrolled host it spares, and how to remove them', async () => {
  const [, host] = await enrolled();
  await cluster.manage(1, 'PUT', `/v1/data/nodes/${host}/ssh-keys`, { ann: 'a', bob: 'b' });
  const state = file(
    'state.json',
    JSON.stringify({ data: { nodes: { [host]: { 'ssh-keys': { ann: 'a' } } } } }),
  );
  const apply = `apply ${state} --prune /nodes/${host}/ssh-keys --dry-run --exit-code`;
  expect((await site.run(apply)).output).toMatch(
    /keeps 1 value .*\/bob; .*metadctl delete PATH.*Nothing else.*differs/s,
  );
  await ok(`delete /nodes/${host}/ssh-keys/bob`);
  expect(await ok(apply)).toBe('Nothing to change.\n');
});

test("only commands that show or wait take a VM's present name, and a host's name wins", async () => {
  const [[old, oldHost], [next, host]] = [await enrolled({ name: 'sql' }), await enrolled({ name: 'next' })];
  Object.assign(old, { name: 'retired', runs: false });
  next.name = 'sql';
  for (const command of ['host show', 'host report', 'requests', 'explain'])
    expect(await ok(`${command} sql`)).toContain(`The VM "sql" has the host ${host}.`);
  expect(await ok('host show retired')).toContain(oldHost);
  for (const more of ['', ' --tenant red'])
    expect(await ok(`host list --search sql${more}`)).toMatch(RegExp(`${host} .* renamed +sql`));
  for (const command of ['remove', 'edit --tenant x', 'reset-report', 'known-hosts'])
    expect((await site.run(`host ${command} sql`)).output).toContain('no host is called "sql"');
  old.name = 'sql';
  expect((await site.run('host show sql')).code).toBe(3);
  old.name = host;
  expect(await ok(`host show ${host} -o value`)).toBe(`${nicOf(next)}\n`);
});

test("ssh reaches a guest by its name, but checks the key under its host's", async () => {
  await ok('network set red2 --enroll-fqdn true');
  const waiting = ok('host wait App-1.example.com --timeout 60s');
  const [vm, host] = await enrolled({ name: 'App-1.example.com', network: 'red2' });
  expect((await site.ask(vm, '/latest/meta-data/local-hostname')).text).toContain('app-1.example.com');
  const body = String(new URLSearchParams({ instance_id: vm.uuid, pub_key_ed25519: KEY }));
  expect(await site.ask(vm, '/phone-home', { body })).toMatchObject({ status: 200 });
  expect(await waiting).toContain(host);
  expect((await site.run('host wait app-2 --timeout 1s')).output).toContain('"app-2" after 1');
  expect(await ok('host known-hosts')).toBe(`${host} ${KEY}\n`);
  expect(await ok(`host list --prefix ${host} --format ansible`)).toMatch(
    RegExp(`ansible_host: "app-1.example.com".*HostKeyAlias=${host} -o StrictHostKeyChecking=yes`, 's'),
  );
  expect(await ok('host list --format ssh')).toContain(
    `Host ${host}\n  HostName=app-1.example.com\n  HostKeyAlias=${host}\n  StrictHostKeyChecking=yes\n`,
  );
});

test('health and the metrics show a full network, until the deleted VMs are pruned', async () => {
  const [deleted] = await enrolled({ network: 'blue2' });
  site.vms.delete(deleted);
  expect(await ok('network set blue2 --enroll-limit 1')).toContain('its next VM is refused');
  await enrolled({ network: 'blue2', name: 'late' });
  const metrics = async () =>
    (await cluster.manage(1, 'GET', '/metrics')).text.match(/(?<=^metad_enrollment_problems\S+ )\d+/gm);
  expect((await site.run('check health')).output).toMatch(/blue2 has 1 of at most 1.*refuses 1 VM; "late"/s);
  expect(await metrics()).toEqual(['1', '1']);
  const undo = (await ok('host prune --yes')).match(/undo \d+/);
  expect(await metrics()).toEqual(['0', '0']);
  expect(await ok(`${undo} --yes`)).toContain('its next VM is refused');
});

test("removing a network's last gateway warns", async () => {
  const { code, output } = await metadctl('gateway', 'remove', 'hv1', ...cluster.endpoints(1));
  expect([code, output.match(/\w+(?= has no gateway now)/g)]).toEqual([0, ['blue1', 'red1']]);
});

test('no VM behind a revoked key is shown as served', async () => {
  await site.reconnect('hv1');
  const { output } = await metadctl('gateway', 'show', 'hv1', ...cluster.endpoints(1));
  expect(output).toMatch(/\d+ refused.* refused +- +the gateway's key is revoked/s);
  expect(output).not.toMatch(/\d served| served +-/);
});
