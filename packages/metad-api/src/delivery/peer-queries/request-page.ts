import { z } from 'zod';
import { CLAIM_STEPS, claimedVersion } from '../../client/claim.ts';
import { itemsOf } from '../../compact-set.ts';
import { StepMeter, type Steps } from '../../steps.ts';
import {
  type Claims,
  type ClientRecord,
  MAX_EARLIER_VERSIONS,
  type PathEntry,
  REQUEST_KINDS,
} from '../request-log/client-record.ts';
import { REQUEST_LIMITS } from '../request-log/quota.ts';
import { MAX_TEXT_CHARACTERS } from '../request-log/recorder.ts';
import type { RequestLog } from '../request-log/request-log.ts';
import { parseJson } from './parse-json.ts';
import { COUNT, MACHINE, MAX_LATEST, NAME, type RequestQuery } from './peer-query.ts';

// The answer to a peer query about requests (the kinds `clients`, `unregistered` and `latest`): one page of records
// from the request log. This file has its format, and the code that writes and checks it.

/**
 * A page ends before the record that would exceed this size. Any one record is smaller, and a learner may send twice as
 * much.
 */
const MAX_ANSWER_BYTES = 128 * 1024;

const TEXT = z.string().max(MAX_TEXT_CHARACTERS);

const VERSIONS = z.array(COUNT).max(MAX_EARLIER_VERSIONS);

/** The `Claims` of an entry, as they are sent. */
const CLAIMS = z.tuple([
  COUNT, // version of the latest one
  z.enum(CLAIM_STEPS).nullable(), // its step, if it is a failure
  COUNT, // its age in ms
  COUNT, // applied version
  COUNT, // same since
  VERSIONS,
]);
export type WireClaims = z.output<typeof CLAIMS>;

/** The part of a request that is sent only if the query is `detailed`. */
const DETAILS = z.tuple([
  z.boolean(), // has a token
  NAME.nullable(), // proxy
  COUNT, // same since
  VERSIONS,
  CLAIMS.optional(),
]);

/** A `PathEntry`, as it is sent. It is a tuple to keep it short: a rollout reads one for each host, from each node. */
const REQUEST = z.tuple([
  z.string().max(32), // method
  TEXT, // path
  z.enum(REQUEST_KINDS),
  COUNT.max(999), // status
  COUNT, // version
  COUNT, // sent version
  TEXT.nullable(), // reason
  COUNT, // age in ms
  COUNT, // count
  COUNT, // open requests
  z.boolean(), // was registered
  DETAILS.optional(),
]);

const RECORD = z.object({
  client: NAME,
  /** Only for a `FormerRecord`. */
  machine: MACHINE.optional(),
  since: COUNT.optional(),
  requests: z.array(REQUEST).max(REQUEST_LIMITS.maxPaths),
  forgotten: z.object({ version: COUNT, ageMs: COUNT, isOnlyBoot: z.boolean() }).optional(),
});
export type WireRecord = z.output<typeof RECORD>;

/** An invited learner is not trusted, so every answer is checked. */
const ANSWER = z.object({
  version: COUNT,
  loss: z.object({ cause: z.enum(['restart', 'removal', 'limit']), version: COUNT, ageMs: COUNT }).nullable(),
  overflows: z.array(z.object({ group: NAME, ageMs: COUNT })),
  /** Absent from a node that keeps no former records. */
  untracked: z.object({ after: COUNT, version: COUNT }).nullable().optional(),
  /** The `from` of the next query; null if the answer is complete. */
  next: COUNT.nullable(),
  records: z.array(RECORD),
});
export type RequestPage = z.output<typeof ANSWER>;

/** Compiled, because a rollout checks an item for each host and member. */
const COMPILED_ANSWER = z.compile(ANSWER);

/** Returns null if the text is no valid page of requests. */
export function readRequestPage(text: string): RequestPage | null {
  return parseJson(COMPILED_ANSWER, text);
}

