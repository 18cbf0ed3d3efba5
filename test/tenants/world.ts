import {
  ADD_GATEWAYS,
  ClusterState,
  GATEWAYS,
  type Gateway,
  Node,
  type Outcome,
  type Reports,
  type Request,
} from './cluster-states.ts';
import { type Decide, type Decision, type Moment, rowsOf } from './gateways.ts';

// A small site, and what its operator knows about it. None of this knowledge comes from the product's decisions.

export const VLANS = [10, 20];
/** The operator moves a VM here if the advice is to move it to a network of its tenant. */
export const SPARE_VLANS: Readonly<Record<string, number>> = { red: 30, blue: 40 };
/** No network is ever on this VLAN. */
export const UNRELATED_VLAN = 99;

export interface Tap {
  mac: string;
  vlan: number;
  index: number;
  /** Whether the tap has been moved, or its VLAN has passed to another network, since the tap was created. */
  isDisturbed: boolean;
}

export interface Vm {
  readonly id: number;
  readonly name: string;
  tenant: string;
  gateway: Gateway;
  taps: Tap[];
  host?: string;
  /** Whether the VM has been started again, or has migrated, since the sequence began. */
  hasNewTaps: boolean;
  hasOthersMac: boolean;
}

interface Site {
  vms: Vm[];
  networks: Record<string, { tenant: string; enrolls: boolean }>;
  /** A VLAN keeps its network after a withdrawal. */
  vlans: Record<number, { network: string; gateways: Gateway[] }>;
  /** By NIC. `hasNetworkPassed` stays set if the network returns to the host's tenant. */
  registered: Record<string, { host: string; tenant: string; hasNetworkPassed?: boolean }>;
  /** The last number that a VM, a MAC address or a tap has received. */
  count: number;
}

export const uuidOf = ({ id }: Vm) => `5e1f0000-0000-4000-8000-000000000${id}`;

export class World {
  site: Site = { vms: [], networks: {}, vlans: {}, registered: {}, count: 10 };
  decisions: Record<Gateway, readonly Decision[]> = { hv1: [], hv2: [] };
  outcome!: Outcome;
  /** The warnings of the commands of the last operation. */
  warnings = '';
  #state: ClusterState;
  #histories: Record<Gateway, readonly Moment[]> = { hv1: [], hv2: [] };
  #reports: Reports | undefined;
  readonly #decide: Decide;

