import { isAtOrBelow, ROOT } from '@metad/kv-store/internal';
import type { RefusalCause } from '../../client/vm/delivery-guests.ts';
import { STATUS_OF } from '../../core/http/problem.ts';
import type { ObservedRequest } from '../../core/metadata/request-recorder.ts';
import { isSourcePath } from '../../core/view/cloud-init.ts';
import { SELF } from '../../core/view/mapping.ts';
import type { ChangeFeed } from '../../core/wait/change-feed.ts';
import { hasToken } from '../sessions/sessions.ts';
import type { ClientRecord, Denial, PathEntry } from './client-record.ts';
import { KnownGateways } from './known-gateways.ts';
import { KnownProxies } from './known-proxies.ts';
import { findDenial, isBootFile, isPathOfBootFiles } from './reasons.ts';
import { type GuestStatus, NEVER, RECENT_MS, Refusal } from './refusal.ts';
import type { RequestLog } from './request-log.ts';

/**
 * An address that has lost its mapping and rules can be treated as a refused guest for this long. Then it is just an unknown
 * client.
 */
const UNREGISTERED_MS = 3_600_000;
const MAX_UNREGISTERED = 100_000;
/** A guest that may no longer read one path is not treated as refused if it has read another path within this time. */
const OTHER_PATH_MS = 60_000;

/** Stands for the HTTP status of a long poll or a stream that has just opened. */
export const HELD = 0;

type Read = Pick<ObservedRequest, 'request' | 'caller' | 'client' | 'hasEnvelope' | 'access'>;

/**
 * For `emptyBoot` and `forbiddenPath`, see `ClientRecord.probe`. Null: the response shows neither that the guest is served
 * nor refused.
 */
type Verdict = RefusalCause | 'served' | 'emptyBoot' | 'forbiddenPath' | null;

interface Outcome {
  readonly record: ClientRecord | null;
  readonly entry: PathEntry | null;
  readonly status: number;
}

/** An address without a host that has lost its mapping and rules. */
export interface Unregistered extends GuestStatus {
  readonly client: string;
  /** Grows with each such address, so it can be the cursor of a page. */
  readonly serial: number;
  /** The time at which the address stops counting as a refused guest. */
  readonly until: number;
}

/**
 * Notes when this node last served and refused each registered address, which is one with a host, a mapping or rules.
 * It classifies each read as served, refused, or neither (such as a malformed request), and updates the `GuestStatus`
 * in the client's record. `GuestStates` combines the statuses of all members.
 */
export class GuestStatusTracker {
  readonly gateways = new KnownGateways();
  readonly #log: RequestLog;
  readonly #feed: ChangeFeed;
  readonly #proxies: KnownProxies;
  /** By address, the oldest first. */
  readonly #unregistered = new Map<string, Unregistered>();
  /** The open requests that will get no data, each with the refusal that counts it. */
  readonly #refusedOpenReads = new Map<Read, Refusal>();
  #serial = 0;

  constructor(parts: {
    readonly log: RequestLog;
    readonly feed: ChangeFeed;
  }) {
    this.#log = parts.log;
    this.#feed = parts.feed;
    this.#proxies = new KnownProxies(parts.feed);
    parts.log.onUnregistered = (record) => this.#keepUnregistered(record);
  }

  /** Classifies a request, and updates the status of the guest that it concerns. */
  note(read: Read, outcome: Outcome): void {
    const { request, caller } = read;
    const { record, status } = outcome;
    if (caller === null || (request.method !== 'GET' && request.method !== 'HEAD')) return;
    const asserted = this.#proxies.findAssertedClient(request, caller);
    if (asserted !== null) {
      const assertedRecord = this.#log.recordFor(asserted.client);
      if (assertedRecord?.category.type === 'registered')
        this.#refuse(assertedRecord, asserted.cause, status === HELD && read);
    } else if (record?.category.type === 'registered') {
      const verdict = this.#classify(read, record, outcome);
      if (verdict === 'served') this.#serve(read, record, outcome.entry);
      else if (verdict === 'emptyBoot') this.#noteProbe(record, 'noBootFiles');
      else if (verdict === 'forbiddenPath') this.#noteProbe(record, 'noAccess');
      else if (verdict !== null) this.#refuse(record, verdict, status === HELD && read);
    } else if (caller.client !== null) this.#noteUnregistered(read, caller.client, outcome);
  }

