import type { Version } from '@metad/kv-store';
import { isAtOrBelow, ROOT } from '@metad/kv-store/internal';
import type { ReadResult } from '../../../core/render/read-result.ts';
import { MAX_STEP_LEAVES, QUERY_COST, type Steps } from '../../../core/steps.ts';
import { bootAt, seedPath } from '../../../core/view/cloud-init.ts';
import { UNKNOWN_VALUE } from '../../../core/view/earlier-data.ts';
import type { Entitlement } from '../../../core/view/entitlements.ts';
import { Layers } from '../../../core/view/layers.ts';
import { LeafReader, METADATA_LIMITS } from '../../../core/view/leaf-reader.ts';
import { SELF } from '../../../core/view/mapping.ts';
import { readMetadata } from '../../../core/view/metadata-read.ts';
import { scopeOf } from '../../../core/view/scope.ts';
import { layerPositionsOf } from '../../../core/wait/shadowed-changes.ts';
import { BOOT_VIEWS } from '../../boot-files/boot-files.ts';
import { ENTITLEMENT_LOAD_COST, type Scan } from '../scan/scans.ts';
import { PastData } from './past-data.ts';
import { PastEntitlements } from './past-entitlements.ts';
import { type Moment, Timeline } from './timeline.ts';

/**
 * A request for `path`, to be served with this entitlement (a client's mapping, rules and boot files) and with the data
 * of this moment.
 */
export interface PastRequest {
  readonly path: string;
  readonly entitlement: Entitlement;
  readonly moment: Moment;
}

/** Larger responses are not compared. */
const COMPARED_LIMITS = { maxLeaves: 20_000, maxBytes: 16 * 1024 * 1024 };

/** Whether the response is one of cloud-init's documents. Unlike a tree of values, a document is compared as a whole. */
export function isDocument(entitlement: Entitlement, path: string): boolean {
  return bootAt(entitlement, path) !== null || seedPath(entitlement, path) !== path;
}

/**
 * Evaluates requests as the metadata port would have just before a version, or at any moment since. A rollout uses it to
 * rebuild the responses that guests were sent, because the request log keeps only their versions.
 */
export class Past {
  readonly scan: Scan;
  readonly timeline: Timeline;
  readonly data: PastData;
  readonly entitlements: PastEntitlements;
  /** Counts the responses that were too large to compare, to give each a unique text. */
  #unreadable = 0;

  private constructor(parts: Pick<Past, 'scan' | 'timeline' | 'data' | 'entitlements'>) {
    this.scan = parts.scan;
    this.timeline = parts.timeline;
    this.data = parts.data;
    this.entitlements = parts.entitlements;
  }

  static *since(scan: Scan, version: Version): Steps<Past> {
    const timeline = yield* Timeline.read(scan, version);
    const data = yield* PastData.read(scan, timeline);
    return new Past({ scan, timeline, data, entitlements: yield* PastEntitlements.read(scan, timeline) });
  }

  /** Reads the response to a request. Returns null if it is too large to compare. Not for boot files: see `readAsText`. */
  *read({ path, entitlement, moment }: PastRequest): Steps<ReadResult | null> {
    const reader = new LeafReader(this.data.pagesAt(moment), COMPARED_LIMITS);
    const found = yield* readMetadata(reader, entitlement, path, BOOT_VIEWS);
    if (this.scan.meter.shouldYieldAfter(ENTITLEMENT_LOAD_COST + reader.steps * MAX_STEP_LEAVES)) yield;
    return reader.isOverLimit ? null : found;
  }

  /** Reads any response as a text that is equal for equal responses. Returns null for a 404. */
  *readAsText(request: PastRequest): Steps<string | null> {
    const boot = bootAt(request.entitlement, request.path);
    if (boot === null) return this.#textOf(yield* this.read(request), JSON.stringify);
    const text = this.entitlements.readDocument(boot, request.path);
    if (this.scan.meter.shouldYieldAfter(4 * ENTITLEMENT_LOAD_COST, text?.length ?? 0)) yield;
    return text;
  }

  /**
   * Returns the value that the response to a request has at `path`: null for none, and undefined if the response does not
   * cover `path`.
   */
  *valueIn(request: PastRequest, path: string): Steps<string | null | undefined> {
    const { entitlement, moment } = request;
    if (isDocument(entitlement, request.path))
      return path === request.path ? yield* this.readAsText(request) : undefined;
    if (!isAtOrBelow(path, request.path)) return undefined;
    if (isAtOrBelow(path, SELF) && (request.path !== ROOT || entitlement.mapping !== null))
      return this.#textOf(yield* this.read({ ...request, path }), () => null);
    if (this.scan.meter.shouldYieldAfter(2 * QUERY_COST)) yield;
    return entitlement.access?.allows(path) ? this.data.valueAt(path, moment) : null;
  }

  /**
   * Whether the response shows this leaf of the data, or its absence, under any name: its own path, or a key of the
   * mapping. A key may merge several paths of the data (its *layers*). Then a later layer can shadow the leaf.
   */
  *showsLeaf({ path, entitlement, moment }: PastRequest, leaf: string): Steps<boolean> {
    if (isDocument(entitlement, path)) return false;
    const scope = scopeOf(entitlement, path);
    if (this.scan.meter.shouldYieldAfter(QUERY_COST)) yield;
    if (scope.shows(leaf) || !scope.merges(leaf)) return scope.shows(leaf);
    for (const { targets, below } of scope.layered) {
      const layers = this.layersAt(moment, entitlement, targets);
      for (const position of layerPositionsOf([leaf], targets)) {
        if (this.scan.meter.shouldYieldAfter(2 * ENTITLEMENT_LOAD_COST)) yield;
        if (isAtOrBelow(position.path, below) && !(yield* layers.shadows(position))) return true;
      }
    }
    return false;
  }

  layersAt(moment: Moment, { access }: Entitlement, targets: readonly string[]): Layers {
    return new Layers(new LeafReader(this.data.pagesAt(moment), METADATA_LIMITS), access, targets);
  }

  /** Returns the value of a leaf, `textOfTree` of a branch, or null for a 404. */
  #textOf(found: ReadResult | null, textOfTree: (tree: ReadResult) => string | null): string | null {
    // A response that is too large gets a text that equals no other.
    if (found === null) return `${UNKNOWN_VALUE} ${++this.#unreadable}`;
    return found.type === 'missing' ? null : found.type === 'leaf' ? found.value : textOfTree(found);
  }
}
