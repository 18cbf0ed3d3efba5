import { isIP } from 'node:net';
import { isWildcard } from '../../../common/values/address.ts';
import { readCertificates } from '../../../server/for-tools.ts';
import { printable } from '../../shared/text.ts';
import { type Machine, NODE_SECRET, word } from '../bootstrap/machine.ts';
import { sharesClusterToken } from '../bootstrap/node-file.ts';
import {
  DATA_DIR,
  hostOf,
  idIn,
  isSample,
  movedSettings,
  SETTINGS_DIR,
  SETTINGS_FILE,
  type Settings,
  settingsIn,
} from '../bootstrap/node-settings.ts';
import { CommandError, conflict } from '../framework/command-error.ts';
import type { Holder, RecordedNode } from '../setup/cluster-record.ts';
import type { KnownCluster } from './known-cluster.ts';

/** A node that is disabled stays down after a reboot, while its files are half moved. */
export const STOP = 'systemctl disable --now --quiet metad';
export const START = 'systemctl enable --now --quiet metad';

/** A node of the cluster as its machine has it, running or not. */
export class InstalledNode {
  readonly machine: Machine;
  /** The text of its metad.yaml. */
  readonly text: string;
  readonly settings: Settings;
  readonly dataDir: string;
  /**
   * For a learner: the address under which the key directory has its private key. An untrusted learner can fake its
   * settings, but not that key.
   */
  readonly learnerAddress: string | undefined;

  constructor(machine: Machine, text: string, learnerAddress?: string) {
    this.machine = machine;
    this.text = text;
    this.learnerAddress = learnerAddress;
    this.settings = settingsIn(text, `${machine.address}: ${SETTINGS_FILE}`);
    this.dataDir = this.#path('data_dir', DATA_DIR);
  }

