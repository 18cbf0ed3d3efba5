import type { Http2Session, Http2Stream } from 'node:http2';
import { Writable } from 'node:stream';

/** A body up to this size needs no pacing. */
export const UNPACED_BYTES = 16 * 1024;
/**
 * The total amount that the paced streams of one connection queue at a time. A link of 20 Mbit/s sends this amount in
 * 50 ms.
 */
const ROUND_BYTES = 128 * 1024;
const MIN_SLICE_BYTES = 1024;

interface Link {
  readonly guests: Map<string, number>;
  readonly waiting: (() => void)[];
}

const links = new WeakMap<Http2Session, Link>();

/**
 * Writes to an HTTP/2 stream in slices, each after the socket has accepted the previous slice. Node.js would otherwise
 * queue the whole flow control window of every stream, and on a slow link all other responses would wait behind those
 * megabytes. Each guest gets an equal share, however many streams it has.
 */
export function paced(stream: Http2Stream, guest: string, onProgress?: () => void): Writable {
  const { session } = stream;
  if (session === undefined) return stream;
  const link = links.getOrInsertComputed(session, () => ({ guests: new Map(), waiting: [] }));
  const { guests } = link;
  let isSending = false;
  /** Returns the number of the guest's streams that are sending. */
  const setSending = (is: boolean): number => {
    const streams = (guests.get(guest) ?? 0) + Number(is) - Number(isSending);
    isSending = is;
    if (streams === 0) guests.delete(guest);
    else guests.set(guest, streams);
    return streams;
  };
  const send = (rest: Buffer, done: () => void): void => {
    onProgress?.();
    const streams = setSending(rest.length > 0 && !stream.destroyed);
    if (isSending) {
      const size = Math.max(Math.floor(ROUND_BYTES / guests.size / streams), MIN_SLICE_BYTES);
      const next = (): void => send(rest.subarray(size), done);
      // The socket also buffers megabytes. The flow control window prevents a single stream from filling that buffer,
      // but a guest with several streams must wait until each slice is delivered.
      stream.write(rest.subarray(0, size), streams === 1 ? next : () => afterPing(session, link, next));
    } else if (!stream.destroyed) done();
  };
  stream.once('close', () => setSending(false));
  return new Writable({
    autoDestroy: false,
    write: (chunk: Buffer, _, done) => send(chunk, done),
    final: () => stream.end(),
    destroy: () => stream.destroy(),
  }).on('error', () => stream.destroy());
}

function afterPing(session: Http2Session, { waiting }: Link, next: () => void): void {
  if (session.destroyed || session.closed) next();
  else if (waiting.push(next) === 1)
    session.ping(() => {
      for (const resume of waiting.splice(0)) resume();
    });
}
