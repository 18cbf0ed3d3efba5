import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { stateFileName, stateGenerations } from '../../../packages/kv-store/src/data-directory.ts';
import type { Cluster } from '../../harness/cluster.ts';
import { FILE, Hypervisor } from '../../harness/hypervisor.ts';
import { metadctlOk } from '../../harness/metadctl.ts';
import { Database } from '../../harness/sqlite.ts';
import { writeManageCertificate } from '../../harness/test-gateway.ts';

/** Two tenants, each with a network and a bridge of that name. Their guests have the same MAC and IP addresses. */
export const TENANTS = ['red', 'blue'] as const;

export interface Guest {
  readonly host: string;
  readonly tenant: string;
  readonly number: number;
}

/** A hypervisor, and what the operator has done to its gateway. */
export interface Gateway {
  readonly name: string;
  readonly hypervisor: Hypervisor;
  readonly guests: Set<Guest>;
  /** The newest file of `gateway add`. */
  file: string;
  isRunning: boolean;
  hasValidKey: boolean;
  isMarkedOff: boolean;
}

const macOf = ({ number }: Guest): string => `52:54:00:00:00:0${number}`;

/** Three voters and two hypervisors with a guest of each tenant. Each action also notes what should follow from it. */
export class TwoHypervisorSite {
  readonly gateways: Gateway[] = [];
  /** The newest value of each host. It begins with the host's name. */
  readonly values = new Map<string, string>();
  readonly #cluster: Cluster;
  #members = [1, 2, 3];
  #spares: number[] = [];
  #ca = '';
  #writes = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** `spares` is the number of members that can be replaced. */
  async open(spares: number): Promise<void> {
    const cluster = this.#cluster;
    const { flags, ca } = await writeManageCertificate(cluster.scratch('tls'));
    this.#ca = ca;
    this.#spares = Array.from({ length: spares }, (_, i) => 4 + i);
    for (const id of [...this.#members, ...this.#spares]) await cluster.add(id, ...flags);
    await cluster.form(3);
    for (const number of [1, 2]) await this.#addHypervisor(number);
  }

  async #addHypervisor(number: number): Promise<void> {
    const cluster = this.#cluster;
    const [name, hypervisor] = [`hv${number}`, await Hypervisor.startEmpty()];
    const flags = { isRunning: false, hasValidKey: false, isMarkedOff: false };
    const gateway: Gateway = { name, hypervisor, guests: new Set(), file: '', ...flags };
    this.gateways.push(gateway);
    const ports = cluster.ids.map((id) => cluster.node(id).ports.manage);
    await hypervisor.reach(ports, cluster.scratch(name));
    await this.#addKey(gateway);
    for (const tenant of TENANTS) {
      const guest = { host: `${tenant}-${number}`, tenant, number };
      await this.#ctl('host', 'add', guest.host, `${macOf(guest)}@${tenant}`, '--tenant', tenant);
      await this.write(guest.host);
      await hypervisor.run(`ip link add ${tenant} up type bridge`);
      await this.boot(gateway, guest);
    }
    await this.installKey(gateway);
    await this.start(gateway);
  }

  async close(): Promise<void> {
    for (const { hypervisor } of this.gateways) await hypervisor.stop();
  }

  async boot({ hypervisor, guests }: Gateway, guest: Guest): Promise<void> {
    const { host, tenant, number } = guest;
    await hypervisor.run(`boot ${host} ${tenant} tap-${host} ${macOf(guest)} 10.0.0.${number}`);
    guests.add(guest);
  }

  async destroy({ hypervisor, guests }: Gateway, guest: Guest): Promise<void> {
    await hypervisor.run(`destroy ${guest.host} tap-${guest.host}`);
    guests.delete(guest);
  }

  async start(gateway: Gateway): Promise<void> {
    await gateway.hypervisor.startService('run');
    gateway.isRunning = true;
    // A refused gateway can't report that it has started.
    if (gateway.hasValidKey) gateway.isMarkedOff = false;
  }

  async stop(gateway: Gateway, signal: 'TERM' | 'KILL'): Promise<void> {
    await gateway.hypervisor.stopService('run', signal);
    gateway.isRunning = false;
  }

  async revokeKey(gateway: Gateway): Promise<void> {
    await this.#addKey(gateway);
    await this.#ctl('gateway', 'remove', gateway.name, '--keep_newest');
    gateway.hasValidKey = false;
  }

  async installKey(gateway: Gateway): Promise<void> {
    await gateway.hypervisor.run(`cp ${gateway.file} ${FILE}`);
    gateway.hasValidKey = true;
    if (!gateway.isRunning) return;
    await this.stop(gateway, 'TERM');
    await this.start(gateway);
  }

  async mark(gateway: Gateway, word: 'off' | 'on'): Promise<void> {
    await this.#ctl('gateway', word === 'off' ? 'mute' : 'unmute', gateway.name);
    gateway.isMarkedOff = word === 'off';
  }

  /** Returns a function that takes the write back. */
  async write(host: string): Promise<() => Promise<void>> {
    const [before = '', value] = [this.values.get(host), `${host}:${++this.#writes}`];
    const { version } = JSON.parse(await this.#ctl('put', `/nodes/${host}/name`, value, '-o', 'json'));
    this.values.set(host, value);
    return async () => {
      await this.#ctl('undo', String(version), '--yes');
      this.values.set(host, before);
    };
  }

  /** `place` is 0, 1 or 2. */
  async killNode(place: number): Promise<void> {
    await this.#cluster.kill9(this.#members[place] as number);
    await this.#cluster.leader();
  }

  /** Starts the members that don't run. */
  async startNodes(): Promise<void> {
    const cluster = this.#cluster;
    for (const id of this.#members) if (!cluster.runningIds.includes(id)) cluster.launch(id);
    for (const id of this.#members) await cluster.ready(id);
  }

  async restartAllNodes(): Promise<void> {
    await this.#cluster.kill9(...this.#cluster.runningIds);
    await this.startNodes();
  }

  /** The new member has an address that no gateway knows. */
  async replaceMember(place: number): Promise<void> {
    const cluster = this.#cluster;
    const [old, id] = [this.#members[place] as number, this.#spares.shift() as number];
    await this.startNodes();
    await this.#standBy(id);
    await this.#ctl('member', 'replace', `${old}`, `${id}`, cluster.node(id).addr);
    await cluster.stop(old);
    this.#members[place] = id;
  }

  /** Follows docs/operations/backup-and-restore.md. The restore takes back a write to this host. */
  async restore(host: string): Promise<void> {
    const cluster = this.#cluster;
    const [backup, value = ''] = [join(cluster.scratch('backup'), 'metad.backup'), this.values.get(host)];
    await this.#ctl('backup', backup);
    await this.write(host);
    await cluster.kill9(...cluster.runningIds);
    for (const id of this.#members) rmSync(cluster.node(id).dataDir, { recursive: true });
    const [first = 0, ...others] = this.#members;
    await cluster.start(first, '--trust_backup', '--restore', backup);
    for (const id of others) {
      await this.#standBy(id);
      await metadctlOk('member', 'add', `${id}`, cluster.node(id).addr, ...cluster.endpoints(first));
    }
    this.values.set(host, value);
  }

  /** The notes on gateways in a node's state, such as `heard/hv1`. No route shows them. */
  storedNotes(id: number): string[] {
    const { dataDir } = this.#cluster.node(id);
    const file = stateFileName(Math.max(...stateGenerations(dataDir)));
    const state = new Database(join(dataDir, file), { readonly: true });
    try {
      const query =
        "SELECT replace(name, 'gateway/note/', '') FROM settings WHERE name LIKE 'gateway/note/%' ORDER BY name";
      return state.prepare(query).pluck().all() as string[];
    } finally {
      state.close();
    }
  }

  async #standBy(id: number): Promise<void> {
    this.#cluster.launch(id, '--standby');
    await this.#cluster.listening(id);
  }

  async #addKey(gateway: Gateway): Promise<void> {
    const cluster = this.#cluster;
    gateway.file = join(cluster.scratch('key'), 'gateway.yaml');
    const nodes = this.#members.map((id) => `https://127.0.0.1:${cluster.node(id).ports.manage}`);
    const networks = TENANTS.flatMap((tenant) => ['--network', `${tenant}=${tenant}`]);
    const flags = [...networks, '--nodes', nodes.join(), '--ca', this.#ca, '--out', gateway.file];
    await this.#ctl('gateway', 'add', gateway.name, ...flags);
  }

  #ctl(...args: string[]): Promise<string> {
    const cluster = this.#cluster;
    const running = this.#members.filter((id) => cluster.runningIds.includes(id));
    const endpoints = running.map((id) => `127.0.0.1:${cluster.node(id).ports.manage}`);
    return metadctlOk(...args, '--endpoints', endpoints.join());
  }
}
