import type { NodeId } from '@metad/raft-core';
import type { PeerEvent } from './events.ts';

/** A refused node dials again after two seconds. */
const REMEMBER_MS = 6_000;
const MAX_STRAYS = 64;

/** The nodes of other clusters that take this node for a member of theirs. A restore leaves such nodes behind. */
export class Strays {
  readonly #seen = new Map<NodeId, { readonly host: string; readonly at: number }>();

  note(event: PeerEvent): void {
    // The id is a member's now. If the stray still runs, it dials again.
    if (event.type === 'linkOpened') this.#seen.delete(event.node);
    if (event.type !== 'linkRefused' || !event.isOtherCluster) return;
    const { node, direction, remote } = event;
    if (direction !== 'accepted' || node === null) return;
    if (this.#seen.size >= MAX_STRAYS && !this.#seen.has(node)) this.#seen.clear();
    this.#seen.set(node, { host: remote.replace(/:\d+$/, ''), at: performance.now() });
  }

  /** Those that have dialled in the last seconds. */
  list(): { readonly id: NodeId; readonly host: string }[] {
    const oldest = performance.now() - REMEMBER_MS;
    return [...this.#seen].filter(([, { at }]) => at > oldest).map(([id, { host }]) => ({ id, host }));
  }
}
