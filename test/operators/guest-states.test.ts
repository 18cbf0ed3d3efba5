import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { readGuestFaults } from '../../integrations/operator-shared/src/guest-lockouts.ts';
import { guestsText } from '../../packages/cluster-api/src/vm/guest-metrics.ts';
import type { GuestCounts, RefusalCause } from '../../packages/metad-api/src/client/vm/delivery-guests.ts';
import type {
  FleetStates,
  HostState,
  RosterPage,
} from '../../packages/metad-api/src/client/vm/delivery-states.ts';
import { ObservedNode } from '../../packages/metad-api/test/support/observed-nodes.ts';
import { PROXY, viaProxy } from '../../packages/metad-api/test/support/tenant-node.ts';
import { isLong } from '../runner/effort.ts';

// Guests of two tenants ask three nodes, under random settings. After each step, /v1/states, /v1/guests, the host list,
// health and the metrics must all say what the guests got.

const RUNS = isLong ? { numRuns: 300 } : { numRuns: 5, seed: 55 };
/** Each tenant has its own network, with the same addresses. */
const NETWORKS = ['blue', 'red'];
/** The odd hosts are dual-stack. The last two guests are addresses without a host. */
const GUESTS = [1, 2, 3, 4, 5, 6];
const LAST_HOST = 4;
const NODES = [1, 2, 3];
const PATH = '/self/role/port';
const RECENT_MS = 600_000;
/** Longer than a guest gets to renew its token, or to ask another node. */
const LATER_MS = 7000;

const network = fc.constantFrom(...NETWORKS);
const guests = fc.subarray(GUESTS, { minLength: 1 });
const rarely = fc.constantFrom(true, false, false);
const asking = { network, guests, at: fc.constantFrom(...NODES), overIpv6: fc.boolean() };
const rules = fc.constantFrom(null, null, [], [{ path: '/other', mode: 1 }]);

const STEP = fc.oneof(
  { weight: 4, arbitrary: fc.record({ type: fc.constantFrom('read', 'applied', 'failed'), ...asking }) },
  {
    weight: 3,
    arbitrary: fc.record({ type: fc.constantFrom('boot', 'probe', 'forge', 'oldToken'), ...asking }),
  },
  fc.record({ type: fc.constant('settings'), network, needsToken: rarely, lacksProxy: rarely }),
  fc.record({ type: fc.constant('rules'), network, guests, rules }),
  fc.record({ type: fc.constant('files'), network, guest: fc.integer({ min: 1, max: LAST_HOST }) }),
  fc.record({ type: fc.constant('pause'), minutes: fc.constantFrom(1, 4, 11) }),
);
type Step = typeof STEP extends fc.Arbitrary<infer T> ? T : never;
type Asking = Extract<Step, { at: number }>;

const ALL_RED = { network: 'red', guests: GUESTS, at: 2, overIpv6: true };
/** Reaches each cause and each kind of warning, whatever the seed. */
const TOUR: Step[] = [
  { type: 'boot', ...ALL_RED },
  { type: 'failed', ...ALL_RED },
  { type: 'rules', network: 'red', guests: GUESTS, rules: [] },
  { type: 'probe', ...ALL_RED },
  { type: 'settings', network: 'red', needsToken: true, lacksProxy: false },
  { type: 'read', ...ALL_RED },
  { type: 'oldToken', ...ALL_RED },
  { type: 'pause', minutes: 4 },
  { type: 'settings', network: 'red', needsToken: false, lacksProxy: true },
  { type: 'read', ...ALL_RED },
];

/** What a guest remembers of the requests from one of its addresses. */
class Address {
  readonly ip: string;
  servedAt = -Infinity;
  /** Set if the last read was refused. */
  refusal: { readonly cause: RefusalCause; readonly at: number } | null = null;
  emptyBootAt = -Infinity;

  constructor(ip: string) {
    this.ip = ip;
  }
}

