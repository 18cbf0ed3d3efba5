import type { Replica, ReplicaStatus } from '@metad/metad-api';

export const ADDRESS_QUERY = '{"kind":"manageAddress"}';

/** The delay before a member's address is queried again: `known` if it returned an address, otherwise `unknown`. */
const ASK_AGAIN_MS = { known: 5000, unknown: 500 };

/** Only this many members are asked for their address, because a gateway does not use more (its `maxNodes`). */
const MAX_ADDRESSES = 64;

interface DirectoryParts {
  readonly replica: Required<Pick<Replica, 'status' | 'survey' | 'version'>>;
  readonly ownAddress: string;
  readonly isInvited: boolean;
}

/**
 * A node's own part of its response to a probe: see integrations/gateway/PROTOCOL.md#probes. Empty before it has a
 * cluster.
 */
interface NodeDescription {
  readonly node?: {
    readonly cluster: string;
    readonly id: number | undefined;
    readonly role: 'voter' | 'learner' | 'invited';
    readonly index: number;
  };
  readonly reloads?: number;
  readonly restMs?: number | undefined;
  readonly version?: number;
  readonly members?: readonly { readonly id: number; readonly address: string }[];
}

interface Entry {
  /** Empty while the member does not respond, or has no address for gateways. */
  address: string;
  /** Infinity while a query is open. */
  dueAt: number;
}

/**
 * Tells gateways which node this is, and where the trusted members (all but invited learners) have their manage ports.
 * A gateway learns this from each node's heartbeats, or from the responses to its probes. The addresses are not
 * replicated: each member knows its own, and this node asks for them while gateways use it. The other side is
 * integrations/gateway/relay/members.go.
 */
export class MemberDirectory {
  readonly #parts: DirectoryParts;
  #entries = new Map<number, Entry>();
  #followed: ReplicaStatus['trusted'];
  /** Counts reloads of the settings. When it changes, gateways test that they still trust this node's certificate. */
  reloads = 0;

  constructor(parts: DirectoryParts) {
    this.#parts = parts;
  }

  /**
   * Call this when the node's status changes. If a gateway has ever probed, this method immediately queries each new
   * member for its address. Gateways need that address soon, because the member that the new one replaces may be about
   * to stop.
   */
  followStatus(): void {
    if (this.#followed !== undefined) this.describe();
  }

  /**
   * Returns the JSON fields for the response to a probe, and starts the address queries that are due. `gateways` is the
   * number of gateways that this node knows.
   */
  describe(gateways = 0): NodeDescription {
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
    const own: NodeDescription = {
      node: { cluster, id, role, index },
      reloads: this.reloads,
      restMs: restFor(gateways),
    };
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

/**
 * Returns the milliseconds that each gateway must add to its probe interval of 1 s, or undefined for none. This limits
 * a node to 200 probes per second for up to 1,000 gateways. With more gateways, the interval stays at 5 s.
 */
function restFor(gateways: number): number | undefined {
  return gateways > 200 ? Math.min(5 * gateways - 1000, 4000) : undefined;
}
