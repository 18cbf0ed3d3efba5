import { describe, expect, test } from 'vitest';
import type { Explanation } from '../../../../src/client/documents.ts';
import type { GuestCounts } from '../../../../src/client/vm/delivery-guests.ts';
import { ObservedNode } from '../../../support/observed-nodes.ts';
import { NEUTRON_SECRET, PROXY, viaNeutron, viaProxy } from '../../../support/tenant-node.ts';
import { type Sent, settle } from '../../../support/test-node.ts';
import { TestStream } from '../../../support/test-stream.ts';

const PATH = '/self/role/port';
const HOSTS = [1, 2, 3, 4, 5];
/** Longer than a guest gets to renew its token, or to ask another node. */
const LATER_MS = 6000;

const NO_ROLE = { mapping: { node: '/nodes/web-1' } };
const SHARED = { path: '/shared', mode: 1 };

type Way = (host: number) => Sent;
const direct: Way = (host) => ({ client: `10.0.0.${host}` });
const inRed: Way = (host) => viaProxy('red', `10.0.0.${host}`);
const expired: Way = (host) => ({
  ...inRed(host),
  headers: { ...inRed(host).headers, 'x-metad-token': 'old' },
});

/** Five hosts that were served at node 2. Node 1 is the one that is asked about them. */
class Fleet extends ObservedNode {
  static async served(way: Way, network = 'red', settings: object = { proxies: [PROXY] }): Promise<Fleet> {
    const node = new Fleet({ neutronSecrets: [NEUTRON_SECRET] });
    node.second = node.start(2).apps;
    node.start(3);
    await node.write('PUT', `/v1/networks/${network}`, settings);
    await node.write('PUT', '/v1/data/roles/web', { port: '80' });
    for (const host of HOSTS)
      await node.addWeb(`web-${host}`, `10.0.0.${host}@${network}`, { instanceId: `i${host}` });
    if ('neutron' in settings) node.second.setNeutronSecrets([NEUTRON_SECRET]);
    expect(await node.askAll(way)).toEqual([200]);
    return node;
  }

  second = this.apps;

  /** Each host asks once, and then time passes. Returns the statuses that occurred. */
  async askAll(way: Way, { path = PATH, at = 2, hosts = HOSTS } = {}): Promise<number[]> {
    const statuses = new Set<number>();
    for (const host of hosts) statuses.add((await this.read('', path, { ...way(host), at })).status);
    this.clock.advance(LATER_MS);
    return [...statuses];
  }

  /** Like `red: 3 served, 2 proxy`, with `!` after a network that is locked out. */
  async summary(): Promise<string> {
    const { networks } = await this.get<GuestCounts>('/v1/guests');
    const lines = networks.map(({ network, lockedOut, served, causes }) => {
      const counts = [`${served} served`, ...causes.map(({ cause, count }) => `${count} ${cause}`)];
      return `${network}${lockedOut ? '!' : ''}: ${counts.join(', ')}`;
    });
    return lines.join('; ');
  }

  async editHosts(patch: object): Promise<void> {
    for (const host of HOSTS) await this.write('PATCH', `/v1/hosts/web-${host}`, patch);
  }
}

