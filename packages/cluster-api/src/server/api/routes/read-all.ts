import type { StateCursor, StateDatabase, Version } from '@metad/kv-store';

/** Maximum number of rows to read at once. This blocks the consensus thread for some hundred microseconds. */
const MAX_PAGE_ROWS = 128;
/** The target length of a page. Pages have fewer rows when values are large. */
const PAGE_CHARACTERS = 128 * 1024;
const FIRST_PAGE_ROWS = 4;
/** Maximum time of a stream. SQLite's write-ahead log can't be reset while a read transaction is open. */
const DEADLINE_MS = 60_000;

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
  let after: string | null = null;
  let limit = FIRST_PAGE_ROWS;
  let begun = false;
  let timer: NodeJS.Timeout | null = null;
  const close = () => {
    if (timer === null) return;
    clearTimeout(timer);
    timer = null;
    release();
  };
  const body = new ReadableStream<Uint8Array>(
    {
      start: (controller) => {
        timer = setTimeout(() => {
          close();
          controller.error(new Error('the client took too long to read the response'));
        }, DEADLINE_MS).unref();
      },
      pull: (controller) => {
        try {
          const rows = view.values('data', { after, limit });
          const items = rows.map(([path, value]) => JSON.stringify({ k: kvKeyOf(path), v: value })).join(',');
          const opening = begun ? (rows.length > 0 ? ',' : '') : '{"OK":[';
          const isLast = rows.length < limit;
          controller.enqueue(encoder.encode(opening + items + (isLast ? ']}' : '')));
          begun = true;
          after = rows.at(-1)?.[0] ?? after;
          limit = nextPageRows(items.length / rows.length);
          if (!isLast) return;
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

/** Returns the number of rows for the next page, given the average length of the last rows. */
function nextPageRows(rowCharacters: number): number {
  return Math.max(1, Math.min(MAX_PAGE_ROWS, Math.floor(PAGE_CHARACTERS / rowCharacters)));
}

/** Returns the key of the KV API for a path: the path without its first slash. */
export function kvKeyOf(path: string): string {
  return path.slice(1);
}
