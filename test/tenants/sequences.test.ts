import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { missingGo } from '../harness/agent.ts';
import { GO_LIMIT_MS } from '../harness/go.ts';
import { isLong } from '../runner/effort.ts';
import { ROOT } from '../runner/parts.ts';
import { skipFor } from '../runner/skips.ts';
import { checkHealth, checkReads, checkTaps, checkWarnings, EXCEPTIONS } from './checks.ts';
import { GATEWAYS } from './cluster-states.ts';
import { startGateways } from './gateways.ts';
import { VLANS, type Vm, World } from './world.ts';

// Runs every sequence of up to `DEPTH` operations from each start, with the real decision code of the gateway and the node.

const DEPTH = Number(process.env.TEST_DEPTH ?? (isLong ? 3 : 2));

type Operation = readonly [title: string, run: (world: World) => unknown, release?: number];

const STARTS: Record<string, (world: World) => Promise<unknown>> = {
  'a registered VM whose second NIC is on a VLAN without a network': async (world) => {
    await world.assign('red', 10, GATEWAYS);
    await world.register(world.start('red', [10, 20]), 'red');
  },
  'a VM without a host whose second NIC is on a VLAN without a network': async (world) => {
    await world.assign('static', 10, GATEWAYS);
    await world.settle();
    world.start('red', [10, 20]);
  },
  'a registered and an enrolled VM in two networks of one tenant': async (world) => {
    await world.assign('static', 10, GATEWAYS);
    await world.assign('red', 20, GATEWAYS);
    await world.register(world.start('red', [10]), 'static');
    world.start('red', [20]);
  },
  'a registered VM whose network has passed to another tenant': async (world) => {
    await world.assign('static', 10, GATEWAYS);
    await world.register(world.start('red', [10]), 'static');
    await world.settle();
    await world.setTenant('static', 'blue');
  },
  'an enrolled VM on a VLAN that only one hypervisor has had, for two tenants': async (world) => {
    await world.assign('red', 10, ['hv1']);
    await world.assign('blue', 10, ['hv1']);
    await world.settle();
    world.start('blue', [10]);
  },
};

function* operationsOn(world: World): Iterable<Operation> {
  const { vlans, networks, vms } = world.site;
  for (const vlan of VLANS) {
    const { network: present = '', gateways = [] } = vlans[vlan] ?? {};
    for (const network of ['red', 'static', 'blue'])
      if (network !== present || !gateways.includes('hv1'))
        yield [`assign ${network} to VLAN ${vlan} on hv1`, (next) => next.assign(network, vlan, ['hv1'])];
    if (present && !gateways.includes('hv2'))
      yield [`assign ${present} to VLAN ${vlan} on hv2`, (next) => next.assign(present, vlan, ['hv2'])];
    if (gateways.length > 0) yield [`withdraw VLAN ${vlan}`, (next) => next.withdraw(present, vlan)];
  }
  for (const network of new Set(VLANS.flatMap((vlan) => vlans[vlan]?.network ?? []))) {
    const tenant = networks[network]?.tenant === 'red' ? 'blue' : 'red';
    yield [`give the network ${network} to ${tenant}`, (next) => next.setTenant(network, tenant)];
  }
  for (const vm of vms) if (vm.tenant !== 'nobody') yield* operationsOnVm(world, vm);
}

function* operationsOnVm(world: World, vm: Vm): Iterable<Operation> {
  const { id, name, gateway, taps } = vm;
  yield [`restart ${name}`, (next) => next.restart(next.vm(id))];
  yield [`migrate ${name}`, (next) => next.restart(next.vm(id), gateway === 'hv1' ? 'hv2' : 'hv1')];
  for (const [at, tap] of taps.entries()) {
    const vlan = VLANS.find((one) => one !== tap.vlan);
    const move = (next: World) => Object.assign(next.vm(id).taps[at] ?? {}, { vlan, isDisturbed: true });
    yield [`move NIC ${at} of ${name} to VLAN ${vlan}`, move];
    const { newNetwork = '' } = world.decisionOf(vm, tap) ?? {};
    // For a VM without a host, this command is the explicit action that changes its tenant.
    if (newNetwork && (vm.host || world.site.networks[newNetwork]?.tenant === vm.tenant))
      yield [`metad-gateway move NIC ${at} of ${name}`, () => undefined, tap.index];
  }
  const [first] = taps;
  const tenant = first && world.site.networks[world.networkAt(vm, first) ?? '']?.tenant;
  if (!tenant) return;
  const replace = (next: World) => {
    next.site.vms = next.site.vms.filter((one) => one.id !== id);
    next.start(tenant, [first.vlan], first.mac, gateway);
  };
  yield [`stop ${name}, and start a VM of ${tenant} with its MAC address`, replace];
}

interface Findings {
  sequences: number;
  readonly exceptions: Set<string>;
  /** The shortest sequence for each kind of violation. */
  readonly violations: Map<string, string[]>;
}

async function explore(before: World, path: readonly string[], found: Findings): Promise<void> {
  for (const [title, run, release] of operationsOn(before)) {
    const [world, sequence] = [before.copy(), [...path, title]];
    await run(world);
    await world.settle(release);
    const violations = [
      ...checkReads(world, found.exceptions),
      ...checkTaps(world),
      ...checkWarnings(before, world),
    ];
    for await (const one of checkHealth(world)) violations.push(one);
    found.sequences += 1;
    for (const one of violations) {
      const kind = one.replace(/:.*/s, '');
      if ((found.violations.get(kind)?.length ?? Infinity) > sequence.length + 1)
        found.violations.set(kind, [...sequence, one]);
    }
    if (sequence.length < DEPTH) await explore(world, sequence, found);
  }
}

const OPTIONS = { ...skipFor(missingGo), timeout: 2 * GO_LIMIT_MS };

test.for(Object.entries(STARTS))(
  `all sequences of ${DEPTH} operations from %s`,
  OPTIONS,
  async ([, start]) => {
    const world = await World.create(await startGateways());
    await start(world);
    await world.settle();
    const found: Findings = { sequences: 0, exceptions: new Set(), violations: new Map() };
    expect([...checkReads(world, found.exceptions)]).toEqual([]);
    await explore(world, [], found);
    console.log(`${found.sequences} sequences; exceptions: ${[...found.exceptions].join(', ') || 'none'}`);
    expect([...found.violations.values()]).toEqual([]);
    expect(found.sequences).toBeGreaterThan(10 ** DEPTH);
  },
);

test('the threat model states each exception', () => {
  const text = readFileSync(join(ROOT, 'docs/threat-model.md'), 'utf8').replace(/\s+/g, ' ');
  for (const sentence of Object.values(EXCEPTIONS)) expect(text).toContain(sentence);
});
