import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { isLong } from '../../../../../../test/runner/effort.ts';
import { GatewayCluster, type Hypervisor, NODES } from '../../../support/gateway-cluster.ts';

// Gateways start, stop, change keys and are marked, while nodes restart. Soon after, each node must agree with a model
// that has no times and no nodes. Meanwhile, no node may warn of a gateway with which nothing is wrong.

const RUNS = isLong ? { numRuns: 100 } : { numRuns: 6, seed: 7 };
/** In this time a problem appears, or clears. */
const SETTLE_MS = 30_000;

const ACTIONS = [
  'add',
  'add',
  'start',
  'start',
  'stop',
  'revokeOld',
  'remove',
  'markOff',
  'markOn',
  'guard',
  'restart',
  'assign',
] as const;
const STEP = fc.record({
  action: fc.constantFrom(...ACTIONS),
  name: fc.constantFrom('a', 'b'),
  nodes: fc.oneof(fc.constant(NODES), fc.subarray(NODES, { minLength: 1 })),
});
type Step = typeof STEP extends fc.Arbitrary<infer Value> ? Value : never;

class ModelGateway {
  keys: string[] = [];
  process: Hypervisor | null = null;
  wasHeard = false;
  isOff = false;
  hasGuard = true;
  starts = 0;

  get isAccepted(): boolean {
    return this.process !== null && this.keys.includes(this.process.key);
  }

  get verdict(): string | undefined {
    if (this.isAccepted) return this.hasGuard ? 'up' : 'up unguarded';
    if (this.process !== null) return 'refused key';
    if (this.keys.length === 0) return undefined;
    if (this.isOff) return 'off';
    return this.wasHeard ? 'silent silent' : 'new';
  }
}

async function apply(
  { action, name, nodes }: Step,
  gateway: ModelGateway,
  cluster: GatewayCluster,
): Promise<void> {
  const newest = gateway.keys.at(-1);
  if (action === 'restart') cluster.restart(...nodes);
  if (action === 'add') gateway.keys.push(await cluster.addKey(name));
  if (action === 'assign')
    await cluster.manage('PATCH', '/v1/gateways', {
      gateways: [name],
      prefer: nodes.map((id) => `https://node:${id}`),
    });
  if (action === 'guard') gateway.hasGuard = !gateway.hasGuard;
  if ((action === 'stop' || action === 'start') && gateway.process !== null) {
    cluster.running.delete(gateway.process);
    gateway.process = null;
  }
  if (action === 'start' && newest !== undefined) {
    gateway.process = cluster.start(newest, { nodes });
    gateway.starts += 1;
    gateway.isOff = false;
  }
  if (action === 'revokeOld') {
    await cluster.manage('DELETE', `/v1/gateways/${name}?keep=newest`);
    gateway.keys = gateway.keys.slice(-1);
  }
  if (action === 'remove') {
    await cluster.manage('DELETE', `/v1/gateways/${name}`);
    Object.assign(gateway, { keys: [], wasHeard: false, isOff: false });
  }
  if (action === 'markOff' || action === 'markOn') {
    await cluster.manage('PUT', `/v1/gateway-status/${name}`, { off: action === 'markOff' });
    gateway.isOff = action === 'markOff' && newest !== undefined;
  }
  if (gateway.process !== null)
    gateway.process.report = { guard: gateway.hasGuard, run: `${gateway.starts}` };
  gateway.wasHeard ||= gateway.isAccepted;
}

async function run(steps: readonly Step[]): Promise<void> {
  const cluster = new GatewayCluster();
  const model = { a: new ModelGateway(), b: new ModelGateway() };
  const isFine = ({ verdict = '' }: ModelGateway) => !verdict.includes(' ');
  for (const step of steps) {
    const wereFine = Object.entries(model).filter(([, gateway]) => isFine(gateway));
    const before = cluster.replica.version();
    await apply(step, model[step.name], cluster);
    const version = ['add', 'assign', 'revokeOld', 'remove'].includes(step.action)
      ? cluster.replica.version()
      : before;
    for (const ms of [0, SETTLE_MS / 3, SETTLE_MS / 3, SETTLE_MS / 3]) {
      await cluster.pass(ms);
      for (const node of NODES)
        for (const [name] of wereFine.filter(([, gateway]) => isFine(gateway)))
          expect(
            cluster
              .apps(node)
              .gatewayStatus()
              ?.find((one) => one.name === name)?.problems ?? [],
          ).toEqual([]);
    }
    for (const node of NODES)
      expect(await cluster.verdicts(node)).toEqual({ a: model.a.verdict, b: model.b.verdict });
    expect(cluster.replica.version()).toBe(version);
  }
}

test('each node shows the state and the problems of the model', async () => {
  await fc.assert(fc.property(fc.array(STEP, { maxLength: 40, size: 'max' }), run), RUNS);
});
