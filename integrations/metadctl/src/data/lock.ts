import { constants } from 'node:os';
import { reasonOf } from '@metad/cluster-api/internal';
import { MAX_LEASE_MS, ROOT } from '@metad/kv-store/internal';
import type { HeldLease } from '@metad/metad-api/client';
import { isAuthor, readSeconds } from '@metad/metad-api/internal';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { parseWrittenPath } from '../framework/argument-parsers.ts';
import { conflict, rethrowConflict, SilentExit } from '../framework/command-error.ts';
import { type ManageSession, manageCommand } from '../framework/manage-command.ts';
import { adoptOrphans } from '../processes/libc.ts';
import { ENDING_SIGNALS, onSignals, Supervisor } from '../processes/supervisor.ts';

const NOTES = `
As under flock, COMMAND gets your terminal, descriptors and environment, and
metadctl exits with its status, or with 69 if it cannot be started. The exit code
is 4 if the lease was not free in time or was lost.

COMMAND also gets METAD_LEASE_TOKEN, a number that is higher for each
acquisition, and METAD_LEASE_ID. With that variable, metadctl writes only while
the lease is held, and put --lease attaches values to the lease.

Differences from flock:
- HUP, INT, QUIT, TERM, USR1, USR2 and ALRM are passed on to COMMAND, and
  metadctl waits for COMMAND to exit. Other fatal signals kill COMMAND.
- If COMMAND fails or is interrupted, the processes that it started get SIGTERM,
  and the lease is held until they exit. After a success, they keep running
  without the lease.
- If the lease is not renewed, all these processes get SIGTERM, and SIGKILL 5% of
  the duration later, before the lease expires. Ctrl-Z also stops the renewals.
- The soft limit of open files is raised to the hard limit, and variables whose
  names are not valid in a shell may be dropped.
- If node starts metadctl directly, as in the npm package, ignored signals are
  reset. Put nohup before COMMAND then.

Example: metadctl lock /locks/backup --wait 0s -- ./backup.sh`;

const SIGNALS = [...ENDING_SIGNALS, 'SIGHUP', 'SIGUSR1', 'SIGUSR2', 'SIGALRM'] as const;
/** flock's exit code for a command that cannot be started. */
const EX_UNAVAILABLE = 69;
/** The part of the lease's duration that is left when the command is killed. */
const KILL_PART = 0.05;
/** A lock inside another lock must be able to release its lease after the outer lease has ended. */
const NOT_FENCED = { isFenced: false };
const REPORT_INTERVAL_MS = 50;
const RELEASE_TIMEOUT_MS = 5000;

interface LockFlags {
  readonly ttl: number;
  readonly wait?: number;
  readonly holder?: string;
}

export function lockCommand(): Command {
  return manageCommand(
    'lock',
    'Run a command while holding a lease, so that only one machine runs it at a time.',
  )
    .argument('<name>', 'Name of the lease, a path such as /locks/backup', parseName)
    .argument('<command...>', 'Program and arguments to run. Put -- before the program name')
    .addOption(
      new Option('--ttl <time>', 'How long the lease lasts without a renewal, from 1s to 24h')
        .argParser(parseTtl)
        .default(20_000, '20s'),
    )
    .option(
      '--wait <time>',
      'How long to wait while somebody else holds the lease (default: no limit)',
      parseTime,
    )
    .option(
      '--holder <name>',
      'Name that readers of the lease see (default: the author of your writes)',
      parseHolder,
    )
    .addHelpText('after', NOTES)
    .sessionAction(async (session, name: string, command: readonly string[], flags: LockFlags) => {
      const end = await new LockRun(session).run(name, command, flags);
      // A shell stops its script after Ctrl-C only if its child has died from the signal. SIGQUIT would dump the token.
      if (typeof end === 'string' && end !== 'SIGQUIT') process.kill(process.pid, end);
      throw new SilentExit(typeof end === 'string' ? 128 + constants.signals[end] : end);
    }, NOT_FENCED);
}

function parseTime(text: string): number {
  const seconds = readSeconds(text);
  if (seconds >= 0) return seconds * 1000;
  throw new InvalidArgumentError('Expected a duration, such as 30s or 5m.');
}

function parseTtl(text: string): number {
  const ms = parseTime(text);
  if (ms >= 1000 && ms <= MAX_LEASE_MS) return ms;
  throw new InvalidArgumentError('Expected a duration from 1s to 24h.');
}

