import { uptime } from 'node:os';
import { killDescendants } from './descendants.ts';
import {
  adoptOrphans,
  type Launch,
  leaveSession,
  type ProcessEnd,
  reapChildren,
  spawnProcess,
} from './libc.ts';

// The parent process of the command of `metadctl lock` or `watch`. It kills the command and all its descendants at a
// deadline, or when metadctl exits, and so also works if metadctl is frozen or killed.

/** `killAt` is in milliseconds of the system's uptime, which includes the time of a suspension. */
export type Order = { readonly launch: Launch } | { readonly killAt: number };

export type Report =
  | { readonly type: 'ready' }
  | { readonly type: 'started'; readonly pid: number }
  | { readonly type: 'notStarted'; readonly reason: string }
  | { readonly type: 'ended'; readonly end: ProcessEnd }
  /** The last report. `survivors` are the processes that could not be killed. */
  | { readonly type: 'done'; readonly survivors: readonly number[] };

/** Timers stand still while the machine is suspended, so the deadline is polled. */
const POLL_MS = 20;

let command: number | undefined;
let killAt = Infinity;
let isKilling = false;

function report(message: Report): void {
  process.send?.(message, () => {
    // A normal exit of Node.js would restore the modes of the terminal, which the command may have changed on purpose.
    if (message.type === 'done') process.kill(process.pid, 'SIGKILL');
  });
}

function start(launch: Launch): void {
  if (isKilling) return;
  try {
    command = spawnProcess(launch);
  } catch (error) {
    report({ type: 'notStarted', reason: Object(error).message });
    return;
  }
  // The command stays in the caller's process group. This process must survive a SIGSTOP or SIGKILL for that group.
  leaveSession();
  report({ type: 'started', pid: command });
}

function reap(): boolean {
  return reapChildren((pid, end) => {
    if (pid === command) report({ type: 'ended', end });
  });
}

async function killAll(): Promise<void> {
  if (isKilling) return;
  isKilling = true;
  const survivors = await killDescendants();
  reap();
  report({ type: 'done', survivors });
}

function checkDeadline(): void {
  if (uptime() * 1000 >= killAt) void killAll();
}

adoptOrphans();
// The arguments are the signals that metadctl handles. systemd sends them to all processes of a service.
for (const signal of process.argv.slice(2)) process.on(signal, () => undefined);
process.on('SIGCHLD', () => {
  if (command !== undefined && !reap()) report({ type: 'done', survivors: [] });
});
process.on('disconnect', killAll);
process.on('message', (order: Order) => {
  if ('killAt' in order) killAt = order.killAt;
  checkDeadline();
  if ('launch' in order) start(order.launch);
});
setInterval(checkDeadline, POLL_MS);
report({ type: 'ready' });
