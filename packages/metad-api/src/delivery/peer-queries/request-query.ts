import { z } from 'zod';
import { CLAIM_STEPS, claimedVersion } from '../../client/claim.ts';
import { itemsOf } from '../../few.ts';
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
import { parsed } from './parsed.ts';

// A survey asks a node about its request log. Questions and answers are JSON. Times are ages, so clocks need not agree.

export const MAX_SURVEYED_CLIENTS = 1000;
export const MAX_LATEST = 500;
/** An answer ends before the record that exceeds this. Any one record is smaller, and a learner may send twice as much. */
const MAX_ANSWER_BYTES = 128 * 1024;

const COUNT = z.int().min(0);
const NAME = z.string().max(128);
const MACHINE = z.string().max(512);
const TEXT = z.string().max(MAX_TEXT_CHARACTERS);

/** Release 0.4.0 neither asks for the `DETAILS` of requests, nor can it read them. */
const ASKING = z.object({ detailed: z.boolean().optional() });

const QUESTION = z.discriminatedUnion('type', [
  /** The records of these clients, from the index `from` on. */
  ASKING.extend({
    type: z.literal('clients'),
    clients: z.array(NAME).max(MAX_SURVEYED_CLIENTS),
    from: COUNT,
    /** Then the `FormerRecord`s of these machines. In this order, a record that loses its address meanwhile is not missed. */
    machines: z.array(MACHINE).max(MAX_SURVEYED_CLIENTS).optional(),
  }),
  /** The records of addresses without a host, a mapping or rules, from the serial `from` on. */
  ASKING.extend({ type: z.literal('unregistered'), from: COUNT }),
  /** The newest requests. With `ofNobody`, the last one of each address that is not in a range either. */
  ASKING.extend({ type: z.literal('latest'), limit: COUNT.max(MAX_LATEST), ofNobody: z.boolean() }),
]);
export type Question = z.output<typeof QUESTION>;

const VERSIONS = z.array(COUNT).max(MAX_EARLIER_VERSIONS);

/** `Claims`. */
const CLAIMS = z.tuple([
  COUNT, // version of the latest one
  z.enum(CLAIM_STEPS).nullable(), // its step, if it is a failure
  COUNT, // its age in ms
  COUNT, // applied version
  COUNT, // same since
  VERSIONS,
]);
export type SurveyedClaims = z.output<typeof CLAIMS>;

const DETAILS = z.tuple([
  z.boolean(), // has a token
  NAME.nullable(), // proxy
  COUNT, // same since
  VERSIONS,
  CLAIMS.optional(),
]);

/** A `PathEntry`. It is a tuple because a rollout reads one for each host, from each node. */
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
export type SurveyedRecord = z.output<typeof RECORD>;

/** An invited learner is not trusted, so every answer is checked. */
const ANSWER = z.object({
  version: COUNT,
  loss: z.object({ cause: z.enum(['restart', 'removal', 'limit']), version: COUNT, ageMs: COUNT }).nullable(),
  overflows: z.array(z.object({ group: NAME, ageMs: COUNT })),
  /** Absent from a node that keeps no former records. */
  untracked: z.object({ after: COUNT, version: COUNT }).nullable().optional(),
  /** The `from` of the next question; null if the answer is complete. */
  next: COUNT.nullable(),
  records: z.array(RECORD),
});
export type SurveyAnswer = z.output<typeof ANSWER>;

/** A rollout checks an item for each host and member, in both directions. */
const COMPILED = { question: z.compile(QUESTION), answer: z.compile(ANSWER) };

export function readAnswer(text: string): SurveyAnswer | null {
  return parsed(COMPILED.answer, text);
}

/** Answers a survey from this node's log, whose state has `version`. The answer to an unknown question is empty. */
export function* answerSurvey(
  text: string,
  log: RequestLog,
  version: number,
): Steps<{ readonly text: string }> {
  const question = parsed(COMPILED.question, text);
  if (question === null) return { text: '' };
  const page = new Page(log, question.detailed === true);
  const next = yield* fill(page, question, log);
  const { loss } = log;
  const head: Omit<SurveyAnswer, 'records'> = {
    version,
    loss: loss && { cause: loss.cause, version: loss.version, ageMs: log.now() - loss.time },
    overflows: log.overflows().map(([group, time]) => ({ group, ageMs: log.now() - time })),
    untracked: log.former.untracked,
    next,
  };
  return { text: `${JSON.stringify(head).slice(0, -1)},"records":[${page.texts.join()}]}` };
}

/** The work of writing one record, in leaves. */
const RECORD_LEAVES = 4;

function* fill(page: Page, question: Question, log: RequestLog): Steps<number | null> {
  if (question.type === 'latest') return yield* fillLatest(page, question, log);
  const meter = new StepMeter();
  const { from } = question;
  if (question.type === 'clients') {
    for (const [at, client] of question.clients.entries()) {
      const record = at < from ? null : log.find(client);
      // A client whose proxy is refused has a record without requests.
      const hasAsked = record !== null && (record.size > 0 || record.forgotten !== null);
      if (hasAsked && !page.maybeAdd(record)) return at;
      if (meter.isFullWith(RECORD_LEAVES, 0)) yield;
    }
    for (const [i, machine] of question.machines?.entries() ?? []) {
      const at = question.clients.length + i;
      // A page may end between them. Then the next one repeats some, which does no harm.
      for (const record of at < from ? [] : log.former.of(machine)) {
        if (!page.maybeAdd(record, { machine })) return at;
        if (meter.isFullWith(RECORD_LEAVES, 0)) yield;
      }
    }
    return null;
  }
  for (const { client, serial } of log.records()) {
    const record = serial < from ? null : log.find(client);
    if (record !== null && record.place.type !== 'registered' && !page.maybeAdd(record)) return serial;
    if (meter.isFullWith(record === null ? 0.1 : RECORD_LEAVES, 0)) yield;
  }
  return null;
}

function* fillLatest(
  page: Page,
  { limit, ofNobody }: Extract<Question, { type: 'latest' }>,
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
    if (meter.isFullWith(1, 0)) yield;
    const record = log.find(client);
    if (record === null || (ofNobody && record.place.type !== 'nobody')) continue;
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

  /** Returns whether it had room. */
  maybeAdd(
    from: ClientRecord,
    { entries = from.entries(), machine }: { readonly entries?: PathEntry[]; readonly machine?: string } = {},
  ): boolean {
    const now = this.#log.now();
    const record: SurveyedRecord = {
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

function requestOf(
  entry: PathEntry,
  log: RequestLog,
  { since, isDetailed }: { readonly since: number; readonly isDetailed: boolean },
): z.output<typeof REQUEST> {
  const { method, path, kind, status, version, reason, time, count, wasRegistered } = entry;
  const open = [...itemsOf(entry.open)];
  let { sentVersion: sent, sameSince, earlierVersions: earlier } = entry;
  // Read first: a request that is current afterwards is so at this version too.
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
): SurveyedClaims {
  const step = 'step' in latest ? latest.step : null;
  return [claimedVersion(latest), step, log.now() - time, sentVersion, sameSince, [...earlierVersions]];
}
