import {
  describeObstacle,
  faultToleranceOf,
  findWriteObstacle,
  spareAmong,
  type WriteObstacle,
} from '@metad/cluster-api/internal/write-quorum';
import type { ClusterStatus, InvitedLearner, Silence } from '@metad/metad-api/client';
import { isTooOld, OLDEST_RELEASE } from '@metad/metad-api/internal/releases';
import { listUpTo } from './text.ts';

// Joins the statuses that the members report into one view of the cluster. Nodes report only facts: whether a read
// barrier has passed lately, whether an fsync returns, and why a member gave no status. member-checks.ts and health.ts
// evaluate the view.

/** One member of the cluster, as the responses of all members show it. */
export interface Member {
  readonly id: number;
  readonly address: string;
  /** `leader`, `follower`, `candidate`, `learner` or `quarantined`. If the member did not respond, also `voter`. */
  readonly role: string;
  readonly isVoter: boolean;
  /** Whether the queried node has a connection to this member. */
  readonly isConnected: boolean;
  /** Null: the member did not respond. */
  readonly status: ClusterStatus | null;
  /** Why the member gave no status. Null if it gave one. */
  readonly noAnswer: Silence | null;
  /** How many log entries the member has not applied yet. Null: unknown. */
  readonly lag: number | null;
  /** Whether the member is known to run without a recent confirmation that it has all committed writes. */
  readonly isStale: boolean;
  /** Why the member has set its state aside. It then serves nothing until its repair, but still votes. */
  readonly damage: string | null;
  /** Whether the member runs and can sync its disk, as far as the responses show. The queried node may not reach it. */
  readonly isWorking: boolean;
  /** Why the member does not count toward a quorum for writes, or would not as a voter. Null: it counts. */
  readonly obstacle: WriteObstacle | null;
}

/**
 * A learner that joined by an invitation. It has links with voters only, and the queried node may be a learner.
 * So here `isConnected` does not describe the link with that node, but is the opposite of `isAbsent`.
 */
export interface InvitedMember extends Member {
  readonly invitation: string;
  /** Whether its invitation would admit a new learner now. */
  readonly admits: boolean;
  /** Whether it has no link with the leader. If the leader gave no status, the link with another voter is used. */
  readonly isAbsent: boolean;
  /** Null: it is not absent, or no voter responded. */
  readonly absentMs: number | null;
  /** Null: it is never removed for absence. */
  readonly removeAfterMs: number | null;
}

/** The cluster as one node sees it, after that node has queried the other members for their status. */
export interface ClusterView {
  /** The status of the node that metadctl or the console has queried. */
  readonly asked: ClusterStatus;
  /** The leader's status. Null if none of the members that responded is the leader. */
  readonly leader: ClusterStatus | null;
  /** The voters, and the learners that were added by hand. */
  readonly members: readonly Member[];
  /**
   * The invited learners, which are untrusted and come and go. They are kept apart from `members`, so that no health
   * test can fail because of them.
   */
  readonly invited: readonly InvitedMember[];
  /** The members whose release is not supported. Their statuses are incomplete, so the view leaves them out. */
  readonly tooOld: readonly Member[];
  /** The ids of the voters. During a change of the voters, those that will vote after it. */
  readonly voters: readonly number[];
  /** Whether a change of the voters is in progress. */
  readonly isChanging: boolean;
  /** Whether a majority of the voters works. */
  readonly hasQuorum: boolean;
  /** How many more voters may fail. */
  readonly faultTolerance: number;
}

const TOO_OLD: Silence = { cause: 'failed', detail: `it runs a release older than ${OLDEST_RELEASE}` };

/** Joins the responses of the members. The view has no members when the node has no cluster yet. */
export function viewOf(own: ClusterStatus, others: readonly ClusterStatus[]): ClusterView {
  const oldIds = others.filter(({ release }) => isTooOld(release)).map(({ id }) => id);
  const asked =
    oldIds.length === 0
      ? own
      : { ...own, silent: { ...own.silent, ...Object.fromEntries(oldIds.map((id) => [id, TOO_OLD])) } };
  const { configs, nodes } = asked.membership_config.membership;
  const statuses = [asked, ...others.filter(({ id }) => !oldIds.includes(id))];
  const leader = leaderAmong(statuses);
  const statusOf = (id: number) => statuses.find((found) => found.id === id) ?? null;
  // Only voters have links with invited learners, so the status of a voter says which of them are absent.
  const voter = leader ?? statuses.find(({ id }) => configs.flat().includes(id)) ?? asked;
  const members: Member[] = [];
  const invited: InvitedMember[] = [];
  for (const id of Object.keys(nodes).map(Number)) {
    const status = statusOf(id);
    const member = memberOf(id, status, { asked, leader, damage: damageOf(id, status, statuses) });
    const record = voter.invited?.[id] ?? asked.invited?.[id];
    if (record === undefined) members.push(member);
    else invited.push(invitedOf(member, record, { voter, leader }));
  }
  const spare = spareVoters({ asked, members }, ({ isWorking }) => isWorking);
  const tolerance = toleranceAmong(members, configs);
  const reported = leader?.fault_tolerance ?? asked.fault_tolerance ?? 0;
  return {
    asked,
    leader,
    members,
    invited,
    tooOld: members.filter(({ id }) => oldIds.includes(id)),
    voters: configs.at(-1) ?? [],
    isChanging: configs.length > 1,
    hasQuorum: spare >= 0,
    faultTolerance: Math.max(0, Math.min(reported, tolerance)),
  };
}

