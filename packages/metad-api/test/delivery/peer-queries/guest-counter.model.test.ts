import fc from 'fast-check';
import { expect, test } from 'vitest';
import { isLong } from '../../../../../test/effort.ts';
import type { GuestCounts } from '../../../src/client/delivery-guests.ts';
import type { FleetStates, RosterPage } from '../../../src/client/delivery-states.ts';
import { ObservedNode } from '../../support/observed-nodes.ts';
import { PROXY, viaProxy } from '../../support/tenant-node.ts';

// The counts of /v1/guests, and the states of hosts, against what model guests really got, at three nodes and under random settings.

const RUNS = isLong ? { numRuns: 300 } : { numRuns: 15, seed: 55 };
const NETWORKS = ['red', 'blue'];
const HOSTS = [1, 2, 3, 4, 5, 6];
const NODES = [1, 2, 3];
const PATH = '/self/role/port';

const network = fc.constantFrom(...NETWORKS);
const hosts = fc.subarray(HOSTS, { minLength: 1 });
const at = fc.constantFrom(...NODES);
const rarely = fc.constantFrom(true, false, false);

const STEP = fc.oneof(
  { weight: 4, arbitrary: fc.record({ type: fc.constant('read'), network, hosts, at }) },
  fc.record({ type: fc.constant('settings'), network, needsToken: rarely, lacksProxy: rarely }),
  fc.record({ type: fc.constant('rules'), network, hosts, seesNothing: fc.boolean() }),
  fc.record({ type: fc.constantFrom('probe', 'forge'), network, hosts, at }),
  fc.record({ type: fc.constant('pause'), minutes: fc.constantFrom(1, 4, 11) }),
);
type Step = typeof STEP extends fc.Arbitrary<infer T> ? T : never;

/** What a guest remembers of its reads. */
interface Guest {
  readonly network: string;
  readonly wasServed: boolean;
  readonly isServed: boolean;
  readonly askedAt: number;
}

class World {
  readonly node = new ObservedNode();
  readonly guests = new Map<string, Guest>();

  /** The first host of each network asks all nodes, so that they know its proxy. The others are new. */
  async start(): Promise<void> {
    const { node } = this;
    for (const id of NODES.slice(1)) node.start(id);
    await node.write('PUT', '/v1/data/roles/web', { port: '80' });
    for (const network of NETWORKS) {
      await node.write('PUT', `/v1/networks/${network}`, { proxies: [PROXY] });
      for (const host of HOSTS) await node.addWeb(`${network}-${host}`, `10.0.0.${host}@${network}`);
      for (const at of NODES) await this.run({ type: 'read', network, hosts: [1], at });
    }
  }

  async run(step: Step): Promise<void> {
    const { node } = this;
    if (step.type === 'pause') node.clock.advance(step.minutes * 60_000);
    else if (step.type === 'settings') {
      const settings = {
        proxies: step.lacksProxy ? [] : [PROXY],
        session: step.needsToken ? 'required' : null,
      };
      await node.write('PUT', `/v1/networks/${step.network}`, settings);
    } else if (step.type === 'rules') {
      const rules = step.seesNothing ? [] : null;
      for (const host of step.hosts)
        await node.write('PATCH', `/v1/hosts/${step.network}-${host}`, { rules });
    } else for (const host of step.hosts) await this.#ask(host, step);
    node.clock.advance(7000);
  }

  async #ask(host: number, { type, network, at }: Extract<Step, { at: number }>): Promise<void> {
    const { node, guests } = this;
    const sent = { ...viaProxy(network, `10.0.0.${host}`, type === 'forge' ? '198.51.100.1' : PROXY), at };
    // cloud-init probes before it reads, and some agents after it.
    if (type === 'probe') await node.read('', '/latest/user-data', sent);
    const { ok: isServed } = await node.read('', PATH, sent);
    if (type === 'probe') await node.read('', '/self/role/none', sent);
    if (type === 'forge') return;
    const wasServed = isServed || guests.get(`${network}-${host}`)?.wasServed === true;
    guests.set(`${network}-${host}`, { network, wasServed, isServed, askedAt: node.clock.now() });
  }

  /** The names of the hosts whose last read, lately, had this outcome. */
  hostsThat(isServed: boolean): string[] {
    return [...this.guests]
      .filter(([, guest]) => guest.isServed === isServed && this.node.clock.now() - guest.askedAt < 600_000)
      .map(([name]) => name)
      .sort();
  }

  expected(network: string) {
    const recent = [...this.guests.values()].filter(
      (guest) =>
        guest.network === network && guest.wasServed && this.node.clock.now() - guest.askedAt < 600_000,
    );
    const served = recent.filter(({ isServed }) => isServed).length;
    const refused = recent.length - served;
    return { served, refused, lockedOut: refused >= 3 };
  }
}

test('the guests that count as served and as refused are those that were', async () => {
  const verdicts = new Set<boolean>();
  const agrees = fc.asyncProperty(fc.array(STEP, { minLength: 30, maxLength: 40 }), async (steps) => {
    const world = new World();
    await world.start();
    for (const step of steps) {
      await world.run(step);
      const { networks } = await world.node.get<GuestCounts>('/v1/guests');
      for (const network of NETWORKS) {
        const found = networks.find((one) => one.network === network) ?? {
          served: 0,
          refused: 0,
          lockedOut: false,
        };
        expect(found).toMatchObject(world.expected(network));
        verdicts.add(found.lockedOut);
      }
      const [served, refused] = [world.hostsThat(true), world.hostsThat(false)];
      const { total } = await world.node.get<FleetStates>('/v1/states');
      expect(total).toMatchObject({ served: served.length, refused: refused.length });
      const { hosts } = await world.node.get<RosterPage>('/v1/roster?state=refused');
      expect(hosts.map(({ name }) => name)).toEqual(refused);
    }
  });
  await fc.assert(agrees, RUNS);
  expect(verdicts.size).toBe(2);
});
