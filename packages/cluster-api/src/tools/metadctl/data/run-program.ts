import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

// Runs the command of `metadctl watch PATH -- COMMAND`, and makes sure that none of its processes outlives an
// interrupted watch.

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
const GRACE_MS = 5000;
/** How long to wait after SIGKILL. A process of another user, or one that waits for a disk, survives it. */
const KILL_WAIT_MS = 1000;
const POLL_MS = 100;

export interface ProgramRun {
  readonly program: string;
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly input: string;
  readonly warn: (text: string) => void;
}

/**
 * Runs a program, and resolves to its exit code or its signal. Rejects if it can't be started. If this process gets a
 * signal meanwhile, it terminates the program and all its descendants, and resolves to null.
 */
export async function runProgram(run: ProgramRun): Promise<number | string | null> {
  const received: NodeJS.Signals[] = [];
  const interrupted = Promise.withResolvers<NodeJS.Signals>();
  const onSignal = (signal: NodeJS.Signals) => {
    received.push(signal);
    interrupted.resolve(signal);
  };
  for (const name of SIGNALS) process.on(name, onSignal);
  try {
    const id = randomUUID();
    const child = spawn(run.program, run.args, {
      env: { ...process.env, ...run.env, METAD_RUN: id },
      stdio: ['pipe', 'inherit', 'inherit'],
    });
    // The program may end without reading its input.
    child.stdin.on('error', () => undefined);
    child.stdin.end(run.input);
    const end = await Promise.race([once(child, 'close'), interrupted.promise]);
    if (typeof end !== 'string') return end[1] ?? end[0];
    const tree = new ProcessTree(`METAD_RUN=${id}`, child.pid);
    tree.signal(end);
    await awaitEnd(tree, run, () => received.length);
    child.stdin.destroy();
    child.unref();
    return null;
  } finally {
    for (const name of SIGNALS) process.off(name, onSignal);
  }
}

/** Waits for the processes to end. Kills them after the grace time, or when another signal arrives. */
async function awaitEnd(
  tree: ProcessTree,
  { program, warn }: ProgramRun,
  signals: () => number,
): Promise<void> {
  const killAt = performance.now() + GRACE_MS;
  // `timeout` and a closing terminal send their signal twice. The pause keeps the duplicate from counting as a second
  // signal.
  await sleep(POLL_MS);
  const counted = signals();
  if (tree.find().length === 0) return;
  process.stderr.write(`metadctl: waiting for ${program} to exit; a second signal kills it\n`);
  while (tree.find().length > 0 && signals() === counted && performance.now() < killAt) await sleep(POLL_MS);
  const givenUpAt = performance.now() + KILL_WAIT_MS;
  while (tree.signal('SIGKILL') > 0 && performance.now() < givenUpAt) await sleep(POLL_MS);
  const left = tree.find();
  if (left.length > 0) warn(`cannot terminate these processes of ${program}: ${left.join(' ')}`);
}

/**
 * A program and its descendants. A process group would be simpler, but Node.js creates one only with a new session. The
 * program would then lose the terminal, on which sudo and ssh prompt the user.
 */
class ProcessTree {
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
  try {
    return readFileSync(`/proc/${pid}/${name}`, 'latin1');
  } catch {
    return '';
  }
}

/** Sends a signal; 0 only tests the process. Returns false if the process has exited, or belongs to another user. */
function send(pid: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(pid, signal);
  } catch {
    return false;
  }
}
