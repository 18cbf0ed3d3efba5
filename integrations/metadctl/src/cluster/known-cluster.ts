import { existsSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { reasonOf } from '@metad/cluster-api/internal';
import type { ClusterStatus } from '@metad/metad-api/client';
import {
  type ClusterView,
  hasCaughtUp,
  isStuck,
  listNodes,
  toleranceAmong,
} from '../../../operator-shared/src/cluster-view.ts';
import { printable } from '../../../operator-shared/src/text.ts';
import {
  type ClusterRecord,
  type RecordedNode,
  readRecord,
  refuseDuringRestore,
} from '../access/cluster-record.ts';
import { readCluster } from '../admin/read-cluster.ts';
import { CommandError, conflict, EXIT, unavailable } from '../framework/command-error.ts';
import { confirm } from '../framework/confirm.ts';
import { type ManageSession, type ProgramOptions, withConnection } from '../framework/manage-command.ts';
import { waitUntil } from '../framework/progress.ts';
import { rethrowWith, withFlags } from '../setup/advice.ts';
import { ClusterContext, directoryOfContext } from '../setup/cluster-context.ts';
import { findMember, updated } from '../setup/cluster-plan.ts';
import { withLock } from '../setup/directory-lock.ts';
import { connectionTo } from '../setup/form-cluster.ts';
import { KeyDirectory } from '../setup/key-directory.ts';
import { type Logins, loginsOf } from '../setup/logins.ts';
import { MachineInstaller } from '../setup/machine-installer.ts';
import { endpointOf, OWN_KEYS } from '../setup/node-settings.ts';
import { describeSurvey, type Survey } from './plans/facts.ts';
import type { Plan } from './plans/plan.ts';

// The base of the `cluster` commands. Each surveys the machines, gets a plan from a pure function in plans/, has it
// confirmed, and only then acts. A second run surveys and plans again, and so completes an interrupted one.

/** Enough for a command that was killed to exit. */
const LOCK_PATIENCE_MS = 3_000;

/** How long a node may take to start and to catch up. */
export const PATIENCE_MS = 3 * 60_000;

export interface ClusterFlags {
  readonly ssh?: string;
  readonly package?: string;
  readonly dir?: string;
  readonly context?: string;
  readonly force?: true;
  readonly yes?: true;
  readonly dry_run?: true;
}

/** Runs `act` while no other command works with the keys. */
export function withCluster(
  flags: ClusterFlags,
  options: ProgramOptions,
  act: (cluster: KnownCluster) => Promise<void>,
): Promise<void> {
  const keys = findKeys(flags);
  const run = () => {
    const cluster = new KnownCluster(keys, flags, options);
    return act(cluster).catch(rethrowWith(cluster.withFlags)).finally(cluster.unlock);
  };
  return flags.dry_run ? run() : withLock(keys.path, options.interruption(), run, LOCK_PATIENCE_MS);
}

/** Refuses to guess, because these commands can replace all data of a cluster. */
function findKeys({ dir, context }: ClusterFlags): KeyDirectory {
  const named = dir ?? (context && (directoryOfContext(context) ?? ''));
  const paths = named === undefined ? [directoryOfContext(undefined), 'pki'] : [named];
  const withKeys = (all: readonly (string | undefined)[]) =>
    all.flatMap((path) => (path && existsSync(join(path, 'cluster-token')) ? [realpathSync(path)] : []));
  const [path = named === undefined ? withKeys([OWN_KEYS])[0] : undefined, other] = new Set(withKeys(paths));
  if (other !== undefined)
    throw conflict(`both ${path} and ${other} have the keys of a cluster; choose one with --dir`);
  if (path !== undefined) return new KeyDirectory(path);
  throw new CommandError(
    'found no cluster keys; specify the key directory with --dir. If metadctl setup created the cluster, run this command as root. Without a key directory, use the manual procedures instead, such as metadctl restore or metadctl member replace',
  );
}

export class KnownCluster {
  readonly keys: KeyDirectory;
  readonly options: ProgramOptions;
  readonly context: ClusterContext;
  readonly installer: MachineInstaller;
  readonly signal: AbortSignal;
  /** It may be ahead of the file, until {@link save}. */
  record: ClusterRecord;
  readonly isForced: boolean;
  readonly flags: ClusterFlags;
  readonly machineAt: Logins['machineAt'];
  readonly unlock: Logins['unlock'];

  constructor(keys: KeyDirectory, flags: ClusterFlags, options: ProgramOptions) {
    this.keys = keys;
    this.flags = flags;
    this.options = { ...options, print: (text) => options.print(this.withFlags(text)) };
    this.signal = options.interruption();
    this.context = new ClusterContext(keys, flags.context);
    this.record = { ...(readRecord(keys.path) ?? { nodes: [] }), ...(flags.ssh && { ssh: flags.ssh }) };
    this.isForced = flags.force === true;
    const { machineAt, unlock } = loginsOf(keys, this.record.ssh ?? 'root', this.signal);
    [this.machineAt, this.unlock] = [machineAt, unlock];
    this.installer = new MachineInstaller({
      machineAt,
      packageFile: flags.package,
      print: this.options.print,
    });
  }

  /** A copy of the keys has no context until a command has saved one. */
  readonly withFlags = (text: string): string => {
    const { dir, context, ssh } = this.flags;
    const direct = connectionTo(this.record.nodes.map(endpointOf), this.keys);
    const connection =
      this.context.endpoints.length > 0 ? { context: (dir ?? context) && this.context.name } : direct;
    return withFlags(text, { dir, context, ssh }, connection);
  };

  print(text: string): void {
    this.options.print(text);
  }

  warn(text: string): void {
    process.stderr.write(`metadctl: warning: ${this.withFlags(text).split('\n').map(printable).join(' ')}\n`);
  }

  /** Returns whether a step has worked. If not, it warns, so that the other steps can run. */
  async attempt(step: Promise<unknown>, advice: string): Promise<boolean> {
    const [outcome] = await Promise.allSettled([step]);
    this.signal.throwIfAborted();
    if (outcome.status === 'fulfilled') return true;
    const lines = reasonOf(outcome.reason);
    // For a machine that is gone, the advice on SSH would mislead.
    const isGone = Object(outcome.reason).exitCode === EXIT.unavailable;
    this.warn(`${advice}. The cause: ${isGone ? lines.split('\n')[0] : lines}`);
    return false;
  }

  /**
   * Prints the risks of a plan, and asks `question`. Throws a CommandError unless the operator agrees. In a dry run, it prints the
   * survey and the plan, and returns false.
   */
  async agreesTo(
    { steps, risks }: Plan,
    survey: Survey,
    question: string | null = risks.length > 0 ? 'Do you want to go on?' : null,
  ): Promise<boolean> {
    const { dry_run: isDryRun, yes } = this.flags;
    const preview = [
      'The machines:',
      ...describeSurvey(survey).map((line) => `  ${line}`),
      'The plan:',
      ...steps.map((step, at) => `  ${at + 1}. ${step}`),
    ];
    const lines = isDryRun ? [...preview, ...risks, 'This was a dry run, so nothing was changed.'] : risks;
    for (const line of lines) this.print(printable(line));
    if (!isDryRun && !yes && question !== null) await confirm(question, this.signal);
    return !isDryRun;
  }

  /**
   * Updates the record with the current members, if a member responds at a known address or at one in `more`. Returns
   * that member's status.
   */
  async refresh(more: readonly string[] = []): Promise<ClusterStatus | undefined> {
    refuseDuringRestore(this.record);
    const member = await findMember(this.record, this, more);
    if (member !== undefined) this.record = updated(this.record, member);
    return member;
  }

  /**
   * Writes the record, and updates the nodes of the context. The context comes first, because only the old record lists
   * the nodes to drop.
   */
  async save(changes: Partial<ClusterRecord> = {}): Promise<void> {
    this.record = { ...this.record, ...changes };
    const former = [...(readRecord(this.keys.path)?.nodes ?? []), ...(this.record.non_members ?? [])];
    if (this.context.endpoints.length === 0)
      this.print(`The new context ${this.context.name} is now the current one.`);
    await this.context.include(this.record.nodes, former);
    this.keys.save(this.record);
  }

  withSession<T>(
    act: (session: ManageSession) => Promise<T>,
    nodes: readonly RecordedNode[] = this.record.nodes,
  ): Promise<T> {
    return withConnection(connectionTo(nodes.map(endpointOf), this.keys), this.options, act);
  }

  /** Reads the state of the cluster. If that fails, returns the reason as a string. */
  view(): Promise<ClusterView | string> {
    return this.withSession(({ client, signal }) => readCluster(client.cluster, { signal })).catch(
      (error: unknown) => {
        if (error instanceof CommandError && !this.signal.aborted) return reasonOf(error);
        throw error;
      },
    );
  }

  async waitFor(
    findObstacle: (view: ClusterView) => string | null,
    patienceMs = PATIENCE_MS,
    advice = '',
  ): Promise<ClusterView> {
    const giveUp = (obstacle: string) =>
      unavailable(
        `${obstacle}${advice}. To see more, run metadctl check health; then run this command again`,
      );
    const view = await waitUntil(
      () => this.view(),
      (found) => (typeof found === 'string' ? found : findObstacle(found)),
      { signal: this.signal, patienceMs, giveUp },
    );
    return view as ClusterView;
  }

  /** Waits until these members work, and have all data. */
  waitUntilHealthy(nodes: readonly RecordedNode[]): Promise<ClusterView> {
    return this.waitFor((view) => {
      const unwell = nodes.filter(({ id }) => !isHealthy(view, id));
      if (unwell.length > 1) return `${listNodes(unwell)} are not healthy`;
      if (unwell.length === 1) return `${listNodes(unwell)} is not healthy`;
      return view.leader === null ? 'the cluster has no leader' : null;
    });
  }

  /**
   * Throws a CommandError if the other voters have no quorum without the node, or if the cluster's status can't be read.
   * The only voter of a cluster may be restarted.
   */
  async expectSpare(id: number): Promise<void> {
    if (this.isForced) return;
    const isNeeded = (view: ClusterView) =>
      view.voters.length > 1 &&
      view.voters.includes(id) &&
      toleranceAmong(
        view.members.filter((one) => one.id !== id && isHealthy(view, one.id)),
        view.asked.membership_config.membership.configs,
      ) < 0;
    const needed = `node ${id} is needed for the quorum`;
    const giveUp = (obstacle: string) =>
      obstacle === needed
        ? conflict(
            `a restart of node ${id} would cost the cluster its quorum; start or add another voter. To restart the node anyway, which interrupts writes for some seconds, pass --force`,
          )
        : conflict(
            `cannot check whether node ${id} can be restarted safely: ${obstacle}. To see more, run metadctl check health; then run this command again`,
          );
    const findObstacle = (view: ClusterView | string) => {
      if (typeof view === 'string') return view;
      return isNeeded(view) ? needed : null;
    };
    // A node that was just restarted needs a moment.
    await waitUntil(() => this.view(), findObstacle, { signal: this.signal, patienceMs: 15_000, giveUp });
  }
}

export function isHealthy({ members }: ClusterView, id: number): boolean {
  return members.some((one) => one.id === id && one.isWorking && hasCaughtUp(one) && !isStuck(one));
}