/** Returns the text of the page that answers a query. `version` is that of this node's state. */
export function* writeRequestPage(query: RequestQuery, log: RequestLog, version: number): Steps<string> {
  const page = new Page(log, query.detailed === true);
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

/** The work of writing one record, in leaves. */
const RECORD_LEAVES = 4;

/** Adds the records that a query asks for. Returns the cursor of the next page, or null if all have fitted. */
function* fill(page: Page, query: RequestQuery, log: RequestLog): Steps<number | null> {
  if (query.kind === 'latest') return yield* fillLatest(page, query, log);
  const meter = new StepMeter();
  const { from } = query;
  if (query.kind === 'clients') {
    for (const [at, client] of query.clients.entries()) {
      const record = at < from ? null : log.find(client);
      // A client whose proxy is refused has a record without requests.
      const hasAsked = record !== null && (record.size > 0 || record.forgotten !== null);
      if (hasAsked && !page.maybeAdd(record)) return at;
      if (meter.shouldYieldAfter(RECORD_LEAVES)) yield;
    }
    for (const [i, machine] of query.machines?.entries() ?? []) {
      const at = query.clients.length + i;
      // A page may end between the records of one machine. The next page then repeats some, which does no harm.
      for (const record of at < from ? [] : log.former.of(machine)) {
        if (!page.maybeAdd(record, { machine })) return at;
        if (meter.shouldYieldAfter(RECORD_LEAVES)) yield;
      }
    }
    return null;
  }
  for (const { client, serial } of log.records()) {
    const record = serial < from ? null : log.find(client);
    if (record !== null && record.category.type !== 'registered' && !page.maybeAdd(record)) return serial;
    if (meter.shouldYieldAfter(record === null ? 0.1 : RECORD_LEAVES)) yield;
  }
  return null;
}

/** Adds the newest requests of all clients. Returns null unless there are more than were added. */
function* fillLatest(
  page: Page,
  { limit, ofNobody }: Extract<RequestQuery, { kind: 'latest' }>,
  log: RequestLog,
): Steps<number | null> {
  const meter = new StepMeter();
  let found: { readonly record: ClientRecord; readonly entry: PathEntry; readonly time: number }[] = [];
  let oldest = Number.NEGATIVE_INFINITY;
  // One more than the limit shows that there are more.
  const trim = (): void => {
    found = found.sort((a, b) => b.time - a.time).slice(0, limit + 1);
    oldest = found[limit]?.time ?? oldest;
  };
  for (const { client } of log.records()) {
    if (meter.shouldYieldAfter(1)) yield;
    const record = log.find(client);
    if (record === null || (ofNobody && record.category.type !== 'nobody')) continue;
    for (const entry of record.entries().slice(0, ofNobody ? 1 : undefined))
      if (entry.time > oldest) found.push({ record, entry, time: entry.time });
    if (found.length > 2 * MAX_LATEST) trim();
  }
  trim();
  const at = found.findIndex(
    ({ record, entry }, i) => i === limit || !page.maybeAdd(record, { entries: [entry] }),
  );
  return at < 0 ? null : at;
}

/** The records of one answer, as JSON. */
class Page {
  readonly texts: string[] = [];
  readonly #log: RequestLog;
  readonly #isDetailed: boolean;
  #bytes = 0;

  constructor(log: RequestLog, isDetailed: boolean) {
    this.#log = log;
    this.#isDetailed = isDetailed;
  }

  /** Adds a record, or only some of its entries. Returns false if the page is full. */
  maybeAdd(
    from: ClientRecord,
    { entries = from.entries(), machine }: { readonly entries?: PathEntry[]; readonly machine?: string } = {},
  ): boolean {
    const now = this.#log.now();
    const record: WireRecord = {
      client: from.client,
      requests: entries.map((one) =>
        requestOf(one, this.#log, { since: from.since, isDetailed: this.#isDetailed }),
      ),
    };
    if (machine !== undefined) record.machine = machine;
    if (from.since > 0) record.since = from.since;
    if (from.forgotten !== null) {
      const { time, ...forgotten } = from.forgotten;
      record.forgotten = { ...forgotten, ageMs: now - time };
    }
    const text = JSON.stringify(record);
    this.#bytes += Buffer.byteLength(text);
    if (this.#bytes > MAX_ANSWER_BYTES && this.texts.length > 0) return false;
    this.texts.push(text);
    return true;
  }
}

/** Converts an entry for sending, including all that its open requests have been sent so far. */
function requestOf(
  entry: PathEntry,
  log: RequestLog,
  { since, isDetailed }: { readonly since: number; readonly isDetailed: boolean },
): z.output<typeof REQUEST> {
  const { method, path, kind, status, version, reason, time, count, wasRegistered } = entry;
  const open = [...itemsOf(entry.open)];
  let { sentVersion: sent, sameSince, earlierVersions: earlier } = entry;
  // Read this version before `isCurrent`: a request that is current afterwards is current at this version too.
  const settled = open.length === 0 ? 0 : log.settledVersion;
  for (const one of open) {
    const current = Math.max(one.sentVersion, one.isCurrent ? settled : 0);
    if (current <= sent) continue;
    const isNew = sent === 0 || one.sentVersion !== sent;
    if (isNew && sent > 0) earlier = [...earlier, sameSince].slice(-MAX_EARLIER_VERSIONS);
    if (isNew) sameSince = one.sentVersion || current;
    sent = current;
  }
  const newest = Math.max(version, sent);
  const request: z.output<typeof REQUEST> = [
    method,
    path,
    kind,
    status,
    newest,
    sent,
    reason,
    log.now() - time,
    count,
    open.length,
    wasRegistered,
  ];
  if (!isDetailed) return request;
  const details: z.output<typeof DETAILS> = [entry.hasToken, entry.proxy, sameSince, [...earlier]];
  // Older claims are those of an earlier owner of the address.
  if (entry.claims !== null && claimedVersion(entry.claims.latest) >= since)
    details.push(claimsOf(entry.claims, log));
  request.push(details);
  return request;
}

function claimsOf(
  { latest, time, sentVersion, sameSince, earlierVersions }: Claims,
  log: RequestLog,
): WireClaims {
  const step = 'step' in latest ? latest.step : null;
  return [claimedVersion(latest), step, log.now() - time, sentVersion, sameSince, [...earlierVersions]];
}
