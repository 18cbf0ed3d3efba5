import type { Change } from '@metad/kv-store';
import type { ChangeFeed } from '../wait/change-feed.ts';
import type { Clock } from '../wait/deadlines.ts';
import type { SessionPolicy } from './policy.ts';
import type { Pass, Sessions } from './sessions.ts';

/** Tokens expire by the wall clock, which can jump. So expiry is polled, not scheduled. */
const SWEEP_EVERY_MS = 100;

/** Each check may verify a signature and write a response. */
const MAX_CHECKS_PER_TURN = 64;

interface PassHolder {
  /** Called once, when the pass has ended. Must not throw. */
  withdraw(): void;
}

interface PassParts {
  readonly sessions: Sessions;
  readonly feed: ChangeFeed;
  readonly clock: Clock;
}

/** The store reports a write of settings as a change of data without paths. */
function mayChangeSettings(change: Change): boolean {
  return change.type === 'reset' || (change.type === 'data' && change.paths.length === 0);
}

/** The passes of all open requests and streams. Tells their holders when a token expires, or a new policy refuses them. */
export class OpenPasses {
  readonly #parts: PassParts;
  readonly #holders = new Map<Pass, PassHolder>();
  /** The policy at the start of the last sweep. */
  #sweptPolicy: SessionPolicy | null = null;
  /** The next sweep is due at this time, in ms since 1970. */
  #nextExpiry = Number.POSITIVE_INFINITY;
  #isSweeping = false;
  #stopTimer: (() => void) | null = null;

  constructor(parts: PassParts) {
    this.#parts = parts;
    parts.feed.listen((changes) => {
      if (changes.some(mayChangeSettings)) this.#sweepIfDue();
    });
  }

  add(pass: Pass, holder: PassHolder): void {
    this.#holders.set(pass, holder);
    this.#expect(pass);
  }

  delete(pass: Pass): void {
    this.#holders.delete(pass);
  }

  stop(): void {
    this.#holders.clear();
    this.#forgetExpiry();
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
    if (this.#isSweeping) return;
    if (this.#holders.size === 0) {
      this.#forgetExpiry();
      return;
    }
    const { policy } = this.#parts.sessions;
    if (policy === this.#sweptPolicy && Date.now() < this.#nextExpiry) return;
    this.#sweptPolicy = policy;
    this.#isSweeping = true;
    this.#forgetExpiry();
    this.#sweep(this.#holders.entries());
  }

  /** May take several turns. Nothing leaks meanwhile, because each holder checks its pass before it sends. */
  #sweep(rest: MapIterator<[Pass, PassHolder]>): void {
    const now = Date.now();
    let checks = 0;
    for (const [pass, holder] of rest) {
      const isInDoubt = pass.policy !== this.#sweptPolicy || pass.expiresAt <= now;
      if (isInDoubt) checks += 1;
      if (isInDoubt && !this.#parts.sessions.honors(pass)) {
        this.#holders.delete(pass);
        holder.withdraw();
      } else this.#expect(pass);
      if (checks === MAX_CHECKS_PER_TURN) {
        setImmediate(() => this.#sweep(rest));
        return;
      }
    }
    this.#isSweeping = false;
    this.#sweepIfDue();
  }
}
