import type { Socket } from 'node:net';
import { Writable } from 'node:stream';

/** A body up to this size needs no pacing. */
export const UNPACED_BYTES = 16 * 1024;
/** What all paced streams of a connection have queued at one time. A link of 20 Mbit/s sends it in 50 ms. */
const ROUND_BYTES = 128 * 1024;
const MIN_SLICE_BYTES = 1024;

/** By connection, then by guest: the number of its streams that are sending. */
const senders = new WeakMap<Socket, Map<string, number>>();

/**
 * Writes to an HTTP/2 stream in slices, each after the socket has taken the last. Node.js would otherwise queue the whole
 * flow control window of every stream, and on a slow link all other answers would wait behind those megabytes. Each
 * guest gets an equal share, however many streams it has.
 */
export function paced(stream: Writable, socket: Socket, guest: string): Writable {
  const guests = senders.get(socket) ?? new Map<string, number>();
  senders.set(socket, guests);
  let isSending = false;
  const setSending = (is: boolean): void => {
    const streams = (guests.get(guest) ?? 0) + Number(is) - Number(isSending);
    isSending = is;
    if (streams === 0) guests.delete(guest);
    else guests.set(guest, streams);
  };
  const send = (rest: Buffer, done: () => void): void => {
    setSending(rest.length > 0 && !stream.destroyed);
    if (isSending) {
      const size = Math.max(
        Math.floor(ROUND_BYTES / guests.size / (guests.get(guest) ?? 1)),
        MIN_SLICE_BYTES,
      );
      stream.write(rest.subarray(0, size), () => send(rest.subarray(size), done));
    } else if (!stream.destroyed) done();
  };
  stream.once('close', () => setSending(false));
  return new Writable({
    autoDestroy: false,
    write: (chunk: Buffer, _, done) => send(chunk, done),
    final: () => stream.end(),
    destroy: () => stream.destroy(),
  });
}
