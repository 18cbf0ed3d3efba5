import { describe, expect, test } from 'vitest';
import type { Rollout } from '../../../../src/client/vm/delivery.ts';
import type { RosterPage } from '../../../../src/client/vm/delivery-states.ts';
import { restoredGatewayKeys } from '../../../../src/vm/records/gateway-keys.ts';
import { GatewayCluster, LEARNER, NODES, TICK_MS } from '../../../support/gateway-cluster.ts';
import { guideVm, HEALTHY, VM_UUID } from '../../../support/test-gateway.ts';
import { askManage, versionOf } from '../../../support/test-node.ts';

const [MAC, NIC] = ['52:54:00:00:00:13', '52:54:00:00:00:13@red'];
const WITH_VM = { vms: [guideVm(NIC, { name: 'web-vm' })] };
const UNSERVED = {
  tap: 'tap7',
  mac: MAC,
  network: '',
  name: 'db',
  state: 'unserved',
  reason: 'on no bridge',
};
const [MINUTE, HOUR] = [60_000, 3_600_000];

async function expectEverywhere(cluster: GatewayCluster, verdicts: Record<string, string>): Promise<void> {
  for (const node of NODES) expect(await cluster.verdicts(node), `node ${node}`).toEqual(verdicts);
}

test('every node shows a gateway that uses only the learner, and no version is made', async () => {
  const cluster = new GatewayCluster();
  await cluster.manage('PUT', '/v1/hosts/web', { macs: [NIC] });
  const key = await cluster.addKey('hv');
  const version = cluster.replica.version();
  await expectEverywhere(cluster, { hv: 'new' });
  cluster.start(key, { nodes: [LEARNER], report: { ...WITH_VM, unserved: [UNSERVED], warnings: ['odd'] } });
  await cluster.pass(MINUTE);
  for (const node of NODES)
    expect(await cluster.show('hv', node)).toEqual({
      name: 'hv',
      state: 'up',
      problems: [{ kind: 'warnings', message: 'warns: odd' }],
      removed: false,
      markedOff: null,
      lastContactMs: TICK_MS,
      addresses: ['10.0.0.1'],
      key,
      release: '0.7.0',
      guard: true,
      authorities: HEALTHY.authorities,
      counts: { served: 1, unserved: 1, ignored: 0 },
      nics: [
        { ...UNSERVED, name: undefined, vm: 'db', uuid: '', host: null },
        {
          state: 'served',
          mac: MAC,
          network: 'red',
          vm: 'web-vm',
          uuid: VM_UUID,
          tap: '',
          reason: '',
          host: 'web',
        },
      ],
      warnings: ['odd'],
    });
  const { hosts } = (await (await cluster.manage('GET', '/v1/roster')).json()) as RosterPage;
  expect(hosts[0]?.vm).toMatchObject({ gateway: 'hv', name: 'web-vm' });
  expect(cluster.replica.version()).toBe(version);
  expect((await cluster.manage('GET', '/v1/gateway-status/other')).status).toBe(404);
});

test('while nothing changes, nothing is written and no report travels', async () => {
  const cluster = new GatewayCluster();
  await cluster.pass(MINUTE);
  expect(cluster.answers).toEqual([]);
  cluster.start(await cluster.addKey('hv'), { nodes: [LEARNER], report: WITH_VM });
  await cluster.pass(MINUTE);
  const writes = cluster.replica.writes.length;
  cluster.answers.length = 0;
  await cluster.pass(MINUTE);
  expect(new Set(cluster.answers.map(({ kind }) => kind))).toEqual(new Set(['gateways']));
  expect(cluster.replica.writes).toHaveLength(writes);
});

test('a gateway without a report has a contact and a key, and no problem', async () => {
  const cluster = new GatewayCluster();
  const { key } = cluster.start(await cluster.addKey('hv'), { report: null });
  await cluster.pass(MINUTE);
  const unknown = { release: null, guard: null, authorities: null, counts: null, nics: [] };
  expect(await cluster.show('hv')).toMatchObject({ state: 'up', problems: [], key, ...unknown });
});

test('a gateway that stops sending its report is not shown with its old report', async () => {
  const cluster = new GatewayCluster();
  const hv = cluster.start(await cluster.addKey('hv'));
  await cluster.pass(TICK_MS);
  hv.report = null;
  await cluster.pass(MINUTE);
  expect(await cluster.show('hv')).toMatchObject({ state: 'up', release: null, authorities: null });
});

