import { isAtOrBelow, ROOT, type Version } from '@metad/kv-store';
import type { Found } from '../../render/read-result.ts';
import { LOOK_LEAVES, MAX_STEP_LEAVES, type Steps } from '../../steps.ts';
import type { ClientProfile } from '../../view/client-profiles.ts';
import { bootAt, seedPath } from '../../view/cloud-init.ts';
import { UNKNOWN_VALUE } from '../../view/earlier-data.ts';
import { Layers } from '../../view/layers.ts';
import { LeafReader, METADATA_LIMITS } from '../../view/leaf-reader.ts';
import { SELF } from '../../view/mapping.ts';
import { readMetadata } from '../../view/metadata-read.ts';
import { scopeOf } from '../../view/scope.ts';
import { placesOf } from '../../wait/shadowed-changes.ts';
import { PROFILE_LEAVES, type Scan } from '../scan/scans.ts';
import { PastData } from './past-data.ts';
import { PastProfiles } from './past-profiles.ts';
import { type Moment, Timeline } from './timeline.ts';

/** What a request for `path` shows with this profile and the data of this moment. */
export interface Sight {
  readonly path: string;
  readonly profile: ClientProfile;
  readonly moment: Moment;
}

/** Larger answers are not compared. */
const COMPARED_LIMITS = { maxLeaves: 20_000, maxBytes: 16 * 1024 * 1024 };

/** Whether the answer is one of cloud-init's documents, which has no parts. */
export function isDocument(profile: ClientProfile, path: string): boolean {
  return bootAt(profile, path) !== null || seedPath(profile, path) !== path;
}

/** Answers requests of the metadata port as at any moment since a version. */
export class Past {
  readonly scan: Scan;
  readonly timeline: Timeline;
  readonly data: PastData;
  readonly profiles: PastProfiles;
  #unreadable = 0;

  private constructor(parts: Pick<Past, 'scan' | 'timeline' | 'data' | 'profiles'>) {
    this.scan = parts.scan;
    this.timeline = parts.timeline;
    this.data = parts.data;
    this.profiles = parts.profiles;
  }

  static *since(scan: Scan, version: Version): Steps<Past> {
    const timeline = yield* Timeline.read(scan, version);
    const data = yield* PastData.read(scan, timeline);
    return new Past({ scan, timeline, data, profiles: yield* PastProfiles.read(scan, timeline) });
  }

  /** Null if the answer is too large. Not for boot files. */
  *read({ path, profile, moment }: Sight): Steps<Found | null> {
    const reader = new LeafReader(this.data.pagesAt(moment), COMPARED_LIMITS);
    const found = yield* readMetadata(reader, profile, path);
    if (this.scan.meter.isFullWith(PROFILE_LEAVES + reader.steps * MAX_STEP_LEAVES, 0)) yield;
    return reader.isOver ? null : found;
  }

  /** A text that is equal for equal answers; null for a 404. */
  *readWhole(sight: Sight): Steps<string | null> {
    const boot = bootAt(sight.profile, sight.path);
    if (boot === null) return this.#textOf(yield* this.read(sight), JSON.stringify);
    const text = this.profiles.readDocument(boot, sight.path);
    if (this.scan.meter.isFullWith(4 * PROFILE_LEAVES, text?.length ?? 0)) yield;
    return text;
  }

  /** The value that the answer has at `path`: null for none, and undefined if the answer does not reach there. */
  *valueIn(sight: Sight, path: string): Steps<string | null | undefined> {
    const { profile, moment } = sight;
    if (isDocument(profile, sight.path))
      return path === sight.path ? yield* this.readWhole(sight) : undefined;
    if (!isAtOrBelow(path, sight.path)) return undefined;
    if (isAtOrBelow(path, SELF) && (sight.path !== ROOT || profile.mapping !== null))
      return this.#textOf(yield* this.read({ ...sight, path }), () => null);
    if (this.scan.meter.isFullWith(2 * LOOK_LEAVES, 0)) yield;
    return profile.access?.allows(path) ? this.data.valueAt(path, moment) : null;
  }

  /** Whether the answer shows a leaf of the data, or its absence, under any name. */
  *showsLeaf({ path, profile, moment }: Sight, leaf: string): Steps<boolean> {
    if (isDocument(profile, path)) return false;
    const scope = scopeOf(profile, path);
    if (this.scan.meter.isFullWith(LOOK_LEAVES, 0)) yield;
    if (scope.shows(leaf) || !scope.merges(leaf)) return scope.shows(leaf);
    for (const { targets, below } of scope.layered) {
      const layers = this.layersAt(moment, profile, targets);
      for (const place of placesOf([leaf], targets)) {
        if (this.scan.meter.isFullWith(2 * PROFILE_LEAVES, 0)) yield;
        if (isAtOrBelow(place.path, below) && !(yield* layers.shadows(place))) return true;
      }
    }
    return false;
  }

  layersAt(moment: Moment, { access }: ClientProfile, targets: readonly string[]): Layers {
    return new Layers(new LeafReader(this.data.pagesAt(moment), METADATA_LIMITS), access, targets);
  }

  #textOf(found: Found | null, ofTree: (tree: Found) => string | null): string | null {
    // Equal to no other text.
    if (found === null) return `${UNKNOWN_VALUE} ${++this.#unreadable}`;
    return found.type === 'missing' ? null : found.type === 'leaf' ? found.value : ofTree(found);
  }
}
