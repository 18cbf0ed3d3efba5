import type { Version } from '@metad/kv-store';
import { parentOf, type StateView } from '@metad/kv-store/internal';
import { ownedBranchOf } from '@metad/kv-store/internal/vm';
import type { ChangeFeed } from '../../../core/wait/change-feed.ts';
import { presentSince } from '../stored.ts';

/** The leader's copy of the data in a group's presence branch. Operators may change these data too. */
export class PresenceBranch {
  readonly path: string;
  /** The hosts that have a value. */
  readonly present = new Set<string>();
  /** The paths of the values that the leader has not written. */
  readonly #foreign = new Set<string>();
  readonly #feed: ChangeFeed;
  #readAt: Version | null = null;

  constructor(path: string, feed: ChangeFeed) {
    this.path = path;
    this.#feed = feed;
  }

  /** Brings the copy up to date. Returns the hosts whose values may have changed. */
  update(view: StateView): string[] {
    const [feed, since] = [this.#feed, this.#readAt];
    this.#readAt = feed.publishedVersion;
    if (since !== null && feed.covers(since)) {
      const changed = new Set<string>();
      feed.someLeaf([this.path], since, (leaf) => !changed.add(leaf));
      const valueAt = (leaf: string) => (view.isHidden('data', leaf) ? undefined : view.value('data', leaf));
      return [...changed].flatMap((leaf) => this.#take(leaf, valueAt(leaf)));
    }
    const before = [...this.present];
    this.present.clear();
    this.#foreign.clear();
    return [...before, ...view.leaves('data', this.path).flatMap(([leaf, value]) => this.#take(leaf, value))];
  }

  /** Returns why the leader must not write to the branch. A mistyped path must neither destroy nor reveal anything. */
  findObstacle(view: StateView, tenant: string): string | null {
    let [foreign] = this.#foreign;
    for (let up = parentOf(this.path); this.present.size === 0 && up !== null; up = parentOf(up))
      if (view.value('data', up) !== undefined && !view.isHidden('data', up)) foreign ??= up;
    if (foreign !== undefined) return `${foreign} holds other data; delete it, or choose another branch`;
    const owned = ownedBranchOf(this.path);
    const owner = owned === null ? '' : view.tenantLookup()(owned);
    return owner === '' || owner === tenant
      ? null
      : `${owned} belongs to another tenant; choose another branch`;
  }

  #take(leaf: string, value: string | undefined): string[] {
    const host = parentOf(leaf) === this.path ? leaf.slice(this.path.length + 1) : null;
    const isPresence = host !== null && presentSince(value) !== null;
    if (value === undefined || isPresence) this.#foreign.delete(leaf);
    else this.#foreign.add(leaf);
    if (host === null) return [];
    if (isPresence) this.present.add(host);
    else this.present.delete(host);
    return [host];
  }
}