/**
 * Returns by how many the voters for which `counts` is true exceed the smallest majority. Negative if they are no
 * majority. During a change of the voters, the worse result of the old and the new voters is used.
 */
export function spareVoters(
  { asked, members }: Pick<ClusterView, 'asked' | 'members'>,
  counts: (member: Member) => boolean,
): number {
  const counted = new Set(members.filter(counts).map(({ id }) => id));
  return spareAmong(asked.membership_config.membership.configs, (id) => counted.has(id));
}

/** Returns the fault tolerance that these voters would have if only `members` ran. Negative if they have no quorum. */
export function toleranceAmong(members: readonly Member[], configs: readonly (readonly number[])[]): number {
  const memberWith = (id: number) => members.find((member) => member.id === id);
  return faultToleranceOf({
    configs,
    obstacleOf: (id) => (memberWith(id) ?? { obstacle: 'unreachable' as const }).obstacle,
    cannotLead: (id) => memberWith(id)?.damage !== null || memberWith(id)?.status?.state_locked === true,
    misses: (from, to) => memberWith(from)?.status?.links[to] === false,
  });
}

/** Lists each pair of these members that both run, but have no link with each other. */
export function describeCuts(members: readonly Member[]): string[] {
  const running = members.filter(({ role }) => role !== 'quarantined');
  return running.flatMap((a) =>
    running
      .filter((b) => a.id < b.id && a.status?.links[b.id] === false && b.status?.links[a.id] === false)
      .map((b) => `node ${a.id} has no contact with node ${b.id}`),
  );
}

type StatusSources = Pick<ClusterView, 'asked' | 'leader'>;

function memberOf(
  id: number,
  status: ClusterStatus | null,
  { asked, leader, damage }: StatusSources & Pick<Member, 'damage'>,
): Member {
  const { configs, nodes } = asked.membership_config.membership;
  const isVoter = configs.flat().includes(id);
  const isConnected = id === asked.id || asked.links[id] === true;
  const noAnswer = status === null ? (asked.silent?.[id] ?? { cause: 'timeout' }) : null;
  const isReportedLeader = leader === null && asked.current_leader === id;
  const role = roleOf({ status, noAnswer, isVoter, isReportedLeader });
  const hasHiddenStatus = isStatusHidden({ noAnswer, isConnected });
  // If the leader has a link with the member, it runs, and only the queried node is cut off from it.
  const runsElsewhere = !isConnected && leader?.links[id] === true && !isUnheard(id, leader);
  const votesUnseen = hasHiddenStatus || (isConnected && (damage !== null || noAnswer === TOO_OLD));
  const runs =
    role !== 'quarantined' &&
    (status !== null || votesUnseen || runsElsewhere || noAnswer?.responds === true);
  // The statuses are newer than the leader's list of obstacles.
  const facts = {
    unreachable: !runs || leader?.links[id] === false,
    brokenDisk: Boolean(status?.sync_fault),
    fullDisk: status?.disk_short === true,
    snapshot: leader?.snapshots_to?.includes(id) === true,
    behind: false,
  };
  return {
    id,
    address: nodes[id]?.addr ?? '',
    role,
    isVoter,
    isConnected,
    status,
    noAnswer,
    lag: hasHiddenStatus ? countUnreplicated(id, leader) : lagOf(status, leader),
    isStale: status === null ? hasHiddenStatus && isUnheard(id, leader) : status.stale,
    damage,
    isWorking: runs && !facts.brokenDisk,
    obstacle: findWriteObstacle((one) => facts[one] || leader?.write_obstacles?.[id] === one),
  };
}

/**
 * Returns why a member is damaged, or null. A damaged node can't read its stored credentials, and so may refuse to give
 * its status. Then the other members show the damage: they list it in `repairing`, or report its refusal in `silent`.
 */
function damageOf(
  id: number,
  status: ClusterStatus | null,
  statuses: readonly ClusterStatus[],
): string | null {
  if (status !== null) return status.damage;
  return statuses.some(({ repairing, silent }) => repairing?.includes(id) || silent?.[id]?.damage)
    ? 'its state is damaged, and its /ready endpoint gives the reason'
    : null;
}

function invitedOf(
  member: Member,
  { invitation, admits, absent_ms, remove_after_ms }: InvitedLearner,
  { voter, leader }: { readonly voter: ClusterStatus; readonly leader: ClusterStatus | null },
): InvitedMember {
  const { id, noAnswer } = member;
  const isAbsent = voter.links[id] !== true;
  // If the queried node has no link with the learner, its lag and staleness come from the leader's status.
  const usesLeaderStatus = !isAbsent && noAnswer?.cause === 'noLink';
  return {
    ...member,
    ...(usesLeaderStatus && { lag: countUnreplicated(id, leader), isStale: isUnheard(id, leader) }),
    isConnected: !isAbsent,
    invitation,
    admits,
    isAbsent,
    absentMs: isAbsent ? absent_ms : null,
    removeAfterMs: remove_after_ms,
  };
}

