import { z } from 'zod';
import { CLAIM_STEPS, claimedVersion } from '../../../client/claim.ts';
import type { NotEnrolled } from '../../../client/vm/not-enrolled.ts';
import { itemsOf } from '../../../core/compact-set.ts';
import type { ShapeOf } from '../../../core/routing/schemas.ts';
import { StepMeter, type Steps } from '../../../core/steps.ts';
import { parseWithSchema } from '../../peer-queries/parse-json.ts';
import { COUNT, MACHINE, MAX_LATEST, NAME, type RequestQuery } from '../../peer-queries/peer-query.ts';
import { MAX_VM_NAME_BYTES, UUID } from '../../records/gateway-protocol.ts';
import {
  type Claims,
  type ClientRecord,
  MAX_EARLIER_VERSIONS,
  type PathEntry,
  REQUEST_KINDS,
} from '../../request-log/client-record.ts';
import { REQUEST_LIMITS } from '../../request-log/quota.ts';
import { HELD_GUEST } from '../../request-log/reasons.ts';
import { MAX_TEXT_CHARACTERS, shortened } from '../../request-log/recorder.ts';
import type { RequestLog } from '../../request-log/request-log.ts';

// Each node logs only the requests that it has served, so it queries the other members for theirs: a *peer query*. This
// file has the format of the response, one page of records from the request log, and the code that writes and checks it.
// A *record* has the latest request of one address for each path. The query's `kind` selects the records:
// - `clients`: those of the addresses that the query specifies.
// - `unregistered`: those of all addresses without a host, a mapping or rules. A range may serve such an address.
// - `latest`: the newest requests of all addresses. With `ofNobody`, only of those that `awaitsRegistration` selects.
//
// A request has several versions. For example, a guest reads `/self` at the versions 10, 20 and 25, and the response
// changes only at version 15. At version 30 it gets a 401, which shows no data. Then the page has:
//
//     version           30     the version of the node at the last response, whatever its status
//     sent version      25     the guest has been sent every change at this path up to here
//     same since        20     the guest has had its present response since this version
//     earlier versions  [10]   the "same since" of each of the last few responses before that
//
// A guest can also *claim* that it has applied the response of some version, or has failed to. The claims have a second
// set of the last three numbers, for the responses that were applied instead of sent.

/**
 * A page ends before the record that would exceed this size. A single record always fits. The size is half of what a
 * node accepts from an invited learner, so the pages of such learners get through too.
 */
const MAX_ANSWER_BYTES = 128 * 1024;

const TEXT = z.string().max(MAX_TEXT_CHARACTERS);

const VERSIONS = z.array(COUNT).max(MAX_EARLIER_VERSIONS);

/** The `Claims` of an entry, as they are sent. */
const CLAIMS = z.tuple([
  COUNT, // the version that the latest claim specifies
  z.enum(CLAIM_STEPS).nullable(), // the step that failed; null if the latest claim says "applied"
  COUNT, // the age of the latest claim in ms
  COUNT, // the newest version that the guest has applied; 0 for none
  COUNT, // the applied response has been the same since this version
  VERSIONS, // the first versions of the responses that were applied before
]);
export type WireClaims = z.output<typeof CLAIMS>;

const DETAILS = z.tuple([
  z.boolean(), // whether the request has a session token
  NAME.nullable(), // the proxy through which it came: see `TokenAndProxy`
  COUNT, // same since
  VERSIONS, // earlier versions
  CLAIMS.optional(),
]);

/** A `PathEntry`, as it is sent. It is a tuple to keep it short: a rollout reads one for each host, from each node. */
const REQUEST = z.tuple([
  z.string().max(32), // method
  TEXT, // path
  z.enum(REQUEST_KINDS),
  COUNT.max(999), // HTTP status; 0 before the first response
  COUNT, // version
  COUNT, // sent version; 0 if it is not known
  TEXT.nullable(), // the reason for an error status
  COUNT, // age in ms
  COUNT, // how often the address has made this request
  COUNT, // the number of open long polls and streams
  z.boolean(), // whether the address had a host, a mapping or rules at the time
  DETAILS,
]);

export const NOT_ENROLLED = z.object({
  cause: NAME.describe('A code that never changes. Later releases may add codes'),
  host: z.string().max(253).optional(),
  nic: NAME.optional(),
  network: NAME.optional(),
  limit: COUNT.optional(),
  message: TEXT.optional(),
} satisfies ShapeOf<NotEnrolled>);

