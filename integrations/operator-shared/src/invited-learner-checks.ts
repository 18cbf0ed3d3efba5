import { type ClusterView, hasCaughtUp, type InvitedMember, listNodes } from './cluster-view.ts';
import { wasRepairedLately } from './comparisons.ts';
import {
  BAD_DISK,
  DAMAGED,
  FAR_BEHIND,
  type Fault,
  hasWrongClock,
  type MemberCheck,
  STUCK,
} from './member-checks.ts';
import { slownessOf } from './slow-nodes.ts';
import { formatSpan, listUpTo, plural, printable } from './text.ts';

// The health of invited learners. A cluster may have hundreds, and does not trust them or depend on them. So their
// problems are only warnings, and are summarized by kind instead of by node.

/**
 * A check for one problem of an invited learner. Its texts quote nothing that a learner reports, so one line can cover
 * many learners.
 */
interface LearnerCheck {
  readonly name: string;
  readonly has: (learner: InvitedMember, view: ClusterView) => boolean;
  readonly remedy: string;
}

const anyOf =
  (...checks: readonly MemberCheck[]): LearnerCheck['has'] =>
  (learner, view) =>
    checks.some(({ has }) => has(learner, view));

const WAIT_OR_CHECK =
  'wait for these learners to catch up if they have just started. Otherwise check their disks and their network connection to the voters';

const EXPIRING: LearnerCheck = {
  name: 'with a certificate that expires soon or has expired',
  // Skip a certificate authority that the queried node reports too: expiries.ts already warns of it.
  has: ({ status }, { asked }) =>
    (status?.expiries ?? []).some(
      ({ kind, name }) => kind !== 'authority' || !asked.expiries.some((own) => own.name === name),
    ),
  remedy:
    'renew their certificates: for learners that metadctl cluster add-learner has set up, run metadctl cluster renew. No restart is needed',
};

/** A learner is reported only under the first problem that it has. */
const LEARNER_CHECKS: readonly LearnerCheck[] = [
  {
    name: 'absent',
    has: ({ isAbsent }) => isAbsent,
    remedy:
      'start them, or run metadctl member remove ID. If a learner is running, its log says why it cannot connect. metadctl status shows when the leader will remove absent learners automatically',
  },
  {
    name: 'damaged',
    has: anyOf(DAMAGED),
    remedy: 'wait for these learners to repair themselves. Their logs say what the repair is waiting for',
  },
  {
    name: 'connected, but without a valid status',
    has: ({ noAnswer }) => noAnswer !== null && noAnswer.cause !== 'noLink',
    remedy: 'read their logs, and restart those that hang',
  },
  { name: 'with a stuck thread', has: anyOf(STUCK), remedy: 'restart them' },
  { name: 'with a full or failing disk', has: anyOf(...BAD_DISK), remedy: 'check their disks' },
  // Stale: it has no recent confirmation that it has all committed writes, however small its lag. Far behind: very many
  // log entries are still to be applied.
  { name: 'stale', has: ({ isStale }) => isStale, remedy: WAIT_OR_CHECK },
  { name: 'far behind', has: anyOf(FAR_BEHIND), remedy: WAIT_OR_CHECK },
  {
    name: 'on a different release from the voters',
    has: ({ status }, { members }) =>
      status !== null && !members.some((one) => one.isVoter && one.status?.release === status.release),
    remedy: 'start them with the release that the voters run',
  },
  {
    name: 'with invalid configuration files that would prevent a restart',
    has: ({ status }) => status?.config_invalid === true,
    remedy: 'correct the files that their logs report as invalid',
  },
  { name: 'repaired in the last day', has: wasRepairedLately, remedy: 'check their disks and their memory' },
  { name: 'with a wrong clock', has: hasWrongClock, remedy: 'check NTP on their machines' },
  {
    name: 'with dropped log lines',
    has: ({ status }) => Boolean(status?.dropped_log_lines),
    remedy: 'check the program that reads their logs, such as journald',
  },
  {
    name: 'overloaded',
    has: ({ status }) => Boolean(status?.overloaded.length),
    remedy: 'search their logs for "because of overload" to find the clients and paths, or add a learner',
  },
  {
    name: 'slow',
    has: (learner) => slownessOf(learner) !== null,
    remedy: 'find the cause in metadctl status. See "A slow node" in docs/operations/incidents.md',
  },
  EXPIRING,
];

export function firstProblemOf(learner: InvitedMember, view: ClusterView): LearnerCheck | undefined {
  return LEARNER_CHECKS.find(({ has }) => has(learner, view));
}

