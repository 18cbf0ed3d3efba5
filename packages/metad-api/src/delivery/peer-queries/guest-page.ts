import { z } from 'zod';
import { REFUSAL_CAUSES } from '../../client/delivery-guests.ts';
import { StepMeter, type Steps } from '../../steps.ts';
import type { GuestStatusTracker } from '../request-log/guest-status.ts';
import { type GuestStatus, NEVER } from '../request-log/refusal.ts';
import type { RequestLog } from '../request-log/request-log.ts';
import { parseWithSchema } from './parse-json.ts';
import { COUNT, NAME } from './peer-query.ts';

// The answer to another member's query of the kind `guests`: when this node last served and refused each registered
// address, which is one with a host, a mapping or rules.

/**
 * The maximum number of guests in a page. Even with the longest names, a page is smaller than the 256 KiB that a node
 * accepts from an invited learner (an untrusted read replica).
 */
const PAGE_GUESTS = 1500;
/**
 * A cursor is the serial number of a record in the request log. After those records come the addresses that have lately
 * lost their mapping and rules. Their cursors are this number plus a serial number of their own.
 */
const UNREGISTERED_FROM = 2 ** 40;
/** The work of writing one guest, of classifying it again from the state, and of skipping it, in the unit of `StepMeter`. */
const GUEST_COST = 1;
const CLASSIFYING_COST = 16;
const SKIPPED_COST = 0.02;

const GUEST = z.tuple([
  NAME, // client
  COUNT.nullable(), // ms since it was served
  z.tuple([z.enum(REFUSAL_CAUSES), COUNT]).nullable(), // a refusal since then: its cause, and its age in ms
  z.literal(true).optional(), // the guest says that it has failed to apply the answer for some path
]);
export type GuestRow = z.output<typeof GUEST>;

const ANSWER = z.object({ guests: z.array(GUEST).max(PAGE_GUESTS), next: COUNT.nullable() });
export type GuestPage = z.output<typeof ANSWER>;

/** Returns null if the text is no valid page of guests. */
export function readGuestPage(text: string): GuestPage | null {
  return parseWithSchema(ANSWER, text);
}

/** Returns the page of this node's guests that begins at the cursor `from`. */
export function* listGuests(from: number, log: RequestLog, statuses: GuestStatusTracker): Steps<GuestPage> {
  const meter = new StepMeter();
  const guests: GuestRow[] = [];
  const add = (client: string, { servedAt, refusal }: GuestStatus, hasFailed: boolean, now: number): void => {
    const refusedAt = refusal?.lastingAt(now) ?? NEVER;
    const isRefused = refusal !== null && refusedAt !== NEVER && refusedAt >= servedAt;
    if (!isRefused && servedAt === NEVER) return;
    const guest: GuestRow = [
      client,
      servedAt === NEVER ? null : now - servedAt,
      isRefused ? [refusal.cause, now - refusedAt] : null,
    ];
    if (hasFailed) guest.push(true);
    guests.push(guest);
  };
  for (const { client, serial, revision } of from < UNREGISTERED_FROM ? log.records() : []) {
    if (serial < from) {
      if (meter.shouldYieldAfter(SKIPPED_COST)) yield;
      continue;
    }
    if (guests.length === PAGE_GUESTS) return { guests, next: serial };
    const record = log.find(client);
    const now = log.now();
    if (record?.category.type === 'registered')
      add(client, { servedAt: record.lastServed(now), refusal: record.refusal }, record.hasFailed, now);
    if (meter.shouldYieldAfter(record?.revision === revision ? GUEST_COST : CLASSIFYING_COST)) yield;
  }
  for (const { client, serial, until, servedAt, refusal } of statuses.unregistered()) {
    const cursor = UNREGISTERED_FROM + serial;
    const isWanted = cursor >= from && until > log.now();
    if (isWanted && guests.length === PAGE_GUESTS) return { guests, next: cursor };
    if (isWanted) add(client, { servedAt, refusal }, false, log.now());
    if (meter.shouldYieldAfter(isWanted ? GUEST_COST : SKIPPED_COST)) yield;
  }
  return { guests, next: null };
}