  /**
   * Classifies a stream again. Called before each of its events, because it stays open when its client loses or regains
   * access.
   */
  review(read: Read, entry: PathEntry): void {
    const client = read.caller?.client;
    // The result can differ only if the client has changed (its epoch is then -1), or if the stream is refused so far.
    if (!client || (this.#log.peek(client)?.epoch !== -1 && !this.#refusedOpenReads.has(read))) return;
    this.release(read);
    this.note(read, { record: this.#log.recordFor(client), entry, status: HELD });
  }

  /** Must be called at the end of each request that was noted as `HELD`. */
  release(read: Read): void {
    const refusal = this.#refusedOpenReads.size === 0 ? undefined : this.#refusedOpenReads.get(read);
    if (refusal === undefined) return;
    this.#refusedOpenReads.delete(read);
    refusal.open -= 1;
    refusal.repeat(this.#log.now());
  }

  /** Returns the addresses that have lately lost their mapping and rules, in the order of their serial numbers. */
  unregistered(): Iterable<Unregistered> {
    return this.#unregistered.values();
  }

  #classify(read: Read, record: ClientRecord, outcome: Outcome): Verdict {
    const { entry, status } = outcome;
    // Most reads end here, because the read itself has reported that the client's rules allow something of its mapping.
    if ((status === 200 || status === 304) && (read.access === 'own' || read.access === 'range'))
      return 'served';
    // A success may still show no data. The root and the branches of `/self` have an empty response instead of a 404. And
    // with `envelope=true`, the body can say that the client has no access.
    const mayBeEmpty =
      status < STATUS_OF.badRequest &&
      entry !== null &&
      (read.hasEnvelope || entry.path === ROOT || isAtOrBelow(entry.path, SELF));
    if (status === STATUS_OF.notFound || status === HELD || mayBeEmpty)
      return entry && this.#classifyAccess(read, record, { entry, status });
    if (status < STATUS_OF.badRequest) return 'served';
    if (status === STATUS_OF.unauthorized) return hasToken(read.request) ? 'tokenInvalid' : 'tokenMissing';
    if (status === STATUS_OF.tooManyRequests) return 'overloaded';
    return status >= STATUS_OF.internal ? 'unavailable' : null;
  }

  /**
   * Classifies a read that may have got no data. If the data are just missing, the guest was served. A forbidden path
   * is a certain refusal only if the guest was once allowed to read it, because guests also probe for paths that they
   * never could read.
   */
  #classifyAccess(
    read: Read,
    record: ClientRecord,
    { entry, status }: { readonly entry: PathEntry; readonly status: number },
  ): Verdict {
    const { hasEnvelope } = read;
    if (entry.denialRevision !== record.revision || entry.denialHasEnvelope !== hasEnvelope) {
      entry.denial = this.#findDenial(read, entry, hasEnvelope);
      entry.denialRevision = record.revision;
      entry.denialHasEnvelope = hasEnvelope;
    }
    const { denial, wasServed } = entry;
    const isMissing = status === STATUS_OF.notFound;
    if (denial === null || (denial === 'seed' && !isMissing)) return 'served';
    if (denial === 'everything') return 'noAccess';
    if (denial === 'mapping') {
      // A guest that reads other data may not need its mapping, so it is not refused. Boot files are not treated as such
      // data. A guest that reads with an envelope is refused in any case: see `findDenial`.
      const usesOtherData = this.#stillRead(read, record, entry, OTHER_PATH_MS).some(
        ({ path }) => !isSourcePath(path),
      );
      return usesOtherData && !hasEnvelope ? null : 'noAccess';
    }
    if (!isMissing && status !== HELD) return 'served';
    const isLost = (withinMs: number) =>
      wasServed && this.#stillRead(read, record, entry, withinMs).length === 0;
    if (denial === 'path') return isLost(OTHER_PATH_MS) ? 'noAccess' : null;
    if (denial === 'rule') return isLost(OTHER_PATH_MS) ? 'noAccess' : 'forbiddenPath';
    // Operators remove boot files after the first boot. A guest that is served other data then only probes for them.
    if (isLost(RECENT_MS)) return 'noBootFiles';
    return isBootFile(entry.path) ? 'emptyBoot' : null;
  }

  /** Returns the other paths at which the guest has lately been served, and that it may still read. */
  #stillRead(read: Read, record: ClientRecord, entry: PathEntry, withinMs: number): PathEntry[] {
    const since = this.#log.now() - withinMs;
    return record.entries().filter((other) => {
      if (other === entry || !other.wasServed || (other.time < since && other.open === null)) return false;
      const denial = this.#findDenial(read, other, false);
      return denial === null || (denial === 'seed' && other.status !== STATUS_OF.notFound);
    });
  }

  #findDenial({ client }: Read, { path }: PathEntry, hasEnvelope: boolean): Denial {
    if (isPathOfBootFiles(client, path)) return null;
    const known = client.knownEntitlement(this.#feed.version, !isSourcePath(path));
    return findDenial(known ?? client.entitlement(), path, hasEnvelope);
  }

  #serve({ request, caller }: Read, record: ClientRecord, entry: PathEntry | null): void {
    record.servedAt = this.#log.now();
    record.refusal = null;
    record.probe = null;
    if (caller !== null) this.#proxies.noteServed(request, caller);
    if (entry === null) return;
    entry.wasServed = true;
    if (entry.denial !== null) entry.denialRevision = 0;
    entry.denial = null;
  }