test.each([
  [
    'unguarded',
    { guard: false },
    'has no guard (the nftables rules that keep guests from posing as the metadata service)',
  ],
  [
    'connection',
    { unreachable: [{ url: 'https://b', reason: 'bad CA' }] },
    "can't open a new connection to https://b (bad CA)",
  ],
  ['clusters', { otherClusters: ['https://c'] }, 'also gets responses from another cluster, at https://c'],
])('the problem %s comes and goes with the report', async (kind, report, message) => {
  const cluster = new GatewayCluster();
  const hv = cluster.start(await cluster.addKey('hv'), { nodes: [LEARNER], report });
  await cluster.pass(TICK_MS);
  expect((await cluster.show('hv')).problems).toEqual([{ kind, message }]);
  hv.report = {};
  await cluster.pass(2 * TICK_MS);
  await expectEverywhere(cluster, { hv: 'up' });
});

test('a running VM whose host has no served NIC is a problem, also without a request for the status', async () => {
  const cluster = new GatewayCluster();
  const second = '52:54:00:00:00:14@red';
  const unserved = [{ ...UNSERVED, state: 'ignored' }];
  const hv = cluster.start(await cluster.addKey('hv'), { report: { unserved } });
  await cluster.pass(TICK_MS);
  await expectEverywhere(cluster, { hv: 'up' });
  await cluster.manage('PUT', '/v1/hosts/web', { macs: [NIC, second] });
  await cluster.pass(MINUTE);
  expect(cluster.apps(2).gatewayStatus()?.[0]?.problems).toEqual([
    {
      kind: 'unserved',
      message: 'does not serve running VMs with the MAC addresses or UUIDs of the hosts web',
    },
  ]);
  for (const [report, verdict] of [
    [{ unserved, vms: [guideVm(second)] }, 'up'],
    [{ unserved: [{ ...UNSERVED, state: 'ignored', network: 'red' }] }, 'up unserved'],
    [{ unserved: [{ ...UNSERVED, state: 'ignored', network: 'blue' }] }, 'up'],
    [{ unserved: [{ ...UNSERVED, state: 'ignored', mac: '' }] }, 'up'],
  ] as const) {
    hv.report = report;
    await cluster.pass(TICK_MS);
    await expectEverywhere(cluster, { hv: verdict });
  }
});

test('a NIC in a network that the key does not allow is shown as unserved, on each node', async () => {
  const cluster = new GatewayCluster();
  cluster.start(await cluster.addKey('hv'), { nodes: [LEARNER], report: { vms: [guideVm(`${MAC}@other`)] } });
  await cluster.pass(2 * TICK_MS);
  await expectEverywhere(cluster, { hv: 'up warnings unserved' });
  expect((await cluster.show('hv')).nics).toMatchObject([
    {
      state: 'unserved',
      mac: MAC,
      network: 'other',
      reason: expect.stringContaining('is not allowed to serve'),
    },
  ]);
});

test('one file on two hypervisors is a problem, but one process with two addresses is none', async () => {
  const cluster = new GatewayCluster();
  const key = await cluster.addKey('hv');
  const [one, other] = ['10.0.0.1', '10.0.0.2'].map((address) =>
    cluster.start(key, { address, report: { run: 'a' } }),
  );
  if (one === undefined || other === undefined) throw new Error('no gateways');
  await cluster.pass(MINUTE);
  one.report = { run: 'b' };
  await cluster.pass(TICK_MS);
  await expectEverywhere(cluster, { hv: 'up' });
  await cluster.pass(30_000);
  await expectEverywhere(cluster, { hv: 'up shared' });
  other.report = { run: 'b' };
  await cluster.pass(TICK_MS);
  await expectEverywhere(cluster, { hv: 'up' });
});

test.for([{ restarted: [] }, { restarted: NODES }])(
  'a mark as off does not hide a crash after the next start, with a restart of the nodes $restarted',
  async ({ restarted }) => {
    const cluster = new GatewayCluster();
    const key = await cluster.addKey('hv');
    cluster.start(key, { report: { run: 'a' } });
    await cluster.pass(TICK_MS);
    await cluster.manage('PUT', '/v1/gateway-status/hv', { off: true });
    for (const [run, verdict] of [
      ['a', 'off'],
      ['b', 'silent silent'],
    ] as const) {
      cluster.restart(...restarted);
      await cluster.pass(TICK_MS);
      cluster.start(key, { report: { run } });
      await cluster.pass(2 * TICK_MS);
      cluster.running.clear();
      await cluster.pass(MINUTE);
      await expectEverywhere(cluster, { hv: verdict });
    }
  },
);

