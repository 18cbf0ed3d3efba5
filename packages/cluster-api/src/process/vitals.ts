import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads';

// The health of the process itself: stuck threads, overload, dropped log lines, and invalid settings. The consensus
// thread (the main thread, which runs Raft) and the HTTP thread (which serves clients) watch each other with a
// `ThreadWatch`.

const PING_INTERVAL_MS = 1_000;
/** A thread is stuck when a ping is unanswered for this many intervals. */
const STUCK_INTERVALS = 5;

/** A node counts as overloaded for this long after a refusal. Refused clients retry within 10 s. */
const OVERLOAD_NANOS = 30_000_000_000n;

const watches = new Set<ThreadWatch>();
const dropped = new BigInt64Array(processMemory('metad.dropped', BigInt64Array.BYTES_PER_ELEMENT));
/** The values of `process.hrtime` until which reads and writes count as overloaded. */
const overloadedUntil = new BigInt64Array(
  processMemory('metad.overload', 2 * BigInt64Array.BYTES_PER_ELEMENT),
);

const START_OBSTACLES = [
  null,
  'it is waiting for free space on its disk',
  'it is waiting for another process, such as a sqlite3 shell, to end its transaction on the state database',
] as const;
const startObstacle = new Int32Array(processMemory('metad.start', Int32Array.BYTES_PER_ELEMENT));

/** Tells all threads why the node cannot open its data directory yet. */
export function noteStartObstacle(code: 'full' | 'busy'): void {
  Atomics.store(startObstacle, 0, code === 'full' ? 1 : 2);
}

export function describeStartObstacle(): string | null {
  return START_OBSTACLES[Atomics.load(startObstacle, 0)] ?? null;
}

const OVERLOAD_KINDS = ['read', 'write'] as const;
type OverloadKind = (typeof OVERLOAD_KINDS)[number];

/** Whether `metad --check` would reject the current configuration files. This is set only in the main thread. */
export const configOnDisk = { isInvalid: false };

/**
 * Returns the names of the threads that don't respond to the pings of the calling thread. In the main thread, that can
 * be `http`.
 */
export function stuckThreads(): string[] {
  return [...watches].filter((watch) => watch.isStuck).map((watch) => watch.name);
}

/** Returns how many log lines all threads have dropped since the process started. */
export function droppedLogLines(): number {
  return Number(Atomics.load(dropped, 0));
}

export function countDroppedLogLines(lines: number): void {
  Atomics.add(dropped, 0, BigInt(lines));
}

/** Returns the kinds of requests that any thread has recently refused because of overload. */
export function overloadedKinds(): OverloadKind[] {
  return OVERLOAD_KINDS.filter((_, i) => process.hrtime.bigint() < Atomics.load(overloadedUntil, i));
}

export function noteOverload(kind: OverloadKind): void {
  Atomics.store(overloadedUntil, OVERLOAD_KINDS.indexOf(kind), process.hrtime.bigint() + OVERLOAD_NANOS);
}

/** Returns memory that this thread shares with all threads that it starts later. */
export function processMemory(name: string, bytes: number): SharedArrayBuffer {
  const inherited = getEnvironmentData(name);
  if (inherited instanceof SharedArrayBuffer) return inherited;
  const memory = new SharedArrayBuffer(bytes);
  setEnvironmentData(name, memory);
  return memory;
}

/**
 * Pings another thread. It counts intervals instead of reading a clock, so a pause of the whole process raises no
 * alarm.
 */
export class ThreadWatch {
  readonly name: string;
  readonly #timer: NodeJS.Timeout;
  #unresponsiveIntervals = 0;

  constructor(name: string, ping: () => void) {
    this.name = name;
    this.#timer = setInterval(() => {
      this.#unresponsiveIntervals += 1;
      if (this.#unresponsiveIntervals === 1) ping();
    }, PING_INTERVAL_MS).unref();
    watches.add(this);
  }

  get isStuck(): boolean {
    return this.#unresponsiveIntervals > STUCK_INTERVALS;
  }

  noteAnswer(): void {
    this.#unresponsiveIntervals = 0;
  }

  stop(): void {
    clearInterval(this.#timer);
    watches.delete(this);
  }
}
