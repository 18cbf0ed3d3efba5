import type { ClusterStatus } from '@metad/metad-api/client';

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
  /** How many log entries the member has not applied yet. Null: unknown. */
  readonly lag: number | null;
}

/** The cluster as one node sees it. It has asked the other members. */
export interface ClusterView {
  /** The node that answered. */
  readonly asked: ClusterStatus;
  /** Null: no member that answered leads. */
  readonly leader: ClusterStatus | null;
  readonly members: readonly Member[];
  /** During a change of the voters, those that will vote after it. */
  readonly voters: readonly number[];
  /** Whether a change of the voters is in progress. */
  readonly isChanging: boolean;
  /** How many more voters may fail. */
  readonly faultTolerance: number;
}

/** Joins the answers of the members. The view has no members when the node has no cluster yet. */
export function viewOf(asked: ClusterStatus, others: readonly ClusterStatus[]): ClusterView {
  const { configs, nodes } = asked.membership_config.membership;
  const ids = Object.keys(nodes).map(Number);
  const statuses = [asked, ...others];
  const leader = leaderAmong(statuses);
  const voters = configs.at(-1) ?? [];
  const members = ids.map((id) => {
    const status = statuses.find((found) => found.id === id) ?? null;
    const isVoter = configs.flat().includes(id);
    return {
      id,
      address: nodes[id]?.addr ?? '',
      role: roleOf({ id, status, isVoter, leads: leader === null && asked.current_leader === id }),
      isVoter,
      isConnected: id === asked.id || asked.links[id] === true,
      status,
      lag: lagOf(status, leader),
    };
  });
  const faultTolerance = leader?.fault_tolerance ?? asked.fault_tolerance ?? 0;
  return { asked, leader, members, voters, isChanging: configs.length > 1, faultTolerance };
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
}: Pick<Member, 'id' | 'status' | 'isVoter'> & { readonly leads: boolean }): string {
  if (status !== null) return status.state === 'Shutdown' ? 'quarantined' : status.state.toLowerCase();
  if (leads) return 'leader';
  return isVoter ? 'voter' : 'learner';
}

function lagOf(status: ClusterStatus | null, leader: ClusterStatus | null): number | null {
  if (status === null || leader === null || isInferred(status)) return null;
  return Math.max(0, leader.last_log_index - (status.last_applied?.index ?? 0));
}

/** Whether the member is connected but can't be asked: it runs release 0.1.0 with a cluster token. Its lag stays unknown. */
function isInferred(status: ClusterStatus | null): boolean {
  return status !== null && 'inferred' in status;
}

/** A member with writes in progress is always some entries behind. */
const SMALL_LAG = 100;

export function hasCaughtUp({ lag, status }: Member): boolean {
  return lag === null ? isInferred(status) : lag <= SMALL_LAG;
}

export function describeTolerance({ faultTolerance }: ClusterView): string {
  if (faultTolerance === 0) return 'the cluster stops if another voter fails';
  return `the cluster can lose ${faultTolerance} more ${faultTolerance === 1 ? 'voter' : 'voters'}`;
}

export function listNodes(nodes: readonly { readonly id: number }[]): string {
  return nodes.map(({ id }) => `node ${id}`).join(', ');
}