const RECORD = z.object({
  client: NAME,
  /** Set if the record has the reads that a machine made from an address that it has since lost: see `machineOf`. */
  machine: MACHINE.optional(),
  /** The version at which a host last lost the address. Older requests are those of that host. */
  since: COUNT.optional(),
  requests: z.array(REQUEST).max(REQUEST_LIMITS.maxPaths),
  /**
   * Set if the node has dropped reads of this address, which requested too many paths. Has the version and the age of
   * the newest dropped read. `isOnlyBoot`: all of them were for the paths of cloud-init's data sources.
   */
  forgotten: z.object({ version: COUNT, ageMs: COUNT, isOnlyBoot: z.boolean() }).optional(),
  // The next four fields belong to single requests, and specify them by their index. All are absent for a healthy agent.
  /** For each request whose last claim is a failure: its index, and its `FirstFailure` with ages for times. */
  firstFailures: z
    .array(z.tuple([COUNT, COUNT, COUNT, COUNT]))
    .max(REQUEST_LIMITS.maxPaths)
    .optional(),
  /** The requests that have claims and are open, although no open one has made a claim. */
  openWithoutClaim: z.array(COUNT).max(REQUEST_LIMITS.maxPaths).optional(),
  /** For each request of a VM that was not enrolled: its index, and why. */
  notEnrolled: z
    .array(z.tuple([COUNT, NOT_ENROLLED]))
    .max(REQUEST_LIMITS.maxPaths)
    .optional(),
  /** The requests that were told to wait for the registration of their guest. */
  held: z.array(COUNT).max(REQUEST_LIMITS.maxPaths).optional(),
  /** Only for a NIC: see `NicPlace`. A NIC has a record for each place. */
  place: z
    .object({
      gateway: NAME,
      vm: z.string().max(MAX_VM_NAME_BYTES).optional(),
      uuid: z.string().regex(UUID).optional(),
    })
    .optional(),
});
export type WireRecord = z.output<typeof RECORD>;

/** One page. It may come from an invited learner, which is not trusted, so every page is checked. */
const ANSWER = z.object({
  /** The version of the responding node's state. */
  version: COUNT,
  /** The last event by which the log has lost requests of any address: see `Loss`. */
  loss: z.object({ cause: z.enum(['restart', 'removal', 'limit']), version: COUNT, ageMs: COUNT }).nullable(),
  /**
   * The ranges for whose addresses the log had no quota left, each with the time since that last happened. The group ''
   * stands for addresses outside all ranges, and `ANY_GROUP` for any range.
   */
  overflows: z.array(z.object({ group: NAME, ageMs: COUNT })),
  /**
   * The span of versions in which a host may have lost an address without the node keeping its reads from that address.
   * Null if there is no such span.
   */
  untracked: z.object({ after: COUNT, version: COUNT }).nullable(),
  /** The cursor to pass as `from` in the next query; null if the response is complete. */
  next: COUNT.nullable(),
  records: z.array(RECORD),
});
export type RequestPage = z.output<typeof ANSWER>;

/** Compiled for speed: a rollout parses a record for each host, from each member. Compiling would delay a start. */
let compiledAnswer: typeof ANSWER | undefined;

/** Returns null if the text is no valid page of requests. */
export function readRequestPage(text: string): RequestPage | null {
  compiledAnswer ??= z.compile(ANSWER);
  return parseWithSchema(compiledAnswer, text);
}

/** Returns the text of the page that responds to a query. `version` is that of this node's state. */
export function* writeRequestPage(query: RequestQuery, log: RequestLog, version: number): Steps<string> {
  const page = new Page(log);
  const next = yield* fill(page, query, log);
  const { loss } = log;
  const head: Omit<RequestPage, 'records'> = {
    version,
    loss: loss && { cause: loss.cause, version: loss.version, ageMs: log.now() - loss.time },
    overflows: log.overflows().map(([group, time]) => ({ group, ageMs: log.now() - time })),
    untracked: log.former.untracked,
    next,
  };
  return `${JSON.stringify(head).slice(0, -1)},"records":[${page.texts.join()}]}`;
}

/** The work of writing one record. The unit is the time to read one leaf of the data: see `StepMeter`. */
const RECORD_COST = 4;

