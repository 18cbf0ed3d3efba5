import type { StateView } from '@metad/kv-store/internal';
import type { AppliedState, RolloutHost } from '../../../client/vm/delivery.ts';
import type { SeenRequest } from '../peer-queries/cluster-requests.ts';
import type { CheckResult } from './machine-check.ts';

/** Returns what a host's group adds to its state in a rollout, or null. Implemented by `vm/groups`. */
export type GroupNotes = (
  view: StateView,
  host: string,
) => { readonly isAbsent: boolean; readonly text: string } | null;

export interface TallyOptions {
  readonly groupNotes: GroupNotes | null;
  /** The states whose hosts are listed. */
  readonly states: readonly AppliedState[];
  /** Whether the hosts must say that they have applied the version. */
  readonly byClaims: boolean;
  /** The maximum number of listed hosts. */
  readonly limit: number;
}

type MachineName = Pick<RolloutHost, 'host' | 'address' | 'range'>;

/** The fields of a listed host whose state no request has decided. */
const NO_REQUEST = { node: null, path: null, version: null, time: null, waiting: false };

/** The result of a rollout. It counts all machines, and lists some. */
export class Tally {
  /** The number of machines in each state, including those that `hosts` does not list. */
  readonly counts: Record<AppliedState, number> = {
    applied: 0,
    failed: 0,
    delivered: 0,
    behind: 0,
    idle: 0,
    unknown: 0,
    absent: 0,
  };
  /** How many of the failed machines were failing before the version. */
  failingBefore = 0;
  readonly hosts: RolloutHost<AppliedState>[] = [];
  /** A later version that has replaced a change before some host got the change. */
  supersededBy: number | null = null;
  readonly #options: TallyOptions;
  /** The addresses that the version has locked out. */
  readonly #lockedOut = new Set<string>();
  readonly #view: StateView;

  constructor(view: StateView, options: TallyOptions) {
    this.#view = view;
    this.#options = options;
  }

  /** Counts a machine, and lists it if its state is wanted and the list is not full. */
  add(
    who: MachineName,
    found: Exclude<AppliedState, 'failed' | 'absent'>,
    { read, reason = null, laterVersion }: CheckResult,
  ): void {
    const isDone = found === (this.#options.byClaims ? 'applied' : 'delivered');
    const note = isDone ? null : this.#noteOn(who);
    const state = note?.isAbsent ? 'absent' : found;
    this.counts[state] += 1;
    const supersededBy = laterVersion ?? null;
    if (state === 'behind') this.supersededBy ??= supersededBy;
    const { states, limit } = this.#options;
    if (!states.includes(state) || this.hosts.length >= limit) return;
    const why =
      supersededBy !== null && state === 'behind'
        ? `version ${supersededBy} has replaced the change`
        : [reason, note?.text].filter(Boolean).join('; ') || null;
    this.hosts.push({ ...this.#describe(who, state, read), reason: why, supersededBy });
  }

  /**
   * Counts a failed machine. Such machines are listed first, so that a full list includes them too. Among them, those that
   * this version has broken come before those that were already failing. `lockout` says why a machine has no access.
   */
  addFailed(
    who: MachineName,
    { read, step, reason: lockout = null }: CheckResult,
    failingSince: number | null = null,
  ): void {
    if (read && lockout !== null && failingSince === null && this.#mergeLockout(who, read.client, lockout))
      return;
    const position = this.counts.failed - (failingSince === null ? this.failingBefore : 0);
    this.counts.failed += 1;
    if (failingSince !== null) this.failingBefore += 1;
    const { states, limit } = this.#options;
    if (!states.includes('failed') || position >= limit) return;
    const failure = lockout === null ? `it has failed at the step ${step}` : `it is locked out: ${lockout}`;
    const cause = [failure, this.#noteOn(who)?.text].filter(Boolean).join('; ');
    this.hosts.splice(position, 0, {
      ...this.#describe(who, 'failed', read),
      reason: failingSince === null ? cause : `already failing since version ${failingSince}; ${cause}`,
      failingSince,
      lockedOut: lockout !== null,
    });
    this.hosts.splice(limit);
  }

  /**
   * A guest that falls back to a range is found twice: as its former host, and as an address of the range. Returns true
   * the second time. Its one row then has the name of the host.
   */
  #mergeLockout({ host }: MachineName, client: string, lockout: string): boolean {
    if (!this.#lockedOut.has(client)) {
      this.#lockedOut.add(client);
      return false;
    }
    const at = this.hosts.findIndex(({ address, lockedOut }) => lockedOut && address === client);
    const row = this.hosts[at];
    if (row !== undefined && host !== null)
      this.hosts[at] = { ...row, host, reason: `it is locked out: ${lockout}` };
    return true;
  }

  #noteOn({ host }: MachineName): ReturnType<GroupNotes> {
    return host === null ? null : (this.#options.groupNotes?.(this.#view, host) ?? null);
  }

  #describe(who: MachineName, state: AppliedState, read: SeenRequest | undefined): RolloutHost<AppliedState> {
    const request = read && {
      address: read.client,
      node: read.node,
      path: read.path,
      version: read.sentVersion || null,
      time: new Date(read.time).toISOString(),
      waiting: read.open > 0,
    };
    const claims = this.#options.byClaims && {
      claim: read?.claims?.latest ?? null,
      failingSince: null,
      lockedOut: false,
    };
    return { state, ...who, ...(request ?? NO_REQUEST), reason: null, supersededBy: null, ...claims };
  }
}
