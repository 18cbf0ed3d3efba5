import type { ChildProcess } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

const IDLE_WINDOW_MS = 25;
const IDLE_SHARE = 0.1;

/** The CPU time of the threads of a process. The clock ticks of `cpuSeconds` are too coarse for a few milliseconds. */
export class CpuClock {
  readonly #tasks: string;
  readonly #names: RegExp | undefined;
  /** Keeps the last reading of a thread that has ended, so that the total never falls. */
  readonly #nanoseconds = new Map<string, number>();

  /** `names` selects threads by their name. Default: all threads. */
  constructor({ pid }: Pick<ChildProcess, 'pid'>, names?: RegExp) {
    this.#names = names;
    this.#tasks = `/proc/${pid}/task`;
  }

  ms(): number {
    for (const [thread, text] of this.#read('schedstat'))
      this.#nanoseconds.set(thread, Number.parseInt(text, 10));
    return [...this.#nanoseconds.values()].reduce((sum, one) => sum + one, 0) / 1e6;
  }

  /** On a busy machine, a process may use no CPU time although it has work, so no thread may be runnable either. */
  async untilIdle(): Promise<void> {
    for (;;) {
      const before = this.ms();
      await sleep(IDLE_WINDOW_MS);
      const isRunnable = this.#read('stat').some(([, text]) => text.includes(') R '));
      if (!isRunnable && this.ms() - before < IDLE_SHARE * IDLE_WINDOW_MS) return;
    }
  }

  #read(file: string): [thread: string, text: string][] {
    return readdirSync(this.#tasks).flatMap((thread): [string, string][] => {
      try {
        if (this.#names?.test(readFileSync(`${this.#tasks}/${thread}/comm`, 'utf8')) === false) return [];
        return [[thread, readFileSync(`${this.#tasks}/${thread}/${file}`, 'utf8')]];
      } catch (error) {
        const hasEnded = ['ENOENT', 'ESRCH'].includes((error as NodeJS.ErrnoException).code ?? '');
        if (hasEnded) return [];
        throw error;
      }
    });
  }
}