describe('a network is locked out', () => {
  test('by session tokens, also at a node that never served it, until any node serves it', async () => {
    const node = await Fleet.served(inRed);
    await node.write('PUT', '/v1/networks/red', { proxies: [PROXY], session: 'required' });
    expect(await node.askAll(inRed, { at: 3 })).toEqual([401]);
    expect(await node.summary()).toBe('red!: 0 served, 5 tokenMissing');
    await node.write('PUT', '/v1/networks/red', { proxies: [PROXY] });
    await node.askAll(inRed, { at: 1, hosts: [1, 2, 3] });
    expect(await node.summary()).toBe('red: 3 served, 2 tokenMissing');
  });

  test.for(['red', 'default'])('by the removal of a proxy of %s', async (network) => {
    const way: Way = (host) => viaProxy(network, `10.0.0.${host}`);
    const node = await Fleet.served(way, network);
    await node.write('PUT', `/v1/networks/${network}`, {});
    expect(await node.askAll(way)).toEqual([network === 'default' ? 403 : 404]);
    expect(await node.summary()).toBe(`${network}!: 0 served, 5 proxy`);
    await node.write('PUT', `/v1/networks/${network}`, { proxies: [PROXY] });
    await node.askAll(way);
    expect(await node.summary()).toBe(`${network}: 5 served`);
  });

  test('by the removal of a second proxy, which has only repeated cached reads', async () => {
    const standby: Way = (host) => viaProxy('red', `10.0.0.${host}`, '192.0.2.2');
    const node = await Fleet.served(inRed, 'red', { proxies: [PROXY, '192.0.2.2'] });
    for (const way of [inRed, inRed, standby]) await node.askAll(way);
    await node.write('PUT', '/v1/networks/red', { proxies: [PROXY] });
    await node.askAll(standby);
    expect(await node.summary()).toBe('red!: 0 served, 5 proxy');
  });

  test('by switching Neutron off, or by another secret', async () => {
    const way: Way = (host) => viaNeutron(`i${host}`);
    const node = await Fleet.served(way, 'red', { neutron: true });
    await node.write('PUT', '/v1/networks/red', {});
    expect(await node.askAll(way, { hosts: [1, 2] })).toEqual([404]);
    node.second.setNeutronSecrets(['another']);
    expect(await node.askAll(way, { hosts: [3] })).toEqual([403]);
    expect(await node.summary()).toBe('red!: 2 served, 3 neutron');
  });

  test.for([NO_ROLE, { mapping: {} }, { rules: [] }])('by the change %j of its hosts', async (patch) => {
    const node = await Fleet.served(inRed);
    await node.editHosts(patch);
    expect(await node.askAll(inRed)).toEqual([404]);
    expect(await node.summary()).toBe('red!: 0 served, 5 noAccess');
  });

  test.for(['/', '/self'])('by rules that leave nothing of %s', async (path) => {
    const node = await Fleet.served(inRed);
    await node.askAll(inRed, { path });
    await node.editHosts({ rules: [] });
    for (const _ of [1, 2, 3]) expect(await node.askAll(inRed, { path })).toEqual([200]);
    expect(await node.summary()).toBe('red!: 0 served, 5 noAccess');
  });

  test('by the removal of mappings that have no host, for an hour', async () => {
    const node = await Fleet.served(inRed);
    const mappings = HOSTS.map((host) => [
      `10.0.0.${host}`,
      { node: `/nodes/old-${host}`, role: '/roles/web' },
    ]);
    await node.write('PUT', '/v1/mapping', Object.fromEntries(mappings));
    expect(await node.askAll(direct)).toEqual([200]);
    for (const host of HOSTS) await node.write('DELETE', `/v1/mapping/10.0.0.${host}`);
    await node.askAll(direct);
    expect(await node.summary()).not.toContain('!');
    await node.askAll(direct);
    expect(await node.summary()).toBe('default!: 0 served, 5 unregistered; red: 5 served');
    node.clock.advance(60_000);
    expect(await node.summary()).toBe('red: 5 served');
    node.clock.advance(3_600_000);
    for (const _ of [1, 2]) await node.askAll(direct);
    expect(await node.summary()).toBe('red: 0 served');
  });

  test.for(['/', '/self', '/self/roles', '/self/new', '/shared?envelope=true'])(
    'by rules that allow nothing of the mapping, at %s',
    async (path) => {
      const node = await Fleet.served(inRed);
      await node.write('PUT', '/v1/data/shared', 'yes');
      await node.editHosts({ mapping: { roles: { web: '/roles/web' } }, rules: [SHARED] });
      for (const _ of [1, 2, 3]) await node.askAll(inRed, { path });
      expect(await node.summary()).toBe('red!: 0 served, 5 noAccess');
    },
  );

  test('while its agents wait outside a mapping that they may not read', async () => {
    const node = await Fleet.served(inRed);
    await node.editHosts({ rules: [SHARED] });
    for (const host of HOSTS) await node.hold('/shared?envelope=true&wait=true&timeout=3000', inRed(host));
    node.clock.advance(20 * 60_000);
    expect(await node.summary()).toBe('red!: 0 served, 5 noAccess');
  });

  test('although its hosts were never served', async () => {
    const node = await Fleet.served(inRed);
    for (const host of HOSTS) await node.write('DELETE', `/v1/hosts/web-${host}`);
    for (const host of HOSTS) await node.addWeb(`new-${host}`, `10.0.0.${host}@red`, { session: 'required' });
    expect(await node.askAll(inRed)).toEqual([401]);
    expect(await node.summary()).toBe('red!: 0 served, 5 tokenMissing');
  });

  test.for([1, 2])('by invalid tokens that were sent %i times, until its hosts are silent', async (times) => {
    const node = await Fleet.served(inRed);
    await node.write('PUT', '/v1/networks/red', { proxies: [PROXY], session: 'required' });
    for (let i = 0; i < times; i += 1) expect(await node.askAll(expired)).toEqual([401]);
    for (let minutes = 1; minutes <= 10; minutes += 1) {
      node.clock.advance(60_000);
      expect(await node.summary()).toBe(minutes < 10 ? 'red!: 0 served, 5 tokenInvalid' : 'red: 0 served');
    }
  });

  test('by maxLag', async () => {
    const node = await Fleet.served(inRed, 'red', { proxies: [PROXY], maxLag: 1 });
    node.replica.barrier = { type: 'unavailable', message: 'no leader' };
    expect(await node.askAll(inRed)).toEqual([503]);
    expect(await node.summary()).toBe('red!: 0 served, 5 unavailable');
  });

  test('while its long polls wait in vain, and not while they are served', async () => {
    const node = await Fleet.served(inRed);
    const wait = async () => {
      const held = [];
      for (const host of HOSTS) held.push(await node.hold(`${PATH}?wait=true&timeout=3000`, inRed(host)));
      node.clock.advance(20 * 60_000);
      return held;
    };
    const first = await wait();
    expect(await node.summary()).toBe('red: 5 served');
    await node.write('PUT', '/v1/networks/red', {});
    await Promise.all(first.map(({ response }) => response));
    await wait();
    expect(await node.summary()).toBe('red!: 0 served, 5 proxy');
  });

  test('while its streams have lost their mapping', async () => {
    const node = await Fleet.served(inRed);
    for (const host of HOSTS) await TestStream.open(node, PATH, inRed(host));
    const after = async (patch: object): Promise<string> => {
      await node.editHosts(patch);
      for (const ms of [LATER_MS, LATER_MS]) {
        await settle();
        node.clock.advance(ms);
      }
      return node.summary();
    };
    expect(await after(NO_ROLE)).toBe('red!: 0 served, 5 noAccess');
    expect(await after({ mapping: { role: '/roles/web' } })).toBe('red: 5 served');
  });
});

