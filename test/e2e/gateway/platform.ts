import { rmSync } from 'node:fs';
import { join } from 'node:path';
import type { AssignmentChange, MetadManageClient } from '@metad/metad-api/client';
import { expect } from 'vitest';
import { PeerNetwork } from '../../faults/causes/peer-network.ts';
import type { Cluster } from '../../harness/cluster.ts';
import { FILE, Hypervisor } from '../../harness/hypervisor.ts';
import { metadctlOk } from '../../harness/metadctl.ts';
import { writeManageCertificate } from '../../harness/test-gateway.ts';

export const [VOTER, LEARNER, INVITED] = [1, 2, 11];
export const GATEWAYS = ['hv1', 'hv2'] as const;
export type GatewayName = (typeof GATEWAYS)[number];
export type Change = Partial<AssignmentChange>;

/** What `Platform.ask` returns for a tap without a port, and for one that the nodes refuse. */
export const [NO_ANSWER, REFUSED] = ['000', '503'];

/** Each tenant has a host `TENANT-NUMBER` with this address. So a VM in the wrong network would get the wrong data. */
const macOf = (number: number): string => `52:54:00:00:00:${String(number).padStart(2, '0')}`;

/**
 * A voter, and two hypervisors that hand `br` and `tn-*` to the cluster. Only the file of hv1 has a network, `lan` on `tn-lan`.
 * VLANs are Proxmox's bridges for a tag, because the tests' kernel may have no others.
 */
