import { setTimeout as sleep } from 'node:timers/promises';
import { SETTINGS } from '@metad/cluster-api/internal';
import type { ClusterStatus } from '@metad/metad-api/client';
import type { Command } from 'commander';
import {
  type ClusterView,
  isStatusHidden,
  listNodes,
  type Member,
} from '../../../operator-shared/src/cluster-view.ts';
import { having, resultOf } from '../../../operator-shared/src/comparisons.ts';
import { CommandError, EXIT, unavailable, usageError } from '../framework/command-error.ts';
import { confirm } from '../framework/confirm.ts';
import { flagParser } from '../framework/flag-parser.ts';
import { type ManageSession, manageCommand, withClient } from '../framework/manage-command.ts';
import { hideProgress, showProgress, waitUntil } from '../framework/progress.ts';
import {
  type Checked,
  conclude,
  documentOf,
  nodesOf,
  tableOf,
  wasRepairedBetween,
  whyNotTrusted,
} from './check-data-output.ts';
import { readCluster } from './read-cluster.ts';

/** How long a refused consistency check is retried: longer than an election. The check itself may take much longer. */
const REFUSED_PATIENCE_MS = 20_000;
const RETRY_PAUSE_MS = 500;
const MAX_FINAL_COMPARISONS = 3;
const REPAIR_PATIENCE_MS = 30 * 60_000;

interface CheckFlags {
  readonly trust?: number;
  readonly yes?: true;
  readonly dry_run?: true;
}

export function checkDataCommand(): Command {
  return manageCommand('data', 'Run a consistency check now, to verify that all nodes have the same data.')
    .option(
      '--trust <id>',
      "If the nodes' data differs and no majority agrees, treat the voter with this node ID as correct, and overwrite the data of the nodes that differ",
      flagParser(SETTINGS.shape.id),
    )
    .option('--yes', 'With --trust: do not ask for confirmation')
    .option('--dry_run', 'With --trust: only show which nodes would have their data replaced')
    .action((flags: CheckFlags, command: Command) => {
      if (flags.trust === undefined && (flags.yes || flags.dry_run))
        throw usageError('--yes and --dry-run need --trust');
      return withClient(command, (session) => checkData(flags, session));
    });
}

async function checkData({ trust, ...flags }: CheckFlags, session: ManageSession): Promise<void> {
  const before = await readCluster(session.client.cluster, { signal: session.signal });
  if (trust !== undefined && !before.voters.includes(trust))
    throw usageError(`--trust: node ${trust} is not a voter; the voters are ${before.voters.join(', ')}`);
  const checked = await compare(session);
  if (trust === undefined) return report(checked, session);
  const isDecided = !['disputed', 'incomplete'].includes(resultOf(checked.comparison, checked.view));
  // A repair also waits if the nodes run different releases, and `--trust` overrules that.
  if (isDecided && checked.view.members.every(({ damage }) => damage === null)) {
    session.warn('--trust has no effect, because a majority agrees on the data');
    return report(checked, session);
  }
  await imposeRows(checked, { trust, ...flags }, session);
}

/** Prints the result. Throws a CommandError unless all members have the same data. */
function report(checked: Checked, { show }: ManageSession, more = {}): void {
  const { text, exitCode } = conclude(checked);
  const document = { ...documentOf(checked), ...more };
  show(document, {
    table: () => tableOf(checked) + (exitCode === EXIT.done ? `\n${text}` : ''),
    value: () => document.result,
  });
  if (exitCode !== EXIT.done) throw new CommandError(text, exitCode);
}

/** Lets every node that differs from the trusted voter repair itself, waits for that, and compares again. */
async function imposeRows(
  checked: Checked,
  { trust, yes, dry_run }: CheckFlags & { readonly trust: number },
  session: ManageSession,
): Promise<void> {
  const { signal, output, print, show } = session;
  const all = nodesOf(checked);
  refuseUntrusted(checked, trust, session);
  const hash = checked.comparison.nodes[trust]?.hash;
  const differing = all.filter(
    (one) => one.damage !== null || (one.verdict !== 'absent' && one.hash !== hash),
  );
  const unknown = having('absent', all).filter((one) => !differing.includes(one));
  const plan = [
    differing.length > 0
      ? `This replaces the data of ${listNodes(differing)}.`
      : 'All nodes that reported a hash have the same data as the trusted node.',
    ...(unknown.length > 0
      ? [`The data of ${listNodes(unknown)} could not be checked, and will be replaced if it differs.`]
      : []),
  ].join(' ');
  const preview = `${tableOf(checked)}\n${plan}`;
  if (dry_run)
    return show(
      { ...documentOf(checked), would_replace: idsOf(differing) },
      { table: () => preview, value: () => idsOf(differing).join('\n') },
    );
  if (output === 'table') print(preview);
  if (!yes) await confirm(`${output === 'table' ? '' : `${plan} `}Trust the data of node ${trust}?`, signal);
  const imposed = await compare(session, trust);
  refuseUntrusted(imposed, trust, session);
  // If the queried node is outvoted, it responds at once, and may not have the hashes of other nodes. For those
  // `absent` nodes, the first consistency check tells whether they differ.
  const replaced = all.filter((one) => {
    const verdict = imposed.comparison.nodes[one.id]?.verdict;
    return verdict === 'outvoted' || (verdict === 'absent' && differing.includes(one));
  });
  const result = await compareAfterRepairs(replaced, session);
  // All nodes then agree, but on the data that the operator has decided against.
  if (wasRepairedBetween(checked, result, trust))
    throw new CommandError(
      `the data of node ${trust} was replaced while this command was running, either with the majority's data or by another metadctl check data --trust; to recover the node's previous data, follow "The majority was wrong" in docs/operations/incidents.md`,
    );
  if (output === 'table') print('\nConsistency check after the repair:');
  report(result, session, { trusted: trust, replaced: idsOf(replaced) });
}

