import { readdirSync, readFileSync } from 'node:fs';
import { constants } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { unlessFailed } from '@metad/cluster-api/internal';

// This file reads /proc itself. Libraries such as `pidtree` and `tree-kill` start `ps`, which would be one more descendant,
// is missing from minimal containers, and is too slow for the repeated listings before a lease expires.

/** How long to repeat SIGKILL. A process of another user, or one that waits for a disk, survives it. */
const KILL_WAIT_MS = 1000;
const KILL_PAUSE_MS = 5;

/** Returns the running descendants of a process, parents first. The list is complete if that process adopts orphans. */
export function descendantsOf(parent: number): number[] {
  const threads = unlessFailed(() => readdirSync(`/proc/${parent}/task`)) ?? [];
  return threads
    .flatMap((thread) => procFile(parent, `task/${thread}/children`).match(/\d+/g) ?? [])
    .map(Number)
    .filter(isRunning)
    .flatMap((child) => [child, ...descendantsOf(child)]);
}

/** Kills the descendants of this process, and returns those that survive. */
export async function killDescendants(): Promise<number[]> {
  const givenUpAt = performance.now() + KILL_WAIT_MS;
  for (let found = 1; ; await sleep(KILL_PAUSE_MS)) {
    const left = descendantsOf(process.pid);
    // One listing can miss a process that is being adopted, so two in a row must be empty.
    if (left.length + found === 0 || performance.now() > givenUpAt) return left;
    for (const pid of left) sendSignal(pid, 'SIGKILL');
    found = left.length;
  }
}

/** Does nothing if the process has exited, or belongs to another user. */
export function sendSignal(pid: number, signal: NodeJS.Signals): void {
  unlessFailed(() => process.kill(pid, signal));
}

export function isInOwnGroup(pid: number): boolean {
  return statusField(pid, 'NSpgid') === statusField(process.pid, 'NSpgid');
}

export function ignoresSignal(pid: number, signal: NodeJS.Signals): boolean {
  return signalsInMask(statusField(pid, 'SigIgn')).includes(constants.signals[signal]);
}

/** Returns the numbers of the standard signals in a hexadecimal mask of /proc/PID/status. */
export function signalsInMask(mask: string): number[] {
  const bits = Number.parseInt(mask.slice(-8), 16);
  return Array.from({ length: 31 }, (_, bit) => bit + 1).filter((number) => (bits >> (number - 1)) & 1);
}

/** A process whose main thread has exited is shown as a zombie, although its other threads still run. */
function isRunning(pid: number): boolean {
  return !['', 'Z'].includes(statusField(pid, 'State')) || Number(statusField(pid, 'Threads')) > 1;
}

function statusField(pid: number, name: string): string {
  return new RegExp(`^${name}:\\s*(\\S+)`, 'm').exec(procFile(pid, 'status'))?.[1] ?? '';
}

function procFile(pid: number, name: string): string {
  return unlessFailed(() => readFileSync(`/proc/${pid}/${name}`, 'latin1')) ?? '';
}
