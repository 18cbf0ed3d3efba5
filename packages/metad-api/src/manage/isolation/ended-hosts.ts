import type { HostRecord } from '@metad/kv-store/internal';
import type { Steps } from '../../steps.ts';
import type { ChangeFeed } from '../../wait/change-feed.ts';

export type Life = Pick<HostRecord, 'id' | 'networks' | 'tenant'>;

const VERSIONS_PER_STEP = 128;
/** Beyond these, the oldest are forgotten. */
const MAX_NAMES = 100_000;
const MAX_LIVES_PER_NAME = 8;

/** The earlier hosts of each name, from the values that are kept for an undo. They are read when they are first needed. */
export class EndedHosts {
  readonly #feed: ChangeFeed;
  readonly #byName = new Map<string, readonly Life[]>();
  #readUpTo = 0;

  constructor(feed: ChangeFeed) {
    this.#feed = feed;
  }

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

  /** The newest first. */
  named(name: string): readonly Life[] {
    return this.#byName.get(name) ?? [];
  }

  #add(name: string, life: Life): void {
    const others = this.named(name).filter(
      ({ networks, tenant }) => tenant !== life.tenant || networks.join() !== life.networks.join(),
    );
    this.#byName.delete(name);
    this.#byName.set(name, [life, ...others].slice(0, MAX_LIVES_PER_NAME));
    const [oldest = ''] = this.#byName.keys();
    if (this.#byName.size > MAX_NAMES) this.#byName.delete(oldest);
  }
}
