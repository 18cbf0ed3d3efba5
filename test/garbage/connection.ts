import net from 'node:net';
import type { Random } from '@metad/raft-core/simulation';
import { invalidRequest } from './invalid-requests.ts';
import { KNOWN_REQUESTS, type KnownRequest, type PortName } from './known-requests.ts';

const MAX_REQUESTS = 100;
/** The share of plain reads, as most real requests are reads. */
const PLAIN_SHARE = 0.5;
/** The share of clients that disconnect before all answers have arrived. */
const LEAVING_SHARE = 0.1;

/**
 * What the client does after its valid requests. It expects all answers in any case. `none`: it waits for
 * them. `end`: it closes its side of the connection first. `malformed`: it sends data that is not HTTP.
 */
type Ending = 'none' | 'end' | 'malformed';

const ENDINGS: readonly Ending[] = ['none', 'none', 'none', 'end', 'malformed'];
const NO_HTTP = '\x01 is not HTTP\r\n\r\n';

/** The longest silence of a node that still has to answer, or to close the connection. */
export const LIMIT_MS = 30_000;
/**
 * How long a client waits for an answer to invalid data. Often there is none, because the node waits for
 * more.
 */
const MAX_LISTENING_MS = 20;
const MAX_SHOWN_CHARS = 300;

/** The result of one connection. */
export interface ConnectionResult {
  readonly requests: number;
  readonly statuses: readonly number[];
  /** Errors of the node. */
  readonly faults: readonly string[];
}

/**
 * Runs one client: it sends valid requests, at once or in pieces, then invalid data, and then disconnects in
 * a random way.
 */
export function connect(port: number, name: PortName, random: Random): Promise<ConnectionResult> {
  return new Connection(port, name, random).done;
}

class Connection {
  readonly done: Promise<ConnectionResult>;
  #resolve: (connect: ConnectionResult) => void = () => undefined;
  readonly #socket: net.Socket;
  readonly #name: PortName;
  readonly #random: Random;
  readonly #requests: readonly KnownRequest[];
  readonly #ending: Ending;
  readonly #statuses: number[] = [];
  readonly #faults: string[] = [];
  /** The client disconnects after this many answers. */
  readonly #maxAnswers: number;
  readonly #limit: NodeJS.Timeout;
  #answered = 0;
  #invalidRequest: string | null = null;
  /** Received text that is not parsed yet. */
  #text = '';

