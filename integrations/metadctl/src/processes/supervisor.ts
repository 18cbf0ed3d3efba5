import { type ChildProcess, fork } from 'node:child_process';
import { existsSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { uptime } from 'node:os';
import { extname } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { printable } from '../../../operator-shared/src/text.ts';
import { CommandError } from '../framework/command-error.ts';
import { descendantsOf, ignoresSignal, isInOwnGroup, killDescendants, sendSignal } from './descendants.ts';
import { GroupWitness } from './group-witness.ts';
import { inheritedDescriptors, isIgnored, launchOf } from './inheritance.ts';
import type { ProcessEnd } from './libc.ts';
import type { Order, Report } from './watchdog.ts';

/** The signals that ask a command to exit. Services use the others, including SIGHUP, for their own purposes. */
export const ENDING_SIGNALS: readonly NodeJS.Signals[] = ['SIGINT', 'SIGTERM', 'SIGQUIT'];
/** `timeout` and systemd signal metadctl first, and then the other processes. Within this time, that is one signal. */
const SAME_SIGNAL_MS = 100;
const NOTICE_AFTER_MS = 1000;
const KILLED: ProcessEnd = { status: 137, isSignaled: true };
const UNGUARDED = 'the process that would stop the command in time has exited';

export interface SupervisorOptions {
  /** The signals to pass on to the command. */
  readonly signals: readonly NodeJS.Signals[];
  /** The exit code of metadctl if the command cannot be started. */
  readonly notStartedCode: number;
  /** Default: the command reads the standard input of this process. */
  readonly input?: string;
  readonly warn: (text: string) => void;
}

/** Runs one command through a watchdog process, and passes signals on to the command. See DESIGN.md. */
export class Supervisor implements Disposable {
  /** Resolves when `run` can be called. */
  readonly ready: Promise<unknown>;
  readonly #options: SupervisorOptions;
  readonly #watchdog: ChildProcess;
  readonly #witness: GroupWitness;
  readonly #started = Promise.withResolvers<void>();
  readonly #ended = Promise.withResolvers<ProcessEnd>();
  readonly #done = Promise.withResolvers<readonly number[]>();
  readonly #pendingSignals = new Set<NodeJS.Signals>();
  #signalQueue = Promise.resolve();
  #program = '';
  /** Set while the command runs. */
  #pid: number | undefined;
  /** The last ending signal, if the whole process group got it. */
  #groupSignal: NodeJS.Signals | undefined;
  #isTerminating = false;
  #isDone = false;

  constructor(options: SupervisorOptions) {
    if (!isBuiltin('node:ffi') || !existsSync(`/proc/self/task/${process.pid}/children`))
      throw new CommandError(
        'running a command needs Linux with /proc, and a Node.js in which node:ffi is enabled, as in the official builds',
      );
    this.#options = options;
    // The terminal may hang up. Opening the stream now also keeps Node.js from making it non-blocking under the command.
    if (process.stderr.listenerCount('error') === 0) process.stderr.on('error', () => undefined);
    this.#witness = new GroupWitness(options.signals);
    this.#watchdog = forkWatchdog(options);
    const forked = Promise.withResolvers<void>();
    this.ready = Promise.all([forked.promise, this.#witness.catchUp()]);
    this.#watchdog.on('error', () => forked.resolve());
    this.#watchdog.on('message', (report: Report) => {
      forked.resolve();
      this.#onReport(report);
    });
    this.#watchdog.on('close', () => {
      forked.resolve();
      if (this.#program !== '' && !this.#isDone) void this.#takeOver();
    });
  }

  /** Starts the command, and resolves when it has ended. Its descendants may still run then. */
  async run(command: readonly string[], variables: Readonly<Record<string, string>>): Promise<ProcessEnd> {
    if (!this.#watchdog.connected) throw new CommandError(UNGUARDED);
    this.#program = printable(command[0] || "''");
    this.#send({ launch: launchOf(command, variables) });
    const end = await this.#ended.promise;
    // The signal that has ended the command may still be on its way to this process.
    this.#signalQueue = this.#signalQueue.then(() => this.#witness.catchUp());
    do await this.#signalQueue;
    while (this.#pendingSignals.size > 0);
    return end;
  }

  /** Passes on a signal that this process got, unless the command got it too. Returns false for a duplicate. */
  passOn(signal: NodeJS.Signals): boolean {
    if (this.#pendingSignals.has(signal)) return false;
    this.#pendingSignals.add(signal);
    const isEnding = ENDING_SIGNALS.includes(signal);
    if (isEnding && this.#isTerminating) this.killIn(0);
    const waited = sleep(SAME_SIGNAL_MS);
    this.#signalQueue = this.#signalQueue.then(async () => {
      await Promise.all([waited, this.#started.promise]);
      const isForGroup = await this.#witness.hasSeen(signal);
      this.#pendingSignals.delete(signal);
      if (isEnding) this.#groupSignal = isForGroup ? signal : undefined;
      if (this.#pid !== undefined && !(isForGroup && isInOwnGroup(this.#pid))) sendSignal(this.#pid, signal);
    });
    return true;
  }

  /** Sets the time at which the command and its descendants get SIGKILL. */
  killIn(ms: number): void {
    this.#send({ killAt: uptime() * 1000 + ms });
  }

  /** Sends SIGTERM once to the command and its descendants, and resolves when all have exited or were killed. */
  async terminate(): Promise<void> {
    if (this.#isTerminating) return void (await this.#done.promise);
    this.#isTerminating = true;
    const got = this.#groupSignal;
    // A process that already handles a Ctrl-C may skip its clean-up at a second signal, as Terraform does.
    const isExiting = (pid: number) => got !== undefined && isInOwnGroup(pid) && !ignoresSignal(pid, got);
    for (const pid of this.#isDone ? [] : descendantsOf(Number(this.#watchdog.pid))) {
      if (!isExiting(pid)) sendSignal(pid, 'SIGTERM');
      sendSignal(pid, 'SIGCONT');
    }
    const notice = `metadctl: waiting for the processes of ${this.#program} to exit; SIGINT or SIGTERM kills them\n`;
    const timer = setTimeout(() => process.stderr.write(notice), NOTICE_AFTER_MS);
    const survivors = await this.#done.promise;
    clearTimeout(timer);
    if (survivors.length > 0)
      this.#options.warn(`cannot terminate these processes of ${this.#program}: ${survivors.join(' ')}`);
  }

  /** Leaves the remaining descendants running. */
  [Symbol.dispose](): void {
    this.#isDone = true;
    this.#witness.close();
    this.#watchdog.stdin?.destroy();
    this.#watchdog.kill('SIGKILL');
  }

  #send(order: Order): void {
    this.#watchdog.send(order, () => undefined);
  }

  #onReport(report: Report): void {
    this.#pid = report.type === 'started' ? report.pid : undefined;
    if (report.type !== 'ready') this.#started.resolve();
    if (report.type === 'ended') this.#ended.resolve(report.end);
    else if (report.type === 'notStarted') {
      const message = `cannot run ${this.#program}: ${report.reason}`;
      this.#ended.reject(new CommandError(message, this.#options.notStartedCode));
    } else if (report.type === 'done') {
      this.#isDone = true;
      this.#ended.resolve(KILLED);
      this.#done.resolve(report.survivors);
    }
  }

  /** The watchdog was killed. Its orphans are descendants of this process only after `adoptOrphans`. */
  async #takeOver(): Promise<void> {
    this.#options.warn(`killing ${this.#program}, because ${UNGUARDED}`);
    if (this.#pid !== undefined)
      for (const pid of [this.#pid, ...descendantsOf(this.#pid)]) sendSignal(pid, 'SIGKILL');
    this.#onReport({ type: 'done', survivors: await killDescendants() });
  }
}

/** Calls `listener` for each of the signals that this process gets, unless its caller has chosen to ignore that signal. */
export function onSignals(
  signals: readonly NodeJS.Signals[],
  listener: (signal: NodeJS.Signals) => void,
): Disposable {
  const handle = (signal: NodeJS.Signals) => {
    if (!isIgnored(signal)) listener(signal);
  };
  for (const signal of signals) process.on(signal, handle);
  return {
    [Symbol.dispose]() {
      for (const signal of signals) process.off(signal, handle);
    },
  };
}

/** The watchdog gets the inherited descriptors under their own numbers, and its channel under the first free number. */
function forkWatchdog({ signals, input }: SupervisorOptions): ChildProcess {
  const descriptors = [0, 1, 2, ...inheritedDescriptors()];
  const length = Math.max(...descriptors) + 2;
  const stdio = Array.from({ length }, (_, fd): number | 'ignore' | 'ipc' | 'pipe' =>
    descriptors.includes(fd) ? fd : 'ignore',
  );
  stdio[stdio.indexOf('ignore')] = 'ipc';
  if (input !== undefined) stdio[0] = 'pipe';
  const file = new URL(`watchdog${extname(import.meta.url)}`, import.meta.url);
  const watchdog = fork(file, signals, { execArgv: ['--disable-sigusr1'], stdio });
  // The command may end without reading its input.
  watchdog.stdin?.on('error', () => undefined).end(input);
  return watchdog;
}
