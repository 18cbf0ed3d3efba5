import type { Version } from '@metad/kv-store';
import type { ChangeFeed } from '../../../core/wait/change-feed.ts';

/** Settings change rarely, so this many versions usually reach further back than the history. */
const MAX_VERSIONS = 4096;

/**
 * Remembers which versions have changed the shared settings. The history cannot tell, because it stores the same empty
 * row for a change of settings and for the acquisition or end of a lease.
 */
export class SettingsVersions {
  readonly #feed: ChangeFeed;
  /** Oldest first. */
  readonly #versions = new Set<Version>();
  /** Nothing is known about this version and earlier ones. */
  #unknownUpTo: Version;

  constructor(feed: ChangeFeed) {
    this.#feed = feed;
    this.#unknownUpTo = feed.publishedVersion;
    feed.listen((changes) => {
      for (const { type, version } of changes) {
        if (type === 'settings') this.#add(version);
        else if (type === 'reset') this.#forgetUpTo(version);
      }
    });
  }

  /** Also returns true if this node has not seen the changes of the version, for example because it started later. */
  mayInclude(version: Version): boolean {
    const isSeen = version > this.#unknownUpTo && version <= this.#feed.publishedVersion;
    return !isSeen || this.#versions.has(version);
  }

  #add(version: Version): void {
    this.#versions.add(version);
    const [oldest = version] = this.#versions;
    if (this.#versions.size > MAX_VERSIONS) this.#forgetUpTo(oldest);
  }

  #forgetUpTo(last: Version): void {
    this.#unknownUpTo = last;
    for (const version of this.#versions) {
      if (version > last) break;
      this.#versions.delete(version);
    }
  }
}
