import { connect, type Socket } from 'node:net';
import { until } from '../cells.mjs';
import { ChangeMessages, ETCD_WATCH } from './change-messages.ts';
import { MarkFinder, ResponseReader } from './responses.ts';
import { addressOf, MARKS } from './workload.ts';

export const EVENT_STREAM = 'text/event-stream';

/** How the members follow the data, and what they expect. */
export interface Following {
  readonly port: number;
  readonly path: string;
  readonly accept: string;
  /** Further parameters, such as `&envelope=true`. */
  readonly query?: string;
  readonly sendsVersion: boolean;
  /** `metad`: the members request patches. `etcd`: they watch the cluster's keys through etcd's JSON gateway. */
  readonly changesFrom?: 'metad' | 'etcd';
  /** A response with a change must contain the member's own token, and no response may contain another. */
  readonly hasPrivateTokens: boolean;
  /** The least size of a response with a change. */
  readonly minBytes: number;
  /** The size that a patch or an event of etcd must stay below. */
  readonly maxChangeBytes?: number | undefined;
}

const MAX_CHANGE_BYTES = 1024;
const RETRY_MS = 100;
const CHANGE_LIMIT_MS = 20 * 60_000;
/** All connections read into this buffer. */
const READ_BUFFER = Buffer.allocUnsafe(256 * 1024);

/** The load generator. Each member has one connection, on which it keeps a long poll or an event stream open. */
export class Members {
  /** All bytes received, including headers. */
  bytes = 0;
  failed = 0;
  firstFailure: string | null = null;
  readonly #following: Following;
  readonly #sockets = new Map<number, Socket>();
  /** The latest change that each member has received. */
  readonly #changes = new Map<number, number>();
  /** The members that have received a response. */
  readonly #ready = new Set<number>();
  #lastArrivalAt = 0;
  #rereadChange = 0;
  #isClosed = false;

  constructor(following: Following) {
    this.#following = following;
  }

  /** Connects a member. Without `version`, its first request returns the current data. */
  add(member: number, version?: string): Promise<void> {
    this.#changes.set(member, 0);
    return this.#connect(member, version);
  }

  /** Waits until every member has received a first response. */
  async untilReady(): Promise<void> {
    const isReady = () => this.#isClosed || this.#ready.size === this.#changes.size;
    await until(isReady, { limitMs: CHANGE_LIMIT_MS, what: 'the first response of each member' });
  }

