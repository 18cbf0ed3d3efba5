import type { Socket } from 'node:net';
import type { ApiRequest } from '../http/api-request.ts';
import { type Problem, unavailable } from '../http/problem.ts';
import { checkInTurn, type Freshness, type FreshnessResult } from '../read/freshness.ts';
import type { Staleness } from '../read/staleness.ts';
import type { Caller } from '../view/caller.ts';
import type { RestoreHold } from './restore-hold.ts';

const UNCONFIRMED = unavailable(
  'this node is stale, so it cannot tell whether this address has a new owner; try another node',
);

/** A property of the socket, because each direct read sets it, and a WeakSet is slower. */
const WAS_SERVED = Symbol('served while the node was current');

export interface StaleGuardOptions {
  /** Whether the operator lets this node serve all guests while it is stale. Called only then. Default: false. */
  readonly servesStale?: (() => boolean) | undefined;
  /** Called for each request that is refused because this node is stale. */
  readonly onStaleRefusal?: ((client: string) => void) | undefined;
}

interface GuardParts extends StaleGuardOptions {
  readonly freshness: Freshness;
  readonly staleness: Staleness;
  readonly restoreHold: RestoreHold;
  /** Whether more than its address shows that the caller is the machine for which this node has the data. */
  readonly isKnownMachine?: (caller: Caller) => boolean;
}

/**
 * Keeps the new owner of an address from getting the previous owner's data. A write that reassigns an address is
 * acknowledged only when each node has applied it or is no longer current, so a node that is not current must refuse
 * the guests that it knows only by their address.
 *
 * This does not depend on the feature level, because a node can be cut off before it learns that the level has risen.
 */
export class StaleGuard {
  readonly #parts: GuardParts;

  constructor(parts: GuardParts) {
    this.#parts = parts;
  }

  /** Whether this node now refuses the guests that it knows only by their address. */
  get isRefusing(): boolean {
    const { staleness, servesStale } = this.#parts;
    return staleness.isStale && !staleness.isConfirmed && !servesStale?.();
  }

  /** Like `Freshness.admit`, but also applies `check`. */
  admit(request: ApiRequest, caller: Caller): FreshnessResult {
    return checkInTurn(this.#parts.freshness.admit(request, caller.client), () =>
      this.check(request, caller),
    );
  }

  /**
   * Holds the request if this node must first confirm that it is current, and refuses it if the node has lost rows or
   * waits for the confirmation of a restore. This code runs for every read.
   */
  check(request: ApiRequest, caller: Caller): FreshnessResult {
    const { freshness, staleness, servesStale, isKnownMachine, restoreHold } = this.#parts;
    const problem = freshness.findLostRows() ?? restoreHold.findProblem();
    if (problem) return problem;
    const { client, via } = caller;
    // A connection has one machine at its other end, unless that is a proxy. The next owner opens a new connection.
    const socket: (Socket & { [WAS_SERVED]?: true }) | null = via === 'connection' ? request.socket : null;
    if (staleness.isConfirmed) {
      if (socket !== null) socket[WAS_SERVED] = true;
      return null;
    }
    if (client === null || socket?.[WAS_SERVED] || servesStale?.() || isKnownMachine?.(caller)) return null;
    return this.#hold(client);
  }

  async #hold(client: string): Promise<Problem | null> {
    const { freshness, staleness, onStaleRefusal, restoreHold } = this.#parts;
    // The state may have arrived only during the wait, as on a node that is joining.
    if (freshness.findProblem() === null && (await staleness.confirm())) return restoreHold.findProblem();
    const problem = freshness.findProblem() ?? UNCONFIRMED;
    if (problem === UNCONFIRMED) onStaleRefusal?.(client);
    return problem;
  }
}
