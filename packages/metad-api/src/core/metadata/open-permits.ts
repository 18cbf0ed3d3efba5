import type { Change } from '@metad/kv-store';
import { networkNameOf } from '@metad/kv-store/internal';
import { type CompactSet, itemsOf, withItem, withoutItem } from '../compact-set.ts';
import { clusterTimeOf } from '../replica.ts';
import { scheduler } from '../scheduler.ts';
import { unlessDamaged } from '../unless-damaged.ts';
import type { Client } from '../view/client.ts';
import type { Clock } from '../wait/deadlines.ts';
import type { Permit, PermitHolder, PermitParts, Permits } from './permits.ts';

/** How often expiry is polled. It is not scheduled, because tokens expire by the cluster's time, which can jump. */
const SWEEP_EVERY_MS = 100;

/** Each check may verify a signature and write a response. */
const MAX_CHECKS_PER_TASK = 64;

interface OpenParts extends PermitParts {
  readonly permits: Permits;
  readonly clock: Clock;
}

/**
 * The permits of all open requests and streams. It terminates a request promptly when its session token expires, the
 * session policy changes, or its address gets another owner. After a change it checks only the clients that the change
 * concerns.
 *
 * Safety does not depend on this class: each holder checks its permit before it sends anything.
 */
export class OpenPermits {
  readonly #parts: OpenParts;
  /** Each permit is in its client's record, so that a change of one client costs the others nothing. */
  readonly #clients: ReadonlyMap<string | null, Client>;
  /**
   * The permits of clients that were identified by an instance id. Any host may get or lose that id, and the change does
   * not specify the client.
   */
  readonly #ofInstances = new Set<Permit>();
  /** The permits that must be checked again. This may take several tasks of the scheduler. */
  readonly #toRecheck = new Set<Permit>();
  /** The policy for which all permits were last marked for a check. */
  #policy: object | undefined;
  /** The next sweep is due at this time, in ms since 1970. */
  #nextExpiry = Number.POSITIVE_INFINITY;
  #isChecking = false;
  #stopTimer: (() => void) | null = null;

  constructor(parts: OpenParts) {
    this.#parts = parts;
    this.#clients = parts.clients.pinned;
    parts.feed.listen((changes) => {
      // A replaced state may have other owners, or another policy, at the same version.
      if (changes.some(({ type }) => type === 'reset')) parts.permits.invalidateChecks();
      if (this.#clients.size > 0) this.#onChanges(changes);
    });
  }

  add(permit: Permit, holder: PermitHolder): void {
    permit.holder = holder;
    permit.client = this.#parts.clients.pin(permit.client);
    permit.client.permits = withItem(permit.client.permits, permit);
    if (permit.caller.namedBy === 'instance') this.#ofInstances.add(permit);
    this.#watchExpiry(permit);
  }

  delete(permit: Permit): void {
    if (permit.holder === null) return;
    permit.holder = null;
    permit.client.permits = withoutItem(permit.client.permits, permit);
    this.#parts.clients.maybeUnpin(permit.client);
    if (permit.caller.namedBy === 'instance') this.#ofInstances.delete(permit);
    if (this.#toRecheck.size > 0) this.#toRecheck.delete(permit);
  }

  /** Checks all permits again. Call it after a change of trust that is not in the state, such as new Neutron secrets. */
  recheckAll(): void {
    this.#parts.permits.invalidateChecks();
    for (const client of this.#clients.keys()) this.#markForRecheck(client);
    if (!this.#isChecking) this.#check();
  }

  stop(): void {
    this.#toRecheck.clear();
    this.#forgetExpiry();
  }

  /**
   * Marks the permits that the changes may have ended, and checks them. A new policy or a reset concerns all permits, a
   * change of a network its clients and the unidentified ones, and any other change the clients that it lists.
   */
  #onChanges(changes: readonly Change[]): void {
    if (changes.every(({ type }) => type === 'data' || type === 'lease')) return;
    const policy = this.#parts.sessions?.policy;
    const concernsAll = policy !== this.#policy || changes.some(({ type }) => type === 'reset');
    this.#policy = policy;
    const networks = new Set(changes.flatMap((change) => (change.type === 'network' ? change.hosts : [])));
    for (const client of concernsAll || networks.size > 0 ? this.#clients.keys() : [])
      if (concernsAll || client === null || networks.has(networkNameOf(client))) this.#markForRecheck(client);
    for (const change of changes)
      if ('hosts' in change && change.type !== 'network')
        for (const client of change.hosts) this.#markForRecheck(client);
    if (changes.some(({ type }) => type === 'owner'))
      for (const permit of this.#ofInstances) this.#toRecheck.add(permit);
    if (!this.#isChecking) this.#check();
  }

  #permitsOf(client: string | null): Iterable<Permit> {
    return itemsOf((this.#clients.get(client)?.permits ?? null) as CompactSet<Permit>);
  }

  #markForRecheck(client: string | null): void {
    for (const permit of this.#permitsOf(client)) this.#toRecheck.add(permit);
  }

  #watchExpiry({ expiresAt }: Permit): void {
    if (expiresAt >= this.#nextExpiry || !this.#parts.feed.isLive) return;
    this.#nextExpiry = expiresAt;
    this.#stopTimer ??= this.#parts.clock.every(SWEEP_EVERY_MS, () => this.#sweepIfDue());
  }

  #forgetExpiry(): void {
    this.#nextExpiry = Number.POSITIVE_INFINITY;
    this.#stopTimer?.();
    this.#stopTimer = null;
  }

  #sweepIfDue(): void {
    const now = clusterTimeOf(this.#parts.replica);
    if (this.#clients.size > 0 && now < this.#nextExpiry) return;
    this.#forgetExpiry();
    for (const client of this.#clients.keys()) {
      for (const permit of this.#permitsOf(client)) {
        if (permit.expiresAt <= now) this.#toRecheck.add(permit);
        else this.#watchExpiry(permit);
      }
    }
    if (!this.#isChecking) this.#check();
  }

  #check(): void {
    let checks = 0;
    for (const permit of this.#toRecheck) {
      checks += 1;
      if (checks > MAX_CHECKS_PER_TASK) break;
      this.#toRecheck.delete(permit);
      const end = unlessDamaged(() => this.#parts.permits.findEnd(permit));
      if (end === undefined) continue;
      if (end === null) this.#watchExpiry(permit);
      else {
        const { holder } = permit;
        this.delete(permit);
        holder?.withdraw(end);
      }
    }
    this.#isChecking = this.#toRecheck.size > 0;
    if (this.#isChecking) scheduler.add('wakes', () => this.#check());
  }
}