export class Platform {
  readonly network = new PeerNetwork();
  readonly #cluster: Cluster;
  readonly #hypervisors = new Map<GatewayName, Hypervisor>();
  readonly #folder: string;
  #addFlags = '';

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#folder = cluster.scratch('platform');
  }

  get manage(): MetadManageClient {
    return this.#cluster.client([VOTER]);
  }

  async open(): Promise<void> {
    const cluster = this.#cluster;
    const { flags, ca } = await writeManageCertificate(this.#folder);
    for (const id of [VOTER, LEARNER]) {
      const [port = 0] = await cluster.ports(1);
      const { ports } = await cluster.add(id, '--advertise_cluster', `127.0.0.1:${port}`, ...flags);
      await this.network.route(id, port, ports.cluster);
    }
    await cluster.addInvited(INVITED, '', ...flags);
    await cluster.start(VOTER);
    this.#addFlags = `--managed_bridges br,tn-* --nodes ${this.urlOf(VOTER)} --ca ${ca}`;
    for (const name of GATEWAYS) {
      const own = name === 'hv1' ? ' --network lan=tn-lan' : '';
      await this.ctl(`gateway add ${name} ${this.#addFlags} --out ${join(this.#folder, name)}${own}`);
      await this.#powerOn(name);
      await this.on(name).startService('run');
    }
  }

  /** Installs a new file, with a network such as `red=br:20` or with none. Returns the output of `gateway add`. */
  async replaceKey(name: GatewayName, network: string): Promise<string> {
    const file = join(this.#folder, name);
    rmSync(file);
    const output = await this.ctl(
      `gateway add ${name} ${this.#addFlags} --out ${file}${network && ` --network ${network}`}`,
    );
    await this.on(name).stopService('run');
    await this.on(name).run(`cp ${file} ${FILE}.new; mv ${FILE}.new ${FILE}`);
    await this.on(name).startService('run');
    await this.ctl(`gateway remove ${name} --keep_newest`);
    return output;
  }

  async close(): Promise<void> {
    for (const hypervisor of this.#hypervisors.values()) await hypervisor.stop();
    await this.network.close();
  }

  on(name: GatewayName): Hypervisor {
    return this.#hypervisors.get(name) as Hypervisor;
  }

  urlOf(id: number): string {
    return `https://127.0.0.1:${this.#cluster.node(id).ports.manage}`;
  }

  ctl(line: string): Promise<string> {
    return metadctlOk(...line.split(' '), ...this.#cluster.endpoints(VOTER));
  }

  async addLearner(): Promise<void> {
    const cluster = this.#cluster;
    const [, advertised] = cluster.node(LEARNER).flags;
    cluster.launch(LEARNER, '--standby');
    await cluster.listening(LEARNER);
    await cluster.addLearner(VOTER, LEARNER, advertised);
    await cluster.ready(LEARNER);
  }

  async register(tenant: string, ...numbers: number[]): Promise<void> {
    for (const number of numbers) {
      const name = `${tenant}-${number}`;
      const host = {
        tenant,
        addresses: [],
        macs: [`${macOf(number)}@${tenant}`],
        data: { name, secret: 'none' },
      };
      expect(await this.#cluster.manage(VOTER, 'PUT', `/v1/hosts/${name}`, host)).toMatchObject({
        status: 200,
      });
    }
  }

  /** Changes all gateways by default, and waits for the `awaited` ones. */
  async assign(change: Change, awaited: readonly GatewayName[] = GATEWAYS): Promise<void> {
    const { gateways } = this.manage;
    const { revision, skipped } = await gateways.assign({ gateways: 'all', ...change });
    expect(skipped).toEqual([]);
    await gateways.waitUntilApplied({ gateways: awaited, revision });
  }

  async stateOf(name: GatewayName): Promise<string | undefined> {
    return (await this.manage.gateways.show(name)).assignment?.state;
  }

  /** Starts the VM of a host, such as `red-1`. It has a real tap of that name. Makes the bridge if that is missing. */
  async boot(name: GatewayName, vm: string, bridge: string): Promise<void> {
    const number = Number(vm.split('-')[1]);
    await this.on(name).run(`
      ip link show dev ${bridge} || ip link add name ${bridge} up type bridge
      CABLE=tap boot ${vm} ${bridge} ${vm} ${macOf(number)} 10.0.0.${number}`);
  }

  /** Returns the name of the host whose data the VM gets, or else the HTTP status. */
  async ask(name: GatewayName, vm: string, connectSeconds = 0.3): Promise<string> {
    const output = await this.on(name).run(
      `ip -n ${vm} neighbour flush all; ask ${vm} --connect-timeout ${connectSeconds} -w ' %{http_code}' || true`,
    );
    return output.trim().split(' ')[0] ?? '';
  }

  /** Fails at once if the VM gets the data of another host. */
  async untilServed(name: GatewayName, vm: string): Promise<void> {
    await this.on(name).untilPort(vm, { state: 'served', host: vm });
    expect(await this.ask(name, vm, 30)).toBe(vm);
  }

  async setCutOff(name: GatewayName, isCutOff: boolean): Promise<void> {
    const rules = '{ chain out { type filter hook output priority 0; oif lo meta l4proto tcp drop; }; }';
    await this.on(name).run(
      `nft 'add table inet cut; delete table inet cut; table inet cut ${isCutOff ? rules : ''}'`,
    );
  }

  /** A gateway that can't store an assignment stays behind, but still reaches the nodes. */
  async setDiskBroken(name: GatewayName, isBroken: boolean): Promise<void> {
    const obstacle = '/run/state/assignment.json.new';
    await eventually(() =>
      this.on(name).run(isBroken ? `mkdir -p ${obstacle}/full` : `rm -rf ${obstacle}`),
    ).toBe('');
  }

  /** Only the gateway's file and its state directory survive. It starts the guard, but not the gateway. */
  async reboot(name: GatewayName): Promise<void> {
    const disk = this.#cluster.scratch('disk');
    await this.on(name).stopService('run', 'KILL');
    await this.on(name).run(`cp -r /run/state ${disk}`);
    await this.on(name).stop();
    await this.#powerOn(name);
    await this.on(name).run(`cp -r ${disk}/state /run`);
  }

  async #powerOn(name: GatewayName): Promise<void> {
    const [cluster, hypervisor] = [this.#cluster, await Hypervisor.startEmpty()];
    this.#hypervisors.set(name, hypervisor);
    await hypervisor.reach(
      cluster.ids.map((id) => cluster.node(id).ports.manage),
      cluster.scratch(name),
    );
    await hypervisor.run(`cp ${join(this.#folder, name)} ${FILE}; ip link add tn-lan up type bridge`);
    await hypervisor.startService('guard');
  }
}

export function eventually<T>(read: () => Promise<T>) {
  return expect.poll(read, { timeout: 60_000, interval: 200 });
}
