import { cpus } from 'node:os';
import {
  ForksPoolWorker,
  type PoolOptions,
  type PoolRunnerInitializer,
  type WorkerRequest,
  type WorkerResponse,
} from 'vitest/node';

// No fixed number of workers suits all test files: four leave the processors idle during fault tests, and eight would
// slow down the nodes of busy tests. This pool delays the start of a file while the processors are busy.

/** This many files always run. It may exceed the number of processors, because most tests sometimes wait. */
export const MIN_FILES = 4;
/** Further files begin only while the others wait, for example for an election or for the expiry of a lease. */
export const MAX_FILES = 8;

const NAME = 'paced';
const SAMPLE_MS = 500;
/** Another file begins if this share of the processors' time was unused during the last sample. */
const MIN_IDLE_SHARE = 0.2;

/** The time of all processors since the machine started, in milliseconds. */
interface ProcessorTimes {
  readonly idle: number;
  readonly total: number;
}

function readProcessorTimes(): ProcessorTimes {
  const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0);
  const times = cpus().map((cpu) => cpu.times);
  return { idle: sum(times.map(({ idle }) => idle)), total: sum(times.flatMap(Object.values)) };
}

/** Decides when each worker begins its file. Files begin in the order in which they were added. */
export class Pacer {
  readonly #waiting = new Map<object, () => void>();
  readonly #running = new Set<object>();

  constructor(readTimes = readProcessorTimes) {
    let before = readTimes();
    setInterval(() => {
      const now = readTimes();
      if (now.idle - before.idle >= MIN_IDLE_SHARE * (now.total - before.total)) this.#beginNext();
      before = now;
    }, SAMPLE_MS).unref();
  }

  add(worker: object, begin: () => void): void {
    this.#waiting.set(worker, begin);
    if (this.#running.size < MIN_FILES) this.#beginNext();
  }

  /** Call it when the worker has finished its file, or has stopped. */
  remove(worker: object): void {
    this.#waiting.delete(worker);
    this.#running.delete(worker);
    if (this.#running.size < MIN_FILES) this.#beginNext();
  }

  #beginNext(): void {
    const [next] = this.#waiting;
    if (next === undefined) return;
    const [worker, begin] = next;
    this.#waiting.delete(worker);
    this.#running.add(worker);
    begin();
  }
}

class PacedWorker extends ForksPoolWorker {
  override readonly name = NAME;
  readonly #pacer: Pacer;

  constructor(options: PoolOptions, pacer: Pacer) {
    super(options);
    this.#pacer = pacer;
  }

  override async start(): Promise<void> {
    await super.start();
    this.on('message', (message: WorkerResponse) => {
      if (message.type === 'testfileFinished') this.#pacer.remove(this);
    });
    this.on('exit', () => this.#pacer.remove(this));
  }

  override send(message: WorkerRequest): void {
    if (message.type === 'run') this.#pacer.add(this, () => super.send(message));
    else super.send(message);
  }

  override stop(): Promise<void> {
    this.#pacer.remove(this);
    return super.stop();
  }
}

/** Vitest's pool `forks`, with one `Pacer` for all its workers. */
export function pacedPool(): PoolRunnerInitializer {
  const pacer = new Pacer();
  return { name: NAME, createPoolWorker: (options) => new PacedWorker(options, pacer) };
}
