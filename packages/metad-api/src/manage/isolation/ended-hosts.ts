import type { HostRecord } from '@metad/kv-store/internal';
import type { Steps } from '../../steps.ts';
import type { ChangeFeed } from '../../wait/change-feed.ts';

/**
 * One life of a host: the host from its creation to its removal. A name that is used again begins a new life. The id is
 * empty for a host that was never registered, and existed only because an address mapped `node` to its data.
 */
export type Life = Pick<HostRecord, 'id' | 'networks' | 'tenant'>;

const VERSIONS_PER_STEP = 128;
/** Beyond these limits, the oldest names and lives are forgotten. */
const MAX_NAMES = 100_000;
const MAX_LIVES_PER_NAME = 8;

/**
 * An index of the removed hosts by name. Their data stay at `/nodes/NAME`, so the isolation warnings need to know whose
 * they were. The index is built at its first use, from the values that are kept for undo. It is only in memory, so it
 * adds nothing to the stored format.
 */
export class EndedHosts {
  readonly #feed: ChangeFeed;
  readonly #byName = new Map<string, readonly Life[]>();
  #readUpTo = 0;

  constructor(feed: ChangeFeed) {
    this.#feed = feed;
  }

  /** Reads the versions that are new since the last call. */
  *update(): Steps<void> {
    for (;;) {
      const { hosts, last } = this.#feed.read((view) =>
        view.effects().endedHosts(this.#readUpTo, VERSIONS_PER_STEP),
      );
      if (last === null) return;
      this.#readUpTo = last;
      for (const [name, { id, networks, tenant }] of hosts) this.#add(name, { id, networks, tenant });
      yield;
    }
  }

  /** Returns the ended lives of a name, the newest first. */
  livesOf(name: string): readonly Life[] {
    return this.#byName.get(name) ?? [];
  }

  #add(name: string, life: Life): void {
    // Lives with equal networks and tenant cause the same warnings, so keep only the newest of them.
    const others = this.livesOf(name).filter(
      ({ networks, tenant }) => tenant !== life.tenant || networks.join() !== life.networks.join(),
    );
    this.#byName.delete(name);
    this.#byName.set(name, [life, ...others].slice(0, MAX_LIVES_PER_NAME));
    const [oldest = ''] = this.#byName.keys();
    if (this.#byName.size > MAX_NAMES) this.#byName.delete(oldest);
  }
}
