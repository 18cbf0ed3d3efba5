import type { Change } from '@metad/kv-store';
import { networkNameOf } from '@metad/kv-store/internal';
import { Groups } from '../few.ts';
import type { ChangeFeed } from '../wait/change-feed.ts';
import type { Clock } from '../wait/deadlines.ts';
import type { SessionPolicy } from './policy.ts';
import type { Pass, PassHolder, Sessions } from './sessions.ts';

/** Tokens expire by the cluster's time, which can jump. So expiry is polled, not scheduled. */
const SWEEP_EVERY_MS = 100;

/** Each check may verify a signature and write a response. */
const MAX_CHECKS_PER_TURN = 64;

interface PassParts {
  readonly sessions: Sessions;
  readonly feed: ChangeFeed;
  readonly clock: Clock;
}

/** The passes of all open requests and streams. Tells their holders when they end. */
export class OpenPasses {
  readonly #parts: PassParts;
  /** By client, so that a change of one client costs the others nothing. */
  readonly #passes = new Groups<string | null, Pass>();
  /** Those that an instance id has named. Any host may get or lose that id, and no change says so. */
  readonly #ofInstances = new Set<Pass>();
  /** These may wait some turns for their check. Nothing leaks meanwhile, because each holder checks its pass before it sends. */
  readonly #doubted = new Set<Pass>();
  /** The last policy for which all passes were doubted. */
  #policy: SessionPolicy | null = null;
  /** The next sweep is due at this time, in ms since 1970. */
  #nextExpiry = Number.POSITIVE_INFINITY;
  #isChecking = false;
  #stopTimer: (() => void) | null = null;

  constructor(parts: PassParts) {
    this.#parts = parts;
    parts.feed.listen((changes) => {
      if (!this.#passes.isEmpty) this.#deliver(changes);
    });
  }

  add(pass: Pass, holder: PassHolder): void {
    pass.holder = holder;
    this.#passes.add(pass.caller.client, pass);
    if (pass.caller.namedBy === 'instance') this.#ofInstances.add(pass);
    this.#expect(pass);
  }

  delete(pass: Pass): void {
    this.#passes.delete(pass.caller.client, pass);
    this.#ofInstances.delete(pass);
    this.#doubted.delete(pass);
  }

  /** Judges all passes again, after a change of trust that is not in the state. */
  doubtAll(): void {
    this.#parts.sessions.forgetJudgements();
    for (const client of this.#passes.keys()) this.#doubt(client);
    if (!this.#isChecking) this.#check();
  }

  stop(): void {
    this.#passes.clear();
    this.#ofInstances.clear();
    this.#doubted.clear();
    this.#forgetExpiry();
  }

  #deliver(changes: readonly Change[]): void {
    // The store reports a write of settings as a change of data without paths.
    if (changes.every((change) => change.type === 'data' && change.paths.length > 0)) return;
    const { policy } = this.#parts.sessions;
    const concernsAll = policy !== this.#policy || changes.some(({ type }) => type === 'reset');
    this.#policy = policy;
    const networks = new Set(changes.flatMap((change) => (change.type === 'network' ? change.hosts : [])));
    for (const client of concernsAll || networks.size > 0 ? this.#passes.keys() : [])
      if (concernsAll || client === null || networks.has(networkNameOf(client))) this.#doubt(client);
    for (const change of changes)
      if ('hosts' in change && change.type !== 'network')
        for (const client of change.hosts) this.#doubt(client);
    if (changes.some(({ type }) => type === 'owner'))
      for (const pass of this.#ofInstances) this.#doubted.add(pass);
    if (!this.#isChecking) this.#check();
  }

  #doubt(client: string | null): void {
    for (const pass of this.#passes.get(client)) this.#doubted.add(pass);
  }

  #expect({ expiresAt }: Pass): void {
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
    const now = this.#parts.sessions.now();
    if (!this.#passes.isEmpty && now < this.#nextExpiry) return;
    this.#forgetExpiry();
    for (const client of this.#passes.keys()) {
      for (const pass of this.#passes.get(client)) {
        if (pass.expiresAt <= now) this.#doubted.add(pass);
        else this.#expect(pass);
      }
    }
    if (!this.#isChecking) this.#check();
  }

  #check(): void {
    let checks = 0;
    for (const pass of this.#doubted) {
      checks += 1;
      if (checks > MAX_CHECKS_PER_TURN) break;
      this.#doubted.delete(pass);
      const end = this.#parts.sessions.findEnd(pass);
      if (end === null) this.#expect(pass);
      else {
        this.delete(pass);
        pass.holder?.withdraw(end);
      }
    }
    this.#isChecking = this.#doubted.size > 0;
    if (this.#isChecking) setImmediate(() => this.#check());
  }
}
