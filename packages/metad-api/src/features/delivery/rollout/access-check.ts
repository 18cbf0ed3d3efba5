import type { Steps } from '../../../core/steps.ts';
import { bootAt } from '../../../core/view/cloud-init.ts';
import type { Entitlement } from '../../../core/view/entitlements.ts';
import { type GuestAccess, guestAccessOf } from '../../../core/view/guest-access.ts';
import { latestClaimsOf } from '../peer-queries/claimed-paths.ts';
import type { SeenRequest } from '../peer-queries/cluster-requests.ts';
import { ENTITLEMENT_LOAD_COST } from '../scan/scans.ts';
import { type AppliedResult, strongestOf } from './applied-check.ts';
import { type Machine, successorOf } from './machine.ts';
import type { Past } from './past.ts';
import { at, findEnd } from './timeline.ts';

/**
 * Checks the rollout, by claims, of a version that changes the access of a machine (a host, or an address without one):
 * see `GuestAccess`. An agent acts on such a change even if all its values stay the same.
 *
 * A version *locks out* a machine if it removes the machine's grant, or leaves rules that allow nothing of its mapping.
 * Such a version is never applied, whatever the guest claims: a script or an older agent empties its files, and reports
 * a success. Any other change of access needs a claim.
 */
export class AccessCheck {
  readonly #past: Past;
  readonly #machine: Machine;
  /** Only the active reads: see `MachineReads.isActive`. */
  readonly #reads: readonly SeenRequest[];

  constructor(past: Past, machine: Machine, activeReads: readonly SeenRequest[]) {
    this.#past = past;
    this.#machine = machine;
    this.#reads = activeReads;
  }

  *evaluate(): Steps<AppliedResult> {
    const { entitlements, scan } = this.#past;
    const results: AppliedResult[] = [];
    for (const read of this.#reads) {
      if (entitlements.hasConstantEntitlement(this.#machine, this.#clientOf(read))) continue;
      if (scan.meter.shouldYieldAfter(4 * ENTITLEMENT_LOAD_COST)) yield;
      results.push(this.#evaluateRead(read));
    }
    return strongestOf(results);
  }

  /**
   * Returns why a guest has no access now, or null if it has. It explains a failure at the step `render`, which is all
   * that an agent can claim of a lock-out.
   */
  explain(read: SeenRequest): string | null {
    const { timeline, scan } = this.#past;
    const cause = this.#findLockout(read, scan.version);
    if (cause !== null || this.#accessAt(read, scan.version) !== 'range') return cause;
    // A range may serve a guest well. But an agent that had a grant of its own keeps its files.
    const hadOwn = this.#accessAt(read, timeline.version - 1) === 'own';
    return hadOwn
      ? 'the guest has lost its host record or its mapping, and now gets only the metadata of its address range'
      : null;
  }

  #evaluateRead(read: SeenRequest): AppliedResult {
    const { timeline, scan } = this.#past;
    const { version } = timeline;
    // `checkRelease` handles a version that has taken the address away.
    if (!this.#hasAddress(read, version)) return NONE;
    // A guest reads its boot files once, and has nothing to keep up to date.
    if ([version - 1, version].some((one) => bootAt(this.#entitlementAt(read, one), read.path) !== null))
      return NONE;
    const before = this.#accessAt(read, version - 1);
    if (before === this.#accessAt(read, version)) return NONE;
    const isLockedOutAt = (one: number): boolean => this.#findLockout(read, one) !== null;
    if (before === 'none' || before === 'forbidden' || !isLockedOutAt(version)) return this.#byClaims(read);
    const cause = this.#findLockout(read, scan.version);
    if (cause !== null) return { type: 'lockedOut', read, cause };
    return { type: 'superseded', read, findLater: () => findEnd(version, scan.version, isLockedOutAt) };
  }

  /** Checks the claims of a path whose access has changed. A path without claims is left to the other checks. */
  #byClaims(read: SeenRequest): AppliedResult {
    const { version } = this.#past.timeline;
    const sameReads = this.#reads.filter(({ path }) => path === read.path);
    const claims = latestClaimsOf(sameReads);
    if (claims === null || claims !== read.claims) return NONE;
    const { latest, sentVersion: applied } = claims;
    if (applied >= version) return { type: 'applied', read };
    if ('failed' in latest && latest.failed >= version) return { type: 'failed', read, step: latest.step };
    if (sameReads.every(({ sentVersion }) => sentVersion < version)) return { type: 'behind', read };
    return {
      type: 'unapplied',
      read,
      reason: 'the guest has not reported a result since its access changed',
    };
  }

  /** Returns why a read is locked out at a version, or null if it is not. */
  #findLockout(read: SeenRequest, version: number): string | null {
    const access = this.#accessAt(read, version);
    // If another host has the address, the guest follows that host.
    if (!this.#hasAddress(read, version))
      return access === 'own' ? null : `it has lost the address ${this.#clientOf(read)}`;
    if (access === 'none') return 'it has neither a mapping nor rules';
    if (access !== 'forbidden') return null;
    const { mapping } = this.#entitlementAt(read, version);
    return mapping === null ? 'it has no mapping' : 'its rules hide every target of its mapping';
  }

  #accessAt(read: SeenRequest, version: number): GuestAccess {
    return guestAccessOf(this.#entitlementAt(read, version), read.path);
  }

  /** Returns the entitlement with which an address was served at a version, whether or not the machine had it then. */
  #entitlementAt(read: SeenRequest, version: number): Entitlement {
    const client = this.#clientOf(read);
    const address = { name: null, host: null, clients: new Map([[client, undefined]]) };
    const owner = this.#hasAddress(read, version) ? this.#machine : address;
    return this.#past.entitlements.entitlementAt(owner, client, at(version));
  }

  #hasAddress(read: SeenRequest, version: number): boolean {
    return this.#past.entitlements.hasAddress(this.#machine, this.#clientOf(read), version);
  }

  #clientOf({ client }: SeenRequest): string {
    return successorOf(this.#machine, client);
  }
}

const NONE: AppliedResult = { type: 'none' };
