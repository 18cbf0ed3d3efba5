import { setTimeout as sleep } from 'node:timers/promises';
import { reasonOf } from '@metad/cluster-api/internal';
import { refuseOldCluster } from '../admin/read-cluster.ts';
import { CommandError, unavailable } from '../framework/command-error.ts';
import { hideProgress, showProgress } from '../framework/progress.ts';
import { askEach, isStatus } from '../setup/form-cluster.ts';
import { LockedError } from '../setup/machine.ts';
import { addressIn, endpointOf, isSample, SETTINGS_FILE } from '../setup/node-settings.ts';
import { InstalledNode } from './installed-node.ts';
import type { KnownCluster } from './known-cluster.ts';
import {
  addressesIn,
  addressesNamedBy,
  describeSurvey,
  isRelated,
  listStartable,
  type NodeFacts,
  type Survey,
} from './plans/facts.ts';
import { refuseReplaced } from './plans/plan.ts';
import { BLANK, factsInStatus, readMachine } from './read-machine.ts';

const MAX_MACHINES = 2_000;
/** A node may just have been restarted. */
const QUORUM_PATIENCE_MS = 15_000;

/** A survey, with the means to act on its machines. */
export class Machines implements Survey {
  readonly keys: string;
  readonly addresses: string[] = [];
  readonly nodes: NodeFacts[] = [];
  readonly unreached = new Map<string, string>();
  readonly installed = new Map<string, InstalledNode>();
  readonly #cluster: KnownCluster;

  constructor(cluster: KnownCluster) {
    this.#cluster = cluster;
    this.keys = cluster.keys.shown();
  }

  /** The survey of a command that needs no quorum, and so could start a second cluster. */
  static async survey(addresses: readonly string[], cluster: KnownCluster): Promise<Machines> {
    const machines = new Machines(cluster);
    const known = addressesIn(cluster.record, cluster.context.relatedHosts());
    await machines.include([...known.filter((one) => !machines.#isLearner(one)), ...addresses]);
    return machines;
  }

  /** Queries and locks these machines, and the machines that their nodes refer to. Changes no machine. */
  async include(addresses: readonly string[]): Promise<void> {
    const further = [...new Set(addresses)].filter((one) => !this.addresses.includes(one)).sort();
    if (further.length === 0) return;
    if (this.addresses.length + further.length > MAX_MACHINES)
      throw new CommandError(
        `the cluster lists more than ${MAX_MACHINES} machines, which is the limit for this command; see metadctl status`,
      );
    this.addresses.push(...further);
    const found = new Map<string, NodeFacts | undefined>();
    // One at a time, so that the questions of ssh don't mix. And in order, so that one of two commands gets all locks.
    for (const address of further) found.set(address, await this.#askBySsh(address).finally(hideProgress));
    this.nodes.push(...(await Promise.all(further.map((one) => this.#askPort(one, found.get(one))))).flat());
    const related = this.nodes.filter((node) => isRelated(node, [this.#cluster.record.cluster]));
    await this.include(related.flatMap(addressesNamedBy));
  }

  /** For a node that a plan has found. */
  at(address: string): InstalledNode {
    const node = this.installed.get(address);
    if (node === undefined)
      throw new CommandError(`no installed metad node was found at ${address}; run this command again`);
    return node;
  }

  /** An invited learner gets no token, and no lock with which it could block a command. */
  #isLearner(address: string): boolean {
    const { keys, record } = this.#cluster;
    return keys.has(`learner-${address}.key`) && !record.nodes.some((one) => one.address === address);
  }

  /** A machine on which anything fails is treated as unreachable. Only another command's lock aborts the survey. */
  async #askBySsh(address: string): Promise<NodeFacts | undefined> {
    const cluster = this.#cluster;
    const machine = await cluster.machineAt(address);
    showProgress(`inspecting ${address}`);
    try {
      if (!this.#isLearner(address) && !cluster.flags.dry_run) await machine.lock();
      const node = new InstalledNode(machine, await machine.read(SETTINGS_FILE));
      if (!node.isBroken && isSample(node.settings)) return undefined;
      const facts = await readMachine(node, cluster.keys);
      this.installed.set(address, node);
      return facts;
    } catch (error) {
      if (!(error instanceof CommandError) || error instanceof LockedError || cluster.signal.aborted)
        throw error;
      this.unreached.set(address, reasonOf(error));
      return undefined;
    }
  }

  /** Adds the response of the manage port to the facts that were found over SSH. */
  async #askPort(address: string, node: NodeFacts | undefined): Promise<NodeFacts | []> {
    if (node?.isLearner ?? this.#isLearner(address)) return node ?? [];
    const [answer = ''] = await askEach([endpointOf({ address })], this.#cluster);
    if (node?.links) {
      const shouldAnswer = !node.needsCertificate && addressIn(this.at(address).settings) === address;
      return { ...node, portFault: shouldAnswer && !isStatus(answer) ? answer : null };
    }
    const told = factsInStatus(answer);
    if (told === undefined) return node ?? [];
    // A node that runs without its settings can't be changed, like one on a machine without SSH.
    if (node === undefined && !this.unreached.has(address))
      this.unreached.set(
        address,
        `${address}: a node runs there without ${SETTINGS_FILE}, so this command cannot manage it; stop that node`,
      );
    return { ...BLANK, address, ...node, ...told };
  }
}

/** The survey of a command that needs the cluster to work. `addresses` is called when the record has the present members. */
export async function surveyWithQuorum(addresses: () => readonly string[], cluster: KnownCluster) {
  const deadline = performance.now() + QUORUM_PATIENCE_MS;
  await cluster.refresh();
  const machines = new Machines(cluster);
  const askMembers = () =>
    machines.include([...cluster.record.nodes.map((one) => one.address), ...addresses()]);
  await askMembers();
  refuseReplaced(machines, cluster.record.cluster);
  const stopped = listStartable(machines, cluster.record.cluster);
  const advice = [
    ...describeSurvey(machines).map((line) => `  ${line}`),
    ...(stopped ? [`Start the stopped nodes at ${stopped} with systemctl start metad.`] : []),
    'Check that no firewall blocks the ports 9611 and 21001',
  ].join('\n');
  // Once more, because another command may have changed the members until this one had the locks.
  while ((await cluster.refresh()) === undefined) {
    await sleep(500, undefined, { signal: cluster.signal });
    if (performance.now() < deadline) continue;
    const cause =
      cluster.record.nodes.length > 0 ? await cluster.view() : 'the key directory lists no members';
    throw unavailable(
      `no member of the cluster responds: ${typeof cause === 'string' ? cause : 'see metadctl status'}\n${advice}.`,
    );
  }
  await askMembers();
  const view = await cluster.waitFor(
    (found) => {
      refuseOldCluster(found);
      return found.hasQuorum && found.leader !== null ? null : 'the cluster has no quorum';
    },
    QUORUM_PATIENCE_MS,
    `\n${advice}`,
  );
  return { machines, view };
}
