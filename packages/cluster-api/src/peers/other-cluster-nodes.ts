import type { NodeId } from '@metad/raft-core';
import type { PeerEvent } from './events.ts';

/** How long a node stays listed. A refused node that still runs dials again after two seconds. */
const REMEMBER_MS = 6_000;
const MAX_NODES = 64;

/**
 * The nodes of other clusters that dial this node as one of their members. A restore from a backup starts a new
 * cluster, and the remaining nodes of the old one keep dialling its addresses. The status lists them as `strays`.
 */
export class OtherClusterNodes {
  readonly #seen = new Map<NodeId, { readonly host: string; readonly at: number }>();

  note(event: PeerEvent): void {
    // A member has this id now. If the other cluster's node still runs, it dials again and is listed again.
    if (event.type === 'linkOpened') this.#seen.delete(event.node);
    if (event.type !== 'linkRefused' || !event.isOtherCluster) return;
    const { node, direction, remote } = event;
    if (direction !== 'accepted' || node === null) return;
    if (this.#seen.size >= MAX_NODES && !this.#seen.has(node)) this.#seen.clear();
    this.#seen.set(node, { host: remote.replace(/:\d+$/, ''), at: performance.now() });
  }

  /** Returns the nodes that have dialled in the last seconds. */
  list(): { readonly id: NodeId; readonly host: string }[] {
    const oldest = performance.now() - REMEMBER_MS;
    return [...this.#seen].filter(([, { at }]) => at > oldest).map(([id, { host }]) => ({ id, host }));
  }
}
