import { hash } from 'node:crypto';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Cluster } from '../../harness/cluster.ts';
import { metadctl, metadctlOk, type Ran } from '../../harness/metadctl.ts';
import { type Relayed, TestGateway, writeManageCertificate } from '../../harness/test-gateway.ts';

export interface Vm {
  readonly id: number;
  /** Whether its hypervisor can prove which VM it is. */
  readonly hasProof: boolean;
  readonly tags: string;
  readonly drive?: string;
  name: string;
  uuid: string;
  mac: string;
  /** Its tenant, and a digit. */
  network: string;
  gateway: string;
  runs: boolean;
}

export const [VOTER, LEARNER] = [1, 2];
/** The networks of each gateway. */
export const GATEWAYS = new Map([
  ['hv1', ['red1', 'red2', 'blue1', 'blue2']],
  ['hv2', ['red2', 'blue2']],
]);

export const nicOf = ({ mac, network }: Vm) => `${mac}@${network}`;
export const tenantOf = ({ network }: Pick<Vm, 'network'>) => network.slice(0, -1);
const proofOf = ({ id, hasProof }: Vm) => (hasProof ? hash('md5', String(id)) : '');
const fileOf = (vm: Vm) => ({
  name: vm.name,
  proof: proofOf(vm),
  uuids: [vm.uuid],
  macs: [vm.mac],
  transient: false,
});

/** The commands in an output that give a VM a host, or take one away, wherever they stand. Those with placeholders are left out. */
export function commandsIn(output: string): string[] {
  const found = output.matchAll(
    /metadctl (host (?:add \S+ \d.*|(?:enroll|bind|reattach|release|remove)(?: (?:vm-|\d)[\w:@-]+)+))/g,
  );
  return [...new Set([...found].map(([, command = '']) => command))];
}

/** Two real nodes, and two played gateways. Each network enrolls with the profile of its tenant, and offers `web`. */
export class TwoTenants {
  readonly vms = new Set<Vm>();
  readonly #cluster: Cluster;
  readonly #gateways = new Map<string, TestGateway>();
  #count = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Returns all output of the commands that set up the networks. */
  async open(): Promise<string> {
    const [cluster, folder] = [this.#cluster, this.#cluster.scratch('files')];
    const { flags, ca } = await writeManageCertificate(folder);
    await cluster.add(LEARNER, '--standby', ...flags);
    await cluster.add(VOTER, ...flags);
    await cluster.form(1);
    await this.#addLearner();
    for (const [name, networks] of GATEWAYS) {
      const [file, url] = [join(folder, name), `https://127.0.0.1:${this.#port()}`];
      await metadctlOk(
        'gateway',
        'add',
        name,
        ...networks.map((one) => `--network=${one}=${one}`),
        '--out',
        file,
        '--endpoints',
        url,
        '--ca',
        ca,
      );
      this.#gateways.set(name, await TestGateway.fromFile(file));
    }
    const { profiles } = cluster.client([VOTER]);
    await profiles.put('web', { data: { role: 'web' } });
    for (const tenant of ['red', 'blue'])
      await profiles.put(tenant, {
        tenant,
        cloudInit: { 'user-data': `#!/${tenant}` },
        data: { owner: tenant },
      });
    let output = '';
    for (const network of GATEWAYS.get('hv1') ?? []) {
      const tenant = tenantOf({ network });
      output += await this.ok(
        `network set ${network} --tenant ${tenant} --enroll ${tenant} --enroll-choices web --reports true`,
      );
    }
    return output;
  }

  async #addLearner(): Promise<void> {
    const cluster = this.#cluster;
    cluster.launch(LEARNER);
    await cluster.listening(LEARNER);
    await cluster.addLearner(VOTER, LEARNER);
    await cluster.converged();
  }

  async restore(file: string): Promise<void> {
    const cluster = this.#cluster;
    await cluster.kill9(VOTER, LEARNER);
    this.hangUp();
    for (const id of [VOTER, LEARNER]) rmSync(cluster.node(id).dataDir, { recursive: true });
    await cluster.start(VOTER, '--trust_backup', '--restore', file);
    await this.#addLearner();
  }

  /** Lets a gateway probe on a new connection. */
  async reconnect(name: string): Promise<void> {
    this.hangUp();
    await this.#gateways.get(name)?.probe(this.#port());
  }

  hangUp(): void {
    for (const gateway of this.#gateways.values()) gateway.hangUp();
  }

  /** Values that no VM has had. */
  fresh(): Pick<Vm, 'id' | 'uuid' | 'mac'> {
    const id = ++this.#count;
    const digits = String(id).padStart(4, '0');
    return {
      id,
      uuid: `5e1f0000-0000-4000-8000-00000000${digits}`,
      mac: `52:54:00:00:${digits.replace(/^../, '$&:')}`,
    };
  }

  create(more: Partial<Vm> = {}): Vm {
    const vm = {
      ...this.fresh(),
      name: 'guest',
      network: 'red1',
      gateway: 'hv1',
      runs: true,
      hasProof: true,
      tags: '',
      ...more,
    };
    this.vms.add(vm);
    return vm;
  }

  ask(vm: Vm, path: string, { at = VOTER, body = '' } = {}): Promise<Relayed> {
    const facts = Object.entries({
      Uuid: vm.uuid,
      Vm: encodeURIComponent(vm.name),
      Tags: vm.tags,
      Proof: proofOf(vm),
    });
    const headers = {
      Accept: 'application/json',
      ...Object.fromEntries(facts.map(([name, value]) => [`X-Metad-Gateway-${name}`, value])),
    };
    return (this.#gateways.get(vm.gateway) as TestGateway).ask(this.#port(at), {
      nic: nicOf(vm),
      path,
      headers,
      ...(body && { body, method: 'POST' }),
    });
  }

  /** Returns the name of the VM's host, or '' if it is refused. */
  async boot(vm: Vm): Promise<string> {
    return (await this.ask(vm, '/nocloud/user-data')).host ?? '';
  }

  /** Runs metadctl, and plays the gateways meanwhile. */
  async run(line: string, at = VOTER): Promise<Ran> {
    await this.#report(at);
    const running = metadctl(...line.split(' '), ...this.#cluster.endpoints(at));
    while (!(await Promise.race([running, sleep(40)]))) await this.#report(at);
    return await running;
  }

  async ok(line: string, at = VOTER): Promise<string> {
    const { code, output } = await this.run(line, at);
    if (code !== 0) throw new Error(`${line}: ${output}`);
    return output;
  }

  async #report(at: number): Promise<void> {
    for (const [run, gateway] of this.#gateways) {
      const all = [...this.vms].filter((vm) => vm.gateway === run);
      const vms = all
        .filter(({ runs }) => runs)
        .map((vm) => ({ ...vm, nic: nicOf(vm), key: String(vm.id), proof: proofOf(vm) }));
      await gateway.report(this.#port(at), {
        run,
        vms,
        stopped: all.filter(({ runs }) => !runs).map(fileOf),
      });
      const { wantsInventory: id } = JSON.parse((await gateway.probe(this.#port(at))).text);
      const body = JSON.stringify({
        id,
        run,
        problem: '',
        uuids: all.map(({ uuid }) => uuid),
        vms: all.map(fileOf),
      });
      if (id)
        await gateway.ask(this.#port(at), {
          method: 'POST',
          headers: { 'X-Metad-Gateway-Query': 'inventory' },
          body,
        });
    }
  }

  #port(id = VOTER): number {
    return this.#cluster.node(id).ports.manage;
  }
}
