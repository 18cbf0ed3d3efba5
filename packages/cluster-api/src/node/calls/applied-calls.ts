import { EMPTY_MEMBERSHIP, type LogIndex, type NodeId, ZERO_LOG_ID } from '@metad/raft-core';
import type { PeerTransport } from '../../peers/transport.ts';
import type { AppliedCall, CallOutcome } from '../../peers/wire/call.ts';
import type { Runtime } from '../../process/runtime.ts';
import { GRANT_MS } from '../consensus/barrier-grants.ts';
import type { Node } from '../consensus/node.ts';
import { refuse } from './problem.ts';

export interface AppliedCallOptions {
  readonly runtime: Runtime;
  readonly node: Node;
  readonly transport: Pick<PeerTransport, 'call'>;
}

/**
 * A member that needs longer than this to apply a release is lagging. A faster member lets each handover wait even while
 * it has no lease. Otherwise a series of handovers could keep all of its barriers from passing.
 */
export const MAX_LAG_MS = 2000;

/** Executes the {@link AppliedCall}s. */
export class AppliedCalls {
  readonly #options: AppliedCallOptions;
  /** This node is lagging until it has applied this index. */
  #overdue = 0;

  constructor(options: AppliedCallOptions) {
    this.#options = options;
  }

  async execute({ type, index }: AppliedCall): Promise<CallOutcome> {
    const { node } = this.#options;
    const failure = {
      type: 'unknown',
      message: `node ${node.id} has not applied the entry in time`,
    } as const;
    if (type === 'awaitApplied') {
      if (!(await this.#awaitAppliedOrRefusing(index))) return failure;
    } else {
      if (!(await node.appliedHere(index))) return failure;
      const { leader } = node.state;
      if (leader !== node.id) return refuse({ type: 'forwardToLeader', leader });
      if (!(await this.#awaitHolders(index))) return failure;
    }
    const result = { type: 'applied', version: node.version } as const;
    return { type: 'done', logId: ZERO_LOG_ID, result, membership: EMPTY_MEMBERSHIP };
  }

  /**
   * Resolves to true once this node has applied `index`, or is lagging and has no lease. Its barriers in progress then
   * wait for `index`, and the leader includes `index` in all later ones.
   */
  async #awaitAppliedOrRefusing(index: LogIndex): Promise<boolean> {
    const { runtime, node } = this.#options;
    const calledAt = runtime.now();
    const appliedWithin = (ms: number, isNeedless = (_applied: LogIndex) => false) =>
      node.until(
        ({ applied }) => applied >= index || isNeedless(applied) || runtime.now() >= calledAt + ms,
        Number.POSITIVE_INFINITY,
      );
    void appliedWithin(MAX_LAG_MS).then(() => {
      this.#overdue = Math.max(this.#overdue, index);
    });
    if (!(await appliedWithin(GRANT_MS, (applied) => applied < this.#overdue && !node.barriers.hasLease)))
      return false;
    node.barriers.require(index);
    return node.status().applied >= index || !node.barriers.hasLease;
  }

  /**
   * Waits on a leader that has applied `index`. Every later barrier includes that entry, even if another leader grants
   * it, so only the earlier grants matter, and this node need not confirm that it still leads.
   */
  async #awaitHolders(index: LogIndex): Promise<boolean> {
    const { runtime, node, transport } = this.#options;
    const confirms = async (holder: NodeId, until: number) =>
      (await transport.call(holder, { type: 'awaitApplied', index }, until - runtime.now())).type === 'done';
    node.sendCommitIndex();
    const { strangersUntil } = node.grants;
    const waits = node.grants
      .holders()
      .filter(([holder]) => holder !== node.id)
      .map(([holder, until]) => confirmedOrExpired(confirms(holder, until), () => until, this.#options));
    waits.push(confirmedOrExpired(Promise.resolve(false), () => strangersUntil, this.#options));
    return (await Promise.all(waits)).every(Boolean);
  }
}

/** Resolves to true when `confirmation` does, or at the time `until`. Resolves to false if the node stops before. */
export async function confirmedOrExpired(
  confirmation: Promise<boolean>,
  until: () => number,
  { runtime, node }: { readonly runtime: Pick<Runtime, 'now'>; readonly node: Pick<Node, 'until'> },
): Promise<boolean> {
  let isOver = false;
  const expiry = node.until(() => isOver || runtime.now() >= until(), Number.POSITIVE_INFINITY);
  const result = await Promise.race([expiry, confirmation.then((isConfirmed) => isConfirmed || expiry)]);
  isOver = true;
  return result;
}
