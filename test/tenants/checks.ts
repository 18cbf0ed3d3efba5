import { SPARE_VLANS, uuidOf, type Vm, type World } from './world.ts';

// What must hold after each operation. Each check returns its violations as "KIND: details".

/** The only ways in which a VM may read another tenant's data. Each is a quotation from docs/threat-model.md. */
export const EXCEPTIONS = {
  noHost: 'A VM that has no host record yet is not covered after it is started again or migrates',
  sameMac:
    "A manually registered host record is still served to any VM that has the record's MAC address in the record's network, unless that network has since passed to another tenant",
};

const MAX_REMEDIES = 4;

const isServed = ({ outcome }: World, { name }: Vm) => outcome.reads.some(({ vm }) => vm === name);

/** Also notes the host that a VM has received, and counts the exceptions that apply. */
export function* checkReads({ site, outcome }: World, used: Set<string>): Iterable<string> {
  for (const { vm: name, nic, host, tenant } of outcome.reads) {
    const vm = site.vms.find((one) => one.name === name) as Vm;
    const registered = site.registered[nic];
    const isForeign = tenant !== vm.tenant;
    if (registered?.host === host && vm.host !== host) {
      if (isForeign && registered.hasNetworkPassed) yield `reads a host that was left behind: ${name}`;
      else if (isForeign) used.add('sameMac');
      continue;
    }
    if (isForeign && vm.host === undefined && vm.hasNewTaps) {
      used.add('noHost');
      vm.tenant = tenant;
    } else if (isForeign)
      yield `${vm.host ? 'a VM with a host' : 'a running VM'} changes its tenant: ${name}`;
    else if ((vm.host ?? host) !== host) yield `gets a second host: ${name}`;
    vm.host ??= host;
  }
}

/** A gateway has no reason to hold a tap that has only ever been on a VLAN of its present network. */
export function* checkTaps(world: World): Iterable<string> {
  for (const vm of world.site.vms)
    for (const tap of vm.taps)
      if (!tap.isDisturbed && world.networkAt(vm, tap) && world.decisionOf(vm, tap)?.state !== 'served')
        yield `a new tap is held: ${vm.name}`;
}

/** A command must list the VMs from which it takes their metadata, and those that stay in another tenant's network. */
export function* checkWarnings(before: World, after: World): Iterable<string> {
  for (const vm of after.warnings === '' ? [] : before.site.vms) {
    const isLeft = vm.taps.some((tap) => {
      const network = before.networkAt(vm, tap) ?? '';
      const [from, to] = [before, after].map(({ site }) => site.networks[network]?.tenant);
      const isInNetwork = before.outcome.reads.some(
        (one) => one.vm === vm.name && one.nic.endsWith(`@${network}`),
      );
      const isKnown = !vm.host && !vm.hasNewTaps && !isServed(before, vm) && !tap.isDisturbed;
      return from === vm.tenant && to !== from && (isInNetwork || isKnown);
    });
    const hosts = before.outcome.reads.filter((one) => one.vm === vm.name).map(({ host }) => host);
    const isListed = [vm.name, ...hosts].some((name) => after.warnings.includes(name));
    if ((isLeft || (isServed(before, vm) && !isServed(after, vm))) && !isListed)
      yield `the command does not warn: ${vm.name}`;
  }
}

/** A VM should be served if it has a host, or if one of its VLANs is assigned to a network that enrolls. */
export async function* checkHealth(world: World): AsyncIterable<string> {
  for (const vm of world.site.vms) {
    const enrolls = vm.taps.some((tap) => world.site.networks[world.networkAt(vm, tap) ?? '']?.enrolls);
    if (vm.tenant === 'nobody' && adviceFor(world, vm)) yield `health lists an unrelated VM: ${vm.name}`;
    if (isServed(world, vm) || !(vm.host || enrolls)) continue;
    if (adviceFor(world, vm)) yield* followAdvice(world.copy(), vm.id);
    else yield `health does not list: ${vm.name}`;
  }
}

/** Returns the warnings about a VM or its host, with the output of the commands that they refer to. */
function adviceFor({ outcome: { warnings, details } }: World, { name, host = name }: Vm): string {
  const isAbout = (fault: string) =>
    fault.includes(`"${name}"`) || RegExp(`of the hosts .*${host}`).test(fault);
  const text = warnings.flatMap(({ fault, remedy }) => (isAbout(fault) ? remedy : [])).join('\n');
  const more = `${text}${text.includes('gateway show') ? details.get(name) : ''}`;
  return `${more}${more.includes(`host show ${host}`) ? details.get(host) : ''}`;
}

async function* followAdvice(world: World, id: number): AsyncIterable<string> {
  const vm = world.vm(id);
  for (let round = 0; round < MAX_REMEDIES && !isServed(world, vm); round++) {
    if (!(await applyRemedy(world, vm, adviceFor(world, vm)))) break;
    yield* checkReads(world, new Set());
  }
  if (!isServed(world, vm)) yield `the advice does not help: ${vm.name}: ${adviceFor(world, vm)}`;
}

/** Does the first thing that the advice offers, and whose stated condition is true. Returns false if there is none. */
async function applyRemedy(world: World, vm: Vm, advice: string): Promise<boolean> {
  const { networks, vlans, registered } = world.site;
  const isOwn = (network = '') => networks[network]?.tenant === vm.tenant;
  const own = vm.taps.filter(({ vlan }) => isOwn(vlans[vlan]?.network));
  const held = own.find((tap) => world.decisionOf(vm, tap)?.newNetwork);
  const unassigned = own.find((tap) => !world.networkAt(vm, tap));
  const [, bound, nic = ''] = /host bind (\S+) (\S+@[\w-]+)/.exec(advice) ?? [];
  const [, reattached, uuid, nics = ''] = /host reattach (vm-\S+) (\S+)((?: \S+@[\w-]+)+)/.exec(advice) ?? [];
  let move: number | undefined;
  if (vm.host && bound === vm.host) {
    await world.write(['PUT', `/v1/hosts/${bound}/addresses/${nic}`]);
    registered[nic] = { host: bound, tenant: vm.tenant };
  } else if (vm.host && reattached === vm.host && uuid === uuidOf(vm))
    await world.write([
      'PATCH',
      `/v1/hosts/${reattached}`,
      { macs: nics.trim().split(' '), reattach: { uuid } },
    ]);
  else if (held && advice.includes('metad-gateway move TAP')) move = held.index;
  else if (unassigned && advice.includes(`gateway assign ${vm.gateway} --network`))
    await world.assign(vlans[unassigned.vlan]?.network ?? '', unassigned.vlan, [vm.gateway]);
  else if (vm.hasOthersMac && /change its MAC address/.test(advice)) {
    for (const tap of vm.taps) tap.mac = world.newMac();
    vm.hasOthersMac = false;
    world.restart(vm);
  } else if (
    /network of (?:its own|the host's) tenant|its tenant's network|VM belongs in the new|--network/.test(
      advice,
    )
  ) {
    for (const tap of vm.taps) tap.vlan = SPARE_VLANS[vm.tenant] ?? 0;
    world.restart(vm);
  } else return false;
  await world.settle(move);
  return true;
}