/**
 * Adds the records that a query requests. Returns the cursor of the next page, or null if all have fitted. For
 * `clients`, the cursor is an index into the query's clients, followed by its machines. For `unregistered`, it is the
 * serial number of a record.
 */
function* fill(page: Page, query: RequestQuery, log: RequestLog): Steps<number | null> {
  if (query.kind === 'latest') return yield* fillLatest(page, query, log);
  const meter = new StepMeter();
  const { from: cursor } = query;
  if (query.kind === 'clients') {
    for (const [at, client] of query.clients.entries()) {
      const record = at < cursor ? null : log.find(client);
      // A record can be empty. If a guest's proxy is no longer accepted, the record has the refusal, but the requests
      // are logged under the proxy's address.
      const hasAsked = record !== null && (record.size > 0 || record.forgotten !== null);
      if (hasAsked && !page.maybeAdd(record)) return at;
      if (meter.shouldYieldAfter(RECORD_COST)) yield;
    }
    for (const [i, machine] of query.machines?.entries() ?? []) {
      const at = query.clients.length + i;
      // A page may end between the records of one machine. The next page then repeats some, which does no harm.
      for (const record of at < cursor ? [] : log.former.of(machine)) {
        if (!page.maybeAdd(record, { machine })) return at;
        if (meter.shouldYieldAfter(RECORD_COST)) yield;
      }
    }
    return null;
  }
  for (const { client, serial } of log.records()) {
    const record = serial < cursor ? null : log.find(client);
    if (record !== null && record.category.type !== 'registered' && !page.maybeAdd(record)) return serial;
    if (meter.shouldYieldAfter(record === null ? 0.1 : RECORD_COST)) yield;
  }
  return null;
}

/** Whether an address is an unknown client, or is in a range and was last told to wait for its boot files. */
function awaitsRegistration(record: ClientRecord): boolean {
  const { type } = record.category;
  return type === 'nobody' || (type === 'range' && record.entries()[0]?.reason === HELD_GUEST);
}

/** Adds the newest requests of all clients. Returns null unless there are more than were added. */
function* fillLatest(
  page: Page,
  { limit, ofNobody }: Extract<RequestQuery, { kind: 'latest' }>,
  log: RequestLog,
): Steps<number | null> {
  const meter = new StepMeter();
  let found: { readonly record: ClientRecord; readonly entry: PathEntry; readonly time: number }[] = [];
  let cutoffTime = Number.NEGATIVE_INFINITY;
  // One more than the limit shows that there are more.
  const trim = (): void => {
    found = found.sort((a, b) => b.time - a.time).slice(0, limit + 1);
    cutoffTime = found[limit]?.time ?? cutoffTime;
  };
  for (const { client } of log.records()) {
    if (meter.shouldYieldAfter(1)) yield;
    const record = log.find(client);
    if (record === null || (ofNobody && !awaitsRegistration(record))) continue;
    for (const entry of record.entries().slice(0, ofNobody ? 1 : undefined))
      if (entry.time > cutoffTime) found.push({ record, entry, time: entry.time });
    if (found.length > 2 * MAX_LATEST) trim();
  }
  trim();
  // All ages count from one moment. Otherwise two requests could change places from one query to the next.
  const now = log.now();
  const at = found.findIndex(
    ({ record, entry }, i) => i === limit || !page.maybeAdd(record, { entries: [entry], now }),
  );
  return at < 0 ? null : at;
}

/** The records of one response, as JSON. */
class Page {
  readonly texts: string[] = [];
  readonly #log: RequestLog;
  #bytes = 0;

  constructor(log: RequestLog) {
    this.#log = log;
  }

