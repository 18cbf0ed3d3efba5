import type { Steps } from '../../steps.ts';
import { bootAt } from '../../view/cloud-init.ts';
import { type GuestAccess, guestAccessOf } from '../../view/guest-access.ts';
import type { SeenRequest } from '../peer-queries/cluster-requests.ts';
import { PROFILE_LOAD_COST } from '../scan/scans.ts';
import type { AppliedResult } from './applied-check.ts';
import { type Machine, successorOf } from './machine.ts';
import type { Past } from './past.ts';
import { at, findEnd } from './timeline.ts';

/**
 * Checks whether a version has *locked out* a machine (a host, or an address without one): it has taken the machine's
 * grant, or has left rules that allow nothing of its mapping. Such a version is never applied, whatever the guest
 * claims. A script or an older agent would empty its files, and report a success.
 */
export class LockoutCheck {
  readonly #past: Past;
  readonly #machine: Machine;

  constructor(past: Past, machine: Machine) {
    this.#past = past;
    this.#machine = machine;
  }

  /** Returns `lockedOut` if the version has locked out one of these reads, or `superseded` if that has been mended since. */
  *evaluate(reads: readonly SeenRequest[]): Steps<AppliedResult> {
    const { profiles, timeline, scan } = this.#past;
    const { version } = timeline;
    for (const read of reads) {
      const client = successorOf(this.#machine, read.client);
      if (profiles.hasConstantProfile(this.#machine, client)) continue;
      if (scan.meter.shouldYieldAfter(4 * PROFILE_LOAD_COST)) yield;
      if (![version - 1, version].some((one) => profiles.hasAddress(this.#machine, client, one))) continue;
      // A guest reads its boot files once, and has nothing to keep up to date.
      if (bootAt(this.#profileAt(client, version - 1), read.path) !== null) continue;
      const before = this.#accessAt(read, version - 1);
      const isLockedOutAt = (one: number): boolean => this.#findCause(read, one) !== null;
      if (before === 'none' || before === 'forbidden' || !isLockedOutAt(version)) continue;
      const lockout = this.#findCause(read, scan.version);
      if (lockout !== null) return { type: 'lockedOut', read, cause: lockout };
      return { type: 'superseded', read, findLater: () => findEnd(version, scan.version, isLockedOutAt) };
    }
    return { type: 'none' };
  }

  /**
   * Returns why a guest has no access now, or null if it has. It explains a failure at the step `render`, which is all
   * that an agent can claim of a lock-out.
   */
  explain(read: SeenRequest): string | null {
    const { timeline, scan } = this.#past;
    // A range may serve an address well. But an agent that had a grant of its own keeps its files.
    const hasFallenIntoRange =
      this.#accessAt(read, scan.version) === 'range' && this.#accessAt(read, timeline.version - 1) === 'own';
    const fallen = hasFallenIntoRange
      ? 'it has lost its host or its mapping, and only a range serves it'
      : null;
    return this.#findCause(read, scan.version) ?? fallen;
  }

  #findCause(read: SeenRequest, version: number): string | null {
    const client = successorOf(this.#machine, read.client);
    const access = this.#accessAt(read, version);
    // If another host has the address, the guest follows that host.
    if (!this.#past.profiles.hasAddress(this.#machine, client, version))
      return access === 'own' ? null : `it does not have the address ${client}`;
    if (access === 'none') return 'it has neither a mapping nor rules';
    if (access !== 'forbidden') return null;
    const { mapping } = this.#profileAt(client, version);
    return mapping === null ? 'it has no mapping' : 'its rules allow nothing of its mapping';
  }

  #accessAt({ client, path }: SeenRequest, version: number): GuestAccess {
    return guestAccessOf(this.#profileAt(successorOf(this.#machine, client), version), path);
  }

  /** Returns the profile with which an address was served at a version, whether or not the machine had it then. */
  #profileAt(client: string, version: number) {
    const { profiles } = this.#past;
    const owner = profiles.hasAddress(this.#machine, client, version)
      ? this.#machine
      : { name: null, host: null, clients: new Map([[client, undefined]]) };
    return profiles.profileAt(owner, client, at(version));
  }
}
