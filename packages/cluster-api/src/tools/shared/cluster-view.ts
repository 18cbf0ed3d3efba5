import type { ClusterStatus, InvitedLearner, Silence } from '@metad/metad-api/client';

export interface Member {
  readonly id: number;
  readonly address: string;
  /** `leader`, `follower`, `candidate`, `learner` or `quarantined`. If the member did not answer, also `voter`. */
  readonly role: string;
  readonly isVoter: boolean;
  /** Whether the node that was asked has a connection to this member. */
  readonly isConnected: boolean;
  /** Null: the member did not answer. */
  readonly status: ClusterStatus | null;
  /** Why it did not answer. Null: it did. */
  readonly silence: Silence | null;
  /** How many log entries the member has not applied yet. Null: unknown. */
  readonly lag: number | null;
  /** Whether it is known to run without a recent proof that it has all committed writes. */
  readonly isStale: boolean;
  /** Whether it can take part in a commit, as far as the answers show. */
  readonly isWorking: boolean;
}

/** A learner that joined by an invitation. It has links with voters only, so `isConnected` is the opposite of `isAbsent`. */
export interface InvitedMember extends Member {
  readonly invitation: string;
  /** Whether its invitation would admit a new learner now. */
  readonly admits: boolean;
  /** Whether it has no link with the leader. Without the leader's status, another voter is the witness. */
  readonly isAbsent: boolean;
  /** Null: it is not absent, or no voter answered. */
  readonly absentMs: number | null;
  /** Null: it is never removed for absence. */
  readonly removeAfterMs: number | null;
}

/** The cluster as one node sees it. It has asked the other members. */
export interface ClusterView {
  /** The node that answered. */
  readonly asked: ClusterStatus;
  /** Null: no member that answered leads. */
  readonly leader: ClusterStatus | null;
  /** The voters, and the learners that were added by hand. */
  readonly members: readonly Member[];
  /** They are untrusted and come and go. They are kept apart, so that no test of `members` can fail because of them. */
  readonly invited: readonly InvitedMember[];
  /** During a change of the voters, those that will vote after it. */
  readonly voters: readonly number[];
  /** Whether a change of the voters is in progress. */
  readonly isChanging: boolean;
  /** Whether a majority of the voters works. */
  readonly hasQuorum: boolean;
  /** How many more voters may fail. */
  readonly faultTolerance: number;
}

/** Joins the answers of the members. The view has no members when the node has no cluster yet. */
export function viewOf(asked: ClusterStatus, others: readonly ClusterStatus[]): ClusterView {
  const { configs, nodes } = asked.membership_config.membership;
  const statuses = [asked, ...others];
  const leader = leaderAmong(statuses);
  const statusOf = (id: number) => statuses.find((found) => found.id === id) ?? null;
  const voter = leader ?? statuses.find(({ id }) => configs.flat().includes(id)) ?? asked;
  const members: Member[] = [];
  const invited: InvitedMember[] = [];
  for (const id of Object.keys(nodes).map(Number)) {
    const member = memberOf(id, statusOf(id), { asked, leader });
    const record = voter.invited?.[id] ?? asked.invited?.[id];
    if (record === undefined) members.push(member);
    else invited.push(invitedOf(member, record, { voter, leader }));
  }
  const spare = spareVoters({ asked, members }, ({ isWorking }) => isWorking);
  const reported = leader?.fault_tolerance ?? asked.fault_tolerance ?? 0;
  return {
    asked,
    leader,
    members,
    invited,
    voters: configs.at(-1) ?? [],
    isChanging: configs.length > 1,
    hasQuorum: spare >= 0,
    faultTolerance: Math.max(0, Math.min(reported, spare)),
  };
}

/** How many of the voters that `counts` are beyond a majority. Negative: they are none. */
export function spareVoters(
  { asked, members }: Pick<ClusterView, 'asked' | 'members'>,
  counts: (member: Member) => boolean,
): number {
  const counted = new Set(members.filter(counts).map(({ id }) => id));
  const spareIn = (voters: readonly number[]) =>
    voters.filter((id) => counted.has(id)).length - Math.floor(voters.length / 2) - 1;
  return Math.min(...asked.membership_config.membership.configs.map(spareIn));
}

type Witnesses = Pick<ClusterView, 'asked' | 'leader'>;

function memberOf(id: number, status: ClusterStatus | null, { asked, leader }: Witnesses): Member {
  const { configs, nodes } = asked.membership_config.membership;
  const isVoter = configs.flat().includes(id);
  const role = roleOf({ status, isVoter, leads: leader === null && asked.current_leader === id });
  const isConnected = id === asked.id || asked.links[id] === true;
  const silence = status === null ? (asked.silent?.[id] ?? guessSilence(asked, isConnected)) : null;
  const isHidden = isClosed({ silence, isConnected });
  // Only the node that was asked may be cut off from it.
  const runsElsewhere = !isConnected && silence?.cause !== 'down' && leader?.links[id] === true;
  return {
    id,
    address: nodes[id]?.addr ?? '',
    role,
    isVoter,
    isConnected,
    status,
    silence,
    lag: isHidden ? unreplicated(id, leader) : lagOf(status, leader),
    isStale: status === null ? isHidden && isUnheard(id, leader) : isStaleBy(status, leader),
    isWorking: status === null ? isHidden || runsElsewhere : role !== 'quarantined' && !status.sync_fault,
  };
}

