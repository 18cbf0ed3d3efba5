import { hash, randomUUID } from 'node:crypto';
import { LEASE_QUEUE_LEVEL, type LeaseCommand } from '@metad/kv-store/internal';
import type { AcquiredBody } from '../../client/managed-leases.ts';
import type { Identity } from '../../core/credentials/credential.ts';
import type { Problem } from '../../core/http/problem.ts';
import { documentAnswer, type ManageParts } from '../../core/manage/base/common.ts';
import { leaseHeld, leaseLost } from '../../core/manage/write/conflicts.ts';
import { propose } from '../../core/manage/write/write.ts';
import { documentOf } from '../../core/render/document.ts';
import type { PortContext, Result } from '../../core/routing/context.ts';
import { describeLease } from './lease-lists.ts';
import type { LeaseWaits, Waiter } from './lease-waits.ts';
import type { Renew } from './renewals.ts';

export interface AcquisitionParts extends ManageParts {
  readonly leaseWaits: LeaseWaits;
  readonly renew: Renew;
}

export interface Acquisition {
  readonly name: string;
  readonly ttlMs: number;
  /** Empty if the author is the holder. */
  readonly holder: string;
  readonly author: string;
  readonly waitMs: number;
  /** The idempotency key. */
  readonly key: string | undefined;
  readonly stays: boolean;
}

/** A retry through any node is the same waiter. One credential cannot act as the waiter of another. */
export function waiterIdOf(identity: Identity, key: string): string {
  return hash('sha256', JSON.stringify([identity.name, key]), 'base64url').slice(0, 22);
}

/** Acquires a lease for a request, and waits for it if the request allows that. */
export async function acquire(c: PortContext, asked: Acquisition, parts: AcquisitionParts): Promise<Result> {
  const { feed, leaseWaits } = parts;
  const { name, ttlMs, holder, author, key, stays } = asked;
  const id = key === undefined ? randomUUID() : waiterIdOf(c.get('identity'), key);
  const client = JSON.stringify(stays ? [name, id] : [name, ttlMs, holder, author]);
  const waiter: Waiter = { name, id, client, stays, place: 0 };
  const result = await obtain(c, asked, waiter, parts);
  if (!('reason' in result)) return result;
  const left = asked.waitMs > 0 || stays ? leaseWaits.leave(waiter, result) : null;
  if (!isTaken(result)) return result;
  await left;
  const sender = holder || author;
  const isOwn = feed.isLive && feed.read((view) => view.leases().find(name))?.holder === sender;
  return isOwn ? leaseHeld(name, sender) : result;
}

async function obtain(
  c: PortContext,
  { name, ttlMs, holder, waitMs, stays }: Acquisition,
  waiter: Waiter,
  parts: AcquisitionParts,
): Promise<Result> {
  const { clock, feed, freshness, leaseWaits } = parts;
  const arrivedAt = clock.now();
  const mayWait = waitMs > 0 || stays;
  const commandFor = (via: string): LeaseCommand =>
    mayWait && feed.read((view) => view.featureLevel()) >= LEASE_QUEUE_LEVEL
      ? { type: 'awaitLease', name, ttlMs, holder, waiter: waiter.id, via, place: waiter.place }
      : { type: 'acquireLease', name, ttlMs, holder };
  let command = mayWait && leaseWaits.arrive(waiter) ? null : commandFor(leaseWaits.via);
  for (;;) {
    const waitedMs = Math.floor(clock.now() - arrivedAt);
    // A client that is still in the queue needs no log entry, but it must not stay with a node that is cut off.
    const result =
      command === null
        ? ((await freshness.passBarrier()) ?? leaseHeld(name))
        : await propose(c, { operations: [command] }, parts);
    if (!('reason' in result)) return await confirm(c, result, { waiter, waitedMs }, parts);
    const leftMs = arrivedAt + waitMs - clock.now();
    if (!isTaken(result) || leftMs <= 0) return result;
    const outcome = await leaseWaits.hold(waiter, leftMs, c.get('http'));
    if (outcome !== 'woken') return outcome === 'expired' ? result : outcome;
    const hasPlace = leaseWaits.hasPlace(waiter);
    // Such a client may have withdrawn, and a proxy may have kept its request open. Otherwise it sends another one.
    if (!hasPlace && stays && waiter.place > 0) return result;
    command = commandFor(hasPlace ? '' : leaseWaits.via);
  }
}

async function confirm(
  c: PortContext,
  result: Exclude<Result, Problem>,
  { waiter: { name, id: waiter }, waitedMs }: { readonly waiter: Waiter; readonly waitedMs: number },
  { feed, renew }: AcquisitionParts,
): Promise<Result> {
  const created = { name, token: 'version' in result ? (result.version ?? 0) : 0 };
  const held = feed.read((view) => view.leases().givenTo(name, waiter) ?? view.leases().held(created));
  if (held === undefined) return leaseLost(name);
  // An earlier attempt of this request has acquired the lease, so a part of the duration is over.
  const lease = 'Idempotency-Replayed' in result.headers ? await renew({ name, token: held.token }) : held;
  if ('reason' in lease) return lease;
  const body: AcquiredBody = { ...describeLease(lease), validFor: (waitedMs + lease.ttlMs) / 1000 };
  return documentAnswer(documentOf(body), c.get('form'), { version: feed.version });
}

function isTaken(problem: Problem): boolean {
  return problem.details?.remedy === 'waitForLease';
}
