import type { NodeId } from './ids.ts';
import { becomeFollower } from './role.ts';
import { effectiveMembership, envelope, type LeaderState, type RaftState, sendEarly } from './state.ts';

export type TransferResult =
  | { readonly type: 'started'; readonly to: NodeId }
  | { readonly type: 'notLeader'; readonly leader: NodeId | null }
  /** `to` is not another voter, or there is no other voter. */
  | { readonly type: 'noTarget' };

/**
 * Brings the target up to date and refuses proposals meanwhile. Then tells the target to start an election at
 * once (thesis §3.10). Gives up after `extraTicks` plus an election timeout. If the leader was removed, a new
 * target does not extend that timeout.
 */
export function startTransfer(
  state: RaftState,
  leader: LeaderState,
  to: NodeId | null,
  extraTicks: number,
): TransferResult {
  const target = chooseTarget(state, leader, to);
  if (target === undefined) return { type: 'noTarget' };
  const { transfer } = leader;
  if (transfer?.leaving === true) leader.transfer = { ...transfer, to: target };
  else if (transfer?.to !== target)
    leader.transfer = { to: target, leaving: false, extraTicks, elapsedTicks: 0 };
  sendTimeoutNow(state, leader);
  return { type: 'started', to: target };
}

/**
 * Transfers leadership after the leader's own removal was committed (paper §6), or when it declines to lead. The
 * leader steps down in any case.
 */
export function startLeaving(state: RaftState, leader: LeaderState, heir: NodeId | null = null): void {
  if (leader.transfer?.leaving === true) return;
  const to = chooseTarget(state, leader, heir) ?? chooseTarget(state, leader, null);
  if (to === undefined) {
    becomeFollower(state, { term: state.term, leader: null });
    return;
  }
  leader.transfer = { to, leaving: true, extraTicks: 0, elapsedTicks: 0 };
  sendTimeoutNow(state, leader);
}

/**
 * Returns the requested voter. If none was requested, returns the voter with the longest matching log among those in
 * the state `replicate`, or else a voter that has not acknowledged any entry yet. The remaining voters have matched
 * before, but are probed again or wait for a snapshot, so they may be down. A slow voter is chosen only if no other is
 * left.
 */
function chooseTarget(state: RaftState, { peers }: LeaderState, to: NodeId | null): NodeId | undefined {
  const voters = (effectiveMembership(state).configs.at(-1) ?? []).filter((node) => peers.has(node));
  if (to !== null) return voters.find((node) => node === to);
  const matched = (node: NodeId) => peers.get(node)?.matched ?? 0;
  const replicating = voters.filter((node) => peers.get(node)?.flow.type === 'replicate');
  const notHeardYet = voters.filter((node) => matched(node) === 0);
  const choice = replicating.length > 0 ? replicating : notHeardYet;
  const healthy = choice.filter((node) => !state.slowNodes.has(node));
  return (healthy.length > 0 ? healthy : choice).reduce<NodeId | undefined>(
    (best, node) => (best === undefined || matched(node) > matched(best) ? node : best),
    undefined,
  );
}

/**
 * Tells the target to start an election once it has the whole log. Repeated with each heartbeat, because the
 * message may be lost.
 */
export function sendTimeoutNow(state: RaftState, leader: LeaderState): void {
  const { transfer } = leader;
  if (transfer === null || leader.peers.get(transfer.to)?.matched !== state.log.last.index) return;
  sendEarly(state, { ...envelope(state, transfer.to), type: 'timeoutNow' });
  if (transfer.leaving) becomeFollower(state, { term: state.term, leader: null });
}

export function tickTransfer(state: RaftState, leader: LeaderState): void {
  const { transfer } = leader;
  if (transfer === null) return;
  if (transfer.extraTicks > 0) transfer.extraTicks -= 1;
  else transfer.elapsedTicks += 1;
  if (transfer.elapsedTicks < state.config.electionTimeoutTicks) return;
  leader.transfer = null;
  if (transfer.leaving) becomeFollower(state, { term: state.term, leader: null });
}
