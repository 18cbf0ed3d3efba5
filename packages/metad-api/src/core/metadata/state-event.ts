import { createCipheriv, randomBytes } from 'node:crypto';
import type { Answer } from '../http/answer.ts';
import { inBatches } from '../http/node-http.ts';
import { scheduler } from '../scheduler.ts';

/** A server-sent event that shows a state. */
export interface StateEvent {
  /** The bytes to send, in pieces. */
  readonly frame: readonly (string | Buffer)[];
  /** Equal for events that show the same state. A stream keeps it instead of the last event, which may be large. */
  readonly digest: string;
}

/** The start of a stream. It tells browsers to reconnect after 1000 ms. */
export const OPENING = 'retry: 1000\n\n';

/** The last event, when the node can't continue. It has data, because browsers ignore an event without data. */
export const STOPPING = 'event: stopping\ndata: null\n\n';

/**
 * The last event for a guest that has lost its address (a handover). A client that connects again from that address is
 * the next owner, and has seen nothing. So the empty `id` clears its `Last-Event-ID`. Some clients ignore an empty
 * `id`, and send `version` when they reconnect. `version` must therefore be from before the handover, so that these
 * clients get the new owner's state as a change.
 */
export function handoverEvent(version: number): string {
  return `event: missing\ndata: null\nid: ${version}\n\nid\n\n`;
}

/** Cached responses are shared between clients, and so are their events. */
const events = new WeakMap<Answer, Promise<StateEvent>>();

/**
 * Returns the event for a response, which must be compact JSON: a single line. Any status but 200 gives a `missing`
 * event.
 */
export function stateEventOf(answer: Answer): Promise<StateEvent> {
  return events.getOrInsertComputed(answer, () => makeEvent(answer));
}

async function makeEvent({ status, version, body }: Answer): Promise<StateEvent> {
  const [type, data] = status === 200 ? ['state', body] : ['missing', 'null'];
  const head = `event: ${type}\ndata: `;
  // The id follows the data, because some clients keep the id of an event that broke off, and would resume after it.
  const tail = `\nid: ${version}\n\n`;
  const mac = createCipheriv('aes-128-gcm', DIGEST_KEY, DIGEST_NONCE);
  let frame: StateEvent['frame'];
  if (typeof data === 'string') {
    const text = Buffer.from(`${head}${data}${tail}`);
    mac.setAAD(text.subarray(head.length, -tail.length));
    frame = [text];
  } else {
    for (const [i, batch] of inBatches(data).entries()) {
      if (i > 0) await scheduler.wait('sends');
      for (const piece of batch) mac.setAAD(piece);
    }
    frame = [head, ...data, tail];
  }
  mac.final();
  return { frame, digest: mac.getAuthTag().toString('base64') };
}

/**
 * The digest is a GMAC, because each stream with a state of its own needs one, and SHA-256 would cost more than sending
 * the event. No digest leaves the process, so the nonce may repeat, and nobody can construct a collision.
 */
const DIGEST_KEY = randomBytes(16);
const DIGEST_NONCE = Buffer.alloc(12);

/**
 * Keeps the connection alive. With a version, it also tells the client that it has seen all changes up to that version.
 */
export function heartbeat(version: number | null): string {
  // Browsers report no event without data, but they store the id and send it when they reconnect.
  return version === null ? ':\n\n' : `:\nid: ${version}\n\n`;
}
