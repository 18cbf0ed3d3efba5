import type { SettingsTable } from '../settings/settings-table.ts';
import { LEASE_KEYS, type LeaseRows, type LeaseWaiter } from './lease-rows.ts';

/** Changes the queues of the leases, which creates no version. Must run inside a transaction. */
export class LeaseQueue {
  readonly #rows: LeaseRows;
  readonly #settings: SettingsTable;

  constructor(rows: LeaseRows, settings: SettingsTable) {
    this.#rows = rows;
    this.#settings = settings;
  }

  /** A waiter that is already in the queue keeps its place. The place 0 stands for the end of the queue. */
  join(name: string, waiter: LeaseWaiter): void {
    const place = this.#rows.queued(name, waiter.id)?.place || waiter.place || this.#newPlace();
    this.#settings.set(LEASE_KEYS.queued(name, place, waiter.id), JSON.stringify({ ...waiter, place }));
    this.#settings.set(LEASE_KEYS.place(name, waiter.id), String(place));
  }

  /** Removes the first waiter, and returns it. */
  shift(name: string): LeaseWaiter | undefined {
    const [first] = this.#rows.queueOf(name, 1);
    if (first !== undefined) this.#remove(name, first);
    return first;
  }

  withdraw({ name, waiter, via }: Readonly<Record<'name' | 'waiter' | 'via', string>>): void {
    const queued = this.#rows.queued(name, waiter);
    if (queued !== undefined && (via === '' || via === queued.via)) this.#remove(name, queued);
  }

  /** Removes the waiters of one process. */
  dropAll(name: string, via: string): void {
    for (const waiter of this.#rows.queueOf(name)) if (waiter.via === via) this.#remove(name, waiter);
  }

  #remove(name: string, { place, id }: LeaseWaiter): void {
    this.#settings.set(LEASE_KEYS.queued(name, place, id), '');
    this.#settings.set(LEASE_KEYS.place(name, id), '');
  }

  #newPlace(): number {
    const place = Number(this.#settings.get(LEASE_KEYS.lastPlace)) + 1;
    this.#settings.set(LEASE_KEYS.lastPlace, String(place));
    return place;
  }
}
