import { EMPTY_MEMBERSHIP, type LogIndex, type NodeId, ZERO_LOG_ID } from '@metad/raft-core';
import type { PeerTransport } from '../../peers/transport.ts';
import type { AppliedCall, CallOutcome } from '../../peers/wire/call.ts';
import type { Runtime } from '../../process/runtime.ts';
import type { Node } from '../consensus/node.ts';
import { refuse } from './problem.ts';

export interface AppliedCallOptions {
  readonly runtime: Runtime;
  readonly node: Node;
  readonly transport: Pick<PeerTransport, 'call'>;
}

/** Executes an {@link AppliedCall}. */
export async function awaitApplied(call: AppliedCall, options: AppliedCallOptions): Promise<CallOutcome> {
  const { node } = options;
  const failure = { type: 'unknown', message: `node ${node.id} has not applied the entry in time` } as const;
  if (!(await node.appliedHere(call.index))) return failure;
  if (call.type === 'awaitAppliedByAll') {
    const { leader } = node.state;
    if (leader !== node.id) return refuse({ type: 'forwardToLeader', leader });
    if (!(await awaitHolders(call.index, options))) return failure;
  }
  const result = { type: 'applied', version: node.version } as const;
  return { type: 'done', logId: ZERO_LOG_ID, result, membership: EMPTY_MEMBERSHIP };
}

/**
 * Waits on a leader that has applied `index`. Every later barrier includes that entry, even if another leader grants it,
 * so only the earlier grants matter, and this node need not confirm that it still leads.
 */
async function awaitHolders(index: LogIndex, options: AppliedCallOptions): Promise<boolean> {
  const { runtime, node, transport } = options;
  const hasApplied = async (holder: NodeId, until: number) =>
    (await transport.call(holder, { type: 'awaitApplied', index }, until - runtime.now())).type === 'done';
  node.sendCommitIndex();
  const waits = node.grants
    .holders()
    .filter(([holder]) => holder !== node.id)
    .map(([holder, until]) => confirmedOrExpired(hasApplied(holder, until), until, options));
  waits.push(confirmedOrExpired(Promise.resolve(false), node.grants.strangersUntil, options));
  return (await Promise.all(waits)).every(Boolean);
}

/** Resolves to true when `confirmation` does, or at the time `until`. Resolves to false if the node stops before. */
export async function confirmedOrExpired(
  confirmation: Promise<boolean>,
  until: number,
  { runtime, node }: { readonly runtime: Pick<Runtime, 'now'>; readonly node: Pick<Node, 'until'> },
): Promise<boolean> {
  let isOver = false;
  const expiry = node.until(() => isOver || runtime.now() >= until, Number.POSITIVE_INFINITY);
  const result = await Promise.race([expiry, confirmation.then((isConfirmed) => isConfirmed || expiry)]);
  isOver = true;
  return result;
}
