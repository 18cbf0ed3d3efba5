import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import net from 'node:net';
import { join } from 'node:path';
import { waitUntil } from './wait-until.ts';

// Below the kernel's range for outgoing connections, and different from all default ports of metad. A port
// that is free now must still be free when the node opens it.
const FIRST = 23_000;
const LAST = 31_999;
/** Shared by all checkouts on this machine. */
const REGISTER = '/tmp/metad-test-ports';

const held = new Set<number>();
process.once('exit', () => releasePorts([...held]));

/**
 * Reserves ports on 127.0.0.1. Other test processes on this machine do not use them until they are released,
 * or until this process exits.
 */
export async function reservePorts(count: number): Promise<number[]> {
  const ports: number[] = [];
  for (let number = 0; number < count; number += 1) ports.push(...(await reserveRow(1)));
  return ports;
}

/** Like `reservePorts`, but returns consecutive ports. */
export async function reserveRow(length: number): Promise<number[]> {
  mkdirSync(REGISTER, { recursive: true });
  const starts = LAST - FIRST + 2 - length;
  const offset = Math.floor(Math.random() * starts);
  for (let step = 0; step < starts; step += 1) {
    const row = await tryRow(FIRST + ((offset + step) % starts), length);
    if (row !== null) return row;
  }
  throw new Error(`no ${length} free ports in a row between ${FIRST} and ${LAST}`);
}

/**
 * Reserves a port that is part of recorded data, and waits while the tests of another checkout hold it. The port must be
 * below the range of `reservePorts`, so that no other test uses it.
 */
export async function reserveRecordedPort(port: number): Promise<void> {
  if (port >= FIRST) throw new Error(`a recorded port must be below ${FIRST}`);
  mkdirSync(REGISTER, { recursive: true });
  await waitUntil(() => tryRow(port, 1), `port ${port} to be free`);
}

async function tryRow(first: number, length: number): Promise<number[] | null> {
  const claimed: number[] = [];
  for (let port = first; port < first + length; port += 1) {
    if (!claim(port)) break;
    claimed.push(port);
    if (!(await isFree(port))) break;
    if (claimed.length === length) return claimed;
  }
  releasePorts(claimed);
  return null;
}

export function releasePorts(ports: readonly number[]): void {
  for (const port of ports) {
    if (held.delete(port)) rmSync(lockFile(port), { force: true });
  }
}

const lockFile = (port: number): string => join(REGISTER, String(port));

/** Creates the lock file of a port. It contains the process id of its holder. */
function claim(port: number): boolean {
  if (held.has(port)) return false;
  try {
    writeFileSync(lockFile(port), String(process.pid), { flag: 'wx' });
  } catch (error) {
    if (codeOf(error) !== 'EEXIST') throw error;
    if (holderIsAlive(port)) return false;
    rmSync(lockFile(port), { force: true });
    return claim(port);
  }
  held.add(port);
  return true;
}

function holderIsAlive(port: number): boolean {
  try {
    const pid = Number(readFileSync(lockFile(port), 'utf8'));
    // An empty file is just being written.
    return pid === 0 || process.kill(pid, 0);
  } catch (error) {
    return codeOf(error) === 'EPERM';
  }
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = net.createServer();
    server.once('error', () => resolve(false));
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)));
  });
}

function codeOf(error: unknown): unknown {
  return error instanceof Error && 'code' in error ? error.code : undefined;
}
