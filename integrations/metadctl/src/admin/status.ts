import { setTimeout } from 'node:timers/promises';
import type { Command } from 'commander';
import {
  hasCaughtUp,
  isStatusHidden,
  isStuck,
  listNodes,
  type Member,
  toleranceAmong,
  viewOf,
} from '../../../operator-shared/src/cluster-view.ts';
import { findLeaderFault, findNonMemberFault } from '../../../operator-shared/src/health.ts';
import { isCatchingUp } from '../../../operator-shared/src/invited-learner-checks.ts';
import { checkMembers, type Fault, NOT_CAUGHT_UP } from '../../../operator-shared/src/member-checks.ts';
import { printable } from '../../../operator-shared/src/text.ts';
import { CommandError } from '../framework/command-error.ts';
import { type ManageSession, manageCommand } from '../framework/manage-command.ts';
import { hideProgress, waitUntil } from '../framework/progress.ts';
import { describeSplit } from '../framework/same-cluster-check.ts';
import { compareEndpoints, type EndpointsView, readEndpoints, readStartingCluster } from './read-cluster.ts';
import { formatStatus } from './status-output.ts';

const WATCH_MS = 2_000;
/** `--wait` prints its reasons only after this time. */
const QUIET_MS = 2_000;
/** `--wait` prints a remedy once it has applied for this long. In a normal restart, links and the leader return sooner. */
const REMEDY_AFTER_MS = 10_000;
/** How long `--wait` waits for an empty endpoint to be added. It may be a spare, so it must not stop the command. */
const STANDBY_PATIENCE_MS = 10_000;
const CLEAR_SCREEN = '\u001b[H\u001b[J';

export function statusCommand(): Command {
  return manageCommand('status', 'Show the members of the cluster and their state.')
    .option(
      '--wait',
      'Wait, without a time limit, until all members are reachable and have caught up with the leader',
    )
    .option(
      '--ignore_absent',
      'With --wait: do not wait for invited learners (read-only nodes that have joined with an invitation) that are disconnected or broken',
    )
    .option('--watch', 'Show the status again whenever it changes, until you press Ctrl+C')
    .option(
      '--all',
      'List every invited learner (a read-only node that has joined with an invitation). ' +
        'By default, if there are more than 10, the table lists only learners that need attention, up to 10',
    )
    .sessionAction(
      async (session, flags: { wait?: true; ignore_absent?: true; watch?: true; all?: true }) => {
        const read = async () =>
          withHiddenStatuses(
            await compareEndpoints(await readStartingCluster(session, { waitsForBootstrap: true }), session),
          );
        const find = (view: EndpointsView) => findWaitReason(view, flags.ignore_absent ?? false);
        const awaited = flags.wait ? await waitUntil(read, explaining(withStandbys(find)), session) : null;
        for (const id of awaited?.standbys ?? []) {
          const { fault, remedy } = standbyFault(id);
          session.warn(`node ${id} is not a member: ${fault}. To repair it, ${remedy}`);
        }
        const format = (view: EndpointsView) =>
          formatStatus(view, {
            output: session.output,
            showsAll: flags.all ?? false,
            isWorking: findProblem(view) === null,
          });
        if (flags.watch) return watchStatus(session, format);
        const view = awaited ?? withHiddenStatuses(await readEndpoints(session));
        session.print(format(view));
        const problem = findProblem(view);
        if (problem !== null) throw new CommandError(problem);
      },
    );
}

/** Without a cluster token, the members may refuse each other's requests for a status, but accept those of metadctl. */
function withHiddenStatuses(view: EndpointsView): EndpointsView {
  const { asked, members, invited, probed } = view;
  const hidden = members.filter(isStatusHidden).map(({ id }) => id);
  const found = probed.filter(({ id, cluster }) => cluster === asked.cluster && hidden.includes(id));
  const others = [...members, ...invited].flatMap(({ id, status }) =>
    id === asked.id ? [] : (status ?? []),
  );
  return found.length === 0 ? view : { ...view, ...viewOf(asked, [...others, ...found]) };
}

interface WaitReason {
  /** One short line. */
  readonly what: string;
  readonly why: Fault | null;
  readonly remedyAfterMs?: number;
}

