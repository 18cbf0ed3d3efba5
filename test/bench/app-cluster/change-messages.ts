// The messages of the cases in which members receive only what has changed: metad's patches, and the events of etcd's watches.

import { CLUSTER, type Write } from './workload.ts';

const WATCH = JSON.stringify({
  create_request: { key: btoa(`${CLUSTER}/`), range_end: btoa(`${CLUSTER}0`) },
});
export const ETCD_WATCH = `POST /v3/watch HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${WATCH.length}\r\n\r\n${WATCH}`;

/** The body of `/v3/kv/put` for a write of one value. */
export function etcdPutOf({ path, document }: Write): unknown {
  return { key: btoa(path.slice('data'.length)), value: btoa(String(document)) };
}

/** The first message is the whole document, of which only the start and the end are needed, because they have the cursor. */
const MAX_KEPT_BYTES = 4096;
const END_BYTES = 64;
const CURSOR = /(?:"cursor":"|"base":"|id: )(\d+\.\d+\.[\w-]+)/g;

/** Reads the messages of one member. Cursors and base64 can contain the letters of marks, so the text must be decoded first. */
export class ChangeMessages {
  /** The cursor of the last message. */
  cursor = '';
  readonly #server: 'metad' | 'etcd';
  #text = '';
  #end = '';

  constructor(server: 'metad' | 'etcd') {
    this.#server = server;
  }

  feed(piece: Buffer): void {
    this.#text += piece.toString('latin1', 0, MAX_KEPT_BYTES - this.#text.length);
    if (this.#text.length === MAX_KEPT_BYTES)
      this.#end = (this.#end + piece.subarray(-END_BYTES).toString('latin1')).slice(-END_BYTES);
  }

  /** Ends a message, and returns a text with its values. */
  takeValues(): Buffer {
    const [text, end] = [this.#text, this.#end];
    [this.#text, this.#end] = ['', ''];
    if (this.#server === 'etcd') return Buffer.from(/"value":"([^"]*)"/.exec(text)?.[1] ?? '', 'base64');
    this.cursor = [...`${text}\n${end}`.matchAll(CURSOR)][0]?.[1] ?? this.cursor;
    // Don't return a mark that the limit has cut.
    return Buffer.from(text.slice(0, text.lastIndexOf('"') + 1).replace(CURSOR, ''), 'latin1');
  }
}
