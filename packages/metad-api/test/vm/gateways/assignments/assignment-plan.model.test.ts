import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { isLong } from '../../../../../../test/runner/effort.ts';
import { segmentName } from '../../../../src/client/vm/gateway-assignments.ts';
import { AssigningCluster } from '../../../support/assigning-cluster.ts';
import type { Hypervisor } from '../../../support/gateway-cluster.ts';

// After each step, every key must read exactly what a model allows that has neither revisions nor slots.

const RUNS = isLong ? { numRuns: 100 } : { numRuns: 3, seed: 11 };
const [NAMES, NETWORKS] = [
  ['a', 'b', 'c'],
  ['red', 'blue'],
];
const SEGMENTS = [{ bridge: 'br0', vlan: 20 }, { bridge: 'br1' }];
const OFTEN = ['assign', 'withdraw', 'confirm'] as const;
const STEP = fc.noBias(
  fc.record({
    action: fc.constantFrom(
      ...OFTEN,
      ...OFTEN,
      ...OFTEN,
      'force',
      'race',
      'key',
      'key',
      'revokeOld',
      'remove',
      'backup',
      'restore',
    ),
    name: fc.constantFrom(...NAMES),
    isForAll: fc.boolean(),
    network: fc.constantFrom(...NETWORKS),
    segment: fc.constantFrom(...SEGMENTS),
    pattern: fc.constantFrom('br*', 'br*', 'br0'),
  }),
);
type Step = typeof STEP extends fc.Arbitrary<infer Value> ? Value : never;

interface Model {
  /** The oldest first. */
  keys: { name: string; pattern: string; hypervisor: Hypervisor }[];
  held: { name: string; at: string; network: string }[];
  unconfirmed: { name: string; at: string }[];
  lastNetwork: Record<string, string>;
}

const allows = (pattern: string | undefined, bridge: string) => pattern === 'br*' || pattern === bridge;

class World {
  readonly cluster = new AssigningCluster();
  model: Model = { keys: [], held: [], unconfirmed: [], lastNetwork: {} };
  #restore = () => Promise.resolve();
  /** By gateway: its last assignment from this cluster. */
  readonly #seen = new Map<string, { revision: number; text: string }>();

  newest(name: string) {
    return this.model.keys.findLast((key) => key.name === name);
  }

  async addKey(name: string, pattern: string): Promise<void> {
    const hypervisor = {
      ...(await this.cluster.join(name, [pattern])),
      address: `10.0.0.${NAMES.indexOf(name)}`,
    };
    this.model.keys.push({ name, pattern, hypervisor });
  }

