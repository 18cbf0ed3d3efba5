import { expect } from 'vitest';
import {
  type AssignedNetwork,
  segmentName,
} from '../../../packages/metad-api/src/client/vm/gateway-assignments.ts';
import type { Port } from '../../harness/hypervisor.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { eventually, GATEWAYS, type GatewayName, type Platform } from './platform.ts';

export interface Vm {
  /** Also the name of its tap. */
  readonly name: string;
  readonly number: number;
  readonly mac: string;
  readonly gateway: GatewayName;
  readonly bridge: { name: string };
  /** The network in which its current tap was first served. */
  network?: string | undefined;
  /** The tenant whose user-data it got at the last check, or ''. */
  got?: string;
}

interface Host {
  readonly vm: Vm;
  readonly tenant: string;
  readonly isRegistered: boolean;
}

interface GatewayView {
  readonly ports: readonly Port[];
  readonly isWaiting: boolean;
  /** The assignment that the gateway follows. */
  readonly followed: readonly AssignedNetwork[];
}

const textsOf = (networks: readonly AssignedNetwork[]) =>
  networks.map((one) => `${one.network} on ${segmentName(one)}`).sort();

/** Lets each VM request its user-data, and compares the result with the hosts that it has. A network is named for its tenant. */
export class TenantChecks {
  readonly vms: Vm[] = [];
  hosts: readonly Host[] = [];
  readonly views = new Map<GatewayName, GatewayView>();
  readonly outcomes = new Set<'served' | 'unserved' | 'refused'>();
  readonly #platform: Platform;

  constructor(platform: Platform) {
    this.#platform = platform;
  }

  /** Returns the VMs that have lost their user-data since the last check. */
  async run(): Promise<Vm[]> {
    const served = this.vms.filter(({ got }) => got);
    for (const name of GATEWAYS) {
      const view = await waitUntil(() => this.#readSettled(name), `${name} to settle`);
      this.views.set(name, view);
      await Promise.all(
        this.vms.filter(({ gateway }) => gateway === name).map((vm) => this.#check(vm, view)),
      );
    }
    return served.filter(({ got }) => !got);
  }

  /** Fails until the gateway has seen all changes, and the node has its report. */
  async #readSettled(name: GatewayName): Promise<GatewayView> {
    const { assigned = [], assignment, nics, warnings } = await this.#platform.manage.gateways.show(name);
    const sync = 'curl -sSf -X POST --unix-socket /run/metad-gateway/control.sock http://gateway/sync';
    const status = JSON.parse(await this.#platform.on(name).run(sync));
    const [ports, followed]: [Port[], AssignedNetwork[]] = [status.ports, status.assignment.networks ?? []];
    const isWaiting = textsOf(followed).join() !== textsOf(assigned).join();
    expect(assignment?.state).toBe(isWaiting ? 'waiting' : 'applied');
    for (const text of textsOf(followed))
      expect(warnings.includes(`the cluster lacks ${text}`)).toBe(!textsOf(assigned).includes(text));
    expect(ports.map(({ vm }) => vm).sort()).toEqual(
      this.vms.flatMap((vm) => (vm.gateway === name ? vm.name : [])).sort(),
    );
    for (const { vm, state, network, reason = '' } of ports) {
      expect(reason).not.toContain('guard');
      expect(nics).toContainEqual(
        expect.objectContaining(state === 'served' ? { vm, network } : { vm, reason }),
      );
    }
    return { ports, isWaiting, followed };
  }

  async #check(vm: Vm, { ports, isWaiting }: GatewayView): Promise<void> {
    const { gateways } = this.#platform.manage;
    const { state, network = '' } = ports.find(({ tap }) => tap === vm.name) as Port;
    const got = await this.#request(vm, state === 'served', isWaiting);
    vm.got = got ?? '';
    const own = this.hosts.find((host) => host.vm === vm);
    if (own && got)
      expect(got, `the user-data of ${vm.name}, which has a host of ${own.tenant}`).toBe(own.tenant);
    if (state === 'served') {
      vm.network ??= network;
      expect(network, `the network of the tap ${vm.name}`).toBe(vm.network);
    }
    if (state !== 'served' || (got === null && isWaiting)) {
      expect(got).toBeNull();
      this.outcomes.add('unserved');
      if (vm.network || state !== 'ignored')
        await eventually(async () => (await gateways.show(vm.gateway)).problems).toContainEqual({
          kind: 'unserved',
          message: expect.stringContaining(vm.name),
        });
      return;
    }
    const isServed = this.#enroll(vm, network);
    expect(got, `the user-data of ${vm.name}`).toBe(isServed ? network : '');
    this.outcomes.add(isServed ? 'served' : 'refused');
    if (!isServed)
      await eventually(
        async () => (await gateways.status()).enrollment?.find((one) => one.network === network)?.refused,
      ).toBeGreaterThan(0);
  }

  /** The model of a request for boot files. Returns whether the VM has a host in this network afterwards. */
  #enroll(vm: Vm, tenant: string): boolean {
    const withMac = this.hosts.filter((host) => host.vm.mac === vm.mac);
    const holder = withMac.find((host) => host.tenant === tenant);
    if (holder) return holder.vm === vm || holder.isRegistered;
    if (withMac.some((host) => host.vm === vm || host.isRegistered)) return false;
    this.hosts = [...this.hosts, { vm, tenant, isRegistered: false }];
    return true;
  }

  /** Returns the tenant in the user-data, '' if the node has none for the VM, or null if no node accepts the request. */
  async #request({ name, gateway }: Vm, hasPort: boolean, isWaiting: boolean): Promise<string | null> {
    const curl = `on ${name} curl -s --max-time 60 --connect-timeout ${hasPort ? 30 : 0.1}`;
    // The gateway repeats a refused request for boot files for several seconds, so a plain read comes first.
    const output = await this.#platform.on(gateway).run(`ip -n ${name} neighbour flush all
      case $(${curl} --retry ${hasPort && !isWaiting ? 5 : 0} -o /run/${name}.out -w '%{http_code}' http://169.254.169.254/self) in
        000 | 503) printf unreachable ;;
        *) ${curl} http://169.254.169.254/nocloud/user-data ;;
      esac`);
    return output === 'unreachable' ? null : (/secret of (\w+)/.exec(output)?.[1] ?? '');
  }
}