class Guest {
  readonly network: string;
  readonly number: number;
  readonly addresses: readonly [Address, ...Address[]];
  hasFailed = false;

  constructor(network: string, number: number) {
    this.network = network;
    this.number = number;
    const ipv6 = this.isHost && number % 2 === 1 ? [new Address(`fd00::${number}`)] : [];
    this.addresses = [new Address(`10.0.0.${number}`), ...ipv6];
  }

  get name(): string {
    return `${this.network}-${this.number}`;
  }

  get isHost(): boolean {
    return this.number <= LAST_HOST;
  }

  /** Each is a true reason to call the guest refused. */
  causes(now: number): RefusalCause[] {
    const bootAt = Math.max(...this.addresses.map(({ emptyBootAt }) => emptyBootAt));
    const causes = this.addresses.flatMap(({ refusal }) =>
      refusal !== null && now - refusal.at < RECENT_MS ? [refusal.cause] : [],
    );
    return now - bootAt < RECENT_MS && bootAt - this.#servedAt > RECENT_MS
      ? [...causes, 'noBootFiles']
      : causes;
  }

  state(now: number): HostState {
    if (this.causes(now).length > 0) return 'refused';
    return now - this.#servedAt < RECENT_MS ? 'served' : 'silent';
  }

  get #servedAt(): number {
    return Math.max(...this.addresses.map(({ servedAt }) => servedAt));
  }
}

class World {
  readonly node = new ObservedNode();
  readonly guests = NETWORKS.flatMap((network) => GUESTS.map((number) => new Guest(network, number)));
  readonly #withoutProxy = new Set<string>();
  #version = 0;

  /** The first host of each network asks all nodes, so that they know its proxy. The others are new. */
  async start(): Promise<void> {
    const { node } = this;
    for (const id of NODES.slice(1)) node.start(id);
    for (const network of NETWORKS) await node.write('PUT', `/v1/networks/${network}`, { proxies: [PROXY] });
    for (const { name, network, isHost, addresses: own } of this.guests) {
      const addresses = own.map(({ ip }) => `${ip}@${network}`);
      const mapping = { role: '/roles/web' };
      if (isHost) await node.write('PUT', `/v1/hosts/${name}`, { addresses, mapping, tenant: network });
      else await node.write('PUT', `/v1/mapping/${addresses[0]}`, mapping);
    }
    this.#version = await node.write('PUT', '/v1/data/roles/web', { port: '80' });
    for (const network of NETWORKS)
      for (const at of NODES) await this.run({ type: 'read', network, guests: [1], at, overIpv6: false });
  }

