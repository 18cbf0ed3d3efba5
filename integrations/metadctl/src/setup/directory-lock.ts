import { hash } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { conflict } from '../framework/command-error.ts';
import { waitUntil } from '../framework/progress.ts';

const PATIENCE_MS = 5 * 60_000;

/**
 * Runs `act` while no other `init` or `setup` of this machine works in the directory. It waits for the other command instead
 * of failing, because a `setup` goes on for a moment when its SSH connection breaks.
 *
 * The lock is a socket in Linux's abstract namespace. So it needs no directory yet, and ends with its process. Other systems
 * have no such sockets, and get no lock.
 */
export async function withLock<T>(
  directory: string,
  signal: AbortSignal,
  act: () => Promise<T>,
  patienceMs = PATIENCE_MS,
): Promise<T> {
  if (process.platform !== 'linux') return await act();
  const server = createServer((socket) => socket.destroy());
  const isTaken = (): Promise<boolean> =>
    once(server.listen(`\0metadctl-${hash('sha256', directory)}`), 'listening').then(
      () => false,
      // A sandbox may forbid such sockets. That is no reason to refuse the command.
      (error: NodeJS.ErrnoException) => error.code === 'EADDRINUSE',
    );
  const obstacle = `another metadctl command is using ${directory}`;
  await waitUntil(isTaken, (taken) => (taken ? obstacle : null), {
    signal,
    patienceMs,
    giveUp: () => conflict(`${obstacle}; run this command again when the other command has finished`),
  });
  try {
    return await act();
  } finally {
    server.close();
  }
}
