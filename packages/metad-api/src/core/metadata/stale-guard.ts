import type { Socket } from 'node:net';
import type { ApiRequest } from '../http/api-request.ts';
import { type Problem, unavailable } from '../http/problem.ts';
import { checkInTurn, type Freshness, type FreshnessResult } from '../read/freshness.ts';
import type { Needs, Staleness } from '../read/staleness.ts';
import type { Caller } from '../view/caller.ts';
import type { Clients } from '../view/clients.ts';
import { NO_ENTITLEMENT } from '../view/entitlements.ts';
import { isConfdPoll } from './request-kinds.ts';
import type { RestoreHold } from './restore-hold.ts';

const UNCONFIRMED = unavailable(
  'this node is stale, so it cannot tell whether this address has a new owner; try another node',
);

/** Resets the connection, because confd changes to another node only after connection errors. */
const MOVE_ON: Problem = { reason: 'notServing', message: UNCONFIRMED.message };

/** A property of the socket, because each direct read sets it, and a WeakSet is slower. */
const WAS_SERVED = Symbol('served while the node had a lease');

export interface StaleGuardOptions {
  /** Whether the operator lets this node serve all guests while it is stale. Called only then. Default: false. */
  readonly servesStale?: (() => boolean) | undefined;
  /** Called for each request that is refused because this node is stale. */
  readonly onStaleRefusal?: ((client: string) => void) | undefined;
}

interface GuardParts extends StaleGuardOptions {
  readonly freshness: Freshness;
  readonly staleness: Staleness;
  readonly clients: Clients;
  readonly restoreHold: RestoreHold;
  /** Whether more than its address shows that the caller is the machine for which this node has the data. */
  readonly isKnownMachine?: (caller: Caller) => boolean;
}

/**
 * Keeps the new owner of an address from getting the previous owner's data. A write that reassigns an address is
 * acknowledged only when each node has applied it or has lost the lease of its last barrier, so a node without a lease
 * must refuse the guests that it knows only by their address.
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
    return staleness.isStale && !staleness.isConfirmed('releases') && !servesStale?.();
  }

  /** Like `Freshness.admit`, but also applies `check`. */
  admit(request: ApiRequest, caller: Caller): FreshnessResult {
    return checkInTurn(this.#parts.freshness.admit(request, caller.client), () =>
      this.check(request, caller),
    );
  }

  /**
   * Holds the request if this node must first renew its lease, and refuses it if the node has lost rows or
   * waits for the confirmation of a restore. This code runs for every read.
   */
  check(request: ApiRequest, caller: Caller): FreshnessResult {
    const { freshness, staleness, servesStale, isKnownMachine, restoreHold } = this.#parts;
    const problem = freshness.findLostRows() ?? restoreHold.findProblem();
    if (problem) return problem;
    const { client, via } = caller;
    // A connection has one machine at its other end, unless that is a proxy. The next owner opens a new connection.
    const socket: (Socket & { [WAS_SERVED]?: true }) | null = via === 'connection' ? request.socket : null;
    if (staleness.isConfirmed('writes') || staleness.isConfirmed(this.#needsOf(caller))) {
      if (socket !== null) socket[WAS_SERVED] = true;
      return null;
    }
    if (client === null || servesStale?.() || isKnownMachine?.(caller)) return null;
    // confd would keep its connection, and its old data, for as long as this node is cut off.
    if (socket !== null && isConfdPoll(request)) return this.#hold(caller, client, MOVE_ON);
    return socket?.[WAS_SERVED] ? null : this.#hold(caller, client, UNCONFIRMED);
  }

  /** A guest that this node does not know may have been registered by any write, and would take a 404 as final. */
  #needsOf({ client, refusal }: Caller): Needs {
    const isKnown = !refusal && this.#parts.clients.of(client).entitlement() !== NO_ENTITLEMENT;
    return isKnown ? 'releases' : 'writes';
  }

  async #hold(caller: Caller, client: string, refusal: Problem): Promise<Problem | null> {
    const { freshness, staleness, onStaleRefusal, restoreHold } = this.#parts;
    const arrivedAt = staleness.now();
    const isConfirmed = freshness.findProblem() === null && (await staleness.confirm(this.#needsOf(caller)));
    // The wait may have brought the release of this address, or the whole state, as on a node that is joining.
    if (isConfirmed && staleness.isConfirmed(this.#needsOf(caller), arrivedAt))
      return restoreHold.findProblem();
    const problem = freshness.findProblem() ?? refusal;
    if (problem === refusal) onStaleRefusal?.(client);
    return problem;
  }
}