describe('no network is locked out', () => {
  test('by unknown clients, even if they name its hosts', async () => {
    const node = await Fleet.served(inRed);
    node.second.setNeutronSecrets([NEUTRON_SECRET]);
    const ways: Way[] = [
      (host) => viaProxy('red', `10.0.0.${host}`, '198.51.100.1'),
      (host) => viaProxy('red', `10.0.9.${host}`),
      (host) => viaProxy('blue', `10.0.0.${host}`),
      // Guests behind the proxy can send these headers.
      (host) =>
        viaNeutron(`i${host}`, { 'x-metad-network': 'red', 'x-forwarded-for': `10.0.0.${host}` }, 'guess'),
      direct,
    ];
    for (const way of [...ways, ...ways]) expect(await node.askAll(way)).not.toContain(200);
    expect(await node.summary()).toBe('red: 5 served');
  });

  test('by missing data, probes, bad requests, or the loss of one path among others', async () => {
    const node = await Fleet.served(inRed);
    for (const path of [
      '/self/role/none',
      '/self/none',
      '/secrets',
      '/latest/meta-data',
      `${PATH}?max_lag=x`,
    ])
      expect(await node.askAll(inRed, { path })).not.toContain(200);
    expect(await node.summary()).toBe('red: 5 served');
    await node.write('DELETE', '/v1/data/roles');
    expect(await node.askAll(inRed)).toEqual([404]);
    expect(await node.summary()).toBe('red: 5 served');
    await node.editHosts(NO_ROLE);
    for (const path of ['/self/node/name', PATH]) await node.askAll(inRed, { path });
    expect(await node.summary()).toBe('red: 5 served');
  });

  test('by tokens that expire, unless their guests keep sending them', async () => {
    const node = await Fleet.served(inRed);
    await node.write('PUT', '/v1/networks/red', { proxies: [PROXY], session: 'required' });
    expect(await node.askAll(expired)).toEqual([401]);
    expect(await node.summary()).toBe('red: 5 served');
    await node.askAll(expired);
    expect(await node.summary()).toBe('red!: 0 served, 5 tokenInvalid');
  });

  test('by a mapping that its hosts may not read and do not need', async () => {
    const node = await Fleet.served(inRed);
    await node.write('PUT', '/v1/data/shared', 'yes');
    await node.editHosts({ rules: [SHARED] });
    for (const path of ['/shared', '/self']) expect(await node.askAll(inRed, { path })).toEqual([200]);
    expect(await node.summary()).toBe('red: 5 served');
  });

  test('by one noisy guest', async () => {
    const node = await Fleet.served(inRed);
    await node.write('PATCH', '/v1/hosts/web-1', { session: 'required' });
    for (const at of [1, 2, 3]) await node.askAll(inRed, { at, hosts: Array(100).fill(1) });
    expect(await node.summary()).toBe('red: 4 served, 1 tokenMissing');
  });

  test('by hosts that were removed', async () => {
    const node = await Fleet.served(inRed);
    for (const host of HOSTS) await node.write('DELETE', `/v1/hosts/web-${host}`);
    for (const _ of [1, 2]) await node.askAll(inRed);
    expect(await node.summary()).toBe('');
  });
});