/** Returns one fault for each kind of problem, however many learners have it. */
export function findInvitedFaults(view: ClusterView): Fault[] {
  const groups = Map.groupBy(view.invited, (learner) => firstProblemOf(learner, view));
  return LEARNER_CHECKS.flatMap((check) => {
    // Another problem may last until the certificate expires, so it must not hide the expiry.
    const group =
      check === EXPIRING ? view.invited.filter((one) => check.has(one, view)) : (groups.get(check) ?? []);
    if (group.length === 0) return [];
    const fault = `${group.length} of ${plural(view.invited.length, 'invited learner')} ${check.name}: ${listNodes(group)}`;
    return [{ fault, remedy: check.remedy }];
  });
}

const MAX_REFUSED_NAMES = 7;
const MAX_REASONS = 5;

/** Returns one fault for each reason for which the voters refuse running learners. */
export function findRefusedFaults({ members }: ClusterView): Fault[] {
  const refused = members.flatMap(({ status }) => status?.refused_learners ?? []);
  return [...Map.groupBy(refused, ({ reason }) => reason)].slice(0, MAX_REASONS).map(([reason, group]) => {
    const names = [...new Set(group.map(({ id, name }) => `node ${id} on ${name}`))];
    return {
      fault: printable(`the cluster refuses ${listUpTo(MAX_REFUSED_NAMES, names)}: ${reason}`),
      // "The reported cause" refers to `reason`, which the refusing voter has worded, and which may say what to do.
      remedy:
        'fix the reported cause, or stop metad on the refused learners. A refused learner serves nothing',
    };
  });
}

/**
 * Whether the learner lags or is stale, but can be expected to catch up: it is present, has no stuck thread, no damage
 * and no bad disk, and has not stopped responding.
 */
export function isCatchingUp(learner: InvitedMember, view: ClusterView): boolean {
  const { status, lag, isAbsent, isStale } = learner;
  if (isAbsent || lag === null || (status === null && isStale)) return false;
  return !hasCaughtUp(learner) && !anyOf(STUCK, DAMAGED, ...BAD_DISK)(learner, view);
}

export function isUnwell(learner: InvitedMember, view: ClusterView): boolean {
  return firstProblemOf(learner, view) !== undefined || isCatchingUp(learner, view);
}

const MAX_ROWS = 10;

/** Chooses the learners for a table: all while they are few, otherwise the first that need attention. */
export function chooseRows(
  { invited }: ClusterView,
  needsAttention: (learner: InvitedMember) => boolean,
): readonly InvitedMember[] {
  return invited.length <= MAX_ROWS ? invited : invited.filter(needsAttention).slice(0, MAX_ROWS);
}

/** Counts the learners by state: `100 invited learners: 96 healthy, 3 absent, 1 stale`. */
export function summarizeInvited(view: ClusterView): string {
  const groups = Map.groupBy(
    view.invited,
    (learner) =>
      firstProblemOf(learner, view)?.name ?? (isCatchingUp(learner, view) ? 'catching up' : 'healthy'),
  );
  const counts = ['healthy', 'catching up', ...LEARNER_CHECKS.map(({ name }) => name)].flatMap((name) =>
    groups.has(name) ? [`${groups.get(name)?.length} ${name}`] : [],
  );
  return `${plural(view.invited.length, 'invited learner')}: ${counts.join(', ')}`;
}

/** Says why a learner is absent or has no status. Null if it is present and has a status. */
export function describeMissingStatus(learner: InvitedMember, { asked }: ClusterView): string | null {
  const { isAbsent, noAnswer } = learner;
  if (isAbsent) return describeAbsence(learner);
  if (noAnswer === null) return null;
  if (noAnswer.cause === 'noLink')
    return `not connected to node ${asked.id}; query the leader for the status of this learner`;
  return `connected, but ${noAnswer.detail ?? 'does not respond'}`;
}

/**
 * Says how long a learner has been absent, and when it is removed at the earliest. The removal can come later: a new
 * leader restarts the timer, and removals are spaced out.
 */
function describeAbsence({ absentMs, removeAfterMs }: InvitedMember): string {
  if (absentMs === null) return 'absent';
  const absent = `absent for ${formatSpan(absentMs)}`;
  if (removeAfterMs === null) return `${absent}, no automatic removal`;
  const leftMs = removeAfterMs - absentMs;
  return `${absent}, removal ${leftMs > 0 ? `in ${formatSpan(leftMs)}` : 'is due'}`;
}