  constructor(port: number, name: PortName, random: Random) {
    this.#name = name;
    this.#random = random;
    const [plain, ...odd] = KNOWN_REQUESTS[name];
    this.#requests = Array.from({ length: random.below(MAX_REQUESTS) }, () =>
      random.chance(PLAIN_SHARE) ? plain : (random.pick(odd) ?? plain),
    );
    this.#ending = random.pick(ENDINGS) ?? 'none';
    this.#maxAnswers = random.chance(LEAVING_SHARE) ? random.below(MAX_REQUESTS) : MAX_REQUESTS;
    this.done = new Promise((resolve) => {
      this.#resolve = resolve;
    });
    this.#limit = setTimeout(() => this.#fail(`neither answered nor closed within ${LIMIT_MS} ms`), LIMIT_MS);
    this.#socket = net.connect({ host: '127.0.0.1', port, noDelay: true });
    this.#socket
      .setEncoding('latin1')
      .on('data', (text) => this.#listen(String(text)))
      // A node may close a connection by a reset.
      .on('error', (error: NodeJS.ErrnoException) => {
        if (error.code !== 'ECONNRESET' && error.code !== 'EPIPE') this.#faults.push(String(error));
      })
      .on('close', () => this.#end());
    if (this.#requests.length === 0) this.#sendInvalid();
    else void this.#ask();
  }

  async #ask(): Promise<void> {
    const text = this.#requests.map((request) => request.text).join('');
    await this.#send(this.#ending === 'malformed' ? text + NO_HTTP : text);
    if (this.#ending === 'end') this.#socket.end();
  }

  async #send(text: string): Promise<void> {
    const cut = this.#random.chance(0.3) ? this.#random.below(text.length) : 0;
    if (cut > 0) {
      this.#socket.write(text.slice(0, cut), 'latin1');
      await new Promise((resolve) => setTimeout(resolve, this.#random.below(3)));
    }
    if (this.#socket.writable) this.#socket.write(text.slice(cut), 'latin1');
  }

  #listen(text: string): void {
    this.#limit.refresh();
    this.#text += text;
    for (let request = this.#requests[this.#answered]; request !== undefined;) {
      const answer = takeAnswer(this.#text, request.isHead);
      if (answer === null) return;
      this.#text = answer.rest;
      // "100 Continue" precedes the answer.
      if (answer.status < 200) continue;
      this.#statuses.push(answer.status);
      const { status, body } = request;
      if (answer.status !== status || (body !== null && answer.body !== body)) {
        this.#fail(
          `answered ${answer.status} ${answer.body} instead of ${status} ${body ?? ''} to`,
          request.text,
        );
        return;
      }
      this.#answered += 1;
      if (this.#answered > this.#maxAnswers) {
        this.#socket.resetAndDestroy();
        return;
      }
      request = this.#requests[this.#answered];
      if (request === undefined && this.#ending === 'none') this.#sendInvalid();
    }
  }

  #sendInvalid(): void {
    const text = invalidRequest(this.#name, this.#random);
    this.#invalidRequest = text;
    void this.#send(text).then(() => this.#leave());
  }

  #leave(): void {
    const listeningMs = this.#random.below(MAX_LISTENING_MS);
    switch (this.#random.below(4)) {
      case 0:
        this.#socket.resetAndDestroy();
        break;
      case 1:
        // Closes its side of the connection and waits until the node closes the other side.
        this.#socket.end();
        break;
      case 2:
        setTimeout(() => this.#socket.resetAndDestroy(), listeningMs);
        break;
      default:
        setTimeout(() => this.#socket.destroy(), listeningMs);
    }
  }

  #fail(what: string, to = ''): void {
    const shown = [to, this.#invalidRequest ?? '']
      .filter((text) => text !== '')
      .map((text) => JSON.stringify(text));
    this.#faults.push(`${this.#name} port: ${what} ${shown.join(', then ').slice(0, MAX_SHOWN_CHARS)}`);
    this.#socket.destroy();
  }

  /** Checks that a client that stayed until the end got every answer. */
  #checkEnd(): void {
    const missing = this.#requests[this.#answered];
    if (missing !== undefined) this.#fail('closed the connection instead of answering', missing.text);
    else if (
      this.#invalidRequest === null &&
      this.#ending === 'malformed' &&
      !this.#text.startsWith('HTTP/1.1 400 ')
    )
      this.#fail(
        `closed the connection without a status of 400 for data that is not HTTP, but with ${this.#text}`,
      );
  }

  #end(): void {
    clearTimeout(this.#limit);
    const hasLeft = this.#answered > this.#maxAnswers;
    if (!hasLeft && this.#faults.length === 0) this.#checkEnd();
    for (const [, status] of this.#text.matchAll(/HTTP\/1\.1 (\d{3}) /g)) {
      this.#statuses.push(Number(status));
      if (status === '500') this.#fail('answered 500 to');
    }
    const requests = this.#answered + (this.#invalidRequest === null ? 0 : 1);
    this.#resolve({ requests, statuses: this.#statuses, faults: this.#faults });
  }
}

interface ParsedAnswer {
  readonly status: number;
  readonly body: string;
  readonly rest: string;
}

const NO_CHUNKS = '0\r\n\r\n';

/**
 * Returns the first complete answer, or null if it is incomplete. An answer has a length, or an empty body in
 * chunks.
 */
function takeAnswer(text: string, isHead: boolean): ParsedAnswer | null {
  const end = text.indexOf('\r\n\r\n');
  if (end < 0) return null;
  const head = text.slice(0, end);
  const start = end + 4;
  const length = isHead ? '0' : /\r\ncontent-length: (\d+)/i.exec(head)?.[1];
  const status = Number(head.slice(9, 12));
  const next = start + (length === undefined && status >= 200 ? NO_CHUNKS.length : Number(length ?? 0));
  if (text.length < next) return null;
  return { status, body: length === undefined ? '' : text.slice(start, next), rest: text.slice(next) };
}
