import { type ClusterView, hasCaughtUp, type InvitedMember, listNodes } from './cluster-view.ts';
import { type Ailment, BAD_DISK, FAR_BEHIND, type Fault, hasWrongClock, STUCK } from './member-checks.ts';
import { formatSpan, printable } from './text.ts';

/** One way in which an invited learner can be unwell. Its texts quote nothing that a learner says, so many share one line. */
interface Trouble {
  readonly name: string;
  readonly has: (learner: InvitedMember, view: ClusterView) => boolean;
  readonly remedy: string;
}

const anyOf =
  (...ailments: readonly Ailment[]): Trouble['has'] =>
  (learner, view) =>
    ailments.some(({ has }) => has(learner, view));

const WAIT_OR_LOOK = 'wait for those that have just started. Check the disks and the network of the others';

const EXPIRING: Trouble = {
  name: 'with a certificate that expires soon or has expired',
  has: ({ status }) => Boolean(status?.expiries?.length),
  remedy: 'renew their certificates. No restart is needed',
};

/** A learner counts for the first one that it has. */
const TROUBLES: readonly Trouble[] = [
  {
    name: 'absent',
    has: ({ isAbsent }) => isAbsent,
    remedy:
      'start them, or run metadctl member remove ID. metadctl status shows when the leader removes them by itself',
  },
  {
    name: 'connected, but without a valid status',
    has: ({ silence }) => silence !== null && silence.cause !== 'noLink',
    remedy: 'read their logs, and restart those that hang',
  },
  { name: 'with a stuck thread', has: anyOf(STUCK), remedy: 'restart them' },
  { name: 'with a full or failing disk', has: anyOf(...BAD_DISK), remedy: 'check their disks' },
  { name: 'stale', has: ({ isStale }) => isStale, remedy: WAIT_OR_LOOK },
  { name: 'far behind', has: anyOf(FAR_BEHIND), remedy: WAIT_OR_LOOK },
  {
    name: 'on another release than the voters',
    has: ({ status }, { members }) =>
      status !== null && !members.some((one) => one.isVoter && one.status?.release === status.release),
    remedy: 'start them with the release that the voters run',
  },
  { name: 'with a wrong clock', has: hasWrongClock, remedy: 'check NTP on their machines' },
  {
    name: 'with dropped log lines',
    has: ({ status }) => Boolean(status?.dropped_log_lines),
    remedy: 'check the program that reads their logs, such as journald',
  },
  EXPIRING,
];

export function troubleOf(learner: InvitedMember, view: ClusterView): Trouble | undefined {
  return TROUBLES.find(({ has }) => has(learner, view));
}

/** One fault for each trouble, however many learners have it. */
export function findInvitedFaults(view: ClusterView): Fault[] {
  const groups = Map.groupBy(view.invited, (learner) => troubleOf(learner, view));
  return TROUBLES.flatMap((trouble) => {
    // Another trouble may last until the expiry, so it must not hide this one.
    const group =
      trouble === EXPIRING
        ? view.invited.filter((one) => trouble.has(one, view))
        : (groups.get(trouble) ?? []);
    if (group.length === 0) return [];
    const fault = `${group.length} of ${countInvited(view)} ${trouble.name}: ${listNodes(group)}`;
    return [{ fault, remedy: trouble.remedy }];
  });
}

const MAX_REFUSED_NAMES = 7;
const MAX_REASONS = 5;

/** One fault for each reason for which the voters refuse learners that run. */
export function findRefusedFaults({ members }: ClusterView): Fault[] {
  const refused = members.flatMap(({ status }) => status?.refused_learners ?? []);
  return [...Map.groupBy(refused, ({ reason }) => reason)].slice(0, MAX_REASONS).map(([reason, group]) => {
    const names = [...new Set(group.map(({ id, name }) => `node ${id} on ${name}`))];
    const more = names.length > MAX_REFUSED_NAMES ? ` and ${names.length - MAX_REFUSED_NAMES} more` : '';
    return {
      fault: printable(
        `the cluster refuses ${names.slice(0, MAX_REFUSED_NAMES).join(', ')}${more}: ${reason}`,
      ),
      remedy: 'follow that advice, or stop metad there. A refused learner serves nothing',
    };
  });
}

/** Whether the learner is behind, and nothing shows that it will stay there. */
export function isCatchingUp(learner: InvitedMember, view: ClusterView): boolean {
  const { status, lag, isAbsent, isStale } = learner;
  if (isAbsent || lag === null || (status === null && isStale)) return false;
  return !hasCaughtUp(learner) && !anyOf(STUCK, ...BAD_DISK)(learner, view);
}

export function isUnwell(learner: InvitedMember, view: ClusterView): boolean {
  return troubleOf(learner, view) !== undefined || isCatchingUp(learner, view);
}

const MAX_ROWS = 10;

/** Chooses the learners for a table: all while they are few, otherwise the first that need attention. */
export function chooseRows(
  { invited }: ClusterView,
  needsAttention: (learner: InvitedMember) => boolean,
): readonly InvitedMember[] {
  return invited.length <= MAX_ROWS ? invited : invited.filter(needsAttention).slice(0, MAX_ROWS);
}

/** `100 invited learners: 96 well, 3 absent, 1 stale` */
export function summarizeInvited(view: ClusterView): string {
  const groups = Map.groupBy(
    view.invited,
    (learner) => troubleOf(learner, view)?.name ?? (isCatchingUp(learner, view) ? 'catching up' : 'well'),
  );
  const counts = ['well', 'catching up', ...TROUBLES.map(({ name }) => name)].flatMap((name) =>
    groups.has(name) ? [`${groups.get(name)?.length} ${name}`] : [],
  );
  return `${countInvited(view)}: ${counts.join(', ')}`;
}

function countInvited({ invited }: ClusterView): string {
  return `${invited.length} invited ${invited.length === 1 ? 'learner' : 'learners'}`;
}

/** Says why a learner is absent or has no status. Null: it is present and has one. */
export function describeSilence(learner: InvitedMember, { asked }: ClusterView): string | null {
  const { isAbsent, silence } = learner;
  if (isAbsent) return describeAbsence(learner);
  if (silence === null) return null;
  if (silence.cause === 'noLink') return `no link with node ${asked.id}; the leader has its status`;
  return `connected, but ${silence.detail ?? 'does not answer'}`;
}

/** The time of the removal is the earliest one: a new leader counts afresh, and removals are spaced out. */
function describeAbsence({ absentMs, removeAfterMs }: InvitedMember): string {
  if (absentMs === null) return 'absent';
  const absent = `absent for ${formatSpan(absentMs)}`;
  if (removeAfterMs === null) return `${absent}, no automatic removal`;
  const leftMs = removeAfterMs - absentMs;
  return `${absent}, removal ${leftMs > 0 ? `in ${formatSpan(leftMs)}` : 'is due'}`;
}
