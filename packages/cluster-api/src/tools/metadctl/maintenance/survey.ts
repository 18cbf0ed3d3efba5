import { setTimeout as sleep } from 'node:timers/promises';
import { reasonOf } from '../../../common/process/reason.ts';
import { askEach, isStatus } from '../bootstrap/form-cluster.ts';
import { LockedError } from '../bootstrap/machine.ts';
import { addressIn, endpointOf, isSample, SETTINGS_FILE } from '../bootstrap/node-settings.ts';
import { CommandError, EXIT } from '../framework/command-error.ts';
import { hideProgress, showProgress } from '../framework/progress.ts';
import { InstalledNode } from './installed-node.ts';
import type { KnownCluster } from './known-cluster.ts';
import { addressesNamedBy, describeSurvey, isRelated, type NodeFacts, type Survey } from './plans/facts.ts';
import { refuseReplaced } from './plans/plan.ts';
import { BLANK, factsInStatus, readMachine } from './read-machine.ts';

const MAX_MACHINES = 2_000;
const MAX_LOGINS = 8;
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

  private constructor(cluster: KnownCluster) {
    this.#cluster = cluster;
    this.keys = cluster.keys.shown();
  }

  /** Asks and locks the recorded members, these machines, and those that their nodes name. Changes none. */
  static async survey(addresses: readonly string[], cluster: KnownCluster): Promise<Machines> {
    const machines = new Machines(cluster);
    await machines.include([...cluster.record.nodes.map(({ address }) => address), ...addresses]);
    return machines;
  }

  /** Extends the survey to further machines. */
  async include(addresses: readonly string[]): Promise<void> {
    const further = [...new Set(addresses)].filter((one) => !this.addresses.includes(one)).sort();
    if (further.length === 0) return;
    if (this.addresses.length + further.length > MAX_MACHINES)
      throw new CommandError(`the cluster names more than ${MAX_MACHINES} machines; see metadctl status`);
    this.addresses.push(...further);
    await this.#ask(further).finally(hideProgress);
    const related = this.nodes.filter((node) => isRelated(node, [this.#cluster.record.cluster]));
    await this.include(related.flatMap(addressesNamedBy));
  }

  /** For a node that a plan has found. */
  at(address: string): InstalledNode {
    const node = this.installed.get(address);
    if (node === undefined) throw new CommandError(`${address} has no node; run this command again`);
    return node;
  }

  async #ask(addresses: readonly string[]): Promise<void> {
    const cluster = this.#cluster;
    // On a terminal, the questions of ssh must not mix.
    const logins = process.stdin.isTTY ? 1 : MAX_LOGINS;
    await this.#onEach(addresses, logins, async (address) => {
      const machine = await cluster.machineAt(address);
      machine.forgetLostLock();
      const node = new InstalledNode(machine, await machine.read(SETTINGS_FILE));
      if (node.isBroken || !isSample(node.settings)) this.installed.set(address, node);
    });
    // An invited learner gets no token, and must not be able to block a command.
    const isLearner = (address: string) =>
      cluster.keys.has(`learner-${address}.key`) &&
      !cluster.record.nodes.some((one) => one.address === address);
    const trusted = addresses.filter(
      (address) => !isLearner(address) && !this.installed.get(address)?.isLearner,
    );
    // In the same order for all commands, so that one of two gets all locks.
    await this.#onEach(trusted, 1, (address) => cluster.lock(address));
    const found = new Map<string, NodeFacts>();
    const [answers] = await Promise.all([
      askEach(
        trusted.map((address) => endpointOf({ address })),
        cluster,
      ),
      this.#onEach(addresses, logins, async (address) => {
        if (this.installed.has(address))
          found.set(address, await readMachine(this.at(address), cluster.keys));
      }),
    ]);
    for (const address of addresses) {
      const [node, answer = ''] = [found.get(address), answers[trusted.indexOf(address)]];
      const told = factsInStatus(answer);
      // A node that runs without its settings can't be changed, like one on a machine without SSH.
      if (told !== undefined && node === undefined && !this.unreached.has(address))
        this.unreached.set(address, `${address}: a node runs there without ${SETTINGS_FILE}; stop it`);
      if (node === undefined || node.links === null) {
        if (told ?? node) this.nodes.push({ ...BLANK, id: 0, address, ...node, ...told });
        continue;
      }
      const shouldAnswer = !node.needsCertificate && addressIn(this.at(address).settings) === address;
      this.nodes.push({ ...node, portFault: (shouldAnswer && !isStatus(answer) && answer) || null });
    }
  }

  /** A machine on which `ask` fails is unreached from then on. Only another command's lock ends the survey. */
  async #onEach(addresses: readonly string[], atOnce: number, ask: (address: string) => Promise<void>) {
    const queue = addresses.filter((address) => !this.unreached.has(address)).values();
    const work = async () => {
      for (const address of queue) {
        showProgress(`asking ${address}`);
        await ask(address).catch((error: unknown) => {
          const isFault = error instanceof CommandError && !(error instanceof LockedError);
          if (!isFault || this.#cluster.signal.aborted) throw error;
          this.unreached.set(address, reasonOf(error));
          this.installed.delete(address);
        });
      }
    };
    await Promise.all(Array.from({ length: atOnce }, work));
  }
}

/** The survey of a command that needs the cluster to work. `addresses` is called when the record has the present members. */
export async function surveyWithQuorum(addresses: () => readonly string[], cluster: KnownCluster) {
  const deadline = performance.now() + QUORUM_PATIENCE_MS;
  await cluster.refresh();
  const machines = await Machines.survey(addresses(), cluster);
  refuseReplaced(machines, cluster.record.cluster);
  const advice = [
    ...describeSurvey(machines).map((line) => `  ${line}`),
    'Start the stopped nodes with systemctl start metad, and check that no firewall blocks the ports 9611 and 21001',
  ].join('\n');
  // Once more, because another command may have changed the members until this one had the locks.
  while ((await cluster.refresh()) === undefined) {
    await sleep(500, undefined, { signal: cluster.signal });
    if (performance.now() < deadline) continue;
    const cause = cluster.record.nodes.length > 0 ? await cluster.view() : 'none is known';
    throw new CommandError(
      `no member of the cluster answers: ${typeof cause === 'string' ? cause : 'see metadctl status'}\n${advice}.`,
      EXIT.unavailable,
    );
  }
  await machines.include([...cluster.record.nodes.map(({ address }) => address), ...addresses()]);
  const view = await cluster.waitFor(
    ({ hasQuorum, leader }) => (hasQuorum && leader !== null ? null : 'the cluster has no quorum'),
    QUORUM_PATIENCE_MS,
    `\n${advice}`,
  );
  return { machines, view };
}
