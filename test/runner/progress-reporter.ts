import type { Reporter } from 'vitest/node';

const EVERY_MS = 10_000;

/** Prints a whole line at an interval, so that it also shows in a pipe. Returns the function that stops it. */
export function showProgress(describe: () => string): () => void {
  const startedAt = performance.now();
  const seconds = () => ((performance.now() - startedAt) / 1000).toFixed(0).padStart(5);
  const timer = setInterval(() => process.stdout.write(`${seconds()} s  ${describe()}\n`), EVERY_MS).unref();
  return () => clearInterval(timer);
}

interface File {
  readonly relativeModuleId: string;
}

/** Says how many files are done, and which one has been running for the longest time. */
export default class ProgressReporter implements Reporter {
  readonly #running = new Set<string>();
  #done = 0;
  #stop: (() => void) | undefined;

  onTestRunStart({ length }: readonly unknown[]): void {
    this.#done = 0;
    this.#stop = showProgress(() => {
      const [oldest] = this.#running;
      return `${this.#done} of ${length} files done${oldest ? `; running ${oldest}` : ''}`;
    });
  }

  onTestModuleStart({ relativeModuleId }: File): void {
    this.#running.add(relativeModuleId);
  }

  onTestModuleEnd({ relativeModuleId }: File): void {
    this.#running.delete(relativeModuleId);
    this.#done += 1;
  }

  onTestRunEnd(): void {
    this.#stop?.();
  }
}
