import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { isKind, pause, useSession } from './session.ts';

const RETRY_MS = 1000;
/**
 * After a costly read, the pause is this many times its duration. So the read takes at most 5% of the node's time,
 * unless it is so slow that `MAX_REST_MS` applies.
 */
const REST_FACTOR = 20;
/** The factor for a costly read with `everyMs`. It is smaller, because the user is waiting for the result to change. */
const POLL_REST_FACTOR = 4;
const MAX_REST_MS = 10_000;

/** For a read that does not follow changes. */
export const ONCE = { everyMs: 86_400_000 };

/**
 * The options for the client's calls in a read. Reads are local, so that pages work without a quorum. The session's
 * status poll tells whether the node is current. A stale page overwrites nothing, because each write has conditions.
 */
export interface ReadOptions {
  readonly signal: AbortSignal;
  readonly consistency: 'local';
}

export interface Read<T> {
  /** Undefined while it is loading, or after a refusal. It stays while the node is unavailable. */
  readonly value?: T | undefined;
  readonly error?: unknown;
  /**
   * Whether no result for the present key has arrived yet. With `keepsLast`, `value` then belongs to an earlier key.
   */
  readonly isOutdated: boolean;
}

interface ReadPolicy {
  /** Reads at this interval, instead of after each change of the state. */
  readonly everyMs?: number;
  /** Shows the last value until that of a new key arrives, so that a list does not flicker. */
  readonly keepsLast?: boolean;
  /** Pauses after each read, in proportion to its duration, to limit the load on the node. */
  readonly isCostly?: boolean;
}

/**
 * The hook by which pages read from the node. It runs `read`, and runs it again after each change of the state, or at
 * an interval. `key` must name everything that `read` depends on. One read runs at a time.
 */
export function useRead<T>(
  key: string,
  read: (options: ReadOptions) => Promise<T>,
  { everyMs, keepsLast = false, isCostly = false }: ReadPolicy = {},
): Read<T> {
  const { session } = useSession();
  const [result, setResult] = useState<{ key: string; value?: T | undefined; error?: unknown } | null>(null);
  const newestRead = useRef(read);
  newestRead.current = read;
  useLayoutEffect(() => {
    const leaving = new AbortController();
    const { signal } = leaving;
    const readOnce = async (): Promise<void> => {
      // Taken first, so that a change during the read is not missed.
      const nextChange = session.nextChange;
      const startMs = performance.now();
      try {
        const value = await newestRead.current({ signal, consistency: 'local' });
        if (!signal.aborted) setResult({ key, value });
      } catch (error) {
        if (signal.aborted) return;
        const isTemporary = isKind(error, 'unavailable');
        setResult((last) => ({
          key,
          error,
          value: isTemporary && last?.key === key ? last.value : undefined,
        }));
        if (isTemporary) return pause(RETRY_MS);
      }
      const factor = everyMs === undefined ? REST_FACTOR : POLL_REST_FACTOR;
      if (isCostly) await pause(Math.min((performance.now() - startMs) * factor, MAX_REST_MS));
      return everyMs === undefined ? nextChange : waitInterval(everyMs, signal);
    };
    void (async () => {
      while (!signal.aborted) await readOnce();
    })();
    return () => leaving.abort();
  }, [key, session, everyMs]);
  if (result?.key === key) return { ...result, isOutdated: false };
  return { value: keepsLast ? result?.value : undefined, isOutdated: true };
}

/** Waits for one interval, and for more while nobody looks at the page. */
async function waitInterval(ms: number, signal: AbortSignal): Promise<void> {
  do await pause(ms);
  while (document.hidden && !signal.aborted);
}

/** Takes the first items, and leaves further pages unread. */
export async function take<T>(items: AsyncIterable<T>, count: number): Promise<T[]> {
  const taken: T[] = [];
  for await (const item of items) if (taken.push(item) >= count) break;
  return taken;
}
