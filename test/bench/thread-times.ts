import { CpuClock } from './cpu-clock.ts';
import { digits, printTable } from './report.mjs';

interface Process {
  readonly pid: number;
}

interface Cell {
  readonly name: string;
  readonly connections: number;
  readonly run: () => Promise<{ readonly total: number }>;
}

/** In a node, the main thread runs consensus and applies the entries, and a worker serves HTTP. */
const THREADS = { main: /MainThread/, workers: /WorkerThre/, V8: /V8Worker/, all: /^/ };
const COLUMNS = ['leader', 'followers'].flatMap((role) =>
  Object.keys(THREADS).map((one) => `${role}: ${one}`),
);

/** Divides the CPU time of a request among the threads of a cluster. */
export class ThreadTimes {
  /** Microseconds for each request, in the last pass. */
  readonly #rows = new Map<string, number[]>();

  /** Returns a cell that also measures the threads of these processes. The first process is the leader. */
  watch<T extends Cell>(cell: T, servers: readonly Process[]): T {
    const roles = [servers.slice(0, 1), servers.slice(1)];
    const run = async () => {
      const clocks = roles.flatMap((role) =>
        Object.values(THREADS).map((threads) => role.map((one) => new CpuClock(one, threads))),
      );
      const read = () => clocks.map((column) => column.reduce((sum, clock) => sum + clock.ms(), 0));
      const before = read();
      const result = await cell.run();
      const times = read().map((ms, at) => (1000 * (ms - (before[at] ?? 0))) / result.total);
      this.#rows.set(`${cell.name} (${cell.connections} conns)`, times);
      return result;
    };
    return { ...cell, run };
  }

  print(): void {
    const rows = [...this.#rows].map(([name, times]) => [name, ...times.map((one) => digits(one, 0))]);
    printTable(['CPU µs of each thread for one request', ...COLUMNS], rows);
  }
}