describe('a boot', () => {
  const REFUSED = 'red!: 0 served, 5 noBootFiles';
  const FILES = { cloudInit: { 'user-data': '#cloud-config\n' } };

  async function silentFleet(patch: object = {}): Promise<Fleet> {
    const node = await Fleet.served(inRed);
    await node.editHosts(patch);
    node.clock.advance(11 * 60_000);
    return node;
  }

  /** The reasons in the request log and in the explanation. */
  async function reasons(node: Fleet, path: string): Promise<unknown[]> {
    const { requests } = await node.requests('host=web-1');
    const { refusals = [] } = await node.get<Explanation>(`/v1/explain?ip=10.0.0.1@red&path=${path}`);
    return [requests.find((one) => one.path === path)?.reason, ...refusals.map(({ reason }) => reason)];
  }

  test.for([
    ['/nocloud/meta-data', {}],
    ['/nocloud/meta-data', { rules: [{ path: '/', mode: 1 }] }],
    ['/nocloud/meta-data', { rules: [] }],
    ['/openstack', { mapping: {} }],
    ['/2009-04-04/meta-data/instance-id', {}],
    ['/latest/user-data', {}],
  ] as const)(
    'that gets nothing at %s with %j is refused, until the host has boot files',
    async ([path, patch]) => {
      const node = await silentFleet(patch);
      expect(await node.askAll(inRed, { path })).toEqual([404]);
      expect(await node.summary()).toBe(REFUSED);
      const reason = 'this host has no boot files';
      expect(await reasons(node, path)).toEqual([reason, `at this path: ${reason}`]);
      await node.editHosts(FILES);
      expect(await node.askAll(inRed, { path, at: 3 })).toEqual([200]);
      expect(await node.summary()).toBe('red: 5 served');
      expect(await reasons(node, path)).toEqual([null]);
    },
  );

  test('is refused at once when the boot files or the seed are gone', async () => {
    const path = '/nocloud/meta-data';
    const node = await silentFleet(FILES);
    await node.askAll(inRed, { path });
    await node.editHosts({ cloudInit: {}, mapping: { 'cloud-init': '/seed' } });
    expect(await node.askAll(inRed, { path })).toEqual([404]);
    expect(await node.summary()).toBe(REFUSED);
    expect((await reasons(node, path))[0]).toBe(
      'this host has no boot files, and the cloud-init seed data in /seed has nothing for this path',
    );
    await node.write('PUT', '/v1/data/seed/meta-data', { 'instance-id': 'i' });
    expect(await node.askAll(inRed, { path })).toEqual([200]);
    expect(await node.summary()).toBe('red: 5 served');
    await node.write('DELETE', '/v1/data/seed');
    await node.askAll(inRed, { path });
    expect(await node.summary()).toBe(REFUSED);
  });

  test.for([FILES, { mapping: { 'cloud-init': '/seed' } }])(
    'with %j may lack optional files',
    async (patch) => {
      const node = await silentFleet(patch);
      await node.write('PUT', '/v1/data/seed/meta-data', { 'instance-id': 'i' });
      expect(await node.askAll(inRed, { path: '/openstack/2018-08-27/meta_data.json' })).toEqual([200]);
      expect(await node.askAll(inRed, { path: '/openstack/2018-08-27/network_data.json', at: 3 })).toEqual([
        404,
      ]);
      for (let seconds = 0; seconds < 660; seconds += 5) {
        node.clock.advance(5000);
        expect(await node.summary()).not.toContain('noBootFiles');
      }
    },
  );

  test('is only a probe while the guest is served other data, also after its boot files were removed', async () => {
    const path = '/latest/meta-data/instance-id';
    const node = await silentFleet(FILES);
    for (const one of [path, PATH]) expect(await node.askAll(inRed, { path: one })).toEqual([200]);
    await node.editHosts({ cloudInit: {} });
    node.clock.advance(5 * 60_000);
    for (const at of [2, 3]) expect(await node.askAll(inRed, { path, at })).toEqual([404]);
    expect(await node.summary()).toBe('red: 5 served');
  });

  test('is not what a cloud SDK does when it looks for credentials', async () => {
    const node = await silentFleet();
    expect(await node.askAll(inRed, { path: '/latest/meta-data/iam/security-credentials' })).toEqual([404]);
    expect(await node.summary()).toBe('red: 0 served');
  });

  test('does not count for the next owner of the address', async () => {
    const node = await silentFleet();
    await node.askAll(inRed, { path: '/nocloud/meta-data', hosts: [1] });
    await node.write('DELETE', '/v1/hosts/web-1');
    await node.addWeb('next', '10.0.0.1@red');
    expect(await node.summary()).toBe('red: 0 served');
  });
});