describe('a silent gateway', () => {
  async function stopped() {
    const cluster = new GatewayCluster();
    const hv = cluster.start(await cluster.addKey('hv'), { report: WITH_VM });
    await cluster.addKey('spare');
    await cluster.pass(TICK_MS);
    cluster.running.clear();
    await cluster.pass(15_000);
    return { cluster, hv };
  }

  test('is named with its VMs, also after the nodes have restarted one by one', async () => {
    const { cluster, hv } = await stopped();
    for (const node of NODES) {
      cluster.restart(node);
      await cluster.pass(20_000);
      const { problems } = await cluster.show('hv', node);
      expect(problems).toEqual([{ kind: 'silent', message: 'is silent; its VMs were web-vm' }]);
    }
    await cluster.probe(hv, 2);
    await expectEverywhere(cluster, { hv: 'up', spare: 'new' });
  });

  test('differs from a new one after a restart of all nodes, which first give it time', async () => {
    const { cluster } = await stopped();
    cluster.restart(...NODES);
    await cluster.pass(15_000);
    await expectEverywhere(cluster, { hv: 'unknown', spare: 'new' });
    await cluster.pass(TICK_MS);
    await expectEverywhere(cluster, { hv: 'silent silent', spare: 'new' });
  });

  test('gets that time from when the nodes serve', async () => {
    const { cluster } = await stopped();
    cluster.replica.caughtUp = false;
    cluster.restart(...NODES);
    await cluster.pass(MINUTE);
    expect([
      (await cluster.manage('GET', '/v1/gateway-status')).status,
      cluster.apps(1).gatewayStatus(),
    ]).toEqual([503, null]);
    cluster.replica.caughtUp = true;
    await cluster.pass(15_000);
    await expectEverywhere(cluster, { hv: 'unknown', spare: 'new' });
  });

  test('gets that time again after the nodes could not serve for a while', async () => {
    const cluster = new GatewayCluster();
    cluster.start(await cluster.addKey('hv'));
    await cluster.pass(TICK_MS);
    cluster.running.clear();
    cluster.replica.caughtUp = false;
    await cluster.pass(MINUTE);
    cluster.replica.caughtUp = true;
    await expectEverywhere(cluster, { hv: 'unknown' });
    await cluster.pass(20_000);
    await expectEverywhere(cluster, { hv: 'silent silent' });
  });

  test('is not judged by a node that is cut off, but by the others', async () => {
    const { cluster } = await stopped();
    cluster.cutOff.add(2);
    expect(await cluster.verdicts(2)).toEqual({ hv: 'unknown', spare: 'unknown' });
    expect(await cluster.verdicts(1)).toEqual({ hv: 'silent silent', spare: 'new' });
    expect((await cluster.list(1)).unresponsive).toEqual([{ node: 2, reason: 'it is down' }]);
  });

  test('is not noted by a voter that is cut off', async () => {
    const cluster = new GatewayCluster();
    cluster.start(await cluster.addKey('hv'), { nodes: [2] });
    cluster.cutOff.add(2);
    await cluster.pass(MINUTE);
    expect(cluster.replica.writes).toHaveLength(1);
  });

  test('can be marked as off, until it is heard an hour later', async () => {
    const { cluster, hv } = await stopped();
    const version = cluster.replica.version();
    const mark = async (off: unknown, name = 'hv') =>
      (await cluster.manage('PUT', `/v1/gateway-status/${name}`, { off })).status;
    expect([await mark('yes'), await mark(true, 'other'), await mark(true)]).toEqual([400, 404, 200]);
    await expectEverywhere(cluster, { hv: 'off', spare: 'new' });
    await mark(false);
    await expectEverywhere(cluster, { hv: 'silent silent', spare: 'new' });
    await mark(true);
    await cluster.probe(hv, 1);
    expect(await cluster.show('hv')).toMatchObject({ state: 'up', markedOff: expect.any(String) });
    cluster.clock.advance(2 * HOUR);
    cluster.restart(...NODES);
    await cluster.pass(MINUTE);
    await expectEverywhere(cluster, { hv: 'off', spare: 'new' });
    await cluster.probe(hv, LEARNER);
    await cluster.pass(MINUTE);
    expect(await cluster.show('hv')).toMatchObject({ state: 'silent', markedOff: null });
    expect(cluster.replica.version()).toBe(version);
  });

  test('is new again once it was removed and added', async () => {
    const { cluster } = await stopped();
    await cluster.manage('PUT', '/v1/gateway-status/hv', { off: true });
    await cluster.manage('DELETE', '/v1/gateways/hv');
    await cluster.addKey('hv');
    await cluster.pass(MINUTE);
    expect(await cluster.show('hv')).toMatchObject({ state: 'new', lastContactMs: null, markedOff: null });
  });

  test('is known to a restored cluster', async () => {
    const { cluster } = await stopped();
    await cluster.manage('DELETE', '/v1/gateways/spare');
    const settings = cluster.replica.state.read((view) => view.settings(''));
    expect(restoredGatewayKeys(settings).map(([name]) => name.split('/')[1])).toEqual([
      'key',
      'revoked',
      'note',
    ]);
  });
});

