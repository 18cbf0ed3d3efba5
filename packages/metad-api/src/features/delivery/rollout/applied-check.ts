import { type Claim, type ClaimStep, claimedVersion } from '../../../client/claim.ts';
import type { Steps } from '../../../core/steps.ts';
import { appliedAfter } from '../../request-log/claims.ts';
import { type AnswerVersions, NO_ANSWERS } from '../../request-log/client-record.ts';
import type { SeenRequest } from '../peer-queries/cluster-requests.ts';
import { DeliveryCheck, type DeliveryResult } from './delivery-check.ts';
import { type Machine, successorOf } from './machine.ts';
import type { VersionChange } from './version-change.ts';

/** What the known reads and claims of a machine prove. */
export type AppliedResult =
  | DeliveryResult
  /** The machine was sent the change, and has not said that it has applied it. */
  | { readonly type: 'unapplied'; readonly read: SeenRequest; readonly reason: string }
  | { readonly type: 'failed'; readonly read: SeenRequest; readonly step: ClaimStep }
  /** The version has taken away the machine's access: see `AccessCheck`. */
  | { readonly type: 'lockedOut'; readonly read: SeenRequest; readonly cause: string }
  | { readonly type: 'applied'; readonly read: SeenRequest };

/** From the weakest result to the strongest. These are not the reported states: `Rollout` derives the state from the result. */
const PRECEDENCE: readonly AppliedResult['type'][] = [
  'none',
  'sent',
  'applied',
  'unapplied',
  'unknown',
  'behind',
  'superseded',
  'failed',
  'lockedOut',
];

/** Several checks give a result for one machine. Returns the one that decides, and of equal ones the first. */
export function strongestOf(results: readonly (AppliedResult | null)[]): AppliedResult {
  return results.reduce<AppliedResult>(
    (best, one) => (one && PRECEDENCE.indexOf(one.type) > PRECEDENCE.indexOf(best.type) ? one : best),
    { type: 'none' },
  );
}

type MissedChange = Exclude<DeliveryResult, { type: 'sent' | 'none' }>;
type IsActive = (read: SeenRequest) => boolean;

/**
 * Checks whether one machine (a host, or an address without one) says that it has applied the changes of a version. A
 * guest says so with a *claim* in a later read: `GET /self?applied=41`, or `?failed=41&step=check`.
 *
 * A claim for version 41 proves the same as a response at version 41, only about applying instead of sending. So this
 * class hands `DeliveryCheck` the claimed versions in place of the sent ones. All that `DeliveryCheck` knows about
 * undos, merged paths and moved addresses then holds for claims too.
 */
export class AppliedCheck {
  readonly #change: VersionChange;
  readonly #machine: Machine;
  readonly #reads: readonly SeenRequest[];
  /** Leads from each read that `#asIfSent` has made to the real read. */
  readonly #originals = new Map<SeenRequest, SeenRequest>();
  /** The reads, with the applied versions in place of the sent ones. */
  readonly #appliedReads: readonly SeenRequest[];
  /** Checks the claims of all paths together. */
  readonly #checkOfAllPaths: DeliveryCheck;

  constructor(change: VersionChange, machine: Machine, reads: readonly SeenRequest[]) {
    this.#change = change;
    this.#machine = machine;
    this.#reads = reads;
    this.#appliedReads = reads.map((read) => this.#asIfSent(read, this.#appliedBy(read)));
    this.#checkOfAllPaths = this.#checkOf(this.#appliedReads);
  }

