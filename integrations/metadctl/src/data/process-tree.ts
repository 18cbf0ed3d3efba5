import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { unlessFailed } from '@metad/cluster-api/internal';

/**
 * A program and its descendants. A process group would be simpler, but Node.js creates one only with a new session. The
 * program would then lose the terminal, on which sudo and ssh prompt the user.
 */
export class ProcessTree {
  /** An environment variable that all descendants inherit. It identifies those whose parent has exited. */
  readonly #mark: string;
  #pids: ReadonlySet<number>;

  constructor(mark: string, first: number | undefined) {
    this.#mark = mark;
    this.#pids = new Set(first === undefined ? [] : [first]);
  }

  /** Returns the ids of the processes that still run. Without `/proc`, it knows only the program itself. */
  find(): number[] {
    if (!existsSync('/proc/self/stat')) return [...this.#pids].filter((pid) => send(pid, 0));
    const parents = runningProcesses();
    const belongsToProgram = (pid: number) =>
      this.#pids.has(pid) || procFile(pid, 'environ').includes(this.#mark);
    const pids = new Set([...parents.keys()].filter(belongsToProgram));
    // The loop also visits the processes that it adds, and so finds all descendants.
    for (const ancestor of pids) for (const [pid, parent] of parents) if (parent === ancestor) pids.add(pid);
    this.#pids = pids;
    return [...pids];
  }

  /** Returns the number of processes that got the signal. */
  signal(signal: NodeJS.Signals): number {
    return this.find().filter((pid) => send(pid, signal)).length;
  }
}

/** The parent of each process, by id. Zombies are left out. */
function runningProcesses(): ReadonlyMap<number, number> {
  const parents = new Map<number, number>();
  for (const pid of readdirSync('/proc').map(Number).filter(Number.isInteger)) {
    const stat = procFile(pid, 'stat');
    const [state, parent] = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    if (parent !== undefined && state !== 'Z') parents.set(pid, Number(parent));
  }
  return parents;
}

/** Empty if the process has exited, or belongs to another user. */
function procFile(pid: number, name: string): string {
  return unlessFailed(() => readFileSync(`/proc/${pid}/${name}`, 'latin1')) ?? '';
}

/** Sends a signal; 0 only tests the process. Returns false if the process has exited, or belongs to another user. */
function send(pid: number, signal: NodeJS.Signals | 0): boolean {
  return unlessFailed(() => process.kill(pid, signal)) ?? false;
}
