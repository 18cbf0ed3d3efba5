import type { Replica, ReplicaStatus } from '@metad/metad-api';

/** The peer query for a member's manage address. Release 0.6.0 answers it with an empty text. */
export const ADDRESS_QUERY = '{"kind":"manageAddress"}';

/** A member is asked again after this long; one that has given no address, after the shorter time. */
const ASK_AGAIN_MS = { known: 5000, unknown: 500 };

/** As many as a gateway learns. */
const MAX_ADDRESSES = 64;

interface DirectoryParts {
  readonly replica: Required<Pick<Replica, 'status' | 'survey' | 'version'>>;
  readonly ownAddress: string;
  readonly isInvited: boolean;
}

interface Entry {
  /** Empty while the member does not answer, or has no address for gateways. */
  address: string;
  /** Infinity while a query is open. */
  dueAt: number;
}

/**
 * Tells gateways which node this is, and where the trusted members have their manage ports. The addresses are not
 * replicated: each member knows its own, and is asked while gateways probe. The other side is
 * integrations/gateway/relay/members.go.
 */
export class MemberDirectory {
  readonly #parts: DirectoryParts;
  #entries = new Map<number, Entry>();
  #followed: ReplicaStatus['trusted'];
  /** After a reload, gateways test that they still trust this node's certificate. */
  reloads = 0;

  constructor(parts: DirectoryParts) {
    this.#parts = parts;
  }

  /** Asks a new member at once, if gateways have probed: the member that it replaces may be gone in a moment. */
  followStatus(): void {
    if (this.#followed !== undefined) this.describe();
  }

  /** Returns the members of the answer to a probe. `gateways` is the number that this node knows. */
  describe(gateways = 0): object {
    const { replica, ownAddress, isInvited } = this.#parts;
    const { trusted, id, isVoter } = replica.status();
    if (trusted === undefined) return {};
    if (trusted !== this.#followed)
      this.#entries = new Map(
        trusted.members.map((one) => [one, this.#entries.get(one) ?? { address: '', dueAt: 0 }]),
      );
    this.#followed = trusted;
    const { cluster, index } = trusted;
    const role = isInvited ? 'invited' : isVoter ? 'voter' : 'learner';
    const own = { node: { cluster, id, role, index }, reloads: this.reloads, restMs: restFor(gateways) };
    if (isInvited) return own;
    const now = performance.now();
    const members = [];
    for (const [member, entry] of this.#entries) {
      if (member !== id && entry.dueAt <= now && members.length < MAX_ADDRESSES)
        void this.#ask(member, entry);
      members.push({ id: member, address: member === id ? ownAddress : entry.address });
    }
    return { ...own, version: replica.version(), members };
  }

  async #ask(member: number, entry: Entry): Promise<void> {
    entry.dueAt = Number.POSITIVE_INFINITY;
    const outcome = await this.#parts.replica.survey(member, ADDRESS_QUERY);
    entry.address = outcome.type === 'answered' ? outcome.text : '';
    entry.dueAt = performance.now() + ASK_AGAIN_MS[entry.address === '' ? 'unknown' : 'known'];
  }
}

/** A gateway probes each second, plus this time, and at least every 5 s. Up to 1,000 gateways, a node so gets 200 probes a second. */
function restFor(gateways: number): number | undefined {
  return gateways > 200 ? Math.min(5 * gateways - 1000, 4000) : undefined;
}