describe('a key', () => {
  test('that is replaced in time is no problem', async () => {
    const cluster = new GatewayCluster();
    const hv = cluster.start(await cluster.addKey('hv'), { report: WITH_VM });
    await cluster.pass(MINUTE);
    hv.key = await cluster.addKey('hv');
    await cluster.pass(TICK_MS);
    await cluster.manage('DELETE', '/v1/gateways/hv?keep=newest');
    expect(await cluster.show('hv')).toMatchObject({ state: 'up', problems: [], key: hv.key });
  });

  test('that has expired is a problem until the gateway has a new one', async () => {
    const cluster = new GatewayCluster();
    const hv = cluster.start(await cluster.addKey('hv', '1h'));
    cluster.clock.advance(HOUR);
    await cluster.pass(TICK_MS);
    const key = await cluster.addKey('hv');
    await cluster.pass(MINUTE);
    await expectEverywhere(cluster, { hv: 'refused key' });
    hv.key = key;
    await cluster.pass(20_000);
    await expectEverywhere(cluster, { hv: 'up' });
  });

  test('of a removed gateway is a problem while it is used, also after a restart of all nodes', async () => {
    const cluster = new GatewayCluster();
    cluster.start(await cluster.addKey('hv'), { nodes: [LEARNER] });
    await cluster.manage('DELETE', '/v1/gateways/hv');
    cluster.restart(...NODES);
    await cluster.pass(TICK_MS);
    const problems = [
      { kind: 'key', message: 'still uses a revoked or expired key in requests from 10.0.0.1' },
    ];
    expect(await cluster.show('hv')).toMatchObject({ state: 'refused', removed: true, problems });
    cluster.running.clear();
    await cluster.pass(20_000);
    await expectEverywhere(cluster, {});
  });

  test("of a stranger leaves no trace, and a revoked one can't push out the gateway", async () => {
    const cluster = new GatewayCluster();
    const revoked = await cluster.addKey('hv');
    cluster.start(await cluster.addKey('hv'), { report: WITH_VM });
    await cluster.manage('DELETE', '/v1/gateways/hv?keep=newest');
    for (let at = 0; at < 20; at += 1) cluster.start(at % 2 === 0 ? revoked : String(at).padEnd(64, 'e'));
    await cluster.pass(MINUTE);
    const { gateways } = await cluster.list();
    expect(gateways).toMatchObject([{ state: 'up', problems: [{ kind: 'key' }], counts: { served: 1 } }]);
    expect(gateways[0]?.addresses).toHaveLength(4);
  });
});