test.for(['/self/role/secret', '/roles/web/secret'])(
  'a guest that only requests the forbidden %s is refused, until any node serves it',
  async (path) => {
    const node = await Fleet.served(inRed);
    const modes = { '/': 0, '/roles/web': 1, '/roles/web/secret': 0 };
    await node.editHosts({ rules: Object.entries(modes).map(([path, mode]) => ({ path, mode })) });
    await node.askAll(inRed, { path, at: 3, hosts: [1] });
    expect(await node.summary()).toBe('red: 5 served');
    node.clock.advance(11 * 60_000);
    await node.askAll(inRed, { path, at: 3, hosts: [1] });
    // The software of the other guests looks for the metadata service of another cloud.
    await node.askAll(inRed, { path: '/computeMetadata/v1/instance', hosts: [2, 3] });
    expect(await node.summary()).toBe('red: 0 served, 1 noAccess');
    await node.askAll(inRed, { hosts: [1] });
    expect(await node.summary()).toBe('red: 1 served');
  },
);

test('a guest of a range counts while it fails to apply, until it recovers at any node or stops asking', async () => {
  const node = new ObservedNode();
  node.start(2);
  await node.write('PUT', '/v1/data/roles/web', { port: '80' });
  const version = await node.write('PUT', '/v1/ranges/10.0.8.0/24', { mapping: { role: '/roles/web' } });
  const failed = async () => {
    node.clock.advance(LATER_MS);
    const { networks } = await node.get<GuestCounts>('/v1/guests');
    return networks.flatMap(({ steps }) => steps);
  };
  await node.read('10.0.8.1', `/self?applied=${version}`);
  for (const guest of ['10.0.8.2', '10.0.8.3'])
    await node.read(guest, `/self?failed=${version}&step=reload`, { at: 2 });
  expect(await failed()).toEqual([{ step: 'reload', count: 2 }]);
  await node.read('10.0.8.2', `/self?applied=${version}`);
  expect(await failed()).toEqual([{ step: 'reload', count: 1 }]);
  node.clock.advance(10 * 60_000);
  expect(await failed()).toEqual([]);
});

test('members that are down, faulty or dishonest are named, and the others count', async () => {
  const node = await Fleet.served(inRed);
  node.start(4).apps.observations.answer = async () => '{}';
  node.start(5).apps.observations.answer = async () => '{"guests":[["10.0.0.1@\\u001b",0,null]],"next":0}';
  node.unreachable.add(3);
  expect(await node.get('/v1/guests')).toMatchObject({
    networks: [{ network: 'red', served: 5, refused: 0, causes: [], lockedOut: false }],
    truncated: false,
    silent: [
      { node: 3, reason: 'it is down' },
      { node: 4, reason: 'its response is malformed' },
      { node: 5, reason: 'its response is too long' },
    ],
  });
});

test('a hundred refused hosts are many in any network, and pages lose none', async () => {
  const node = new ObservedNode();
  const clients = Array.from({ length: 1600 }, (_, at) => `10.0.${at >> 8}.${at & 255}`);
  const allow = (some: string[], path: string) =>
    node.write('PUT', '/v1/rule', Object.fromEntries(some.map((client) => [client, [{ path, mode: 1 }]])));
  const count = async (asking: string[]) => {
    for (const client of asking) await node.read(client, '/a');
    node.clock.advance(LATER_MS);
    return (await node.get<GuestCounts>('/v1/guests')).networks;
  };
  await allow(clients, '/a');
  await count(clients);
  await allow(clients.slice(-100), '/b');
  expect(await count(clients.slice(-99))).toMatchObject([{ served: 1501, refused: 99, lockedOut: false }]);
  expect(await count(clients.slice(-100))).toMatchObject([{ served: 1500, refused: 100, lockedOut: true }]);
});
