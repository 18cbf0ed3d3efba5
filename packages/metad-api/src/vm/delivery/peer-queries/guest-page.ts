import { z } from 'zod';
import { REFUSAL_CAUSES, type RefusalCause } from '../../../client/vm/delivery-guests.ts';
import { StepMeter, type Steps } from '../../../core/steps.ts';
import { parseWithSchema } from '../../peer-queries/parse-json.ts';
import { COUNT, NAME } from '../../peer-queries/peer-query.ts';
import type { GuestStatusTracker } from '../../request-log/guest-status.ts';
import { type GuestStatus, NEVER, RECENT_MS, type Refusal } from '../../request-log/refusal.ts';
import type { RequestLog } from '../../request-log/request-log.ts';

// The response to another member's query of the kind `guests`: when this node last served and refused each registered
// address, which is one with a host, a mapping or rules. A guest of a range is listed only while it fails to apply.

/**
 * The maximum number of guests in a page. Even with the longest names, a page is smaller than the 256 KiB that a node
 * accepts from an invited learner.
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

/** For the cause `noBootFiles`, a row says `noAccess`, and the field `boots` of the page has the real cause. */
const GUEST = z.tuple([
  NAME, // client
  COUNT.nullable(), // ms since it was served
  z.tuple([z.enum(REFUSAL_CAUSES).exclude(['noBootFiles']), COUNT]).nullable(), // a refusal since then, and its age in ms
  z.literal(true).optional(), // the guest says that it has failed to apply the response for some path
]);

/** A guest that has requested boot files that it does not have. */
const BOOT = z.tuple([
  COUNT, // the index of its row
  COUNT.nullable(), // the age of its `probe` in ms; null if the missing files are the real cause of the row's refusal
]);

/** A guest that has requested a value that its rules forbid. */
const FORBIDDEN = z.tuple([
  COUNT, // the index of its row
  COUNT, // the age of its `probe` in ms
]);

const ANSWER = z.object({
  guests: z.array(GUEST).max(PAGE_GUESTS),
  boots: z.array(BOOT).max(PAGE_GUESTS).optional(),
  forbidden: z.array(FORBIDDEN).max(PAGE_GUESTS).optional(),
  next: COUNT.nullable(),
});
type WirePage = z.output<typeof ANSWER>;

/** What one member knows of one address. Ages are in ms, and null means never. */
export interface GuestRow {
  readonly client: string;
  readonly servedAge: number | null;
  readonly refusal: { readonly cause: RefusalCause; readonly age: number } | null;
  /** See `ClientRecord.probe`. */
  readonly probe: GuestRow['refusal'];
  readonly hasFailed: boolean;
}

/** Returns null if the text is no valid page of guests. */
export function readGuestPage(text: string): { guests: GuestRow[]; next: number | null } | null {
  const page = parseWithSchema(ANSWER, text);
  if (page === null) return null;
  const [boots, forbidden] = [new Map(page.boots), new Map(page.forbidden)];
  const guests = page.guests.map(([client, servedAge, refusal, hasFailed = false], at): GuestRow => {
    const boot = boots.get(at);
    const probeAge = boot ?? forbidden.get(at);
    return {
      client,
      servedAge,
      refusal: refusal && { cause: boot === null ? 'noBootFiles' : refusal[0], age: refusal[1] },
      probe:
        probeAge === undefined ? null : { cause: boot == null ? 'noAccess' : 'noBootFiles', age: probeAge },
      hasFailed,
    };
  });
  return { guests, next: page.next };
}

interface RowStatus extends GuestStatus {
  readonly probe: Refusal | null;
  readonly hasFailed: boolean;
  /** See `KnownGateways.refusedAt`. */
  readonly gatewayRefusedAt?: number;
}

/** The rows of one response. */
class Page {
  readonly #guests: WirePage['guests'] = [];
  readonly #boots: z.output<typeof BOOT>[] = [];
  readonly #forbidden: z.output<typeof FORBIDDEN>[] = [];

  get isFull(): boolean {
    return this.#guests.length === PAGE_GUESTS;
  }

  /** Adds a row, unless the node has neither served nor refused the address. */
  add(client: string, status: RowStatus, now: number): void {
    const { servedAt, refusal, gatewayRefusedAt = NEVER } = status;
    const [lastCause, refusedAt] =
      gatewayRefusedAt === NEVER
        ? [refusal?.cause ?? null, refusal?.lastingAt(now) ?? NEVER]
        : (['gateway', gatewayRefusedAt] as const);
    const cause = refusedAt !== NEVER && refusedAt >= servedAt ? lastCause : null;
    const probedAt = status.probe?.lastingAt(now) ?? NEVER;
    if (cause === null && servedAt === NEVER && probedAt === NEVER) return;
    if (cause === 'noBootFiles') this.#boots.push([this.#guests.length, null]);
    else if (probedAt !== NEVER) {
      const list = status.probe?.cause === 'noBootFiles' ? this.#boots : this.#forbidden;
      list.push([this.#guests.length, now - probedAt]);
    }
    const row: z.output<typeof GUEST> = [
      client,
      servedAt === NEVER ? null : now - servedAt,
      cause && [cause === 'noBootFiles' ? 'noAccess' : cause, now - refusedAt],
    ];
    if (status.hasFailed) row.push(true);
    this.#guests.push(row);
  }

  end(next: number | null): WirePage {
    return {
      guests: this.#guests,
      ...(this.#boots.length > 0 && { boots: this.#boots }),
      ...(this.#forbidden.length > 0 && { forbidden: this.#forbidden }),
      next,
    };
  }
}

/** Returns the page of this node's guests that begins at the cursor `from`. */
export function* listGuests(from: number, log: RequestLog, statuses: GuestStatusTracker): Steps<WirePage> {
  const [meter, page] = [new StepMeter(), new Page()];
  for (const { client, serial, revision } of from < UNREGISTERED_FROM ? log.records() : []) {
    if (serial < from) {
      if (meter.shouldYieldAfter(SKIPPED_COST)) yield;
      continue;
    }
    if (page.isFull) return page.end(serial);
    const record = log.find(client);
    const now = log.now();
    if (record?.category.type === 'registered') {
      const { refusal, probe, hasFailed } = record;
      const gatewayRefusedAt = statuses.gateways.refusedAt(record, now);
      page.add(
        client,
        { servedAt: record.lastServed(now), refusal, probe, hasFailed, gatewayRefusedAt },
        now,
      );
    } else if (record?.category.type === 'range' && record.hasFailed) {
      // The guests of a range come and go, so one that has stopped sending requests is left out.
      const isAsking = !record.isSilentSince(now - RECENT_MS);
      if (isAsking) page.add(client, { servedAt: now, refusal: null, probe: null, hasFailed: true }, now);
    }
    if (meter.shouldYieldAfter(record?.revision === revision ? GUEST_COST : CLASSIFYING_COST)) yield;
  }
  for (const { client, serial, until, servedAt, refusal } of statuses.unregistered()) {
    const [cursor, now] = [UNREGISTERED_FROM + serial, log.now()];
    // Such an address is included only while it is refused. It can't be served any more.
    const isWanted = cursor >= from && until > now && (refusal?.lastingAt(now) ?? NEVER) !== NEVER;
    if (isWanted && page.isFull) return page.end(cursor);
    if (isWanted) page.add(client, { servedAt, refusal, probe: null, hasFailed: false }, now);
    if (meter.shouldYieldAfter(isWanted ? GUEST_COST : SKIPPED_COST)) yield;
  }
  return page.end(null);
}