  /** Waits until every member has received `change`. Returns the `performance.now()` of the last arrival. */
  async untilAllHave(change: number): Promise<number> {
    const allHave = (): boolean => {
      if (this.#isClosed) throw new Error(`the members have stopped: ${this.firstFailure}`);
      return [...this.#changes.values()].every((latest) => latest >= change);
    };
    await until(allHave, { limitMs: CHANGE_LIMIT_MS, what: `change ${change} at all members` });
    return this.#lastArrivalAt;
  }

  /** Fails the requests that have missed `change`, and reads the current data instead. Ends the run if that did not help. */
  reread(change: number): void {
    for (const [member, latest] of this.#changes) {
      if (latest >= change || this.#isClosed) continue;
      if (this.#rereadChange === change) this.#abort(member, `cannot read change ${change}`);
      else {
        this.#fail(member, `missed change ${change}`);
        this.#sockets.get(member)?.destroy();
        void this.#connect(member, undefined);
      }
    }
    this.#rereadChange = change;
  }

  close(): void {
    this.#isClosed = true;
    for (const socket of this.#sockets.values()) socket.destroy();
  }

  #connect(member: number, firstVersion: string | undefined): Promise<void> {
    const { port, accept, hasPrivateTokens, changesFrom } = this.#following;
    const [changes, tokens] = [new MarkFinder(MARKS.change), new MarkFinder(MARKS.token)];
    let [status, size, version] = [0, 0, firstVersion];
    const small = changesFrom && new ChangeMessages(changesFrom);
    const ask = (): void => void socket.write(this.#requestOf(member, version, small?.cursor));
    const scan = (piece: Buffer): void => {
      changes.feed(piece);
      if (hasPrivateTokens) tokens.feed(piece);
    };
    const reader = new ResponseReader(
      {
        head: (newStatus, newVersion) => {
          status = newStatus;
          if (status === 200) version = newVersion ?? version;
        },
        body: (piece) => {
          size += piece.length;
          if (small === undefined) scan(piece);
          else small.feed(piece);
        },
        end: () => {
          if (small !== undefined) scan(small.takeValues());
          const body = { size, changes: changes.take(), tokens: tokens.take() };
          size = 0;
          if (status !== 200) {
            this.#fail(member, `got status ${status}`);
            setTimeout(ask, RETRY_MS);
            return;
          }
          if (accept !== EVENT_STREAM && changesFrom !== 'etcd') ask();
          this.#check(member, body);
          // A stream begins with a short event that has no data.
          if (changesFrom !== 'metad' || body.size >= this.#following.minBytes) this.#ready.add(member);
        },
      },
      changesFrom === 'etcd',
    );
    const callback = (length: number): boolean => {
      this.bytes += length;
      reader.feed(READ_BUFFER.subarray(0, length));
      return true;
    };
    const socket = connect({
      host: '127.0.0.1',
      port,
      noDelay: true,
      onread: { buffer: READ_BUFFER, callback },
    });
    this.#sockets.set(member, socket);
    socket.on('error', (error: NodeJS.ErrnoException) => {
      if (error.code === 'ECONNREFUSED') this.#abort(member, 'cannot connect, because the server has ended');
    });
    socket.once('close', () => {
      if (this.#isClosed || this.#sockets.get(member) !== socket) return;
      this.#fail(member, 'lost its connection');
      setTimeout(() => this.#isClosed || this.#connect(member, version), RETRY_MS);
    });
    ask();
    return new Promise((resolve) => socket.once('connect', resolve).once('close', () => resolve()));
  }

  #requestOf(member: number, version: string | undefined, cursor = ''): string {
    const { path, accept, sendsVersion, changesFrom } = this.#following;
    if (changesFrom === 'etcd') return ETCD_WATCH;
    const query = changesFrom === 'metad' ? `&patch=true&base=${cursor}` : (this.#following.query ?? '');
    const waits = version !== undefined && accept !== EVENT_STREAM;
    const wait = waits ? `wait=true&timeout=600${sendsVersion ? `&prev_version=${version}` : ''}` : '';
    const headers = `Host: localhost\r\nAccept: ${accept}\r\nX-Forwarded-For: ${addressOf(member)}\r\n`;
    return `GET ${path}?${wait}${query} HTTP/1.1\r\n${headers}\r\n`;
  }

  #check(
    member: number,
    { size, changes, tokens }: { size: number; changes: number[]; tokens: number[] },
  ): void {
    const { hasPrivateTokens, minBytes, changesFrom, maxChangeBytes = MAX_CHANGE_BYTES } = this.#following;
    const foreign = tokens.find((owner) => owner !== member);
    if (foreign !== undefined) this.#abort(member, `received the token of member ${foreign}`);
    // A response can contain the changed value several times, and no copy may be outdated.
    const change = changes.length === 0 ? 0 : Math.min(...changes);
    if (changes.some((other) => other !== change))
      this.#abort(member, `received a mix of the changes ${changes}`);
    if (change <= (this.#changes.get(member) ?? 0)) return;
    if (changesFrom !== undefined) {
      if (size >= maxChangeBytes) this.#fail(member, `received ${size} bytes for one change`);
    } else if (hasPrivateTokens && tokens.length === 0) this.#abort(member, 'did not receive its own token');
    else if (size < minBytes) this.#abort(member, `received ${size} bytes instead of at least ${minBytes}`);
    this.#changes.set(member, change);
    this.#lastArrivalAt = performance.now();
  }

  #fail(member: number, what: string): void {
    this.failed += 1;
    this.firstFailure ??= `member ${member} ${what}`;
  }

  /** Wrong content makes the figures meaningless, so it ends the run. */
  #abort(member: number, what: string): void {
    if (!this.#isClosed) this.firstFailure = `member ${member} ${what}`;
    this.close();
  }
}
