import type { Socket } from 'node:net';

const PLACE = Symbol('place in a SocketTable');

type Placed = Socket & { [PLACE]?: number };

/**
 * A value for each of many short-lived sockets. A socket can be in one table at a time.
 *
 * A Map often replaces its storage, and the old one keeps the closed sockets alive until a full garbage collection.
 */
export class SocketTable<V> {
  readonly #rows: (readonly [Socket, V] | undefined)[] = [];
  readonly #free: number[] = [];

  get(socket: Placed): V | undefined {
    const row = this.#rows[socket[PLACE] ?? this.#rows.length];
    return row?.[0] === socket ? row[1] : undefined;
  }

  set(socket: Placed, value: V): void {
    this.delete(socket);
    const place = this.#free.pop() ?? this.#rows.length;
    socket[PLACE] = place;
    this.#rows[place] = [socket, value];
  }

  delete(socket: Placed): void {
    const place = socket[PLACE];
    if (place === undefined || this.#rows[place]?.[0] !== socket) return;
    this.#rows[place] = undefined;
    this.#free.push(place);
  }

  /** A copy, so that the caller may close the sockets. */
  entries(): (readonly [Socket, V])[] {
    return this.#rows.filter((row) => row !== undefined);
  }
}
