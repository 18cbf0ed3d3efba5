import { StringDecoder } from 'node:string_decoder';
import { onTestFinished } from 'vitest';
import { waitFor } from '../../../../test/harness/wait-for.ts';
import type { EventSink } from '../../src/core/http/api-request.ts';
import { NOT_FOUND, requestOf, type Sent, settle, type TestNode } from './test-node.ts';

export interface StreamEvent {
  readonly event: string;
  readonly id: string | undefined;
  readonly data: unknown;
}

const EVENTS = { accept: 'text/event-stream' };

/** The client's end of a stream. Tests can pause reading. */
export class TestStream implements EventSink {
  readonly chunks: string[] = [];
  isEnded = false;
  isCut = false;
  fields: readonly string[] = [];
  /** A chunk can end within a character. */
  readonly #decoder = new StringDecoder();
  #isReading = true;
  #onWritable: (() => void) | null = null;
  readonly #gone = new AbortController();
  readonly #closed = Promise.withResolvers<void>();
  /** Resolves when the stream is ended or cut. */
  readonly closed = this.#closed.promise;

  /** Resolves when the stream is open and idle. Rejects when the answer is not a stream. */
  static async open(node: Pick<TestNode, 'apps'>, path: string, sent: Sent = {}): Promise<TestStream> {
    const stream = new TestStream();
    await stream.#request(node, path, sent);
    onTestFinished(() => stream.leave());
    await settle();
    return stream;
  }

  /** Like `open`, but does not wait. A refusal is an unhandled rejection, and the caller must call `leave`. */
  static begin(node: Pick<TestNode, 'apps'>, path: string, sent: Sent): TestStream {
    const stream = new TestStream();
    void stream.#request(node, path, sent);
    return stream;
  }

  #request(node: Pick<TestNode, 'apps'>, path: string, sent: Sent): Promise<void> {
    const { signal } = this.#gone;
    return new Promise<void>((resolve, reject) => {
      const headers = { ...EVENTS, ...sent.headers };
      node.apps.metadata(
        requestOf(path, { ...sent, headers, signal }, { accountOf: node.apps.claimants.ofRequest }),
        {
          answer: ({ status, body }) =>
            reject(new Error(`${path}: ${status} ${body}`, { cause: { status } })),
          open: (fields) => {
            this.fields = fields;
            resolve();
            return this;
          },
        },
      );
    });
  }

  write(chunk: string | Buffer): boolean {
    this.chunks.push(this.#decoder.write(chunk));
    return this.#isReading;
  }

  onceWritable(listener: () => void): void {
    this.#onWritable = listener;
  }

  end(): void {
    this.isEnded = true;
    this.#closed.resolve();
  }

  destroy(): void {
    this.isCut = true;
    this.#closed.resolve();
    this.leave();
  }

  /** The client closes the connection. */
  leave(): void {
    this.#gone.abort();
  }

  pauseReading(): void {
    this.#isReading = false;
  }

  async resumeReading(): Promise<void> {
    this.#isReading = true;
    const listener = this.#onWritable;
    this.#onWritable = null;
    listener?.();
    await settle();
  }

  /** All events so far. */
  async events(): Promise<StreamEvent[]> {
    await settle();
    return this.eventsSoFar();
  }

  eventsSoFar(): StreamEvent[] {
    return this.chunks
      .join('')
      .split('\n\n')
      .map((block) => Object.fromEntries(block.split('\n').map(fieldOf)))
      .filter(({ data }) => data !== undefined)
      .map(({ event, id, data }) => ({ event: String(event), id, data: JSON.parse(String(data)) }));
  }

  /** The state in the last event, as GET would have returned it; undefined before the first event. */
  get lastShown(): string | undefined {
    const data = [...this.chunks.join('').matchAll(/^data: (.*)$/gm)].at(-1)?.[1];
    return data === undefined ? undefined : shownAs(JSON.parse(data));
  }

  async data(): Promise<unknown[]> {
    return (await this.events()).map(({ data }) => data);
  }

  /** The id that the client would send when it reconnects. */
  get lastId(): string | undefined {
    return [...this.chunks.join('').matchAll(/^id: (\d+)$/gm)].at(-1)?.[1];
  }

  async untilEnded(): Promise<void> {
    await waitFor(() => {
      if (!this.isEnded) throw new Error('the stream goes on');
    });
  }
}

function fieldOf(line: string): [name: string, value: string] {
  const colon = line.indexOf(': ');
  return colon < 0 ? [line, ''] : [line.slice(0, colon), line.slice(colon + 2)];
}

/** The body of a GET that returns the data of an event. */
export function shownAs(data: unknown): string {
  return JSON.stringify(data ?? NOT_FOUND);
}