  /** Adds a record, or only some of its entries. Returns false if the page is full. */
  maybeAdd(
    source: ClientRecord,
    {
      entries = source.entries(),
      machine,
      now = this.#log.now(),
    }: { readonly entries?: PathEntry[]; readonly machine?: string; readonly now?: number } = {},
  ): boolean {
    const isAtOnePlace = entries.every(({ place }) => place === entries[0]?.place);
    const groups = isAtOnePlace ? [entries] : [...Map.groupBy(entries, ({ place }) => place).values()];
    const text = groups
      .map((group) => JSON.stringify(this.#recordOf(source, group, { machine, now })))
      .join();
    this.#bytes += Buffer.byteLength(text);
    if (this.#bytes > MAX_ANSWER_BYTES && this.texts.length > 0) return false;
    this.texts.push(text);
    return true;
  }

  /** The entries are from one place. */
  #recordOf(
    source: ClientRecord,
    entries: readonly PathEntry[],
    { machine, now }: { readonly machine: string | undefined; readonly now: number },
  ): WireRecord {
    const record: WireRecord = {
      client: source.client,
      requests: entries.map((one) => requestOf(one, this.#log, { since: source.since, now })),
    };
    if (machine !== undefined) record.machine = machine;
    if (entries[0]?.place) record.place = entries[0].place;
    if (source.since > 0) record.since = source.since;
    addClaimNotes(record, entries, now);
    addRefusals(record, entries);
    if (source.forgotten !== null) {
      const { time, ...forgotten } = source.forgotten;
      record.forgotten = { ...forgotten, ageMs: now - time };
    }
    return record;
  }
}

/**
 * Converts an entry for sending. The entry does not yet have the progress of its open long polls and streams, so this
 * function adds it. An open request that has missed no change (`isCurrent`) is treated as sent up to the node's version.
 * For example, a long poll has been waiting since version 20, and the node is at version 30: its sent version is 30.
 */
function requestOf(
  entry: PathEntry,
  log: RequestLog,
  { since, now }: { readonly since: number; readonly now: number },
): z.output<typeof REQUEST> {
  const { method, path, kind, status, version, reason, time, count, wasRegistered } = entry;
  const open = [...itemsOf(entry.open)];
  let { sentVersion: sent, sameSince, earlierVersions: earlier } = entry;
  // `settledVersion` is the node's version if all its changes have reached the open requests, and otherwise 0. Read it
  // before any `isCurrent`. In the other order, it could include a change that arrived after that check.
  const settledVersion = open.length === 0 ? 0 : log.settledVersion;
  for (const one of open) {
    const upToDateAt = Math.max(one.sentVersion, one.isCurrent ? settledVersion : 0);
    if (upToDateAt <= sent) continue;
    // The response is the one that the entry already has only if the request has gone on from exactly the sent version.
    const isOtherAnswer = sent === 0 || one.sentVersion !== sent;
    if (isOtherAnswer && sent > 0) earlier = [...earlier, sameSince].slice(-MAX_EARLIER_VERSIONS);
    if (isOtherAnswer) sameSince = one.sentVersion || upToDateAt;
    sent = upToDateAt;
  }
  const newest = Math.max(version, sent);
  const details: z.output<typeof DETAILS> = [entry.hasToken, entry.proxy, sameSince, [...earlier]];
  // A claim for a version before `since` was made by an earlier owner of the address.
  if (entry.claims !== null && claimedVersion(entry.claims.latest) >= since)
    details.push(claimsOf(entry.claims, now));
  return [
    method,
    path,
    kind,
    status,
    newest,
    sent,
    reason && shortened(reason),
    now - time,
    count,
    open.length,
    wasRegistered,
    details,
  ];
}

function addRefusals(record: WireRecord, entries: readonly PathEntry[]): void {
  for (const [index, { notEnrolled, reason }] of entries.entries()) {
    if (reason === HELD_GUEST) record.held = [...(record.held ?? []), index];
    if (notEnrolled === null) continue;
    const message = notEnrolled.message && shortened(notEnrolled.message);
    record.notEnrolled = [...(record.notEnrolled ?? []), [index, { ...notEnrolled, message }]];
  }
}

function addClaimNotes(record: WireRecord, entries: readonly PathEntry[], now: number): void {
  for (const [index, { claims, open }] of entries.entries()) {
    if (claims === null) continue;
    const first = claims.firstFailure;
    // Failures before `since` are those of an earlier owner of the address.
    if (first !== null && first.version >= (record.since ?? 0))
      record.firstFailures = [
        ...(record.firstFailures ?? []),
        [index, first.version, now - first.time, now - first.appliedAt],
      ];
    if (open !== null && ![...itemsOf(open)].some(({ claim }) => claim))
      record.openWithoutClaim = [...(record.openWithoutClaim ?? []), index];
  }
}

function claimsOf(
  { latest, time, sentVersion, sameSince, earlierVersions }: Claims,
  now: number,
): WireClaims {
  const step = 'step' in latest ? latest.step : null;
  return [claimedVersion(latest), step, now - time, sentVersion, sameSince, [...earlierVersions]];
}
