import { setTimeout } from 'node:timers/promises';
import type { Command } from 'commander';
import { diagnose, type Fault, LATE } from '../../operator/ailments.ts';
import {
  describeTolerance,
  hasCaughtUp,
  isStuck,
  listNodes,
  type Member,
} from '../../operator/cluster-view.ts';
import { findLeaderFault, findOutsider } from '../../operator/health.ts';
import { formatBytes, printable } from '../../operator/text.ts';
import { CommandError } from '../command/command-error.ts';
import {
  type ManageSession,
  manageCommand,
  type ProgramOptions,
  withClient,
} from '../command/manage-command.ts';
import { describeSplit } from '../command/one-cluster.ts';
import { formatDocument, formatTable } from '../command/output.ts';
import { hideProgress, waitUntil } from '../command/progress.ts';
import { type EndpointsView, readEndpoints } from './cluster-view.ts';

const WATCH_MS = 2_000;
/** A shorter wait needs no explanation. */
const QUIET_MS = 2_000;
const CLEAR_SCREEN = '\u001b[H\u001b[J';

/** `status`: the members and their state, as the node that answers sees them. */
export function statusCommand(options: ProgramOptions): Command {
  return manageCommand('status', 'Show the members of the cluster and their state.')
    .option('--wait', 'Wait until all members are there and have caught up')
    .option('--watch', 'Show the status again whenever it changes, until you press Ctrl+C')
    .action((flags: { wait?: true; watch?: true }, command: Command) =>
      withClient(command, options, async (session) => {
        const read = () => readEndpoints(session);
        const awaited = flags.wait ? await waitUntil(read, explaining(findMissing), session) : null;
        if (flags.watch) return watchStatus(session);
        const view = awaited ?? (await read());
        session.print(formatStatus(view, session));
        const problem = findProblem(view);
        if (problem !== null) throw new CommandError(problem);
      }),
    );
}

interface Missing {
  /** One short line. */
  readonly what: string;
  readonly why: Fault | null;
}

/** Returns what `--wait` waits for, or null. */
function findMissing(view: EndpointsView): Missing | null {
  const { leader, isChanging, members, split } = view;
  // Separate clusters never merge, and no node comes back by itself, so the command fails at once.
  if (split !== null || findOutsider(view) !== null) return null;
  if (leader === null) return { what: 'waiting for a leader', why: findLeaderFault(view) };
  if (isChanging) return { what: 'waiting for the end of a change of the voters', why: null };
  const late = members.filter((member) => !hasCaughtUp(member) || isStuck(member));
  return late.length === 0
    ? null
    : { what: `waiting for ${listNodes(late)}`, why: diagnose(LATE, view, late) };
}

/** Writes each new reason of a longer wait to standard error. Unlike the progress line, it also reaches the log of a script. */
function explaining(find: (view: EndpointsView) => Missing | null): (view: EndpointsView) => string | null {
  const quietUntil = performance.now() + QUIET_MS;
  let last = '';
  return (view) => {
    const missing = find(view);
    if (missing === null) return null;
    const { what, why } = missing;
    const text = printable(why === null ? what : `${what}: ${why.fault}. To repair it, ${why.remedy}`);
    if (text !== last && performance.now() > quietUntil) {
      hideProgress();
      process.stderr.write(`metadctl: ${text}\n`);
      last = text;
    }
    return what;
  };
}

async function watchStatus(session: ManageSession): Promise<void> {
  const { signal, output, print } = session;
  const clear = process.stdout.isTTY && output === 'table' ? CLEAR_SCREEN : '';
  for (let last = ''; ; ) {
    try {
      const view = await readEndpoints(session);
      const text = [formatStatus(view, session), findProblem(view) ?? []].flat().join('\n');
      if (text !== last) print(`${clear}${text}`);
      last = text;
      await setTimeout(WATCH_MS, undefined, { signal });
    } catch (error) {
      if (signal.aborted) return;
      throw error;
    }
  }
}

