import { readFileSync } from 'node:fs';
import type { Settings } from './settings.ts';

/** Assumed where the operating system does not report its limit of open files. */
const USUAL_OPEN_FILES = 10_240;
/**
 * File descriptors reserved for the node itself: databases, threads, snapshots, links to other nodes. The process exits
 * if it can't open such a file.
 */
const RESERVED_FILES = 160;
/**
 * Minimum number of client connections for all ports together, even if the limit of open files is too low for the node
 * itself.
 */
const MIN_CONNECTIONS = 32;
/** Maximum for the manage port, and for the cluster port. Both have few clients. */
const MAX_ADMIN_CONNECTIONS = 2048;
/** Connections of the metadata port for ordinary reads, besides those for long polls and streams. */
const MAX_READING_CLIENTS = 10_000;
/**
 * The share of the metadata port's connections that long polls and streams may use. The rest is reserved for ordinary
 * reads.
 */
const MAX_WAITING_PART = 7 / 8;

/** Maximum number of connections of each port. */
export interface ConnectionLimits {
  readonly metadata: number;
  readonly manage: number;
  readonly cluster: number;
}

/** Maximum number of open files of this process, connections included. Node.js raises the soft limit to the hard one. */
export function readOpenFilesLimit(): number {
  if (process.platform !== 'linux') return USUAL_OPEN_FILES;
  const found = /^Max open files +(\d+)/m.exec(readFileSync('/proc/self/limits', 'utf8'));
  return found === null ? USUAL_OPEN_FILES : Number(found[1]);
}

/** Divides the available files between the ports, so that many connections to one port do not block the others. */
export function connectionLimits(openFiles: number, maxWaiters: number): ConnectionLimits {
  const available = Math.max(openFiles - RESERVED_FILES, MIN_CONNECTIONS);
  const perAdminPort = Math.min(Math.floor(available / 4), MAX_ADMIN_CONNECTIONS);
  const metadata = Math.min(available - 2 * perAdminPort, maxWaiters + MAX_READING_CLIENTS);
  return { metadata, manage: perAdminPort, cluster: perAdminPort };
}

/**
 * Returns how many long polls and streams may have a connection of their own: `max_waiters`, or fewer if there are not
 * enough connections.
 */
export function waitersWithin(
  { metadata }: ConnectionLimits,
  { max_waiters: wanted }: Pick<Settings, 'max_waiters'>,
): number {
  return Math.min(wanted, Math.floor(metadata * MAX_WAITING_PART));
}
