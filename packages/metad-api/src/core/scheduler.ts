import { AsyncLocalStorage } from 'node:async_hooks';
import { setImmediate } from 'node:timers';
import { finishWithin, MAX_STEPS_AT_ONCE, type Steps } from './steps.ts';

/** New requests are served at once for this time in each turn. */
const AT_ONCE_MS = 5;

/** The queues, each with the time for which it may run in one turn of the event loop. With 0, it runs one task. */
const SLICES_MS = {
  /** Requests for boot files. */
  boots: 2,
  handshakes: 2,
  /**
   * Other requests that arrived when the turn was already long. New requests wait behind these, so with a shorter slice
   * a steady load would never leave the queue, in which a read costs more.
   */
  requests: AT_ONCE_MS,
  /** Reads of guests while large reads are queued. See `QueuedAttempts`. */
  attempts: 2,
  /** The ends of long polls, and other reactions to a change. */
  wakes: 2,
  /** The pieces of large responses. */
  sends: 2,
  /** The steps of large reads and writes. */
  steps: 0,
};

export type QueueName = keyof typeof SLICES_MS;

/** For each millisecond that a queue has waited, it is owed this much time. */
const SHARE = 1 / 6;
/** Limits what a queue is owed, and what it owes after a long task. */
const MAX_CREDIT_MS = 10;
/** A task also causes work that is not measured, such as the client's next request. */
const MAX_TASKS_PER_SLICE = 128;
/**
 * Wakes run in groups of up to this size and about this duration. The promises of a group run after its last task, and
 * write the responses. Alternating between building and writing a response takes a third more CPU time.
 */
const WAKE_GROUP = { tasks: 32, ms: 1 };

type Task = () => void;

/** An exception in a task must not be attributed to the request that happened to start the turn. */
const outsideRequests = AsyncLocalStorage.snapshot();

class Queue {
  readonly sliceMs: number;
  waitsSince = 0;
  /** Negative if the last task took longer than the queue was allowed to run. */
  creditMs = 0;
  /** How many tasks run before their promises do. */
  groupSize = 1;
  // `Array.shift` takes linear time in a long array.
  #newest: Task[] = [];
  #oldestLast: Task[] = [];

  constructor(sliceMs: number) {
    this.sliceMs = sliceMs;
  }

  get length(): number {
    return this.#newest.length + this.#oldestLast.length;
  }

  push(task: Task): void {
    this.#newest.push(task);
  }

  run(count: number): void {
    for (let left = count; left > 0; left -= 1) {
      if (this.#oldestLast.length === 0) this.#oldestLast = this.#newest.splice(0).reverse();
      this.#oldestLast.pop()?.();
    }
  }

  /** Sizes the next group by the time that the last one took. The tasks of a later change may be much longer. */
  noteGroup(count: number, ms: number): void {
    const fitting = Math.max(Math.floor((count * WAKE_GROUP.ms) / ms), 1);
    this.groupSize = this.length === 0 ? 1 : Math.min(fitting, 2 * this.groupSize, WAKE_GROUP.tasks);
  }
}

/**
 * Shares the time of a thread between new connections, new requests and queued work. A task should take less than a
 * millisecond. Its time includes the promises that it resolves.
 *
 * In each turn of the event loop, each queue runs for its slice, or for the time that it is owed if that is more. So
 * no kind of work can starve another. Node.js accepts only one connection per port in each turn. While connections are
 * arriving, a queue therefore runs only for the time that it is owed, and most turns run no task.
 */
class Scheduler {
  /** Tests replace it. */
  clock = { now: () => performance.now() };
  readonly #queues = Object.fromEntries(
    Object.entries(SLICES_MS).map(([name, sliceMs]) => [name, new Queue(sliceMs)]),
  ) as Record<QueueName, Queue>;
  readonly #all = Object.values(this.#queues);
  /** The remaining tasks of this turn. Null unless a task is running. */
  #tasks: Iterator<Task> | null = null;
  #isTurnDue = false;
  #hasNewConnection = false;
  /** When the first request of this turn was served at once. */
  #atOnceSince: number | null = null;

  add(name: QueueName, task: Task): void {
    const queue = this.#queues[name];
    if (queue.length === 0) queue.waitsSince = this.clock.now();
    queue.push(task);
    this.#requestTurn();
  }

  /** Like `add`. The task is the code that awaits the promise. */
  wait(name: QueueName): Promise<void> {
    return new Promise((resolve) => this.add(name, resolve));
  }

  hasTasks(name: QueueName): boolean {
    return this.#queues[name].length > 0;
  }

  /** Whether a request may be served at once, instead of waiting in this queue. */
  hasTimeFor(name: QueueName): boolean {
    if (this.#tasks !== null) return true;
    const now = this.clock.now();
    this.#atOnceSince ??= now;
    this.#requestTurn();
    return now - this.#atOnceSince < AT_ONCE_MS && !this.hasTasks(name);
  }

  /** Must be called for each connection that a port of this thread accepts. */
  noteConnection(): void {
    this.#hasNewConnection = true;
  }

  #requestTurn(): void {
    if (this.#isTurnDue) return;
    this.#isTurnDue = true;
    outsideRequests(setImmediate, this.#runNextTask);
  }

  readonly #runNextTask = (): void => {
    this.#tasks ??= this.#tasksOfTurn();
    const next = this.#tasks.next();
    if (next.done) this.#endTurn();
    else {
      queueMicrotask(this.#continueAfterMicrotasks);
      next.value();
    }
  };

  readonly #continueAfterMicrotasks = (): void => process.nextTick(this.#runNextTask);

  *#tasksOfTurn(): Generator<Task> {
    for (const queue of this.#all) {
      if (queue.length === 0) continue;
      let now = this.clock.now();
      const owedMs = Math.min(queue.creditMs + SHARE * (now - queue.waitsSince), MAX_CREDIT_MS);
      const allowedMs = this.#hasNewConnection ? owedMs : Math.max(owedMs, queue.sliceMs);
      const endsAt = now + allowedMs;
      for (let left = allowedMs < 0 ? 0 : MAX_TASKS_PER_SLICE; left > 0 && queue.length > 0;) {
        const [count, startedAt] = [Math.min(queue.groupSize, queue.length, left), now];
        yield () => queue.run(count);
        left -= count;
        now = this.clock.now();
        if (queue === this.#queues.wakes) queue.noteGroup(count, now - startedAt);
        if (now >= endsAt) break;
      }
      queue.creditMs = Math.max(Math.min(endsAt - now, 0), -MAX_CREDIT_MS);
      queue.waitsSince = now;
    }
  }

  #endTurn(): void {
    this.#tasks = null;
    this.#atOnceSince = null;
    this.#hasNewConnection = false;
    this.#isTurnDue = false;
    if (this.#all.some(({ length }) => length > 0)) this.#requestTurn();
  }
}

/** The scheduler of this thread. All nodes and ports of a thread share one event loop. */
export const scheduler = new Scheduler();

/** Lets other work go first. Resolves when the scheduler has time for the next step. */
export function nextTurn(): Promise<void> {
  return scheduler.wait('steps');
}

/** Runs a few steps in each task of the scheduler. Short work is done at once. */
export async function inTurns<T extends object>(steps: Steps<T>): Promise<T> {
  for (;;) {
    const result = finishWithin(steps, MAX_STEPS_AT_ONCE);
    if (result !== null) return result;
    await nextTurn();
  }
}

/** Runs one step in each task of the scheduler, like a large response. */
export async function stepwise<T>(steps: Steps<T>): Promise<T> {
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
    await nextTurn();
  }
}
