import { z } from 'zod';
import { REFUSAL_CAUSES } from '../../client/delivery-guests.ts';
import { StepMeter, type Steps } from '../../steps.ts';
import type { Standings } from '../request-log/guest-status.ts';
import { NEVER, type Standing } from '../request-log/refusal.ts';
import type { RequestLog } from '../request-log/request-log.ts';
import { parsed } from './parsed.ts';
import { COUNT, NAME } from './peer-query.ts';

// This survey asks a node when it has last served and refused each registered address.

/** Even with the longest names, an answer is then smaller than the 256 KiB that a learner may send. */
const PAGE_GUESTS = 1500;
/** The cursors from here on are for unregistered addresses. */
const UNREGISTERED_FROM = 2 ** 40;
/** The work of writing one guest, of finding its place in the state, and of skipping it, in leaves. */
const GUEST_LEAVES = 1;
const PLACING_LEAVES = 16;
const SKIPPED_LEAVES = 0.02;

const GUEST = z.tuple([
  NAME, // client
  COUNT.nullable(), // ms since it was served
  z.tuple([z.enum(REFUSAL_CAUSES), COUNT]).nullable(), // a lasting refusal after that, with its age in ms
  z.literal(true).optional(), // its last claim for some path is a failure
]);
export type SurveyedGuest = z.output<typeof GUEST>;

const ANSWER = z.object({ guests: z.array(GUEST).max(PAGE_GUESTS), next: COUNT.nullable() });
export type GuestPage = z.output<typeof ANSWER>;

export function readGuestPage(text: string): GuestPage | null {
  return parsed(ANSWER, text);
}

export function* listGuests(from: number, log: RequestLog, standings: Standings): Steps<GuestPage> {
  const meter = new StepMeter();
  const guests: SurveyedGuest[] = [];
  const add = (client: string, { servedAt, refusal }: Standing, hasFailed: boolean, now: number): void => {
    const refusedAt = refusal?.lastingAt(now) ?? NEVER;
    const isRefused = refusal !== null && refusedAt !== NEVER && refusedAt >= servedAt;
    if (!isRefused && servedAt === NEVER) return;
    const guest: SurveyedGuest = [
      client,
      servedAt === NEVER ? null : now - servedAt,
      isRefused ? [refusal.cause, now - refusedAt] : null,
    ];
    if (hasFailed) guest.push(true);
    guests.push(guest);
  };
  for (const { client, serial, placings } of from < UNREGISTERED_FROM ? log.records() : []) {
    if (serial < from) {
      if (meter.isFullWith(SKIPPED_LEAVES, 0)) yield;
      continue;
    }
    if (guests.length === PAGE_GUESTS) return { guests, next: serial };
    const record = log.find(client);
    const now = log.now();
    if (record?.place.type === 'registered')
      add(client, { servedAt: record.lastServed(now), refusal: record.refusal }, record.hasFailed, now);
    if (meter.isFullWith(record?.placings === placings ? GUEST_LEAVES : PLACING_LEAVES, 0)) yield;
  }
  for (const { client, serial, until, servedAt, refusal } of standings.unregistered()) {
    const cursor = UNREGISTERED_FROM + serial;
    const isWanted = cursor >= from && until > log.now();
    if (isWanted && guests.length === PAGE_GUESTS) return { guests, next: cursor };
    if (isWanted) add(client, { servedAt, refusal }, false, log.now());
    if (meter.isFullWith(isWanted ? GUEST_LEAVES : SKIPPED_LEAVES, 0)) yield;
  }
  return { guests, next: null };
}
