import type { Replica } from '../../../core/replica.ts';

/** A node that has sent no complete batch of reports for this long is treated as lost. */
export const LOST_MS = 1500;

export interface Contact {
  /** The leader has all reports that the node had accepted by this time. */
  readonly completeAt: number;
  /** When the node last came back. Its guests may have been unable to report before that. */
  readonly since: number;
  /** The id of the node if it is lost now. */
  readonly lost: number | null;
}

/**
 * Tracks when each node has passed on its guests' reports. The leader's own reports take the same way, so a pause of the
 * leader looks like the loss of all nodes.
 */
export class NodeContacts {
  readonly #replica: Replica;
  readonly #startedAt: number;
  readonly #byNode = new Map<number, Omit<Contact, 'lost'>>();

  constructor(replica: Replica, now: number) {
    this.#replica = replica;
    this.#startedAt = now;
  }

  note(node: number, now: number): void {
    const last = this.#byNode.get(node);
    this.#byNode.set(node, {
      completeAt: now,
      since: last && now - last.completeAt <= LOST_MS ? last.since : now,
    });
  }

  /** With null, returns the worst contact of all nodes. A node that has left the cluster is not waited for. */
  of(node: number | null, now: number): Contact {
    const { id = 0, members = [id] } = this.#replica.status();
    for (const known of this.#byNode.keys()) if (!members.includes(known)) this.#byNode.delete(known);
    let [completeAt, since, lost]: [number, number, number | null] = [now, this.#startedAt, null];
    for (const one of node === null ? members : members.filter((member) => member === node)) {
      const contact = this.#byNode.get(one) ?? { completeAt: this.#startedAt, since: this.#startedAt };
      completeAt = Math.min(completeAt, contact.completeAt);
      since = Math.max(since, contact.since);
      if (now - contact.completeAt > LOST_MS) lost ??= one;
    }
    return { completeAt, since, lost };
  }
}