/** Returns why the node that answered can't speak for a working cluster, or null. */
function findProblem(view: EndpointsView): string | null {
  const { asked, leader, split, hasQuorum } = view;
  if (split !== null) return describeSplit(split);
  const outside = findOutsider(view);
  if (asked.left_behind && outside !== null) return `${outside.fault}; ${outside.remedy}`;
  if (asked.removed)
    return (
      `node ${asked.id} was removed from the cluster; for the current status, ask one of the members above ` +
      'with --endpoints'
    );
  if (asked.state === 'Shutdown') return `node ${asked.id} is in quarantine; run metadctl check health`;
  const hasLeader = leader !== null || asked.current_leader !== null;
  if (hasLeader && hasQuorum) return null;
  return (
    `the cluster has no ${hasLeader ? 'quorum' : 'leader'}; start a majority of the voters, and if their addresses have ` +
    'changed, run metadctl member move. If they run, metadctl check health says more'
  );
}

const HEADINGS = ['NODE', 'ADDRESS', 'ROLE', 'VERSION', 'APPLIED', 'LAG', 'LEVEL', 'RELEASE', 'FREE', ''];

function formatStatus(view: EndpointsView, { output }: Pick<ManageSession, 'output'>): string {
  const { asked, leader, members, voters, isChanging, faultTolerance } = view;
  const erased = Math.max(...members.map(({ status }) => status?.erased_version ?? 0));
  const document = {
    cluster: asked.cluster,
    leader: leader?.id ?? asked.current_leader,
    voters,
    changing: isChanging,
    fault_tolerance: faultTolerance,
    members: members.map((member) => documentOf(member, erased)),
  };
  return formatDocument(document, output, {
    table: () =>
      [
        formatTable([
          HEADINGS,
          ...members.map((member) => rowOf(member, { asked: asked.id, erased })),
        ]).replace(/ +$/gm, ''),
        ...(isChanging ? ['a change of the voters is in progress'] : []),
        ...(findProblem(view) === null ? [describeTolerance(view)] : []),
      ].join('\n'),
    value: () => members.map(({ id, role }) => `${id} ${role}`).join('\n'),
  });
}

/** `erased` is the version of the cluster's last erase. */
function documentOf(member: Member, erased: number) {
  const { id, address, role, isVoter, isConnected, status, lag, isStale } = member;
  return {
    id,
    address,
    role,
    voter: isVoter,
    connected: isConnected,
    version: status?.version ?? null,
    applied: status?.last_applied?.index ?? null,
    lag,
    stale: status && isStale,
    feature_level: status?.feature_level ?? null,
    max_feature_level: status?.max_feature_level ?? null,
    release: status?.release ?? null,
    disk_free_bytes: status?.disk_free_bytes ?? null,
    disk_short: status?.disk_short ?? null,
    stuck_threads: status?.stuck_threads ?? null,
    dropped_log_lines: status?.dropped_log_lines ?? null,
    erase_finished: status && (status.cleared_version ?? 0) >= erased,
  };
}

function rowOf(
  { id, address, role, isConnected, status, lag, isStale }: Member,
  { asked, erased }: { readonly asked: number; readonly erased: number },
): string[] {
  const start = [String(id), address, role];
  if (status === null) {
    const reason = isConnected
      ? `does not answer, but node ${asked} is connected to it`
      : `node ${asked} is not connected to it`;
    return [...start, '-', '-', '-', '-', '-', '-', reason];
  }
  const { version, last_applied, feature_level: level, max_feature_level: max } = status;
  return [
    ...start,
    String(version ?? '-'),
    String(last_applied?.index ?? '-'),
    String(lag ?? '-'),
    max > level ? `${level}, allows ${max}` : String(level),
    status.release,
    status.disk_free_bytes === null ? '-' : formatBytes(status.disk_free_bytes),
    [
      ...(isConnected ? [] : [`node ${asked} is not connected to it`]),
      ...(status.stuck_threads ?? []).map((name) => `${name} thread stuck`),
      ...(status.dropped_log_lines ? [`${status.dropped_log_lines} log lines dropped`] : []),
      ...(isStale && role !== 'quarantined' && !isStuck({ status }) ? ['stale'] : []),
      ...(status.sync_fault ? [printable(status.sync_fault)] : []),
      ...(status.disk_short ? ['disk nearly full'] : []),
      ...((status.cleared_version ?? 0) < erased
        ? [`erase not finished${status.rewrite ? `: ${printable(status.rewrite)}` : ''}`]
        : []),
    ].join(', '),
  ];
}
