import { type Claim, type ClaimStep, claimedVersion } from '../../client/claim.ts';
import type { Steps } from '../../steps.ts';
import type { SeenRequest } from '../peer-queries/cluster-requests.ts';
import { appliedAfter } from '../request-log/claims.ts';
import { type Answers, NO_ANSWERS } from '../request-log/client-record.ts';
import { type Delivery, DeliveryCheck } from './delivery-check.ts';
import { type Machine, successorOf } from './machine.ts';
import type { VersionChange } from './version-change.ts';

/** What the known reads and claims of a machine prove. */
export type Application =
  | Delivery
  /** It was sent the change, and has not said that it has applied it. */
  | { readonly type: 'unapplied'; readonly read: SeenRequest; readonly reason: string }
  | { readonly type: 'failed'; readonly read: SeenRequest; readonly step: ClaimStep }
  | { readonly type: 'applied'; readonly read: SeenRequest };

type Miss = Exclude<Delivery, { type: 'sent' | 'none' }>;
type IsActive = (read: SeenRequest) => boolean;

/** Judges one machine by its claims. A claim at a version is like a response at that version, so `DeliveryCheck` does the work. */
export class ApplicationCheck {
  readonly #change: VersionChange;
  readonly #machine: Machine;
  readonly #reads: readonly SeenRequest[];
  /** For each read that has a claim in place of its responses: the real one. */
  readonly #originals = new Map<SeenRequest, SeenRequest>();
  readonly #applied: readonly SeenRequest[];
  readonly #ofAll: DeliveryCheck;

  constructor(change: VersionChange, machine: Machine, reads: readonly SeenRequest[]) {
    this.#change = change;
    this.#machine = machine;
    this.#reads = reads;
    this.#applied = reads.map((read) => this.#asIfSent(read, this.#appliedBy(read)));
    this.#ofAll = this.#checkOf(this.#applied);
  }

  /**
   * A path with claims must have its own: one template may fail with a value that another has taken. Any claim can answer for a
   * path without one, such as that of a boot script.
   */
  *judge(isActive: IsActive): Steps<Application> {
    const paths = new Set(this.#reads.flatMap((read) => (read.claims || isBlind(read) ? read.path : [])));
    const checks = [...paths].map((path) => this.#checkOf(this.#applied.filter((one) => one.path === path)));
    if (this.#reads.some(({ path }) => !paths.has(path))) checks.push(this.#ofAll);
    let [miss, proof]: [Miss | null, SeenRequest | null] = [null, null];
    for (const check of checks) {
      const found = yield* check.judge((read) => isActive(this.#originalOf(read)));
      if (found.type === 'none') continue;
      const read = this.#originalOf(found.read);
      if (found.type === 'sent') proof ??= read;
      else {
        const failure = found.type === 'unknown' ? null : yield* this.#findFailure(read.path);
        if (failure !== null) return failure;
        if (miss === null || found.type === 'superseded') miss = { ...found, read };
      }
    }
    if (miss !== null) return yield* this.#explain(miss, isActive);
    return proof === null ? { type: 'none' } : { type: 'applied', read: proof };
  }

  /** Whether the machine has applied every change that it can see. */
  hasAll(): Steps<boolean> {
    return this.#ofAll.hasAll();
  }

  isConcerned(): Steps<boolean> {
    return this.#ofAll.isConcerned();
  }

  /** The last word on a path, if that is the failure of an answer with the version's changes. */
  *#findFailure(path: string): Steps<Application | null> {
    for (const read of this.#reads) {
      const claim = read.claims?.latest;
      if (read.path !== path || claim === undefined || 'applied' in claim) continue;
      const { failed, step } = claim;
      const isPast = (other: SeenRequest): boolean => versionAt(other) > failed || isLater(other, read);
      if (this.#peersOf(read).some(isPast)) continue;
      const tried = this.#asIfSent(read, { ...NO_ANSWERS, sentVersion: failed, sameSince: failed });
      const { type } = yield* this.#checkOf([tried]).judge(() => true);
      if (type === 'sent') return { type: 'failed', read, step };
    }
    return null;
  }

  *#explain(miss: Miss, isActive: IsActive): Steps<Application> {
    const { read } = miss;
    const peers = this.#peersOf(read);
    const blind = peers.find((one) => isBlind(one) && isActive(one));
    if (blind !== undefined)
      return {
        type: 'unknown',
        read: blind,
        reason: `node ${blind.node} records no claims; upgrade that node`,
      };
    const newest = Math.max(...peers.map(versionAt));
    // A guest that has been sent the version may still be applying it, although a later one has replaced it.
    const hasMovedOn = miss.type === 'superseded' && newest >= this.#change.past.timeline.version;
    if (miss.type === 'unknown' || hasMovedOn) return miss;
    const delivery = yield* this.#checkOf(this.#reads).judge(isActive);
    if (delivery.type !== 'sent' && delivery.type !== 'none') return delivery;
    const reason =
      newest === 0
        ? 'it has never said what it applies of this path'
        : `its last claim is for version ${newest}`;
    return { type: 'unapplied', read, reason };
  }

  /** Leaves out what the guest has since taken back at another node. */
  #appliedBy(read: SeenRequest): Answers {
    if (read.claims === null) return NO_ANSWERS;
    const later = this.#peersOf(read).flatMap((one): Claim | [] =>
      one.claims !== null && isLater(one, read) ? one.claims.latest : [],
    );
    return later.reduce<Answers>(appliedAfter, read.claims);
  }

  /** The same request at all nodes, and from the addresses that the machine had before. */
  #peersOf({ path, client }: SeenRequest): SeenRequest[] {
    const successor = successorOf(this.#machine, client);
    return this.#reads.filter(
      (one) => one.path === path && successorOf(this.#machine, one.client) === successor,
    );
  }

  /** It has no status and is not open. Otherwise the time of a request without a claim would count as that of a claim. */
  #asIfSent(read: SeenRequest, { sentVersion, sameSince, earlierVersions }: Answers): SeenRequest {
    const claimed = { ...read, sentVersion, sameSince, earlierVersions, status: 0, open: 0 };
    this.#originals.set(claimed, read);
    return claimed;
  }

  #originalOf(read: SeenRequest): SeenRequest {
    return this.#originals.get(read) ?? read;
  }

  #checkOf(reads: readonly SeenRequest[]): DeliveryCheck {
    return new DeliveryCheck(this.#change, this.#machine, reads);
  }
}

/** A node of release 0.4.0 ignores claims. */
function isBlind({ manner }: SeenRequest): boolean {
  return manner === null;
}

function versionAt({ claims }: SeenRequest): number {
  return claims === null ? 0 : claimedVersion(claims.latest);
}

/** Whether the first read has certainly made its last claim after the second. */
function isLater({ claims, doubtMs }: SeenRequest, other: SeenRequest): boolean {
  return claims !== null && other.claims !== null && claims.time - doubtMs > other.claims.time + 1;
}
