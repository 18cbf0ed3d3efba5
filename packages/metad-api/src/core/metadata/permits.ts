import type { KeyObject } from 'node:crypto';
import type { Version } from '@metad/kv-store';
import type { Sender } from '../http/api-request.ts';
import type { Problem } from '../http/problem.ts';
import { clusterTimeOf, type Replica } from '../replica.ts';
import type { AddressCallers, Caller } from '../view/caller.ts';
import type { Client } from '../view/client.ts';
import type { Clients } from '../view/clients.ts';
import { isSameMachine, type Owner, readOwner } from '../view/owners.ts';
import type { ChangeFeed } from '../wait/change-feed.ts';

/** Why a permit has ended. `handover`: the guest has lost the address, or the request now identifies another client. */
export type PermitEnd = 'tokenNeeded' | 'handover';

export const NEVER = Number.POSITIVE_INFINITY;

/**
 * The right of an admitted request to its response. It is checked before each response or event. It ends when a new request
 * like it would be refused, or would be from another guest.
 *
 * An open request keeps the first address lease that it meets, and ends with that lease. A lease lasts while one host
 * has the address. Lease ids never repeat, so an equal id after the read proves that the data are those of the same
 * owner.
 */
export class Permit {
  readonly request: Sender;
  readonly caller: Caller;
  /** The record of `caller.client`. `OpenPermits` may replace it: see `Clients.pin`. */
  client: Client;
  /** The first owner of the address that the request has met. Null: none yet. Undefined: the request does not follow owners. */
  owner: Owner | null | undefined;
  /**
   * The last version at which the permit is known to have been valid. The 404 that ends a long poll or a stream at a
   * handover has this version: see `mayFollowHandover`.
   */
  validAt: Version;
  /** The value of `Permits.#epoch` at the last check. */
  checkedEpoch = 0;
  end: PermitEnd | null = null;
  /** Set by `OpenPermits`, for a request that stays open. */
  holder: PermitHolder | null = null;

  // `TokenCheck` sets these fields.
  /** When the token expires, by the cluster's time. `NEVER` if the client needs no token. */
  expiresAt = NEVER;
  /** The text for which the token must be signed. */
  subject: string | null = null;
  /** The key with which the token was verified. */
  key: KeyObject | null = null;

  /** `version` is the present one. A caller that was identified in an older state is checked again. */
  constructor(request: Sender, caller: Caller, client: Client, version: Version) {
    this.request = request;
    this.caller = caller;
    this.client = client;
    this.owner = caller.owner;
    this.validAt = caller.namedAt ?? version;
  }

  /** Ties the permit to the owner of its address or, if it is free, to the next owner. Every request that stays open needs this. */
  followOwner(): void {
    this.owner ??= this.client.owner();
  }
}

export interface PermitHolder {
  /** Called once, when the permit has ended. Must not throw. */
  withdraw(end: PermitEnd): void;
}

/** Requires a token for the reads of some clients. Implemented by `vm/sessions`. */
export interface TokenCheck {
  /** Another object after each change that may concern all permits. */
  readonly policy: object;
  /** The error for a read whose permit ends with `tokenNeeded`. */
  readonly expired: Problem;
  /** Checks the permit of a new read. Returns a problem if the read must be refused. */
  admit(permit: Permit): Problem | null;
  /** Updates the expiry of a permit after a change of the state. */
  recheck(permit: Permit): void;
}

export interface PermitParts {
  readonly replica: Replica;
  readonly feed: ChangeFeed;
  readonly callers: AddressCallers;
  readonly clients: Clients;
  /** Default: no client needs a token. */
  readonly sessions?: TokenCheck;
}

/** Decides when a permit ends. This keeps the previous owner of an address from getting the new owner's data. */
export class Permits {
  readonly #parts: PermitParts;
  /** Counts the changes that may end permits, but create no version. */
  #epoch = 0;

  constructor(parts: PermitParts) {
    this.#parts = parts;
  }

  issue(request: Sender, caller: Caller, client: Client): Permit {
    const permit = new Permit(request, caller, client, this.#parts.feed.version);
    permit.checkedEpoch = this.#epoch;
    return permit;
  }

  /**
   * Returns why the permit has ended, or null if the request may still get data. Call it after the data are read: it
   * then checks against a state that is at least as new as the data.
   */
  findEnd(permit: Permit): PermitEnd | null {
    const { version } = this.#parts.feed;
    if (permit.end === null && (permit.validAt !== version || permit.checkedEpoch !== this.#epoch))
      this.#recheck(permit, version);
    if (permit.expiresAt !== NEVER && clusterTimeOf(this.#parts.replica) >= permit.expiresAt)
      permit.end ??= 'tokenNeeded';
    return permit.end;
  }

  /** Makes `findEnd` check each permit again, as a new version does. */
  invalidateChecks(): void {
    this.#epoch += 1;
  }

  /** The present version, if a new request of this sender would certainly see nothing at it. Otherwise null. */
  findVersionWithoutData(request: Sender): Version | null {
    const { feed, callers, clients } = this.#parts;
    const namedAt = feed.version;
    const { client } = callers.identify(request);
    return feed.read((view, version) => {
      const source = client && (readOwner(view, client) ?? clients.sources?.findRange(view, client));
      return !source && version === namedAt ? version : null;
    });
  }

  #recheck(permit: Permit, version: Version): void {
    permit.end = this.#findNewOwner(permit);
    if (permit.end !== null) return;
    this.#parts.sessions?.recheck(permit);
    // Only now, because a damaged row makes the checks throw, and must do so again before anything is sent.
    permit.checkedEpoch = this.#epoch;
    permit.validAt = version;
  }

  #findNewOwner(permit: Permit): PermitEnd | null {
    const { client, namedBy } = permit.caller;
    const { callers } = this.#parts;
    if (namedBy !== undefined && callers.identify(permit.request).client !== client) return 'handover';
    if (client === null || permit.owner === undefined) return null;
    const now = permit.client.owner();
    if (permit.owner !== null && !isSameMachine(permit.owner, now)) return 'handover';
    // The first owner of a NIC may be the enrolled host of another VM.
    if (permit.owner === null && now !== null && callers.identify(permit.request).refusal) return 'handover';
    permit.owner = now ?? permit.owner;
    return null;
  }
}
