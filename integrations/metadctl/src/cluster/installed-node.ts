import { isIP } from 'node:net';
import { posix } from 'node:path';
import { isLoopback, isWildcard, parseConfigFile } from '@metad/cluster-api/internal';
import { printable } from '../../../operator-shared/src/text.ts';
import type { Holder, RecordedNode } from '../access/cluster-record.ts';
import { CommandError } from '../framework/command-error.ts';
import { SCRIPTS } from '../remote/scripts.ts';
import { type Machine, NODE_SECRET } from '../setup/machine.ts';
import {
  DATA_DIR,
  hostOf,
  idIn,
  movedSettings,
  SETTINGS_DIR,
  SETTINGS_FILE,
  type Settings,
  settingsIn,
} from '../setup/node-settings.ts';
import type { KnownCluster } from './known-cluster.ts';

export const START = 'systemctl enable --now --quiet metad && sync -f /etc';
/** `hostname -I` leaves out the addresses on `lo`. */
const CAN_LISTEN =
  '{ hostname -I; cat /proc/net/fib_trie; } | grep -qwF "$IP" || grep -qs 1 /proc/sys/net/ipv?/ip_nonlocal_bind';

/** A node of the cluster as its machine has it, running or not. */
export class InstalledNode {
  readonly machine: Machine;
  /** The text of its metad.yaml. */
  readonly text: string;
  readonly settings: Settings;
  readonly dataDir: string;
  /** Whether that text has errors. `settings` then has only what could be read, and the node may still run. */
  readonly isBroken: boolean;
  /** The content of {@link pairFiles}, as the survey has found it. */
  pair = { certificate: '', key: '' };

  constructor(machine: Machine, text: string) {
    const { given, errors } = parseConfigFile(SETTINGS_FILE, text);
    this.machine = machine;
    this.text = text;
    this.isBroken = errors.length > 0;
    this.settings = new Map([...given].map(([setting, { value }]) => [setting, value]));
    this.dataDir = this.pathOf('data_dir', DATA_DIR);
  }

  get isLearner(): boolean {
    return this.settings.has('invitation_file');
  }

  get id(): number {
    return idIn(this.settings);
  }

  get pairFiles(): { readonly certificate: string; readonly key: string } {
    const [prefix, name] = this.isLearner ? ['tls_manage', 'learner'] : ['tls', `node-${this.id}`];
    return {
      certificate: this.pathOf(`${prefix}_cert`, `${SETTINGS_DIR}/${name}.crt`),
      key: this.pathOf(`${prefix}_key`, `${SETTINGS_DIR}/${name}.key`),
    };
  }

  /** The path in a setting, as the service would resolve it. */
  pathOf(setting: string, otherwise: string): string {
    const path = String(this.settings.get(setting) || otherwise);
    if (/^\P{C}{1,4096}$/u.test(path)) return posix.resolve('/', path);
    throw new CommandError(`${this.machine.address}: the setting ${setting} is not a path`);
  }

  /** Throws a CommandError if the node could not listen with these settings. */
  async expectAddressOf(text: string): Promise<void> {
    const settings = settingsIn(text, SETTINGS_FILE);
    const hosts = new Map(
      ['listen', 'listen_cluster', 'listen_manage'].map((name) => [hostOf(settings, name) ?? '', name]),
    );
    for (const [host, name] of hosts) {
      if (isIP(host) === 0 || isWildcard({ host, port: 0 }) || isLoopback({ host, port: 0 })) continue;
      if (await this.machine.test(CAN_LISTEN, { IP: host })) continue;
      throw new CommandError(
        `${this.machine.address}: this machine does not have the address that the node would listen on (${name}: ${host})`,
      );
    }
  }

  /** Copies the certificate and its key from the key directory. The node loads them by itself. */
  async writeCertificate(holder: Holder, { keys }: KnownCluster): Promise<void> {
    const { certificate, key } = keys.pairOf(holder);
    await this.machine.write(this.pairFiles.key, key, NODE_SECRET);
    await this.machine.write(this.pairFiles.certificate, certificate, ['metad:metad', '644']);
    keys.forgetReplacedKey(holder);
  }

  /** Throws a CommandError unless the node would start with them. A node must not be able to change them. */
  async writeSettings(text: string): Promise<void> {
    await this.machine.write(SETTINGS_FILE, text, ['root:metad', '640']);
  }

  /** Stops the node, and moves its data into a new folder inside the data directory. */
  async setDataAside(print: (text: string) => void): Promise<void> {
    const folder = await this.machine.run(SCRIPTS.setAside, { DATA: this.dataDir });
    if (folder !== '') print(`${this.machine.address}: kept the old data in ${printable(folder)}`);
  }
}

/**
 * Checks the machines that are to become these nodes, and creates their keys and files in the key directory. Changes no
 * machine. Returns one step for each node, which sets it up with the addresses in `record`. On a new machine, the step
 * installs and starts the node. On one with a node, it only writes the certificate and the settings.
 */
export async function planSetup(
  nodes: readonly RecordedNode[],
  installed: ReadonlyMap<string, InstalledNode>,
  cluster: KnownCluster,
  record = cluster.record,
): Promise<(() => Promise<void>)[]> {
  const { keys, installer } = cluster;
  const steps: (() => Promise<void>)[] = [];
  await keys.tentatively(async () => {
    for (const node of nodes) {
      const present = installed.get(node.address);
      // A key directory that was recreated from a voter's files can't sign.
      if (present && !keys.has('ca.key')) keys.adopt(node, present.pair);
      await keys.certify(node);
      const file = await keys.makeNodeFile(node, record);
      if (present) {
        const text = movedSettings(present.text, node, record);
        await present.expectAddressOf(text);
        steps.push(() => present.writeCertificate(node, cluster).then(() => present.writeSettings(text)));
        continue;
      }
      const moved = { ...file, settings: movedSettings(file.settings, node, record) };
      await installer.check(node, moved);
      steps.push(() => installer.install(node, moved));
    }
  });
  return steps;
}