describe('a NIC on two hypervisors that use different nodes', () => {
  async function onBoth() {
    const cluster = new GatewayCluster();
    const a = cluster.start(await cluster.addKey('a'), { nodes: [1], report: WITH_VM });
    const b = cluster.start(await cluster.addKey('b'), { nodes: [LEARNER] });
    await cluster.pass(MINUTE);
    b.report = WITH_VM;
    await cluster.pass(TICK_MS);
    return { cluster, a, b };
  }

  test('is no problem in a long migration', async () => {
    const { cluster, a, b } = await onBoth();
    for (let minute = 0; minute < 10; minute += 1) {
      await cluster.askAsGuest(a, NIC);
      await cluster.pass(MINUTE);
      if (minute === 5) cluster.restart(...NODES);
      else await expectEverywhere(cluster, { a: 'up', b: 'up' });
    }
    await cluster.askAsGuest(b, NIC);
    await cluster.pass(20_000);
    await expectEverywhere(cluster, { a: 'up', b: 'up' });
    a.report = {};
    await cluster.pass(MINUTE);
    await expectEverywhere(cluster, { a: 'up', b: 'up' });
  });

  test('is a duplicate once the copy has asked, until it stops', async () => {
    const { cluster, b } = await onBoth();
    await cluster.askAsGuest(b, NIC);
    await cluster.pass(45_000);
    await expectEverywhere(cluster, { a: 'up duplicate', b: 'up duplicate' });
    const message = `has NICs that are active on two hypervisors: ${NIC} also at b (10.0.0.2)`;
    expect((await cluster.show('a')).problems[0]?.message).toBe(message);
    b.report = {};
    await cluster.pass(2 * TICK_MS);
    await expectEverywhere(cluster, { a: 'up', b: 'up' });
  });

  test.each(['both ask', 'an hour passes'])(
    'is a duplicate after a restart of all nodes, once %s',
    async (event) => {
      const { cluster, a, b } = await onBoth();
      cluster.restart(...NODES);
      await cluster.pass(MINUTE);
      if (event === 'both ask') for (const one of [a, b]) await cluster.askAsGuest(one, NIC);
      else cluster.clock.advance(HOUR);
      await cluster.pass(45_000);
      await expectEverywhere(cluster, { a: 'up duplicate', b: 'up duplicate' });
    },
  );

  test('is no duplicate if the first hypervisor has died', async () => {
    const { cluster, a, b } = await onBoth();
    cluster.running.delete(a);
    await cluster.askAsGuest(b, NIC);
    await cluster.pass(MINUTE);
    await expectEverywhere(cluster, { a: 'silent silent', b: 'up' });
  });
});

test.each([
  ['for each node', [1]],
  ['for each of two names of one node', [LEARNER]],
])('a hypervisor with an address %s has no duplicate', async (_, nodes) => {
  const cluster = new GatewayCluster();
  const key = await cluster.addKey('hv');
  const both = [[LEARNER], nodes].map((nodes) => cluster.start(key, { nodes, report: WITH_VM }));
  await cluster.pass(TICK_MS);
  for (const one of both) await cluster.askAsGuest(one, NIC);
  await cluster.pass(45_000);
  await expectEverywhere(cluster, { hv: 'up' });
});

describe('between members', () => {
  test('the largest report fits the frames of an invited learner', async () => {
    const cluster = new GatewayCluster();
    const report = { unserved: Array(2000).fill({ ...UNSERVED, reason: '€'.repeat(512) }) };
    cluster.start(await cluster.addKey('hv'), { nodes: [LEARNER], report });
    await cluster.pass(TICK_MS);
    await expect.poll(async () => (await cluster.show('hv')).nics.length).toBe(2000);
    expect(Math.max(...cluster.answers.map(({ bytes }) => bytes))).toBeLessThan(250 * 1024);
  });

  test('the list of many gateways takes several pages', async () => {
    const cluster = new GatewayCluster();
    for (let at = 0; at < 300; at += 1) cluster.start(await cluster.addKey(`hv${at}`), { nodes: [LEARNER] });
    await cluster.pass(TICK_MS);
    expect(Object.values(await cluster.verdicts())).toEqual(Array(300).fill('up'));
  });
});

test.each([
  { vms: [guideVm(NIC)], unserved: Array(2000).fill(UNSERVED) },
  { unserved: [{ ...UNSERVED, state: 'served' }] },
  { unserved: [{ ...UNSERVED, reason: 'x'.repeat(513) }] },
  { authorities: ['C'.repeat(64)] },
  { warnings: Array(33).fill('') },
  { unreachable: Array(65).fill({ url: '', reason: '' }) },
  { otherClusters: ['x'.repeat(129)] },
  { guard: 'yes' },
])('a report beyond the limits is refused (%#)', async (report) => {
  const cluster = new GatewayCluster();
  expect(await cluster.probe(cluster.start(await cluster.addKey('hv'), { report }), 1)).toBe(400);
});

test('reports that the node has no free space for lose only their NICs', async () => {
  const cluster = new GatewayCluster();
  const report = { ...WITH_VM, guard: false, padding: 'x'.repeat(4_000_000) };
  for (let at = 10; at < 27; at += 1)
    await cluster.probe(cluster.start(await cluster.addKey(`hv${at}`), { report }), 1);
  const counts = { served: 0 };
  expect(await cluster.show('hv26')).toMatchObject({
    problems: [{ kind: 'unguarded' }, { kind: 'warnings' }],
    counts,
    warnings: [expect.stringContaining('too large')],
  });
});