function findWaitReason(view: EndpointsView, ignoresAbsent: boolean): WaitReason | null {
  const { leader, isChanging, members, split } = view;
  // Waiting can't help here: separate clusters never merge, and a node outside the cluster does not come back by
  // itself. So `--wait` stops waiting, and the command fails at once.
  if (split !== null || findNonMemberFault(view) !== null) return null;
  if (leader === null) return { what: 'waiting for a leader', why: findLeaderFault(view) };
  if (isChanging) return { what: 'waiting for a membership change to finish', why: null };
  const laggingMembers = members.filter((member) => !hasCaughtUp(member) || isStuck(member));
  if (laggingMembers.length > 0)
    return {
      what: `waiting for ${listNodes(laggingMembers)}`,
      why: checkMembers(NOT_CAUGHT_UP, view, laggingMembers),
    };
  // The leader's report on the voters can be a moment older than their own statuses.
  const caughtUp = members.map((one) =>
    one.obstacle === 'behind' || one.obstacle === 'unreachable' ? { ...one, obstacle: null } : one,
  );
  if (view.faultTolerance < toleranceAmong(caughtUp, view.asked.membership_config.membership.configs))
    return { what: 'waiting until the leader counts all voters toward its quorum', why: null };
  const laggingLearners = view.invited.filter((learner) => isCatchingUp(learner, view));
  if (laggingLearners.length > 0)
    return { what: `waiting for ${listNodes(laggingLearners)} to catch up`, why: null };
  const missing = view.invited.filter((learner) => !hasCaughtUp(learner) || isStuck(learner));
  if (ignoresAbsent || missing[0] === undefined) return null;
  return {
    what: `waiting for ${listNodes(missing)}`,
    why: {
      fault: 'an invited learner is absent or has a problem; see metadctl status',
      remedy:
        'start the learner, or run metadctl member remove ID. To continue without it, add --ignore-absent',
    },
  };
}

type FindWaitReason = (view: EndpointsView) => WaitReason | null;

/** Wraps `find`, and then waits a while for empty endpoints. After a restore, these are about to be added. */
function withStandbys(find: FindWaitReason): FindWaitReason {
  let patientUntil: number | undefined;
  return (view) => {
    const [reason, [id]] = [find(view), view.standbys];
    if (reason !== null || id === undefined || findProblem(view) !== null) return reason;
    patientUntil ??= performance.now() + STANDBY_PATIENCE_MS;
    if (performance.now() > patientUntil) return null;
    return { what: `waiting for node ${id} to be added`, why: standbyFault(id), remedyAfterMs: 0 };
  };
}

function standbyFault(id: number): Fault {
  return {
    fault: 'it is in --endpoints, but has not joined a cluster',
    remedy: `run metadctl member add ${id} ADDRESS, or leave it out of --endpoints`,
  };
}

/**
 * Wraps `find`, and writes each new reason to standard error once `QUIET_MS` have passed. Unlike the progress line,
 * that also reaches the log of a script.
 */
function explaining(find: FindWaitReason): (view: EndpointsView) => string | null {
  const quietUntil = performance.now() + QUIET_MS;
  let last = '';
  let current = { remedy: '', since: 0 };
  return (view) => {
    const reason = find(view);
    if (reason === null) return null;
    const { what, why, remedyAfterMs = REMEDY_AFTER_MS } = reason;
    const remedy = why?.remedy ?? '';
    if (remedy !== current.remedy) current = { remedy, since: performance.now() };
    const advice = performance.now() >= current.since + remedyAfterMs ? `. To repair it, ${remedy}` : '';
    const text = printable(why === null ? what : `${what}: ${why.fault}${advice}`);
    if (text !== last && performance.now() > quietUntil) {
      hideProgress();
      process.stderr.write(`metadctl: ${text}\n`);
      last = text;
    }
    return what;
  };
}

async function watchStatus(session: ManageSession, format: (view: EndpointsView) => string): Promise<void> {
  const { signal, output, print } = session;
  const clear = process.stdout.isTTY && output === 'table' ? CLEAR_SCREEN : '';
  for (let last = ''; ;) {
    try {
      const view = withHiddenStatuses(await readEndpoints(session));
      const textOf = (shown: EndpointsView) => [format(shown), findProblem(view) ?? []].flat().join('\n');
      // The load changes all the time, so it is a reason to print only if the output replaces the last one.
      const compared = textOf(clear === '' ? withoutLoad(view) : view);
      if (compared !== last) print(`${clear}${textOf(view)}`);
      last = compared;
      await setTimeout(WATCH_MS, undefined, { signal });
    } catch (error) {
      if (signal.aborted) return;
      throw error;
    }
  }
}

function withoutLoad(view: EndpointsView): EndpointsView {
  const strip = <One extends Member>(one: One): One => ({
    ...one,
    status: one.status && { ...one.status, load: undefined },
  });
  return { ...view, members: view.members.map(strip), invited: view.invited.map(strip) };
}

/** Returns why the queried node can't speak for a working cluster, or null. */
function findProblem(view: EndpointsView): string | null {
  const { asked, leader, split, hasQuorum } = view;
  if (split !== null) return describeSplit(split);
  const nonMemberFault = findNonMemberFault(view);
  if ((asked.left_behind || asked.waits_for) && nonMemberFault !== null)
    return `${nonMemberFault.fault}; ${nonMemberFault.remedy}`;
  if (asked.removed)
    return (
      `node ${asked.id} was removed from the cluster; for the current status, query one of the members above ` +
      'with --endpoints'
    );
  if (asked.state === 'Shutdown')
    return `node ${asked.id} is in quarantine, so it does not take part in the cluster; run metadctl check health`;
  const hasLeader = leader !== null || asked.current_leader !== null;
  if (hasLeader && hasQuorum) return null;
  return (
    `the cluster has no ${hasLeader ? 'quorum' : 'leader'}; start a majority of the voters, and if their addresses have ` +
    'changed, run metadctl member move. If the voters are already running, run metadctl check health for details'
  );
}
