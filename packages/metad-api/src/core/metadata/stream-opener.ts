import type { Version } from '@metad/kv-store';
import type { Answer } from '../http/answer.ts';
import type { Budget } from '../http/budget.ts';
import { CACHE_HEADERS, VERSION_HEADER } from '../http/headers.ts';
import { type Checked, ok, refuse, STOPPING } from '../http/problem.ts';
import type { Transfers } from '../http/transfers.ts';
import type { PatchReader } from '../patch/patch-reader.ts';
import type { MetadataQuery } from '../read/answer-keys.ts';
import type { CachedReader } from '../read/cached-reader.ts';
import { checkInTurn, type Freshness } from '../read/freshness.ts';
import type { ChangeFeed } from '../wait/change-feed.ts';
import type { WaitQuery } from '../wait/watch.ts';
import { EventStream, type EventStreams } from './event-stream.ts';
import type { GuestConsistency } from './guest-consistency.ts';
import type { Read } from './guest-reader.ts';
import type { PendingResponse } from './pending-response.ts';
import type { StaleGuard } from './stale-guard.ts';

/** Browsers always assume UTF-8, but without the charset, libraries such as Python's `requests` assume Latin-1. */
const EVENT_STREAM = 'text/event-stream; charset=utf-8';

/** `X-Accel-Buffering` stops nginx from buffering events. */
const FIELDS = Object.entries({
  'Content-Type': EVENT_STREAM,
  ...CACHE_HEADERS,
  'X-Accel-Buffering': 'no',
}).flat();

const EVENT_FORM = { format: 'json', pretty: false } as const;

export interface OpenerParts {
  readonly feed: ChangeFeed;
  readonly reader: CachedReader;
  readonly patches: PatchReader;
  readonly freshness: Freshness;
  readonly staleGuard: StaleGuard;
  readonly consistency: GuestConsistency;
  readonly waits: Budget;
  readonly transfers: Transfers;
  readonly streams: EventStreams;
}

/** Checks requests for event streams, and starts the streams. */
export class StreamOpener {
  readonly #parts: OpenerParts;

  constructor(parts: OpenerParts) {
    this.#parts = parts;
  }

  /** Starts a stream and returns null. A HEAD request gets a response without events. */
  async open({ client, path, namedBy, guestAddress, response }: Read): Promise<Checked<Answer | null>> {
    const { feed, freshness, staleGuard, consistency, waits, streams, transfers } = this.#parts;
    const { request, options, copy, caller } = response;
    let problem = await consistency.ensure(response);
    if (consistency.isUnknown(response, client)) problem ??= await consistency.passBarrier(response);
    if (problem !== null) return refuse(problem);
    if (streams.waiters.isStopped) return refuse(STOPPING);
    const lastId = copy === null ? options.since : copy.waitsFrom(options.since);
    // The cluster has no such version, so the client has seen none of its states.
    const since = lastId !== null && lastId > feed.version ? null : lastId;
    response.checkPermit();
    if (response.hasBegun) return ok(null);
    const fields = [...FIELDS, VERSION_HEADER, String(feed.version)];
    if (request.method === 'HEAD') return ok(headersOnly(fields, feed.version));
    const share = waits.take(request.claimant);
    if (share.type === 'problem') return share;
    const { claimant } = share.value;
    const question = { client, path, namedBy, form: EVENT_FORM, guestAddress, isEvent: true };
    const checkLag = freshness.streamCheck(client.name, options.demand.maxLagMs);
    const stream = new EventStream(
      {
        client,
        path,
        namedBy,
        since,
        jitterMs: options.jitterMs,
        fields,
        copy,
        read: () => this.#read(question, response),
        admit: (answer) => {
          let release = (): void => undefined;
          const problem = transfers.admit(answer, {
            claimant,
            onDone: (listener) => (release = listener),
            sentMark: () => request.sentMark?.() ?? 0,
            disconnect: () => request.disconnect?.(),
          });
          return problem === null ? release : null;
        },
        checkPermit: () => response.checkPermit(),
        findProblem: () => checkInTurn(checkLag(), () => caller && staleGuard.check(request, caller)),
        onGone: (listener) => request.onGone(listener),
        onClosed: () => waits.giveBack(share.value),
      },
      streams,
    );
    response.stream(stream);
    return ok(null);
  }

  #read(question: MetadataQuery & WaitQuery, response: PendingResponse): Answer | Promise<Answer> {
    const { reader, patches } = this.#parts;
    const { copy, request } = response;
    response.noteProgress();
    const patch = copy && patches.read(question, copy, request);
    if (patch instanceof Promise) return patch.then((late) => late ?? reader.readForGuest(question, request));
    return patch ?? reader.readForGuest(question, request);
  }
}

function headersOnly(fields: readonly string[], version: Version): Answer {
  return {
    status: 200,
    contentType: EVENT_STREAM,
    body: '',
    length: 0,
    version,
    headers: {},
    wire: { fields, body: Buffer.alloc(0) },
  };
}
