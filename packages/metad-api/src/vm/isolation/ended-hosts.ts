import { KEPT_LIMITS } from '@metad/kv-store/internal';
import type { HostRecord } from '@metad/kv-store/internal/vm';
import { dataPathOf } from '@metad/kv-store/internal/vm/host-model';
import type { Steps } from '../../core/steps.ts';
import type { ChangeFeed } from '../../core/wait/change-feed.ts';

/**
 * One life of a host: the host from its creation to its removal. A name that is used again begins a new life. The id is
 * empty for a host that was never registered, and existed only because an address mapped `node` to its data.
 */
export type Life = Pick<HostRecord, 'id' | 'networks' | 'tenant'>;

const VERSIONS_PER_STEP = 128;
/** Beyond these limits, the oldest names and lives are forgotten. */
const MAX_NAMES = 100_000;
const MAX_LIVES_PER_NAME = 8;
const CHECKS_PER_HOST = 2;

/**
 * An index of the removed hosts by name. Their data stay at `/nodes/NAME`, so the isolation warnings need to know whose
 * they were. The index is built at its first use, from the values that are kept for undo. It is only in memory, so it
 * adds nothing to the stored format.
 */
export class EndedHosts {
  readonly #feed: ChangeFeed;
  /** `version` is at or after the last removal. */
  readonly #byName = new Map<string, { readonly lives: readonly Life[]; readonly version: number }>();
  #sweep = this.#byName.entries();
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
      this.#tidy(CHECKS_PER_HOST * hosts.length);
      yield;
    }
  }

  /** Returns the ended lives of a name, the newest first. */
  livesOf(name: string): readonly Life[] {
    return this.#byName.get(name)?.lives ?? [];
  }

  /** Checks the next names, and forgets those that have no data left and whose removal is too old for an undo. */
  #tidy(count: number): void {
    const skipped = this.#feed.read((view) => view.skippedVersions());
    const hasData = (name: string): boolean =>
      this.#feed.read(
        (view) => view.leavesPage('data', dataPathOf(name), { after: null, limit: 1 }).length > 0,
      );
    for (let checked = 0; checked < count; checked += 1) {
      const { done, value } = this.#sweep.next();
      if (done) {
        this.#sweep = this.#byName.entries();
        return;
      }
      const [name, { version }] = value;
      if (skipped.distance(version, this.#readUpTo) > KEPT_LIMITS.maxVersions && !hasData(name))
        this.#byName.delete(name);
    }
  }

  #add(name: string, life: Life): void {
    // Lives with equal networks and tenant cause the same warnings, so keep only the newest of them.
    const others = this.livesOf(name).filter(
      ({ networks, tenant }) => tenant !== life.tenant || networks.join() !== life.networks.join(),
    );
    this.#byName.delete(name);
    this.#byName.set(name, {
      lives: [life, ...others].slice(0, MAX_LIVES_PER_NAME),
      version: this.#readUpTo,
    });
    const [oldest = ''] = this.#byName.keys();
    if (this.#byName.size > MAX_NAMES) this.#byName.delete(oldest);
  }
}