  constructor(decide: Decide, state: ClusterState) {
    [this.#decide, this.#state] = [decide, state];
  }

  /** The network `static` belongs to red, and does not enroll. */
  static async create(decide: Decide): Promise<World> {
    const world = new World(decide, new ClusterState(new Node()));
    await world.write(...ADD_GATEWAYS);
    for (const [tenant, vlan] of Object.entries(SPARE_VLANS)) {
      const cloudInit = { 'user-data': `#!/bin/sh\n# secret of ${tenant}\n` };
      await world.write(['PUT', `/v1/profiles/${tenant}`, { tenant, cloudInit }]);
      for (const network of [tenant, `spare-${tenant}`]) await world.setTenant(network, tenant);
      await world.assign(`spare-${tenant}`, vlan, GATEWAYS);
    }
    await world.write(['PUT', '/v1/networks/static', { tenant: 'red' }]);
    world.site.networks.static = { tenant: 'red', enrolls: false };
    await world.settle();
    world.start('nobody', [UNRELATED_VLAN]);
    return world;
  }

  copy(): World {
    const copy = new World(this.#decide, this.#state);
    [copy.site, copy.decisions, copy.outcome] = [
      structuredClone(this.site),
      { ...this.decisions },
      this.outcome,
    ];
    [copy.#histories, copy.#reports] = [{ ...this.#histories }, this.#reports];
    return copy;
  }

  vm(id: number): Vm {
    return this.site.vms.find((one) => one.id === id) as Vm;
  }

  /** The network that the cluster assigns to a tap's VLAN on the VM's hypervisor. */
  networkAt({ gateway }: Vm, { vlan }: Tap): string | undefined {
    const { network, gateways = [] } = this.site.vlans[vlan] ?? {};
    return gateways.includes(gateway) ? network : undefined;
  }

  decisionOf({ gateway }: Vm, { index }: Tap): Decision['NIC'] | undefined {
    return this.decisions[gateway].find(({ Index }) => Index === index)?.NIC;
  }

  async write(...requests: Request[]): Promise<void> {
    const { state, warnings } = await this.#state.write(requests, this.#reports);
    this.#state = state;
    this.warnings += warnings;
  }

  async setTenant(network: string, tenant: string): Promise<void> {
    await this.write(['PATCH', `/v1/networks/${network}`, { tenant, enroll: [tenant] }]);
    this.site.networks[network] = { tenant, enrolls: true };
    for (const [nic, host] of Object.entries(this.site.registered))
      if (nic.endsWith(`@${network}`) && tenant !== host.tenant) host.hasNetworkPassed = true;
  }

  async assign(network: string, vlan: number, gateways: readonly Gateway[]): Promise<void> {
    await this.write([
      'PATCH',
      '/v1/gateways',
      { gateways, add: [{ network, bridge: 'br', vlan }], force: true },
    ]);
    const before = this.site.vlans[vlan] ?? { network, gateways: [] };
    const isHandover = before.network !== network;
    this.site.vlans[vlan] = { network, gateways: [...(isHandover ? [] : before.gateways), ...gateways] };
    for (const tap of this.site.vms.flatMap(({ taps }) => taps))
      tap.isDisturbed ||= isHandover && tap.vlan === vlan;
  }

  async withdraw(network: string, vlan: number): Promise<void> {
    await this.write([
      'PATCH',
      '/v1/gateways',
      { gateways: 'all', remove: [{ network, bridge: 'br', vlan }] },
    ]);
    this.site.vlans[vlan] = { network, gateways: [] };
  }

  newMac(): string {
    return `52:54:00:00:00:${(++this.site.count).toString(16).padStart(2, '0')}`;
  }

  start(tenant: string, vlans: readonly number[], mac?: string, gateway: Gateway = 'hv1'): Vm {
    const id = 100 + ++this.site.count;
    const taps = vlans.map((vlan) => ({ vlan, mac: mac ?? this.newMac(), index: 0, isDisturbed: false }));
    const vm = {
      id,
      name: `${tenant}-${id}`,
      tenant,
      gateway,
      taps,
      hasNewTaps: false,
      hasOthersMac: mac !== undefined,
    };
    this.site.vms.push(vm);
    this.restart(vm);
    return Object.assign(vm, { hasNewTaps: false });
  }

  restart(vm: Vm, gateway = vm.gateway): void {
    Object.assign(vm, { gateway, hasNewTaps: true });
    for (const tap of vm.taps) Object.assign(tap, { index: ++this.site.count, isDisturbed: false });
  }

  /** Registers the VM with its first NIC. */
  async register(vm: Vm, network: string): Promise<void> {
    const [{ tenant }, host, nic] = [vm, `host-${vm.id}`, `${vm.taps[0]?.mac}@${network}`];
    await this.write([
      'PUT',
      `/v1/hosts/${host}`,
      { addresses: [], macs: [nic], tenant, profiles: [tenant] },
    ]);
    this.site.registered[nic] = { host, tenant };
    vm.host = host;
  }

  /** Lets the gateways follow all changes, and the VMs request their user-data. `move` is the index of a held tap to release. */
  async settle(move?: number): Promise<void> {
    const reports = {} as Reports;
    for (const gateway of GATEWAYS) {
      const vms = this.site.vms.filter((vm) => vm.gateway === gateway);
      const moment = { ...devicesOf(vms), assignment: this.#state.assignments[gateway], move };
      if (JSON.stringify(moment) !== JSON.stringify(this.#histories[gateway].at(-1))) {
        this.#histories[gateway] = [...this.#histories[gateway], moment];
        this.decisions[gateway] = await this.#decide(this.#histories[gateway]);
      }
      const vlans = new Map(vms.flatMap(({ taps }) => taps.map(({ index, vlan }) => [index, vlan])));
      const decisions = this.decisions[gateway].toSorted((a, b) => a.NIC.tap.localeCompare(b.NIC.tap));
      reports[gateway] = rowsOf(decisions, vlans);
    }
    this.#reports = reports;
    this.outcome = await this.#state.observe(reports);
    this.#state = this.outcome.state;
  }
}

function devicesOf(vms: readonly Vm[]): Pick<Moment, 'files' | 'taps'> {
  const fileOf = (vm: Vm) =>
    [
      `name: ${vm.name}\nvmgenid: ${uuidOf(vm)}\nsmbios1: uuid=${uuidOf(vm)}`,
      ...vm.taps.map(({ mac, vlan }, i) => `net${i}: virtio=${mac},bridge=br,tag=${vlan}`),
    ].join('\n');
  const taps = vms.flatMap(({ id, taps: own }) =>
    own.map(({ index, vlan }, i) => ({
      index,
      name: `tap${id}i${i}`,
      kind: 'tuntap',
      master: 1,
      pvid: vlan,
    })),
  );
  return {
    files: Object.fromEntries(vms.map((vm) => [vm.id, fileOf(vm)])),
    taps: taps.sort((a, b) => a.index - b.index),
  };
}
