import type { GuestRequests } from '../../src/client/vm/delivery.ts';
import type { ManagedHost } from '../../src/client/vm/managed-hosts.ts';
import type { MetadDependencies } from '../../src/metad-apps.ts';
import {
  HOST_HEADER,
  NIC_HEADER,
  OTHER_NICS_HEADER,
  REASON_HEADER,
  TAGS_HEADER,
  UUID_HEADER,
  VM_HEADER,
} from '../../src/vm/records/gateway-protocol.ts';
import { GatewayCluster, type Hypervisor, type RelayedAnswer } from './gateway-cluster.ts';
import { versionOf } from './test-node.ts';

export const USER_DATA = '/openstack/latest/user_data';

/** What a hypervisor knows of a VM. It sends its requests from the first NIC. */
export interface TestVm {
  readonly name: string;
  readonly uuid: string;
  readonly nics: readonly string[];
  readonly tags: readonly string[];
}

export const uuidOf = (n: number) => `abcdef00-0000-4000-8000-${String(n).padStart(12, '0')}`;

export function nicOf(n: number, network = 'red'): string {
  return `52:54:00:00:${n.toString(16).padStart(4, '0').replace(/^../, '$&:')}@${network}`;
}

export function vmOf(n: number, more: Partial<TestVm> = {}): TestVm {
  return { name: `guest${n}`, uuid: uuidOf(n), nics: [nicOf(n)], tags: [], ...more };
}

/** The rows of running VMs in a gateway's report. */
export function reportOf(...vms: TestVm[]): { readonly vms: object[] } {
  return { vms: vms.flatMap(({ name, uuid, nics }) => nics.map((nic) => ({ nic, name, uuid }))) };
}

export const hostIn = ({ headers }: RelayedAnswer) => headers.get(HOST_HEADER);
export const reasonIn = ({ headers }: RelayedAnswer) => decodeURIComponent(headers.get(REASON_HEADER) ?? '');

export interface Asking {
  readonly at?: number;
  readonly via?: Hypervisor;
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
}

/** A cluster whose network enrolls with the profile `base`, and offers `web`. The user data of a profile are its name. */
export class EnrollingCluster extends GatewayCluster {
  /** The gateway `hv1`. */
  hypervisor!: Hypervisor;

  static async open({
    network = 'red',
    ...parts
  }: Partial<MetadDependencies> & { readonly network?: string } = {}): Promise<EnrollingCluster> {
    const cluster = new EnrollingCluster(parts);
    for (const name of ['base', 'web', 'unlisted'])
      await cluster.write('PUT', `/v1/profiles/${name}`, { cloudInit: { 'user-data': name } });
    await cluster.write('PUT', `/v1/networks/${network}`, { enroll: ['base'], enrollChoices: ['web'] });
    cluster.hypervisor = cluster.start(await cluster.addKey('hv1', null, [network, 'blue']));
    return cluster;
  }

  /** Sends a write that must succeed. Resolves to its version. */
  async write(method: string, path: string, body?: unknown): Promise<number> {
    const response = await this.manage(method, path, body);
    if (response.status !== 200) throw new Error(`${method} ${path}: ${await response.text()}`);
    return versionOf(response);
  }

  async get<T = object>(path: string): Promise<T> {
    const response = await this.manage('GET', path);
    if (response.status !== 200) throw new Error(`${path}: ${await response.text()}`);
    return (await response.json()) as T;
  }

  async hosts(query = ''): Promise<ManagedHost[]> {
    return (await this.get<{ hosts: ManagedHost[] }>(`/v1/hosts?${query}`)).hosts;
  }

  async unknown(): Promise<GuestRequests['requests']> {
    return (await this.get<GuestRequests>('/v1/requests?unknown=true')).requests;
  }

  begin(
    vm: TestVm,
    path: string,
    { at = 1, via = this.hypervisor, method = 'GET', headers, body }: Asking = {},
  ) {
    const facts = {
      [NIC_HEADER]: vm.nics[0],
      [OTHER_NICS_HEADER]: vm.nics.slice(1).join(),
      [VM_HEADER]: encodeURIComponent(vm.name),
      [UUID_HEADER]: vm.uuid,
      [TAGS_HEADER]: vm.tags.join(),
    };
    return this.send(via, at, { ':method': method, ':path': path, ...facts, ...headers }, body);
  }

  ask(vm: TestVm, path = USER_DATA, asking: Asking = {}): Promise<RelayedAnswer> {
    return this.begin(vm, path, asking).ended;
  }

  /** Returns the name of the VM's host. */
  async boot(vm: TestVm, asking: Asking = {}): Promise<string> {
    const answer = await this.ask(vm, USER_DATA, asking);
    if (answer.status !== 200) throw new Error(`${vm.name}: ${answer.status} ${reasonIn(answer)}`);
    return hostIn(answer) ?? '';
  }
}
