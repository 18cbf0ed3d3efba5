import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { ProcessTree } from './process-tree.ts';

// Runs the command of `metadctl watch` or `metadctl lock`, and makes sure that none of its processes outlives an
// interruption.

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
const GRACE_MS = 5000;
/** How long to wait after SIGKILL. A process of another user, or one that waits for a disk, survives it. */
const KILL_WAIT_MS = 1000;
const POLL_MS = 100;

export interface ProgramRun {
  readonly program: string;
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  /** Default: the program reads the standard input of this process. */
  readonly input?: string;
  /** Has the same effect as a SIGTERM for this process. Until it is aborted, the grace time does not run out. */
  readonly stop?: AbortSignal;
  /** Gets the arguments for the program's `ProcessTree`. */
  readonly onStart?: (mark: string, pid: number) => void;
  readonly warn: (text: string) => void;
}

/**
 * Runs a program, and resolves to its exit code or its signal. Rejects if it can't be started. If this process gets a
 * signal meanwhile, it terminates the program and all its descendants, and resolves to null. The descendants of a
 * program that dies from a signal are terminated too.
 */
export async function runProgram(run: ProgramRun): Promise<number | NodeJS.Signals | null> {
  const received: NodeJS.Signals[] = [];
  const interrupted = Promise.withResolvers<NodeJS.Signals>();
  const onSignal = (signal: NodeJS.Signals) => {
    received.push(signal);
    interrupted.resolve(signal);
  };
  for (const name of SIGNALS) process.on(name, onSignal);
  run.stop?.addEventListener('abort', () => interrupted.resolve('SIGTERM'));
  try {
    const id = randomUUID();
    const child = spawn(run.program, run.args, {
      env: { ...process.env, ...run.env, METAD_RUN: id },
      stdio: [run.input === undefined ? 'inherit' : 'pipe', 'inherit', 'inherit'],
    });
    if (child.pid !== undefined) run.onStart?.(`METAD_RUN=${id}`, child.pid);
    // The program may end without reading its input.
    child.stdin?.on('error', () => undefined);
    child.stdin?.end(run.input);
    const end = await Promise.race([once(child, 'close'), interrupted.promise]);
    if (typeof end !== 'string' && end[1] === null) return end[0];
    const tree = new ProcessTree(`METAD_RUN=${id}`, child.pid);
    tree.signal(typeof end === 'string' ? end : 'SIGTERM');
    await awaitEnd(tree, run, () => received.length);
    child.stdin?.destroy();
    child.unref();
    return typeof end === 'string' ? null : end[1];
  } finally {
    for (const name of SIGNALS) process.off(name, onSignal);
  }
}

/** Waits for the processes to end. Kills them after the grace time, or when another signal arrives. */
async function awaitEnd(
  tree: ProcessTree,
  { program, warn, stop }: ProgramRun,
  signals: () => number,
): Promise<void> {
  const killAt = performance.now() + GRACE_MS;
  // `timeout` and a closing terminal send their signal twice. The pause keeps the duplicate from counting as a second
  // signal.
  await sleep(POLL_MS);
  const counted = signals();
  if (tree.find().length === 0) return;
  process.stderr.write(`metadctl: waiting for ${program} to exit; a second signal kills it\n`);
  const hasTime = () => performance.now() < killAt || stop?.aborted === false;
  while (tree.find().length > 0 && signals() === counted && hasTime()) await sleep(POLL_MS);
  const givenUpAt = performance.now() + KILL_WAIT_MS;
  while (tree.signal('SIGKILL') > 0 && performance.now() < givenUpAt) await sleep(POLL_MS);
  const left = tree.find();
  if (left.length > 0) warn(`cannot terminate these processes of ${program}: ${left.join(' ')}`);
}
