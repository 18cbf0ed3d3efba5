import type { StateCursor, StateDatabase, Version } from '@metad/kv-store';
import type { StateView } from '@metad/kv-store/internal';

/** Maximum number of rows to read at once. This blocks the consensus thread for about a millisecond. */
const MAX_PAGE_ROWS = 512;
/** The target length of a page. Pages have fewer rows when values are large. */
const PAGE_CHARACTERS = 128 * 1024;
/** Maximum time of a stream. SQLite's write-ahead log can't be reset while a read transaction is open. */
const DEADLINE_MS = 60_000;
/** Each page that the client takes extends the deadline, so that a large state can be read from a busy node. */
const MS_PER_PAGE = 25;

/** Maximum number of open streams. Each has its own database connection with a read transaction. */
const MAX_OPEN = 8;

export interface AllKeys {
  readonly version: Version;
  /** `{"OK":[{"k":…,"v":…},…]}`, as fast as the client reads it. */
  readonly body: ReadableStream<Uint8Array>;
}

/** Streams all keys and values of one version. Reads them in pages, to block the thread only for a moment. */
export class ReadAll {
  readonly #state: StateDatabase;
  #openStreams = 0;

  constructor(state: StateDatabase) {
    this.#state = state;
  }

  /** Returns null when too many streams are open. */
  open(): AllKeys | null {
    if (this.#openStreams >= MAX_OPEN) return null;
    const cursor = this.#state.openCursor();
    this.#openStreams += 1;
    return streamPages(cursor, () => {
      cursor.close();
      this.#openStreams -= 1;
    });
  }
}

/** Calls `release` once, when the stream ends for any reason. */
function streamPages({ view }: StateCursor, release: () => void): AllKeys {
  const encoder = new TextEncoder();
  let after = '';
  let timer: NodeJS.Timeout | null = null;
  let extensionMs = 0;
  const close = () => {
    if (timer === null) return;
    clearTimeout(timer);
    timer = null;
    release();
  };
  const body = new ReadableStream<Uint8Array>(
    {
      start: (controller) => {
        const expire = (): void => {
          if (extensionMs === 0) {
            close();
            controller.error(new Error('the client took too long to read the response'));
          } else timer = setTimeout(expire, extensionMs).unref();
          extensionMs = 0;
        };
        timer = setTimeout(expire, DEADLINE_MS).unref();
      },
      pull: (controller) => {
        try {
          const { items, last } = readPage(view, after);
          const opening = after === '' ? '{"OK":[' : items && ',';
          controller.enqueue(encoder.encode(opening + items + (last === null ? ']}' : '')));
          if (after !== '') extensionMs += MS_PER_PAGE;
          after = last ?? after;
          if (last !== null) return;
        } catch (error) {
          close();
          throw error;
        }
        close();
        controller.close();
      },
      cancel: close,
    },
    { highWaterMark: 1 },
  );
  return { version: view.version(), body };
}

/** Reads the page that follows the path `after`. `last` is its last path, or null if it is the last page. */
function readPage(view: StateView, after: string): { readonly items: string; readonly last: string | null } {
  const items: string[] = [];
  let characters = 0;
  for (const [path, value] of view.eachValue('data', after)) {
    // A key of the KV API is its path without the first slash.
    items.push(JSON.stringify({ k: path.slice(1), v: value }));
    characters += path.length + value.length;
    if (items.length === MAX_PAGE_ROWS || characters >= PAGE_CHARACTERS)
      return { items: items.join(','), last: path };
  }
  return { items: items.join(','), last: null };
}