  /**
   * Checks the claims of the machine. A path that has claims is checked by its own claims alone: the guest may render
   * one template from each path, and one template may fail with a value that another has applied. For a path without
   * claims, such as that of a boot script, the claims of all paths are considered.
   */
  *evaluate(isActive: IsActive): Steps<AppliedResult> {
    const paths = new Set(this.#reads.flatMap((read) => (read.claims ? read.path : [])));
    const checks = [...paths].map((path) =>
      this.#checkOf(this.#appliedReads.filter((one) => one.path === path)),
    );
    if (this.#reads.some(({ path }) => !paths.has(path))) checks.push(this.#checkOfAllPaths);
    let [miss, proof]: [MissedChange | null, SeenRequest | null] = [null, null];
    for (const check of checks) {
      const found = yield* check.evaluate((read) => isActive(this.#originalOf(read)));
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
  hasAllChanges(): Steps<boolean> {
    return this.#checkOfAllPaths.hasAllChanges();
  }

  isConcerned(): Steps<boolean> {
    return this.#checkOfAllPaths.isConcerned();
  }

  /**
   * Returns `failed` if the guest's last claim for this path reports a failure, and the response that it failed to apply
   * has the version's changes. Otherwise null.
   */
  *#findFailure(path: string): Steps<AppliedResult | null> {
    for (const read of this.#reads) {
      const claim = read.claims?.latest;
      if (read.path !== path || claim === undefined || 'applied' in claim) continue;
      const { failed, step } = claim;
      const hasNewerClaim = (other: SeenRequest): boolean =>
        lastClaimedVersion(other) > failed || hasClaimedAfter(other, read);
      if (this.#sameReadsAs(read).some(hasNewerClaim)) continue;
      const asIfFailedWasSent = this.#asIfSent(read, {
        ...NO_ANSWERS,
        sentVersion: failed,
        sameSince: failed,
      });
      const { type } = yield* this.#checkOf([asIfFailedWasSent]).evaluate(() => true);
      if (type === 'sent') return { type: 'failed', read, step };
    }
    return null;
  }

  /**
   * Decides the result for a change that no claim covers: it may not have been sent at all, or not have been applied
   * yet.
   */
  *#explain(miss: MissedChange, isActive: IsActive): Steps<AppliedResult> {
    const { read } = miss;
    const sameReads = this.#sameReadsAs(read);
    const newestClaimed = Math.max(...sameReads.map(lastClaimedVersion));
    // A superseded change is lost only once the guest has claimed the version or a later one. Until then, a guest that
    // was sent the change may still be applying it.
    const hasMovedOn = miss.type === 'superseded' && newestClaimed >= this.#change.past.timeline.version;
    if (miss.type === 'unknown' || hasMovedOn) return miss;
    const delivery = yield* this.#checkOf(this.#reads).evaluate(isActive);
    if (delivery.type !== 'sent' && delivery.type !== 'none') return delivery;
    const reason =
      newestClaimed === 0
        ? 'the guest has never reported an applied version for this path'
        : `the guest last reported a result for version ${newestClaimed}`;
    return { type: 'unapplied', read, reason };
  }

  /**
   * Returns the versions that the guest has claimed to have applied for a read. A later claim at another node can take
   * some of them back: see `appliedAfter`.
   */
  #appliedBy(read: SeenRequest): AnswerVersions {
    if (read.claims === null) return NO_ANSWERS;
    const later = this.#sameReadsAs(read).flatMap((one): Claim | [] =>
      one.claims !== null && hasClaimedAfter(one, read) ? one.claims.latest : [],
    );
    return later.reduce<AnswerVersions>(appliedAfter, read.claims);
  }

  /** Returns the reads of the same path at all nodes, including those from addresses that this address has replaced. */
  #sameReadsAs({ path, client }: SeenRequest): SeenRequest[] {
    const successor = successorOf(this.#machine, client);
    return this.#reads.filter(
      (one) => one.path === path && successorOf(this.#machine, one.client) === successor,
    );
  }

  /**
   * Returns a copy of a read that looks as if these versions had been sent. The copy has no status and is not open.
   * Otherwise `DeliveryCheck` would take the time of a request without a claim for the time of a claim.
   */
  #asIfSent(read: SeenRequest, { sentVersion, sameSince, earlierVersions }: AnswerVersions): SeenRequest {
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

/** Returns the version of a read's last claim, or 0 if it has none. */
function lastClaimedVersion({ claims }: SeenRequest): number {
  return claims === null ? 0 : claimedVersion(claims.latest);
}

/** Whether the first read has certainly made its last claim after the second. */
function hasClaimedAfter({ claims, uncertaintyMs }: SeenRequest, other: SeenRequest): boolean {
  return claims !== null && other.claims !== null && claims.time - uncertaintyMs > other.claims.time + 1;
}