  /** Returns null if the machine has no node. Throws a CommandError if it has one of another cluster. */
  static async find(address: string, cluster: KnownCluster): Promise<InstalledNode | null> {
    const machine = await cluster.machineAt(address);
    const node = new InstalledNode(machine, await machine.read(SETTINGS_FILE));
    if (isSample(node.settings)) return null;
    if (node.isLearner) {
      // A learner has no token, so its key says whose it is.
      const key = await machine.read(`${SETTINGS_DIR}/learner.key`);
      for (const [known, one] of cluster.keys.learnerKeys())
        if (one === key) return new InstalledNode(machine, node.text, known);
    } else if (await node.#hasKeysOf(cluster)) return node;
    throw conflict(
      `${address} has a node that does not use the token and the CA in ${cluster.keys.shown()}. If you don't need it, stop it, and move ${SETTINGS_DIR} and ${node.dataDir} away`,
    );
  }

  static async expect(address: string, cluster: KnownCluster): Promise<InstalledNode> {
    const node = await InstalledNode.find(address, cluster);
    if (node === null) throw conflict(`${address} has no node`);
    return node;
  }

  /** Like {@link find}, but refuses an invited learner. */
  static async findMember(address: string, cluster: KnownCluster): Promise<InstalledNode | null> {
    const node = await InstalledNode.find(address, cluster);
    if (node?.isLearner)
      throw conflict(`${address} is an invited learner, which can't vote; choose another machine`);
    return node;
  }

  get isLearner(): boolean {
    return this.settings.has('invitation_file');
  }

  get id(): number {
    return idIn(this.settings);
  }

  /** Also reads `fib_trie`, because `hostname -I` leaves out the addresses on `lo`. */
  async hasAddress(ip: string): Promise<boolean> {
    return await this.machine.test(`{ hostname -I; cat /proc/net/fib_trie; } | grep -qwF ${ip}`);
  }

  /** Throws a CommandError if the node could not listen with these settings. */
  async expectAddressOf(text: string): Promise<void> {
    const host = hostOf(settingsIn(text, SETTINGS_FILE), 'listen_manage') ?? '';
    if (isIP(host) === 0 || isWildcard({ host, port: 0 }) || (await this.hasAddress(host))) return;
    throw new CommandError(`${this.machine.address}: this machine does not have that address`);
  }

  /** Copies the certificate and its key from the key directory. The node loads them by itself. */
  async writeCertificate(holder: Holder, { keys }: KnownCluster): Promise<void> {
    const { certificate, key } = keys.pairOf(holder);
    const prefix = this.isLearner ? 'tls_manage' : 'tls';
    await this.machine.write(this.#path(`${prefix}_key`), key, NODE_SECRET);
    await this.machine.write(this.#path(`${prefix}_cert`), certificate, ['metad:metad', '644']);
  }

  /** They take effect at the next start. A node must not be able to change them. */
  async writeSettings(text: string): Promise<void> {
    if (text === this.text) return;
    const check = 'runuser -u metad -- metad --config $new --check > /dev/null';
    await this.machine.write(SETTINGS_FILE, text, ['root:metad', '640'], [check]);
  }

  /**
   * Stops the node, and moves its data into a new folder inside the data directory, because that directory may be a
   * mount point. The folder is called `old-part` until it is complete, so a run after an interruption adds the rest to
   * it.
   */
  async setDataAside(print: (text: string) => void): Promise<void> {
    const files = 'find . -mindepth 1 -maxdepth 1 ! -name "old-*" ! -name "restor*" ! -name "lost+found"';
    const folder = await this.machine.run([
      STOP,
      `[ -d ${this.dataDir} ] || exit 0`,
      `cd ${this.dataDir}`,
      `[ -d old-part ] || [ -n "$(${files})" ] || exit 0`,
      '[ ! -L old-part ] || rm old-part',
      'mkdir -p old-part',
      `${files} -exec mv -t old-part {} +`,
      'old=$PWD/old-$(date -u +%Y%m%d-%H%M%S)-$$',
      'chown metad:metad old-part',
      'mv -T old-part $old',
      'sync .',
      'echo $old',
    ]);
    if (folder !== '') print(`${this.machine.address}: kept the old data in ${printable(folder)}`);
  }

  async #hasKeysOf({ keys }: KnownCluster): Promise<boolean> {
    const tokens = await this.machine.read(this.#path('cluster_token_file', `${SETTINGS_DIR}/cluster-token`));
    const trusted = readCertificates(await this.machine.read(this.#path('tls_ca'))).certificates;
    // The key directory may be older than a rotation of the CA. It would then issue certificates that no node trusts.
    const [authority] = keys.authorities();
    return sharesClusterToken(keys.path, tokens) && trusted.some(({ raw }) => authority?.raw.equals(raw));
  }

  #path(setting: string, otherwise?: string): string {
    const path = this.settings.get(setting) ?? otherwise;
    if (path !== undefined) return word(String(path));
    throw new CommandError(`${this.machine.address}: its node has no setting ${setting}`);
  }
}

/** Returns the nodes at these addresses. By default, those of all members and learners, which must then all be reached. */
export async function findNodes(addresses: readonly string[], cluster: KnownCluster) {
  const { nodes, learners = [] } = cluster.record;
  // A learner without an id has never joined, and its machine may not exist.
  const holders: readonly Holder[] = [...nodes, ...learners.filter(({ id }) => id !== undefined)];
  const all = holders.map(({ address }) => address);
  if (all.length + addresses.length === 0)
    throw new CommandError('no node is known or answers; name their addresses');
  const found: { readonly holder: Holder; readonly node: InstalledNode }[] = [];
  for (const address of addresses.length > 0 ? addresses : all) {
    const node = await InstalledNode.expect(address, cluster).catch((error: unknown) => {
      if (error instanceof CommandError && addresses.length === 0 && all.length > 1)
        error.message += `\nTo go on without it, name the others: ${all.filter((one) => one !== address).join(' ')}`;
      throw error;
    });
    const holder = node.isLearner
      ? learners.find((one) => one.address === address)
      : { id: node.id, address };
    if (holder === undefined)
      throw conflict(`${address} is not a known learner; run metadctl cluster add-learner ${address}`);
    found.push({ holder, node });
  }
  return found;
}

/**
 * Checks the machines that are to become these nodes, and makes their keys and files in the key directory. Changes no
 * machine. Returns one step for each node, which sets it up with the addresses in `record`. On a new machine, the step
 * installs and starts the node. On one with a node, it only writes the certificate and the settings.
 */
export async function planSetup(
  nodes: readonly RecordedNode[],
  installed: ReadonlyMap<string, InstalledNode | null>,
  cluster: KnownCluster,
  record = cluster.record,
): Promise<(() => Promise<void>)[]> {
  const { keys, installer } = cluster;
  const steps: (() => Promise<void>)[] = [];
  await keys.tentatively(async () => {
    for (const node of nodes) {
      await keys.certify(node);
      const file = await keys.makeNodeFile(node, record);
      const present = installed.get(node.address);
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