test.for([false, true])('only a trusted node vouches for a VM; invited: %s', async (isInvited) => {
  const cluster = new GatewayCluster();
  cluster.isLearnerInvited = isInvited;
  await cluster.manage('PUT', '/v1/profiles/base', {});
  await cluster.manage('PUT', '/v1/networks/red', { enroll: ['base'] });
  const vm = { ...guideVm(NIC, { name: 'web' }), key: 'a', proof: 'a'.repeat(32), tags: '' };
  const hypervisor = cluster.start(await cluster.addKey('hv'), { report: { vms: [vm] } });
  await cluster.pass(MINUTE);
  expect((await cluster.manage('PUT', `/v1/enrollments/${NIC}`)).status).toBe(200);
  const { host } = (await cluster.show('hv')).nics[0] ?? {};

  const uuidOf = (digit: string) => digit.repeat(8) + VM_UUID.slice(8);
  const other = { ...vm, nic: '52:54:00:00:00:14@red', uuid: uuidOf('e'), key: 'b', proof: '' };
  hypervisor.nodes = [LEARNER];
  hypervisor.report = { vms: [{ ...vm, uuid: uuidOf('f') }, other] };
  await cluster.pass(2 * MINUTE);
  const shown = await (await cluster.manage('GET', '/v1/hosts?conditions=true')).text();
  expect(shown).toContain(uuidOf('f'));
  expect(shown.includes(`host reattach ${host}`)).toBe(!isInvited);
  expect((await cluster.manage('PUT', `/v1/enrollments/${other.nic}`)).status).toBe(isInvited ? 409 : 200);
});

test('a late attempt to enroll a VM does not restore a host that was deleted since', async () => {
  const cluster = new GatewayCluster();
  await cluster.manage('PUT', '/v1/profiles/base', {});
  await cluster.manage('PUT', '/v1/networks/red', { enroll: ['base'] });
  const vm = { ...guideVm(NIC, { name: 'web' }), key: 'a', proof: 'a'.repeat(32), tags: '' };
  cluster.start(await cluster.addKey('hv'), { report: { vms: [vm] } });
  await cluster.pass(MINUTE);
  const enroll = () =>
    askManage(cluster.apps(1), `/v1/enrollments/${NIC}`, {
      method: 'PUT',
      headers: { 'Idempotency-Key': 'k' },
    });
  expect((await enroll()).status).toBe(200);
  const { host } = (await cluster.show('hv')).nics[0] ?? {};
  expect((await cluster.manage('DELETE', `/v1/hosts/${host}`)).status).toBe(200);

  expect((await enroll()).headers.get('idempotency-replayed')).toBe('true');
  expect(await (await cluster.manage('GET', '/v1/hosts')).json()).toMatchObject({ hosts: [] });
});

test('with "active", a host is unknown in a rollout while its gateway is down, and shortly after', async () => {
  const cluster = new GatewayCluster();
  await cluster.manage('PUT', '/v1/hosts/web', { macs: [NIC], data: { port: '80' } });
  const hypervisor = cluster.start(await cluster.addKey('hv'), { report: WITH_VM });
  await cluster.pass(2 * MINUTE);
  const version = versionOf(await cluster.manage('PUT', '/v1/data/nodes/web/port', '81'));
  const blocking = async (): Promise<unknown> => {
    const response = await cluster.manage('GET', `/v1/rollout/${version}?active=60`);
    return ((await response.json()) as Rollout).hosts;
  };
  const unknown = [{ host: 'web', state: 'unknown', reason: expect.stringContaining('the gateway hv') }];
  expect(await blocking()).toEqual([]);
  cluster.running.delete(hypervisor);
  await cluster.pass(2 * MINUTE);
  expect(await blocking()).toMatchObject(unknown);
  cluster.running.add(hypervisor);
  await cluster.pass(2 * TICK_MS);
  expect(await blocking()).toMatchObject(unknown);
  await cluster.pass(MINUTE);
  expect(await blocking()).toEqual([]);
  // After a restart of all nodes, none has the report of the gateway.
  cluster.running.delete(hypervisor);
  cluster.restart(...NODES);
  await cluster.pass(2 * MINUTE);
  expect(await blocking()).toMatchObject(unknown);
  await cluster.manage('PUT', '/v1/gateway-status/hv', { off: true });
  expect(await blocking()).toEqual([]);
});