  async apply(step: Step): Promise<void> {
    const { action, name, network, segment } = step;
    const { cluster, model } = this;
    const gateways = (step.isForAll ? NAMES : [name]).filter((one) => this.newest(one));
    switch (action) {
      case 'assign':
      case 'force':
      case 'race':
        return this.#assign(gateways, step);
      case 'withdraw':
        await cluster.assign({ gateways, remove: [{ network, ...segment }] });
        return this.#withdraw(
          (one) => gateways.includes(one.name) && one.network === network && one.at === segmentName(segment),
        );
      case 'confirm':
        return this.#confirm(gateways);
      case 'key':
        return this.addKey(name, step.pattern);
      case 'revokeOld':
        await cluster.manage('DELETE', `/v1/gateways/${name}?keep=newest`);
        model.keys = model.keys.filter((key) => key.name !== name || key === this.newest(name));
        return;
      case 'remove':
        await cluster.manage('DELETE', `/v1/gateways/${name}`);
        model.keys = model.keys.filter((one) => one.name !== name);
        model.held = model.held.filter((one) => one.name !== name);
        model.unconfirmed = model.unconfirmed.filter((one) => one.name !== name);
        return;
      case 'backup':
        return this.#backUp();
      default:
        return this.#restore();
    }
  }

  async #backUp(): Promise<void> {
    if (this.model.keys.length === 0) return;
    // Confirmations are only in memory until the next change.
    await this.cluster.assign({ prefer: [`https://a:${this.cluster.replica.version()}`] });
    const [settings, model] = [this.cluster.backup(), structuredClone(this.model)];
    this.#restore = async () => {
      await this.cluster.restore(settings);
      this.#seen.clear();
      // These reports are about the old cluster, and must confirm nothing.
      for (const { hypervisor } of this.model.keys) await this.cluster.probe(hypervisor, 1);
      this.model = structuredClone(model);
    };
  }

  async #confirm(gateways: readonly string[]): Promise<void> {
    for (const { hypervisor } of gateways.flatMap((name) => this.newest(name) ?? []))
      await this.cluster.confirm(hypervisor);
    this.model.unconfirmed = this.model.unconfirmed.filter(({ name }) => !gateways.includes(name));
  }

  #withdraw(isMeant: (one: Model['held'][number]) => boolean): void {
    this.model.unconfirmed.push(...this.model.held.filter(isMeant));
    this.model.held = this.model.held.filter((one) => !isMeant(one));
  }

  async #assign(gateways: readonly string[], { action, segment, ...step }: Step): Promise<void> {
    const [{ cluster, model }, at, force] = [this, segmentName(segment), action === 'force'];
    const results = await Promise.all(
      (action === 'race' ? NETWORKS : [step.network]).map(async (network, i) => ({
        network,
        ...(await cluster.assign({ gateways, add: [{ network, ...segment }], force }, i + 1)),
      })),
    );
    const takers = gateways.filter((name) => allows(this.newest(name)?.pattern, segment.bridge));
    for (const { network, ...result } of results.sort((a, b) => a.status - b.status)) {
      const isTaken =
        model.lastNetwork[at] !== network &&
        [...model.held, ...model.unconfirmed].some((one) => one.at === at);
      const isRefused = takers.length === 0 ? gateways.length > 0 : isTaken && !force;
      expect(result).toMatchObject(isRefused ? { status: 409 } : { status: 200, gateways: takers });
      if (isRefused || takers.length === 0) continue;
      this.#withdraw((one) => one.at === at && (one.network !== network || takers.includes(one.name)));
      model.held.push(...takers.map((name) => ({ name, at, network })));
      model.lastNetwork[at] = network;
    }
  }

  async checkReads(hypervisor: Hypervisor): Promise<void> {
    const key = this.model.keys.find((one) => one.hypervisor.key === hypervisor.key);
    for (const network of NETWORKS) {
      const allowed = this.model.held.filter(
        (one) => one.name === key?.name && one.network === network && allows(key.pattern, one.at.slice(0, 3)),
      );
      expect(await this.cluster.reads(hypervisor, network)).toBe(allowed.length > 0);
      for (const at of key ? SEGMENTS.map(segmentName) : [])
        expect(await this.cluster.reads(hypervisor, network, `${at}@${Number.MAX_SAFE_INTEGER}`)).toBe(
          allowed.some((one) => one.at === at),
        );
    }
  }

  /** A gateway takes only a higher revision, so each change needs one. */
  async checkAssignment({ name, hypervisor }: Model['keys'][number]): Promise<void> {
    const { revision, networks, prefer } = await this.cluster.fetch(hypervisor);
    expect(networks.map((one) => one.network + segmentName(one)).sort()).toEqual(
      this.model.held.flatMap((one) => (one.name === name ? one.network + one.at : [])).sort(),
    );
    const [text, last] = [JSON.stringify([networks, prefer]), this.#seen.get(name)];
    if (last) expect(revision).toBeGreaterThanOrEqual(last.revision + Number(text !== last.text));
    this.#seen.set(name, { revision, text });
  }
}

async function run(steps: readonly Step[]): Promise<void> {
  const world = new World();
  for (const name of NAMES) await world.addKey(name, 'br*');
  for (const step of steps) {
    await world.apply(step);
    for (const hypervisor of world.cluster.running) await world.checkReads(hypervisor);
    for (const key of world.model.keys) await world.checkAssignment(key);
  }
}

test('each key reads the networks of the model', async () => {
  await fc.assert(fc.property(fc.array(STEP, { minLength: 50, maxLength: 60 }), run), {
    ...RUNS,
    endOnFailure: true,
  });
});