export function isInvited(member: Member): member is InvitedMember {
  return 'invitation' in member;
}

/**
 * Whether the member is connected, but the other members can't read its status: the cluster has no cluster token, or no
 * TLS to send it safely.
 */
export function isStatusHidden({ noAnswer, isConnected }: Pick<Member, 'noAnswer' | 'isConnected'>): boolean {
  return isConnected && (noAnswer?.cause === 'noToken' || noAnswer?.cause === 'noTls');
}

export function isStuck({ status }: Pick<Member, 'status'>): boolean {
  return (status?.stuck_threads.length ?? 0) > 0;
}

/** Returns the leader with the highest term: an old leader may not know yet that there is a new one. */
function leaderAmong(statuses: readonly ClusterStatus[]): ClusterStatus | null {
  const leaders = statuses.filter(({ state }) => state === 'Leader');
  return leaders.sort((a, b) => b.current_term - a.current_term)[0] ?? null;
}

function roleOf({
  status,
  noAnswer,
  isVoter,
  isReportedLeader,
}: Pick<Member, 'status' | 'noAnswer' | 'isVoter'> & { readonly isReportedLeader: boolean }): string {
  if (status !== null) return status.state === 'Shutdown' ? 'quarantined' : status.state.toLowerCase();
  if (noAnswer?.damage === 'quarantined') return 'quarantined';
  if (isReportedLeader) return 'leader';
  return isVoter ? 'voter' : 'learner';
}

/** Returns how many of the leader's entries a member has not applied, by its own status. Null if that is unknown. */
function lagOf(status: ClusterStatus | null, leader: ClusterStatus | null): number | null {
  if (status === null || leader === null) return null;
  return Math.max(0, leader.last_log_index - (status.last_applied?.index ?? 0));
}

/**
 * Returns how many log entries the leader has not replicated to a member. This stands in for the lag if the member has
 * no status.
 */
function countUnreplicated(id: number, leader: ClusterStatus | null): number | null {
  return leader?.replication ? leader.last_log_index - (leader.replication[id]?.index ?? 0) : null;
}

/** The default time after which a node is stale. */
const UNHEARD_NANOS = 5e9;

/** Whether the member has stopped responding to the leader, as a member does while its disk hangs or is full. */
function isUnheard(id: number, leader: ClusterStatus | null): boolean {
  const heartbeat = leader?.heartbeat;
  return heartbeat ? (heartbeat[leader.id] ?? 0) - (heartbeat[id] ?? 0) > UNHEARD_NANOS : false;
}

/** A member with writes in progress is always some entries behind. */
const SMALL_LAG = 100;

export function hasCaughtUp({ lag, isStale, isConnected, damage }: Member): boolean {
  return isConnected && !isStale && damage === null && lag !== null && lag <= SMALL_LAG;
}

export function countsForWrites({ obstacle }: Member): boolean {
  return obstacle === null;
}

/** Says why each of these members does not count toward a quorum for writes. */
export function describeObstacles(members: readonly Member[]): string {
  return members
    .flatMap(({ id, obstacle }) => (obstacle ? describeObstacle(id, obstacle) : []))
    .join(', and ');
}

/** Says how many more voters may fail, or why the cluster cannot accept writes. */
export function describeTolerance(view: ClusterView): string {
  const { faultTolerance, hasQuorum, members } = view;
  const voters = members.filter(({ isVoter }) => isVoter);
  if (!hasQuorum) {
    const working = voters.filter(({ isWorking }) => isWorking).length;
    return `there is no quorum, with only ${working} of ${voters.length} voters working`;
  }
  if (spareVoters(view, countsForWrites) < 0)
    return `too few voters can store writes, because ${describeObstacles(voters)}`;
  if (voters.every(({ status }) => status?.state_locked))
    return "no voter can apply writes, because another process has locked each voter's state";
  if (faultTolerance === 0) return 'the cluster stops if another voter fails';
  return `the cluster can lose ${faultTolerance} more ${faultTolerance === 1 ? 'voter' : 'voters'}`;
}

/** Enough for the voters of a large cluster. */
const MAX_LISTED = 7;

/** Formats `node 2, node 3`. A long list ends with `and 5 more`. */
export function listNodes(nodes: readonly { readonly id: number }[]): string {
  const names = nodes.map(({ id }) => `node ${id}`);
  return listUpTo(MAX_LISTED, names);
}

/** Returns a voter with a higher `leader_priority` than `leader`. */
export function findPreferredVoter(
  members: readonly Member[],
  leader: ClusterStatus | null,
): Member | undefined {
  const priority = leader?.leader_priority ?? Number.POSITIVE_INFINITY;
  return members.find(({ isVoter, status }) => isVoter && (status?.leader_priority ?? 0) > priority);
}
