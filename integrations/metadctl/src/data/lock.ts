import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { constants } from 'node:os';
import { extname } from 'node:path';
import { reasonOf } from '@metad/cluster-api/internal';
import type { HeldLease } from '@metad/metad-api/client';
import { readSeconds } from '@metad/metad-api/internal';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { parseWrittenPath } from '../framework/argument-parsers.ts';
import { CommandError, conflict, rethrowConflict } from '../framework/command-error.ts';
import { type ManageSession, manageCommand } from '../framework/manage-command.ts';
import type { KillOrder } from './lock-watchdog.ts';
import { runProgram } from './run-program.ts';

const NOTES = `
COMMAND gets METAD_LEASE_TOKEN, a number that is higher for each acquisition, and
METAD_LEASE_ID for the header X-Metad-If-Lease. metadctl exits with the status of
COMMAND, or with 4 if the lease was not free in time or was lost.

If the lease cannot be renewed, COMMAND and its children get SIGTERM after 90% of
the duration, and SIGKILL after 95%. SIGKILL is also sent if metadctl itself is
killed or frozen. If metadctl is interrupted, it passes the signal on, and keeps
the lease until COMMAND has exited. A second signal kills COMMAND.

Example: metadctl lock /locks/backup --wait 0s -- ./backup.sh`;

/** The part of the lease's duration that is left when the command is killed. */
const KILL_PART = 0.05;
const REPORT_INTERVAL_MS = 50;
const RELEASE_TIMEOUT_MS = 5000;
const UNGUARDED = 'the process that would stop the command in time has exited';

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
    .argument('<name>', 'Name of the lease, a path such as /locks/backup', parseWrittenPath)
    .argument('<command...>', 'Program and arguments to run. Put -- before the program name')
    .addOption(
      new Option('--ttl <time>', 'How long the lease lasts without a renewal, from 1s to 24h')
        .argParser(parseTime)
        .default(20_000, '20s'),
    )
    .option(
      '--wait <time>',
      'How long to wait while somebody else holds the lease (default: no limit)',
      parseTime,
    )
    .option('--holder <name>', 'Name that readers of the lease see (default: the author of your writes)')
    .addHelpText('after', NOTES)
    .sessionAction(async (session, name: string, program: readonly string[], flags: LockFlags) => {
      const { client, signal, warn } = session;
      const watchdog = await startWatchdog();
      try {
        const lease = await client.leases
          .acquire(name, { ttlMs: flags.ttl, waitMs: flags.wait, holder: flags.holder, signal })
          .catch(rethrowConflict);
        await runHolding(lease, program, watchdog, session).finally(() =>
          lease.release({ timeoutMs: Math.min(flags.ttl, RELEASE_TIMEOUT_MS) }).catch((error: unknown) => {
            warn(`cannot release the lease, so it stays held until it expires: ${reasonOf(error)}`);
          }),
        );
      } finally {
        watchdog.kill('SIGKILL');
      }
    });
}

function parseTime(text: string): number {
  const seconds = readSeconds(text);
  if (seconds >= 0) return seconds * 1000;
  throw new InvalidArgumentError('Expected a duration, such as 30s or 5m.');
}

/** The watchdog has its own session, so that the signals of a terminal do not reach it. */
async function startWatchdog(): Promise<ChildProcess> {
  const file = new URL(`lock-watchdog${extname(import.meta.url)}`, import.meta.url);
  const watchdog = fork(file, {
    execArgv: [],
    detached: true,
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
  });
  const [first] = await Promise.race([once(watchdog, 'message'), once(watchdog, 'exit')]);
  if (first !== 'ready') throw new CommandError(UNGUARDED);
  return watchdog;
}

async function runHolding(
  lease: HeldLease,
  [program = '', ...args]: readonly string[],
  watchdog: ChildProcess,
  { signal, warn }: ManageSession,
): Promise<void> {
  signal.throwIfAborted();
  if (!watchdog.connected) throw new CommandError(UNGUARDED);
  const unguarded = new AbortController();
  watchdog.once('disconnect', () => unguarded.abort(new Error(UNGUARDED)));
  const stop = AbortSignal.any([lease.signal, unguarded.signal]);
  let reports: NodeJS.Timeout | undefined;
  const killInMs = () => lease.deadline - performance.now() - lease.ttl * 1000 * KILL_PART;
  const onStart = (mark: string, pid: number) => {
    const report = () => {
      // The cluster has reported the loss, so somebody else may already hold the lease.
      const isTaken = lease.signal.reason?.kind === 'preconditionFailed';
      const killAt = isTaken ? 0 : Number(process.hrtime.bigint()) / 1e6 + killInMs();
      watchdog.send({ mark, pid, killAt } satisfies KillOrder, () => undefined);
    };
    reports = setInterval(report, REPORT_INTERVAL_MS);
    report();
  };
  const env = { METAD_LEASE_ID: lease.id, METAD_LEASE_TOKEN: String(lease.token) };
  const end = await runProgram({ program, args, env, warn, stop, onStart })
    .catch((error: unknown) => {
      throw new CommandError(`cannot run ${program}: ${reasonOf(error)}`);
    })
    .finally(() => clearInterval(reports));
  if (stop.aborted || killInMs() <= 0)
    throw conflict(`stopped ${program}: ${reasonOf(stop.reason ?? 'the lease was not renewed in time')}`);
  if (end === null) throw new CommandError(`stopped ${program}, because metadctl got a signal`);
  const status = typeof end === 'number' ? end : 128 + constants.signals[end];
  if (status !== 0) throw new CommandError(`${program} failed with exit status ${end}`, status);
}