  async run(step: Step): Promise<void> {
    const { node } = this;
    if (step.type === 'pause') node.clock.advance(step.minutes * 60_000);
    else if (step.type === 'settings') {
      const { network, lacksProxy, needsToken } = step;
      this.#withoutProxy[lacksProxy ? 'add' : 'delete'](network);
      const settings = { proxies: lacksProxy ? [] : [PROXY], session: needsToken ? 'required' : null };
      await node.write('PUT', `/v1/networks/${network}`, settings);
    } else if (step.type === 'files')
      await node.write('PATCH', `/v1/hosts/${step.network}-${step.guest}`, {
        cloudInit: { 'user-data': '#!' },
      });
    else if (step.type === 'rules')
      for (const { name } of this.#chosen(step).filter(({ isHost }) => isHost))
        await node.write('PATCH', `/v1/hosts/${name}`, { rules: step.rules });
    else {
      for (const guest of this.#chosen(step)) await this.#ask(guest, step);
      if (step.type === 'oldToken') {
        node.clock.advance(LATER_MS);
        for (const guest of this.#chosen(step)) await this.#ask(guest, step);
      }
    }
    node.clock.advance(LATER_MS);
  }

  /** The counts of the hosts of a network, or of its addresses without a host. */
  tally(network: string, ofHosts: boolean) {
    const now = this.node.clock.now();
    const counted = this.guests.filter(
      (guest) =>
        guest.network === network &&
        guest.isHost === ofHosts &&
        (ofHosts || guest.hasFailed || guest.state(now) !== 'silent'),
    );
    const count = (state: HostState) => counted.filter((guest) => guest.state(now) === state).length;
    const failed = counted.filter(({ hasFailed }) => hasFailed).length;
    return { served: count('served'), refused: count('refused'), silent: count('silent'), failed };
  }

  #chosen({ network, guests }: Pick<Asking, 'network' | 'guests'>): Guest[] {
    return this.guests.filter((guest) => guest.network === network && guests.includes(guest.number));
  }

  async #ask(guest: Guest, { type, network, at, overIpv6 }: Asking): Promise<void> {
    const address = (overIpv6 ? guest.addresses[1] : undefined) ?? guest.addresses[0];
    const sent = viaProxy(network, address.ip, type === 'forge' ? '198.51.100.1' : PROXY);
    const headers = { ...sent.headers, ...(type === 'oldToken' && { 'x-metad-token': 'old' }) };
    const hasProxy = !this.#withoutProxy.has(network);
    const now = this.node.clock.now();
    const read = async (path: string, isBoot = false): Promise<number> => {
      const { status, ok } = await this.node.read('', path, { ...sent, headers, at });
      const refuse = (cause: RefusalCause) => Object.assign(address, { refusal: { cause, at: now } });
      if (type === 'forge') expect(status).toBe(404);
      else if (ok) Object.assign(address, { servedAt: now, refusal: null });
      else if (!hasProxy) refuse('proxy');
      else if (status === 401) refuse(type === 'oldToken' ? 'tokenInvalid' : 'tokenMissing');
      else if (isBoot) address.emptyBootAt = now;
      else refuse('noAccess');
      return status;
    };
    if (type === 'boot') return void (await read('/nocloud/meta-data', true));
    // cloud-init probes before it reads, and cloud SDKs at any time.
    if (type === 'probe') await read('/latest/user-data', true);
    const query = { applied: `?applied=${this.#version}`, failed: `?failed=${this.#version}&step=reload` };
    const isClaim = type === 'applied' || type === 'failed';
    const status = await read(PATH + (isClaim ? query[type] : ''));
    if (isClaim && hasProxy && status !== 401) guest.hasFailed = type === 'failed';
    if (type === 'probe') await read('/latest/meta-data/instance-id', true);
  }
}

/** Returns the causes that the host list has named. */
async function checkHostList({ node, guests }: World): Promise<unknown[]> {
  const now = node.clock.now();
  const hosts = guests.filter(({ isHost }) => isHost);
  const list = async (query: string) => (await node.get<RosterPage>(`/v1/roster?${query}`)).hosts;
  const listed = await list('sort=name');
  expect(listed.map(({ name, standing }) => [name, standing?.state, standing?.failure !== null])).toEqual(
    hosts.map((host) => [host.name, host.state(now), host.hasFailed]),
  );
  const refused = hosts.filter((host) => host.state(now) === 'refused');
  const filtered = await list('state=refused');
  expect(filtered.map(({ name }) => name)).toEqual(refused.map(({ name }) => name));
  for (const [at, host] of refused.entries())
    expect(host.causes(now)).toContain(filtered[at]?.standing?.cause);
  return filtered.map(({ standing }) => standing?.cause);
}

/** Returns the warnings of health. */
async function checkCounts(world: World): Promise<string[]> {
  const counts = await world.node.get<GuestCounts>('/v1/guests');
  const states = await world.node.get<FleetStates>('/v1/states');
  const metrics = (await guestsText(counts.networks)).split('\n');
  const sumOf = (name: string, ...labels: string[]): number =>
    metrics
      .filter((line) => line.startsWith(`${name}{`) && labels.every((label) => line.includes(`="${label}"`)))
      .reduce((sum, line) => sum + Number(line.split(' ')[1]), 0);
  const expectedWarnings: string[] = [];
  for (const network of NETWORKS) {
    const [hosts, addresses] = [world.tally(network, true), world.tally(network, false)];
    const served = hosts.served + addresses.served;
    const refused = hosts.refused + addresses.refused;
    const failed = hosts.failed + addresses.failed;
    const lockedOut = refused >= 3;
    const guests = counts.networks.find((one) => one.network === network);
    expect(guests).toMatchObject({
      served,
      refused,
      failed,
      lockedOut,
      hosts,
      addressesWithoutHost: addresses,
    });
    expect(states.networks.find(({ name }) => name === network)).toMatchObject(hosts);
    expect(states.withoutHost.find((one) => one.network === network)?.refused ?? 0).toBe(addresses.refused);
    expect(['served', 'refused', 'locked_out'].map((name) => sumOf(`metad_guests_${name}`, network))).toEqual(
      [served, refused, Number(lockedOut)],
    );
    for (const [unit, tally] of Object.entries({ hosts, addresses }))
      for (const [state, count] of Object.entries(tally))
        expect(
          state === 'failed'
            ? sumOf('metad_guests_failed', network, unit)
            : sumOf('metad_guests', network, unit, state),
        ).toBe(count);
    const share = (state: 'refused' | 'failed'): string =>
      Object.entries({ hosts, 'addresses without a host': addresses })
        .filter(([, tally]) => tally[state] > 0)
        .map(([unit, tally]) => {
          const all = tally.served + tally.refused + (state === 'failed' ? tally.silent : 0);
          return `${tally[state]} of ${all} ${unit}`;
        })
        .join(' and ');
    if (lockedOut)
      expectedWarnings.push(`network ${network}: ${share('refused')} that sent requests are refused`);
    if (failed > 0)
      expectedWarnings.push(
        `network ${network}: ${share('failed')} could not apply a change at the step reload`,
      );
  }
  const faults = await readGuestFaults({ guests: async () => counts }, {});
  const warnings = faults.map(({ fault }) => fault.replace(/(, \d+ of them)? because .*/, ''));
  expect(warnings.sort()).toEqual(expectedWarnings.sort());
  return warnings;
}

test('every report says of the guests what they got', async () => {
  const [causes, warnings] = [new Set<unknown>(), new Set<string>()];
  const agrees = fc.property(fc.array(STEP, { minLength: 30, maxLength: 40 }), async (steps) => {
    const world = new World();
    await world.start();
    for (const step of steps) {
      await world.run(step);
      for (const cause of await checkHostList(world)) causes.add(cause);
      for (const warning of await checkCounts(world)) warnings.add(warning);
    }
  });
  await fc.assert(agrees, { ...RUNS, examples: [[TOUR]] });
  expect([...causes].sort()).toEqual(['noAccess', 'noBootFiles', 'proxy', 'tokenInvalid', 'tokenMissing']);
  for (const words of ['without a host that sent requests are refused', 'hosts could not apply'])
    expect([...warnings]).toContainEqual(expect.stringContaining(words));
});

test('health names the cause if a single agent fails because it is locked out', async () => {
  const node = new ObservedNode();
  const warnings = async () => {
    node.clock.advance(LATER_MS);
    const faults = await readGuestFaults({ guests: () => node.get<GuestCounts>('/v1/guests') }, {});
    return faults.map(({ fault }) => fault);
  };
  const failed = 'network default: 1 of 1 hosts could not apply a change at the step render';
  const fail = (version: number) => node.read('10.0.0.1', `/self?failed=${version}&step=render`);
  await fail(await node.addWeb('a', '10.0.0.1'));
  expect(await warnings()).toEqual([failed]);
  await fail(await node.allow('10.0.0.1', '/role/web'));
  expect(await warnings()).toEqual([
    `${failed}; some guests are refused because their mappings and rules do not allow the paths that they request`,
  ]);
});
