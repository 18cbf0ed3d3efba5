import type { CallOptions } from './call.ts';
import { checkOptions } from './checks.ts';
import { MetadError } from './metad-error.ts';
import { pause } from './node-ring.ts';
import { suspendedMs } from './suspended-time.ts';

/** One acquisition of a lease. */
export interface Lease {
  readonly name: string;
  /** Identifies this acquisition in a write. */
  readonly id: string;
  /** The fencing token, which is higher for each acquisition. */
  readonly token: number;
  readonly holder: string;
  /** The duration in seconds. */
  readonly ttl: number;
}

/** A lease that this client holds, and renews until it is lost or released. */
export interface HeldLease extends Lease {
  /** Aborted when the lease is released or lost, at the latest a tenth of its duration before `deadline`. */
  readonly signal: AbortSignal;
  /** The time of `performance.now()` before which the lease cannot expire. A suspend of the machine moves it back. */
  readonly deadline: number;
  /** Frees the lease, and deletes its values. It also succeeds if the lease has already ended. */
  release(options?: CallOptions): Promise<void>;
  /**
   * After `signal` was aborted, waits until the cluster responds again. Resolves to true if the cluster still has the
   * lease, which then continues with the same token and values, and with a new `signal`. Resolves to false if it has ended.
   */
  resume(options?: Pick<CallOptions, 'signal'>): Promise<boolean>;
}

export type SendToLease = (method: 'PUT' | 'DELETE', options: CallOptions) => Promise<unknown>;

interface Grant extends Pick<CallOptions, 'signal'> {
  /** The `leaseTime` at which the acquisition was sent. The lease lasts for `validMs` from then. */
  readonly sentAt: number;
  readonly validMs: number;
  readonly send: SendToLease;
  readonly closed: AbortSignal;
}

/** chrony slews a clock by up to one twelfth, so only this part of a duration is certain. */
const CERTAIN_PART = 11 / 12;
/** The part of the duration after which a lease is renewed. It is also the time limit of a renewal. */
const RENEWAL_PART = 0.25;
/** The part of the duration that the holder has left to stop its work. */
const NOTICE_PART = 0.1;
/** The part of the duration between two attempts to renew. */
const RETRY_PART = 0.025;
const MAX_RESUME_PAUSE_MS = 1000;
/** Timers stand still during a suspend, so the holder compares the clocks this often. */
const WATCH_MS = 100;

/** A monotonic time in milliseconds that includes suspends of the machine. */
export function leaseTime(): number {
  return performance.now() + suspendedMs();
}

/** Renews an acquired lease until it is lost or released. */
export async function holdLease(lease: Lease, grant: Grant): Promise<HeldLease> {
  const { send, closed } = grant;
  const ttlMs = lease.ttl * 1000;
  const released = new AbortController();
  let ending = new AbortController();
  let deadline = grant.sentAt + grant.validMs * CERTAIN_PART;
  let failure: unknown;
  let timer: ReturnType<typeof setTimeout> | undefined;

  const hasTimeLeft = () => deadline - leaseTime() > ttlMs / 2;
  const renew = async (options: CallOptions) => {
    const sentAt = leaseTime();
    await send('PUT', options);
    deadline = Math.max(deadline, sentAt + ttlMs * CERTAIN_PART);
  };
  /** Throws only if the cluster reports that the lease has ended. */
  const tryToRenew = async (signal: AbortSignal) => {
    try {
      await renew({ signal, timeoutMs: ttlMs * RENEWAL_PART });
      return true;
    } catch (error) {
      if (hasRemedy(error, 'acquireLease')) throw error;
      failure = error;
      return false;
    }
  };
  const watch = () => {
    const leftMs = deadline - ttlMs * NOTICE_PART - leaseTime();
    if (leftMs > 0) timer = setTimeout(watch, Math.min(leftMs, WATCH_MS));
    else ending.abort(lost(lease.name, 'it could not be renewed in time', failure));
  };
  const renewUntilEnd = async (signal: AbortSignal) => {
    const isDue = () => deadline - leaseTime() <= ttlMs * (CERTAIN_PART - RENEWAL_PART + RETRY_PART / 2);
    for (;;) {
      // Short pauses let a renewal become due after a suspend.
      await pause(ttlMs * RETRY_PART, [signal, closed]);
      if (isDue()) await tryToRenew(signal);
    }
  };
  const start = () => {
    const own = new AbortController();
    ending = own;
    own.signal.addEventListener('abort', () => clearTimeout(timer));
    watch();
    renewUntilEnd(own.signal).catch((error: unknown) => own.abort(error));
  };

  // Retries or a pause of this process have used up the time, so somebody else may hold the lease by now.
  if (!hasTimeLeft()) await renew({ signal: grant.signal });
  if (!hasTimeLeft()) throw lost(lease.name, 'the cluster responds too slowly for its duration');
  start();
  return {
    ...lease,
    get signal() {
      return ending.signal;
    },
    get deadline() {
      return deadline - suspendedMs();
    },
    async release(options = {}) {
      released.abort();
      ending.abort(lost(lease.name, 'it was released'));
      await send('DELETE', options).catch((error: unknown) => {
        if (!hasRemedy(error, 'acquireLease')) throw error;
      });
    },
    async resume(options = {}) {
      const given = checkOptions(options).signal;
      const signal = AbortSignal.any([released.signal, closed, ...(given ? [given] : [])]);
      try {
        while (ending.signal.aborted) {
          const isRenewed = await tryToRenew(signal);
          if (!isRenewed || !hasTimeLeft() || signal.aborted)
            await pause(Math.min(ttlMs * RETRY_PART, MAX_RESUME_PAUSE_MS), [signal]);
          else if (ending.signal.aborted) start();
        }
        return true;
      } catch (error) {
        if (released.signal.aborted || hasRemedy(error, 'acquireLease')) return false;
        throw error;
      }
    },
  };
}

function lost(name: string, reason: string, cause?: unknown): MetadError {
  return new MetadError('unavailable', `the lease ${name} is not held, because ${reason}`, { cause });
}

export function hasRemedy(error: unknown, remedy: 'waitForLease' | 'acquireLease'): boolean {
  return error instanceof MetadError && error.details?.remedy === remedy;
}
