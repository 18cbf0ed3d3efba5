import { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import {
  Budget,
  type BudgetAccount,
  type BudgetAccounts,
  budgetAccountAt,
  type Checked,
  type Problem,
  type Share,
} from '@metad/metad-api/internal';
import { SocketTable } from './socket-table.ts';

/** The fraction of a port's connections that is reserved for refused clients, so that they can be sent the reason. */
const REFUSED_PART = 1 / 4;
/** Maximum number of connections for refused clients. */
const MAX_REFUSED = 512;
/**
 * A connection without a request for this long can be closed to admit another. A client probably still uses a connection
 * that has been idle for less, and would get a reset. Also the minimum time between two sweeps for idle connections.
 */
const MAX_UNUSED_MS = 1000;

/**
 * This is more requests than clients usually pipeline. The limit cannot be 0, because the node must keep reading to
 * notice that a client has closed the connection.
 */
const MAX_PIPELINED = 16;

/**
 * Counts pipelined requests, which clients send before earlier ones are answered. Stops reading from a connection that has
 * too many, because they would fill the memory.
 */
class PipelinedRequests {
  readonly #counts = new Map<Socket, number>();

  /** Number of connections with pipelined requests. */
  get size(): number {
    return this.#counts.size;
  }

  add(socket: Socket): void {
    const count = this.#counts.get(socket) ?? 0;
    this.#counts.set(socket, count + 1);
    // The pause is deferred to a microtask, because Node.js resumes the socket after this call.
    if (count === MAX_PIPELINED) queueMicrotask(() => this.#counts.has(socket) && socket.pause());
  }

  remove(socket: Socket): void {
    const count = this.#counts.get(socket) ?? 0;
    if (count > 1) {
      this.#counts.set(socket, count - 1);
      return;
    }
    this.#counts.delete(socket);
    socket.resume();
  }

  forget(socket: Socket): void {
    this.#counts.delete(socket);
  }
}

/** When a connection was opened, or its last response ended (`performance.now`). */
const IDLE_SINCE = Symbol('end of the last response');

type TimedSocket = Socket & { [IDLE_SINCE]?: number };

/** The responses of all ports. Overriding a method costs less than a listener on each response. */
export class TimedResponse extends ServerResponse {
  override detachSocket(socket: TimedSocket): void {
    socket[IDLE_SINCE] = performance.now();
    super.detachSocket(socket);
  }
}

/** A connection that counts towards the limits. */
interface Counted {
  readonly share: Share;
  /** When it was opened (`performance.now`), or LINKED. */
  readonly openedAt: number;
}

/** Marks a connection that is never idle: a link to another node, or the shared connection of a gateway. */
const LINKED = Number.POSITIVE_INFINITY;

/**
 * The budget account of all links to other nodes. Several nodes can have the same IP address, so they have no limit per
 * address.
 */
const PEERS: BudgetAccount = { name: 'peers', rank: 'proxy' };

/**
 * Limits the connections of one port: in total, and per client. Each connection is charged to a budget account, which
 * is a client's address, an IPv6 subnet or a proxy, and counts towards that account's share of the limit.
 */
export class Connections {
  readonly budget: Budget;
  readonly pipelined = new PipelinedRequests();
  readonly #maxRefused: number;
  readonly #accountOf: BudgetAccounts['ofConnection'];
  readonly #counted = new SocketTable<Counted>();
  /** Connections that exceeded a limit, oldest first. Their first request receives the problem as an error response. */
  readonly #refused = new Map<Socket, Problem>();
  #lastSweep = Number.NEGATIVE_INFINITY;

  /** `max` includes refused connections. `accountOf` returns the budget account that is charged for a connection. */
  constructor(max: number, accountOf: BudgetAccounts['ofConnection'] = budgetAccountAt) {
    this.#accountOf = accountOf;
    this.#maxRefused = Math.min(Math.ceil(max * REFUSED_PART), MAX_REFUSED);
    this.budget = new Budget({ things: 'connections', limit: max - this.#maxRefused });
  }

  /**
   * Counts a new connection, or marks it as refused if it exceeds a limit. `network` is the listener's network; all
   * metadata ports share their limits.
   */
  add(socket: Socket, network?: string): void {
    this.addAs(socket, this.#accountOf(socket.remoteAddress ?? '', network));
  }

  /** Like `add`, but charges the given account, not that of the address. Given a problem, refuses the connection. */
  addAs(socket: TimedSocket, account: BudgetAccount | Problem): void {
    // The first call of setTimeout adds two fields to a socket. When sockets get them at different moments, V8 has to handle
    // objects of many shapes, and Node.js needs 3 µs more for each request.
    socket.setTimeout(0);
    socket[IDLE_SINCE] = performance.now();
    if ('reason' in account) this.refuse(socket, account);
    else this.#count(socket, this.#take(account));
    socket.on('close', () => this.release(socket));
  }

  /**
   * Counts a gateway's connection during its TLS handshake. Its key is not known yet, so it is treated as an unknown
   * client. Over the limit, the connection is marked as refused, but its handshake continues. Unlike `add`, this closes
   * no idle connections to free capacity: on a busy node, those would be the earlier handshakes of the same burst.
   */
  addHandshake(socket: Socket): void {
    const { name } = budgetAccountAt(socket.remoteAddress ?? '');
    this.#count(socket, this.budget.take({ name, rank: 'stranger' }));
    socket.on('close', () => this.release(socket));
  }

  #take(account: BudgetAccount): Checked<Share> {
    const share = this.budget.take(account);
    return share.type === 'problem' && this.#maybeCloseIdle() ? this.budget.take(account) : share;
  }

  #count(socket: Socket, share: Checked<Share>): void {
    if (share.type === 'ok') this.#counted.set(socket, { share: share.value, openedAt: performance.now() });
    else this.refuse(socket, share.problem);
  }

  /** Transfers the accounting of a connection from its plain socket to its TLS socket. */
  replace(socket: Socket, secure: TimedSocket): void {
    const counted = this.#counted.get(socket);
    const problem = this.#refused.get(socket);
    if (counted !== undefined) this.#counted.set(secure, counted);
    if (problem !== undefined) this.#refused.set(secure, problem);
    this.#counted.delete(socket);
    this.#refused.delete(socket);
    secure.setTimeout(0);
    secure[IDLE_SINCE] = performance.now();
    secure.on('close', () => this.release(secure));
  }

  /** Returns the problem with which the connection was refused, or null if it was accepted. */
  refusalOf(socket: Socket): Problem | null {
    return this.#refused.size === 0 ? null : (this.#refused.get(socket) ?? null);
  }

  /** Counts the connection as a link to another node from now on. Returns false when the port has too many connections. */
  becomeLink(socket: Socket): boolean {
    this.release(socket);
    const share = this.budget.take(PEERS);
    if (share.type === 'ok') this.#counted.set(socket, { share: share.value, openedAt: LINKED });
    return share.type === 'ok';
  }

  /** Keeps a counted connection from being closed as idle. */
  keepOpen(socket: Socket): void {
    const counted = this.#counted.get(socket);
    if (counted !== undefined) this.#counted.set(socket, { ...counted, openedAt: LINKED });
  }

  /**
   * Closes all refused connections, and those that have sent no request so far, which Node.js does not close as idle.
   * `LINKED` connections stay open.
   */
  closeUnused(): void {
    for (const [socket, { openedAt }] of this.#counted.entries())
      if (openResponseOf(socket) === undefined && openedAt !== LINKED) socket.destroy();
    for (const socket of this.#refused.keys()) socket.destroy();
  }

  /** Stops counting a connection, which may stay open. */
  release(socket: Socket): void {
    this.pipelined.forget(socket);
    this.#refused.delete(socket);
    this.#releaseShare(socket);
  }

  #releaseShare(socket: Socket): void {
    const counted = this.#counted.get(socket);
    if (counted === undefined) return;
    this.#counted.delete(socket);
    this.budget.giveBack(counted.share);
  }

  /**
   * Closes idle connections of clients that have reached a limit. Returns whether there was any. Does nothing when it was
   * called a moment ago.
   */
  #maybeCloseIdle(): boolean {
    const now = performance.now();
    if (now - this.#lastSweep < MAX_UNUSED_MS) return false;
    this.#lastSweep = now;
    const isIdle = (socket: TimedSocket, openedAt: number): boolean =>
      !openResponseOf(socket) && now - Math.max(openedAt, socket[IDLE_SINCE] ?? 0) >= MAX_UNUSED_MS;
    const closed = this.#counted
      .entries()
      .filter(
        ([socket, { share, openedAt }]) =>
          isIdle(socket, openedAt) && this.budget.findProblem(share) !== null,
      );
    for (const [socket] of closed) {
      this.release(socket);
      socket.destroy();
    }
    return closed.length > 0;
  }

  /**
   * Rejects all requests on a connection with a problem. When there are too many refused connections, closes the oldest
   * one.
   */
  refuse(socket: Socket, problem: Problem): void {
    this.#releaseShare(socket);
    this.#refused.set(socket, problem);
    const [oldest] = this.#refused.keys();
    if (this.#refused.size <= this.#maxRefused || oldest === undefined) return;
    this.release(oldest);
    oldest.destroy();
  }
}

/**
 * Returns the current response of a connection: null between requests, undefined before the first one. Uses an internal
 * field of Node.js, because tracking each request and response here would cost time.
 */
function openResponseOf(socket: Socket & { readonly _httpMessage?: ServerResponse | null }) {
  return socket._httpMessage;
}