  #noteProbe(record: ClientRecord, cause: 'noBootFiles' | 'noAccess'): void {
    const now = this.#log.now();
    record.probe ??= new Refusal(cause, now);
    record.probe.cause = cause;
    record.probe.repeat(now);
  }

  /** Notes a refusal. `openRead` is the refused request if it stays open, and otherwise false. */
  #refuse(guestStatus: GuestStatus, cause: RefusalCause, openRead: Read | false): void {
    const now = this.#log.now();
    guestStatus.refusal ??= new Refusal(cause, now);
    const { refusal } = guestStatus;
    refusal.cause = cause;
    refusal.repeat(now);
    if (!openRead) return;
    refusal.open += 1;
    this.#refusedOpenReads.set(openRead, refusal);
  }

  /** Keeps the status of an address that has just lost its mapping and rules, because its record may be deleted. */
  #keepUnregistered(record: ClientRecord): void {
    const { client } = record;
    const now = this.#log.now();
    this.#unregistered.delete(client);
    for (const { client: oldest, until } of this.#unregistered.values()) {
      if (until > now) break;
      this.#unregistered.delete(oldest);
    }
    const servedAt = record.lastServed(now);
    if (servedAt === NEVER || this.#unregistered.size >= MAX_UNREGISTERED) return;
    this.#serial += 1;
    const until = now + UNREGISTERED_MS;
    this.#unregistered.set(client, { client, serial: this.#serial, until, servedAt, refusal: null });
  }

  #noteUnregistered(read: Read, client: string, { record, status }: Outcome): void {
    const guestStatus = this.#unregistered.size === 0 ? undefined : this.#unregistered.get(client);
    if (guestStatus === undefined) return;
    const isInRange = record?.category.type === 'range';
    if (isInRange && status < STATUS_OF.badRequest) this.#unregistered.delete(client);
    else this.#refuse(guestStatus, 'unregistered', status === HELD && read);
  }
}
