import type { Socket } from 'node:net';

const SLOT = Symbol('slot in a SocketTable');

type SlottedSocket = Socket & { [SLOT]?: number };

/**
 * A value for each of many short-lived sockets. A socket can be in one table at a time.
 *
 * A Map would not do: it often replaces its internal storage, and the old storage keeps the closed sockets alive until
 * a full garbage collection.
 */
export class SocketTable<V> {
  readonly #rows: (readonly [Socket, V] | undefined)[] = [];
  readonly #free: number[] = [];

  get(socket: SlottedSocket): V | undefined {
    const row = this.#rows[socket[SLOT] ?? this.#rows.length];
    return row?.[0] === socket ? row[1] : undefined;
  }

  set(socket: SlottedSocket, value: V): void {
    this.delete(socket);
    const slot = this.#free.pop() ?? this.#rows.length;
    socket[SLOT] = slot;
    this.#rows[slot] = [socket, value];
  }

  delete(socket: SlottedSocket): void {
    const slot = socket[SLOT];
    if (slot === undefined || this.#rows[slot]?.[0] !== socket) return;
    this.#rows[slot] = undefined;
    this.#free.push(slot);
  }

  /** Returns a copy of the entries, so that the caller may close the sockets while it iterates. */
  entries(): (readonly [Socket, V])[] {
    return this.#rows.filter((row) => row !== undefined);
  }
}
