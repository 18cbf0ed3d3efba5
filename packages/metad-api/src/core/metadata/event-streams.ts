import type { Answer } from '../http/answer.ts';
import type { Budget } from '../http/budget.ts';
import { CACHE_HEADERS, VERSION_HEADER } from '../http/headers.ts';
import { type Checked, ok, refuse, STOPPING } from '../http/problem.ts';
import { type Clock, Deadlines } from '../wait/deadlines.ts';
import { EventStream, type StreamParts } from './event-stream.ts';
import type { GuestConsistency } from './guest-consistency.ts';
import type { Read } from './guest-reader.ts';

/** Browsers always assume UTF-8, but without the charset, libraries such as Python's `requests` assume Latin-1. */
const EVENT_STREAM = 'text/event-stream; charset=utf-8';

/** `X-Accel-Buffering` stops nginx from buffering events. */
const FIELDS = Object.entries({
  'Content-Type': EVENT_STREAM,
  ...CACHE_HEADERS,
  'X-Accel-Buffering': 'no',
}).flat();

/** Proxies close connections that are idle for about a minute. */
const HEARTBEAT_MS = 15_000;

interface StreamsParts extends StreamParts {
  readonly consistency: GuestConsistency;
  readonly waits: Budget;
  readonly clock: Clock;
  readonly random: () => number;
}

/** Opens the streams of one node. Their heartbeats share one timer. */
export class EventStreams {
  readonly #parts: StreamsParts;
  readonly #open = new Set<EventStream>();
  readonly #heartbeats: Deadlines<EventStream>;

  constructor(parts: StreamsParts) {
    this.#parts = parts;
    this.#heartbeats = new Deadlines(parts.clock, (stream) => {
      this.#heartbeats.add(stream, HEARTBEAT_MS);
      void stream.beat();
    });
  }

  /** Starts a stream and returns null. A HEAD request gets a response without events. */
  async open(read: Read): Promise<Checked<Answer | null>> {
    const { feed, consistency, waiters, waits, random } = this.#parts;
    const { response } = read;
    const { request, options, copy } = response;
    let problem = await consistency.ensure(response);
    if (consistency.isUnknown(response, read.client)) problem ??= await consistency.passBarrier(response);
    if (problem !== null) return refuse(problem);
    if (waiters.isStopped) return refuse(STOPPING);
    const lastId = copy === null ? options.since : copy.waitsFrom(options.since);
    // The cluster has no such version, so the client has seen none of its states.
    const since = lastId !== null && lastId > feed.version ? null : lastId;
    response.checkPermit();
    if (response.hasBegun) return ok(null);
    const { version } = feed;
    const fields = [...FIELDS, VERSION_HEADER, String(version)];
    if (request.method === 'HEAD') {
      const wire = { fields, body: '' };
      return ok({ status: 200, contentType: EVENT_STREAM, body: '', length: 0, version, headers: {}, wire });
    }
    const share = waits.take(request.claimant);
    if (share.type === 'problem') return share;
    const stream = new EventStream(read, { since, account: share.value.claimant }, this.#parts);
    this.#open.add(stream);
    // Streams that open together must not send their heartbeats together.
    this.#heartbeats.add(stream, HEARTBEAT_MS * random());
    void response.stream(stream, fields).finally(() => {
      this.#open.delete(stream);
      this.#heartbeats.delete(stream);
      waits.giveBack(share.value);
    });
    return ok(null);
  }

  stop(): void {
    for (const stream of [...this.#open]) stream.stop();
  }
}
