/** Connections that share a narrow link take turns with packets of this size. */
const PACKET_BYTES = 4096;
/** A narrow link makes up for a timer that is late by at most this time. */
const CATCH_UP_MS = 20;
const BUFFER_BYTES = 64 * 1024;

/** One direction between two nodes. All of their connections share its bandwidth. */
export class Link {
  delayMs = 0;
  bitsPerSecond = Number.POSITIVE_INFINITY;
  onDelivered: ((bytes: number) => void) | undefined;
  #freeAt = 0;

  /** Returns the time at which the link will have transmitted these bytes, which have waited `since` then. */
  reserve(bytes: number, since: number): number {
    const start = Math.max(this.#freeAt, since, performance.now() - CATCH_UP_MS);
    this.#freeAt = start + (bytes * 8000) / this.bitsPerSecond;
    return this.#freeAt;
  }
}

/** The data of one connection on a link. It is delivered in order, and at once if the link is healthy. */
export class LinkQueue {
  readonly #link: () => Link;
  readonly #deliver: (packet: Buffer) => void;
  readonly #chunks: { rest: Buffer; readonly sentAt: number }[] = [];
  #bytes = 0;
  #transmittedAt: number | undefined;
  #timer: NodeJS.Timeout | undefined;
  #onEmpty: (() => void) | undefined;

  constructor(link: () => Link, deliver: (packet: Buffer) => void) {
    this.#link = link;
    this.#deliver = deliver;
  }

  /** Whether the sender should pause. Data that is only delayed does not fill the queue. */
  get isFull(): boolean {
    const { delayMs, bitsPerSecond } = this.#link();
    return Number.isFinite(bitsPerSecond) && this.#bytes > BUFFER_BYTES + (delayMs * bitsPerSecond) / 8000;
  }

  push(chunk: Buffer): void {
    this.#chunks.push({ rest: chunk, sentAt: performance.now() });
    this.#bytes += chunk.length;
    this.advance();
  }

  /** Calls `onEmpty` after the last delivery. */
  end(onEmpty: () => void): void {
    this.#onEmpty = onEmpty;
    this.advance();
  }

  /** Drops the data of a closed connection, so that it uses no more bandwidth. */
  clear(): void {
    this.#chunks.length = 0;
    this.#bytes = 0;
  }

  /** Delivers the data that is due. Call it after a change of the link. */
  advance(): void {
    clearTimeout(this.#timer);
    const link = this.#link();
    for (let chunk = this.#chunks[0]; chunk !== undefined; chunk = this.#chunks[0]) {
      const dueAt = chunk.sentAt + link.delayMs;
      if (this.#waitsUntil(dueAt)) return;
      const packet = Number.isFinite(link.bitsPerSecond) ? chunk.rest.subarray(0, PACKET_BYTES) : chunk.rest;
      this.#transmittedAt ??= link.reserve(packet.length, dueAt);
      if (this.#waitsUntil(this.#transmittedAt)) return;
      this.#transmittedAt = undefined;
      this.#bytes -= packet.length;
      chunk.rest = chunk.rest.subarray(packet.length);
      if (chunk.rest.length === 0) this.#chunks.shift();
      link.onDelivered?.(packet.length);
      this.#deliver(packet);
    }
    this.#onEmpty?.();
  }

  #waitsUntil(time: number): boolean {
    const leftMs = time - performance.now();
    if (leftMs > 0) this.#timer = setTimeout(() => this.advance(), leftMs).unref();
    return leftMs > 0;
  }
}