function parseName(text: string): string {
  const name = parseWrittenPath(text);
  if (name !== ROOT) return name;
  throw new InvalidArgumentError('Expected a path such as /locks/backup.');
}

function parseHolder(text: string): string {
  if (isAuthor(text)) return text;
  throw new InvalidArgumentError(
    'Expected 1 to 128 printable characters, without leading or trailing spaces.',
  );
}

function rethrowRefusal(name: string, error: unknown): never {
  // The cluster's message is for programs: it may advise to renew the lease, because two runs can share a holder name.
  if (Object(error).details?.remedy !== 'waitForLease') rethrowConflict(error);
  throw conflict(
    `the lease ${name} was not free in time, so the command was not started; metadctl lease list ${name} shows the holder`,
  );
}

class LockRun {
  readonly #session: ManageSession;
  readonly #supervisor: Supervisor;
  readonly #waiting = new AbortController();
  /** Set when the command starts. */
  #lease: HeldLease | undefined;
  /** The signal from which metadctl dies after the release. */
  #fatalSignal: NodeJS.Signals | undefined;

  constructor(session: ManageSession) {
    this.#session = session;
    this.#supervisor = new Supervisor({
      signals: SIGNALS,
      notStartedCode: EX_UNAVAILABLE,
      warn: session.warn,
    });
  }

  /** Resolves to the exit status of the command, or to the signal that has interrupted metadctl. */
  async run(name: string, command: readonly string[], flags: LockFlags): Promise<number | NodeJS.Signals> {
    using supervisor = this.#supervisor;
    adoptOrphans();
    // The usual handlers would abort the session, which must still renew and release the lease.
    for (const signal of SIGNALS) process.removeAllListeners(signal);
    using _listener = onSignals(SIGNALS, (signal) => this.#onSignal(signal));
    using reports = setInterval(() => this.#reportDeadline(), REPORT_INTERVAL_MS);
    await supervisor.ready;
    const { signal } = this.#waiting;
    const lease = await this.#session.client.leases
      .acquire(name, { ttlMs: flags.ttl, waitMs: flags.wait, holder: flags.holder, signal })
      .catch((error: unknown) => this.#fatalSignal ?? rethrowRefusal(name, error));
    if (typeof lease === 'string') return lease;
    try {
      const status = signal.aborted ? 0 : await this.#runHolding(lease, command);
      return this.#fatalSignal ?? status;
    } finally {
      clearInterval(reports);
      await lease.release({ timeoutMs: Math.min(flags.ttl, RELEASE_TIMEOUT_MS) }).catch((error: unknown) => {
        this.#session.warn(`cannot release the lease, so it stays held until it expires: ${reasonOf(error)}`);
      });
    }
  }

  async #runHolding(lease: HeldLease, command: readonly string[]): Promise<number> {
    const supervisor = this.#supervisor;
    this.#lease = lease;
    this.#reportDeadline();
    const env = { METAD_LEASE_ID: lease.id, METAD_LEASE_TOKEN: String(lease.token) };
    const { status } = await supervisor.run(command, env);
    const isLost = () => lease.signal.aborted || this.#killInMs(lease) <= 0;
    if (status !== 0 || this.#fatalSignal !== undefined || isLost()) await supervisor.terminate();
    if (!isLost()) return status;
    throw conflict(
      `stopped ${command[0]}: ${reasonOf(lease.signal.reason ?? 'the lease was not renewed in time')}`,
    );
  }

  #onSignal(signal: NodeJS.Signals): void {
    if (this.#lease === undefined || ENDING_SIGNALS.includes(signal)) this.#fatalSignal ??= signal;
    if (this.#lease === undefined) this.#waiting.abort();
    else this.#supervisor.passOn(signal);
  }

  #reportDeadline(): void {
    if (this.#lease === undefined) return;
    this.#supervisor.killIn(this.#killInMs(this.#lease));
    if (this.#lease.signal.aborted) void this.#supervisor.terminate();
  }

  #killInMs(lease: HeldLease): number {
    // The cluster has reported the loss, so somebody else may already hold the lease.
    if (lease.signal.reason?.kind === 'preconditionFailed') return 0;
    return lease.deadline - performance.now() - lease.ttl * 1000 * KILL_PART;
  }
}