/**
 * Waits for the repairs, and runs another consistency check. The wait can end too early if a member's status can't be
 * read, because its peers report its repair a moment late. That member is then missing from the check, so both steps
 * run up to `MAX_FINAL_COMPARISONS` times.
 */
async function compareAfterRepairs(replaced: readonly Member[], session: ManageSession): Promise<Checked> {
  for (let attempt = 1; ; attempt += 1) {
    await waitForRepairs(replaced, session);
    const checked = await compare(session);
    const missed = having('absent', nodesOf(checked)).filter(
      ({ id, isConnected }) => isConnected && idsOf(replaced).includes(id),
    );
    if (missed.length === 0 || attempt === MAX_FINAL_COMPARISONS) return checked;
  }
}

function idsOf(members: readonly Member[]): number[] {
  return members.map(({ id }) => id);
}

/** Throws a CommandError if the node's rows can't be a model for the others. */
function refuseUntrusted(checked: Checked, trust: number, { output, print }: ManageSession): void {
  const why = whyNotTrusted(checked, trust);
  if (why === null) return;
  if (output === 'table') print(tableOf(checked));
  throw new CommandError(`node ${trust} can't be trusted, because ${why}`);
}

/** Waits until these members have a new state and can take part in a consistency check, or will not be repaired. */
async function waitForRepairs(replaced: readonly Member[], { client, signal }: ManageSession): Promise<void> {
  const readPending = async () => {
    const { members } = await readCluster(client.cluster, { signal });
    // The check does not wait for a node that its peers still list as `repairing`, so such a node is not ready.
    const repairing = members.flatMap(({ status }) => status?.repairing ?? []);
    return members.filter((member) => {
      const { id, role, isConnected, isStale, status, damage } = member;
      const earlier = replaced.find((one) => one.id === id);
      if (earlier === undefined || !isConnected || role === 'quarantined') return false;
      if (damage !== null || isStale || repairing.includes(id)) return true;
      if (status === null) return !isStatusHidden(member);
      return earlier.damage === null && status.last_repair?.time === earlier.status?.last_repair?.time;
    });
  };
  await waitUntil(
    readPending,
    (pending) => (pending.length === 0 ? null : `waiting for the repair of ${listNodes(pending)}`),
    {
      signal,
      patienceMs: REPAIR_PATIENCE_MS,
      giveUp: (obstacle) => unavailable(`still ${obstacle}; run metadctl check health`),
    },
  );
}

/** Runs one consistency check at the best endpoint. After a refusal, retries for a while, choosing the endpoint again. */
async function compare(session: ManageSession, trust?: number): Promise<Checked> {
  const { client, signal, probeEndpoints } = session;
  const nodes = session.eachNode({ retries: false });
  const deadline = performance.now() + REFUSED_PATIENCE_MS;
  for (;;) {
    const view = await readCluster(client.cluster, { signal });
    const statuses = nodes.length === 1 ? [view.asked] : (await probeEndpoints()).map(({ status }) => status);
    const ranks = statuses.map((status) => rankOf(status, view, trust));
    const best = ranks.indexOf(Math.max(...ranks));
    showProgress('comparing the data');
    try {
      const comparison = await (nodes[best]?.client ?? client).cluster.compare({ trust, signal });
      return { comparison, view, isFromVoter: view.voters.includes(statuses[best]?.id ?? view.asked.id) };
    } catch (error) {
      // A consistency check without `trust` changes nothing by itself, so it may also be repeated after a lost
      // response.
      const kinds = trust === undefined ? ['unavailable', 'unknownOutcome'] : ['unavailable'];
      if (!kinds.includes(Object(error).kind) || performance.now() > deadline) throw error;
      await sleep(RETRY_PAUSE_MS, undefined, { signal });
    } finally {
      hideProgress();
    }
  }
}

/**
 * Higher is better. The trusted node is never outvoted, the leader has links with all members, and each voter gets the
 * hashes of learners.
 */
function rankOf(status: ClusterStatus | null, { asked, voters }: ClusterView, trust?: number): number {
  if (status === null) return 0;
  if (status.cluster !== asked.cluster || status.damage || status.current_leader === null) return 1;
  if (status.id === trust) return 5;
  if (status.state === 'Leader') return 4;
  return voters.includes(status.id) ? 3 : 2;
}
