import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { isKind, pause, useSession } from './session.ts';

const RETRY_MS = 1000;
/** A costly read then takes at most 5% of the node's time, unless it is very slow. */
const REST_FACTOR = 20;
/** For one with an interval, because somebody waits for its result to change. */
const POLL_REST_FACTOR = 4;
const MAX_REST_MS = 10_000;

/** For a read that does not follow changes. */
export const ONCE = { everyMs: 86_400_000 };

/** Reads are local, so that pages work without a quorum. The session's pulse tells whether the node is current. */
export interface ReadOptions {
  readonly signal: AbortSignal;
  readonly consistency: 'local';
}

export interface Read<T> {
  /** Undefined while it is loading, or after a refusal. It stays while the node is unavailable. */
  readonly value?: T | undefined;
  readonly error?: unknown;
  /** Whether the value still belongs to an earlier key. */
  readonly isOutdated: boolean;
}

interface Habits {
  /** Reads at this interval, instead of after each change of the state. */
  readonly everyMs?: number;
  /** Shows the last value until that of a new key arrives, so that a list does not flicker. */
  readonly keepsLast?: boolean;
  /** Rests after each read, in proportion to its duration. */
  readonly isCostly?: boolean;
}

/** Keeps the result of a read current. `key` must name everything that `read` depends on. One read runs at a time. */
export function useRead<T>(
  key: string,
  read: (options: ReadOptions) => Promise<T>,
  { everyMs, keepsLast = false, isCostly = false }: Habits = {},
): Read<T> {
  const { session } = useSession();
  const [result, setResult] = useState<{ key: string; value?: T | undefined; error?: unknown } | null>(null);
  const newest = useRef(read);
  newest.current = read;
  useLayoutEffect(() => {
    const leaving = new AbortController();
    const { signal } = leaving;
    const readOnce = async (): Promise<void> => {
      // Taken first, so that a change during the read is not missed.
      const changed = session.nextChange;
      const startMs = performance.now();
      try {
        const value = await newest.current({ signal, consistency: 'local' });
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
      return everyMs === undefined ? changed : whileHidden(everyMs, signal);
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
async function whileHidden(ms: number, signal: AbortSignal): Promise<void> {
  do await pause(ms);
  while (document.hidden && !signal.aborted);
}

/** Takes the first items, and leaves further pages unread. */
export async function take<T>(items: AsyncIterable<T>, count: number): Promise<T[]> {
  const taken: T[] = [];
  for await (const item of items) if (taken.push(item) >= count) break;
  return taken;
}