function invitedOf(
  member: Member,
  { invitation, admits, absent_ms, remove_after_ms }: InvitedLearner,
  { voter, leader }: { readonly voter: ClusterStatus; readonly leader: ClusterStatus | null },
): InvitedMember {
  const { id, silence } = member;
  const isAbsent = voter.links[id] !== true;
  // The node that was asked has no link with it, so the leader vouches for it.
  const isVouched = !isAbsent && silence?.cause === 'noLink';
  return {
    ...member,
    ...(isVouched && { lag: unreplicated(id, leader), isStale: isUnheard(id, leader) }),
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

/** Nodes before release 0.4.0 don't say why a member is missing. */
function guessSilence({ exposures }: ClusterStatus, isConnected: boolean): Silence {
  if (!isConnected) return { cause: 'down' };
  const lacksToken = exposures?.some(({ remedy }) => remedy === 'set cluster_token_file on all nodes');
  return { cause: lacksToken ? 'noToken' : 'timeout' };
}

/** Whether the member is connected, but the settings keep the others from reading its status. */
export function isClosed({ silence, isConnected }: Pick<Member, 'silence' | 'isConnected'>): boolean {
  return isConnected && (silence?.cause === 'noToken' || silence?.cause === 'noTls');
}

export function isStuck({ status }: Pick<Member, 'status'>): boolean {
  return (status?.stuck_threads?.length ?? 0) > 0;
}

/** Returns the leader with the highest term: an old leader may not know yet that there is a new one. */
function leaderAmong(statuses: readonly ClusterStatus[]): ClusterStatus | null {
  const leaders = statuses.filter(({ state }) => state === 'Leader');
  return leaders.sort((a, b) => b.current_term - a.current_term)[0] ?? null;
}

function roleOf({
  status,
  isVoter,
  leads,
}: Pick<Member, 'status' | 'isVoter'> & { readonly leads: boolean }): string {
  if (status !== null) return status.state === 'Shutdown' ? 'quarantined' : status.state.toLowerCase();
  if (leads) return 'leader';
  return isVoter ? 'voter' : 'learner';
}

function lagOf(status: ClusterStatus | null, leader: ClusterStatus | null): number | null {
  if (status === null || leader === null || isInferred(status)) return null;
  return Math.max(0, leader.last_log_index - (status.last_applied?.index ?? 0));
}

function unreplicated(id: number, leader: ClusterStatus | null): number | null {
  return leader?.replication ? leader.last_log_index - (leader.replication[id]?.index ?? 0) : null;
}

/** Nodes before release 0.4.0 don't say whether they are stale. Then the leader is the witness. */
function isStaleBy(status: ClusterStatus, leader: ClusterStatus | null): boolean {
  if (typeof status.stale === 'boolean') return status.stale;
  if (isInferred(status)) return false;
  return status.current_leader === null || (lagOf(status, leader) !== 0 && isUnheard(status.id, leader));
}

/** The default time after which a node is stale. */
const UNHEARD_NANOS = 5e9;

/** Whether the member has stopped answering the leader, as it does while its disk hangs or is full. */
function isUnheard(id: number, leader: ClusterStatus | null): boolean {
  if (!leader?.heartbeat) return false;
  const nanosOf = (node: number): number => {
    const time = leader.heartbeat?.[node] ?? 0;
    return typeof time === 'number' ? time : Number(time.text);
  };
  return nanosOf(leader.id) - nanosOf(id) > UNHEARD_NANOS;
}

/** Whether the member is connected but can't be asked: it runs release 0.1.0 with a cluster token. Its lag stays unknown. */
function isInferred(status: ClusterStatus | null): boolean {
  return status !== null && 'inferred' in status;
}

/** A member with writes in progress is always some entries behind. */
const SMALL_LAG = 100;

export function hasCaughtUp({ lag, status, isStale, isConnected }: Member): boolean {
  return isConnected && !isStale && (lag === null ? isInferred(status) : lag <= SMALL_LAG);
}

export function describeTolerance({ faultTolerance, hasQuorum, members }: ClusterView): string {
  if (!hasQuorum) {
    const voters = members.filter(({ isVoter }) => isVoter);
    const working = voters.filter(({ isWorking }) => isWorking).length;
    return `there is no quorum, with only ${working} of ${voters.length} voters at work`;
  }
  if (faultTolerance === 0) return 'the cluster stops if another voter fails';
  return `the cluster can lose ${faultTolerance} more ${faultTolerance === 1 ? 'voter' : 'voters'}`;
}

/** Enough for the voters of a large cluster. */
const MAX_LISTED = 7;

export function listNodes(nodes: readonly { readonly id: number }[]): string {
  const names = nodes.slice(0, MAX_LISTED).map(({ id }) => `node ${id}`);
  return names.join(', ') + (nodes.length > MAX_LISTED ? ` and ${nodes.length - MAX_LISTED} more` : '');
}
