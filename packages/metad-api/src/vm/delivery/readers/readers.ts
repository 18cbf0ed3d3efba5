import { isAtOrBelow, ROOT, segmentsOf } from '@metad/kv-store/internal';
import {
  bootPathOf,
  fileOwnersOf,
  isFileAtOrBelow,
  PROFILES,
  type RegistryView,
} from '@metad/kv-store/internal/vm';
import type { Reader } from '../../../client/vm/delivery.ts';
import { MAX_STEP_LEAVES, QUERY_COST, type Steps } from '../../../core/steps.ts';
import { BY_FALLBACK } from '../../../core/view/access.ts';
import { type Entitlement, NO_ENTITLEMENT } from '../../../core/view/entitlements.ts';
import { Layers } from '../../../core/view/layers.ts';
import { LeafReader, METADATA_LIMITS } from '../../../core/view/leaf-reader.ts';
import { type MappedKey, relativeTo } from '../../../core/view/mapping.ts';
import { DATA_AT_SELF, type DataSource, readableLeaves } from '../../../core/view/readable-leaves.ts';
import { bootOf } from '../../boot-files/boot-files.ts';
import { ENTITLEMENT_LOAD_COST, type Scan } from '../scan/scans.ts';
import { Candidates, overlaps, selectionAt } from './candidates.ts';

// A reader of a path is an address, a host or a range that can see a value at or below that path. `/v1/readers` lists
// them. `Candidates` first rules out most clients by the texts of their rules. For the others, this file searches the
// data with the client's real entitlement: its mapping, rules and boot files. `readers.model.test.ts` compares the result
// with real reads.

/**
 * The kinds of readers, in the order in which they are listed.
 * - `address`: an address of a host.
 * - `unbound`: a host that does not have an address in one of its networks, and will be a reader when it gets one.
 * - `unnamed`: an address that has a mapping or rules, but no host.
 * - `range`: a range.
 */
export const READER_KINDS = ['address', 'unbound', 'unnamed', 'range'] as const;

export interface ReaderCursor {
  readonly kind: (typeof READER_KINDS)[number];
  readonly name: string;
}

interface ReaderPage {
  readonly readers: readonly Reader[];
  /** The last reader of a full page. */
  readonly last: ReaderCursor | null;
}

/**
 * A mapping key may merge several paths of the data, its *layers*, of which later ones win. A layer with more readable
 * leaves than this is treated as shown, even if later layers shadow all the leaves that were read.
 */
const LAYER_LIMITS = { ...METADATA_LIMITS, maxLeaves: 1000 };
/** A reader lists up to this many keys of its mapping. */
const MAX_KEYS = 16;

/** Returns a page of the readers of a path. Boot files are treated as values below `bootPathOf(owner)`. */
export function* findReaders(
  scan: Scan,
  {
    path,
    after,
    limit,
  }: { readonly path: string; readonly after: ReaderCursor | null; readonly limit: number },
): Steps<ReaderPage> {
  const registry = scan.view.registry();
  const candidates = new Candidates(scan, selectionAt(path));
  const mayHaveFiles = fileFilter(scan, path);
  const readers: Reader[] = [];
  let last: ReaderCursor | null = null;
  /** Adds a reader if one of its entitlements sees the path. Returns true to go on, and false once the page is full. */
  function* add(at: ReaderCursor, entitlements: readonly Entitlement[]): Steps<boolean> {
    let visibility: Visibility | null = null;
    for (const entitlement of entitlements) visibility ??= yield* findVisibility(scan, entitlement, path);
    if (visibility !== null && readers.push({ ...identifyReader(at, registry), ...visibility }) === limit)
      last = at;
    return last === null;
  }
  for (const kind of READER_KINDS.slice(after === null ? 0 : READER_KINDS.indexOf(after.kind))) {
    const from = kind === after?.kind ? after.name : '';
    if (kind === 'range')
      yield* candidates.eachRange(from, (name, entitlement) => add({ kind, name }, [entitlement]));
    else if (kind === 'unbound')
      yield* candidates.eachHostLackingAddress(from, (name, entitlements) =>
        add({ kind, name }, withFiles(entitlements, { registry, name, path })),
      );
    else
      yield* candidates.eachClient(kind, from, (name, isCandidate) =>
        isCandidate || mayHaveFiles(name) ? add({ kind, name }, [scan.entitlementOf(name)]) : true,
      );
    if (last !== null) break;
  }
  return { readers, last };
}

function identifyReader(
  { kind, name }: ReaderCursor,
  registry: RegistryView,
): Omit<Reader, keyof Visibility> {
  if (kind === 'range') return { host: null, address: null, range: name };
  if (kind === 'unbound') return { host: name, address: null, range: null };
  return { host: registry.binding(name)?.host ?? null, address: name, range: null };
}

/** Adds the boot files of a host without any address, if they may be at or below the path. */
function withFiles(
  entitlements: readonly Entitlement[],
  { registry, name, path }: { readonly registry: RegistryView; readonly name: string; readonly path: string },
): readonly Entitlement[] {
  const host = registry.host(name);
  const mayShow = fileOwnersOf(name, host?.profiles).some((owner) =>
    overlaps(path, owner === name ? bootPathOf(owner) : owner),
  );
  const boot =
    mayShow && host?.addresses.length === 0
      ? bootOf(registry, { name, host, profiles: registry.servedProfiles(name, host.profiles) }, '')
      : null;
  return boot === null
    ? entitlements
    : [...entitlements, NO_ENTITLEMENT].map((entitlement) => ({ ...entitlement, boot }));
}

/** Returns a test for whether a client may have boot files at or below a path. No rule applies to boot files. */
function fileFilter({ view }: Scan, path: string): (client: string) => boolean {
  const [, name] = segmentsOf(path);
  if (isAtOrBelow(path, PROFILES))
    return (client) =>
      view
        .registry()
        .profilesOf(client)
        ?.some((one) => one === (name ?? one)) === true;
  if (!overlaps(path, bootPathOf(name ?? 'any'))) return () => false;
  if (name === undefined) return () => true;
  const addresses = new Set(view.registry().host(name)?.addresses);
  return (client) => addresses.has(client);
}

type Visibility = Omit<Reader, 'host' | 'address' | 'range'>;

/** Returns how a client sees the path: by which value, keys, rule and boot files. Null if it sees nothing there. */
function* findVisibility(scan: Scan, entitlement: Entitlement, path: string): Steps<Visibility | null> {
  const { access, mapping, boot, hasRules } = entitlement;
  if (scan.meter.shouldYieldAfter(ENTITLEMENT_LOAD_COST)) yield;
  const files = boot?.files.filter(({ owner, name }) => isFileAtOrBelow(`${owner}/${name}`, path));
  const bootFiles = [...new Set(files?.map(({ name }) => name))];
  // Data can also be read by their own paths. Only the data at `/self` can't, if the client has a mapping that takes
  // that path.
  let value = yield* firstLeaf(scan, entitlement, {
    path,
    ...(mapping !== null && { except: DATA_AT_SELF }),
  });
  const keys: string[] = [];
  for (const key of mapping ?? []) {
    const shown = keys.length < MAX_KEYS ? yield* firstShownBy(scan, entitlement, key, path) : null;
    if (shown !== null) keys.push(key.key);
    value ??= shown;
  }
  if (value === null && bootFiles.length === 0) return null;
  const ruling = value !== null && hasRules ? access?.decidingRule(value) : null;
  return { value, keys, rule: ruling && ruling.index !== BY_FALLBACK ? ruling.path : null, bootFiles };
}

/** Returns the path of the first value at or below `source.path` that the client may read, or null. */
function* firstLeaf(
  { view, meter }: Scan,
  { access }: Entitlement,
  source: Pick<DataSource, 'path' | 'except'>,
): Steps<string | null> {
  let found: string | null = null;
  const until = (leaf: string): boolean => {
    found ??= leaf;
    return true;
  };
  const reader = new LeafReader(view, METADATA_LIMITS);
  yield* readableLeaves(reader, access, { ...source, as: '', until });
  if (meter.shouldYieldAfter(QUERY_COST + reader.steps * MAX_STEP_LEAVES)) yield;
  return found;
}

/** Returns the path of a value at or below `path` that the client sees under this key of its mapping, or null. */
function* firstShownBy(
  scan: Scan,
  entitlement: Entitlement,
  { targets }: MappedKey,
  path: string,
): Steps<string | null> {
  for (const [layer, target] of [...targets.entries()].reverse()) {
    if (!overlaps(target, path)) continue;
    const branch = isAtOrBelow(path, target) ? path : target;
    // Nothing can shadow the last layer.
    if (layer === targets.length - 1) {
      const leaf = yield* firstLeaf(scan, entitlement, { path: branch });
      if (leaf !== null) return leaf;
      continue;
    }
    const reader = new LeafReader(scan.view, LAYER_LIMITS);
    const leaves = yield* readableLeaves(reader, entitlement.access, {
      path: branch,
      as: branch === ROOT ? '' : branch,
    });
    const layers = new Layers(new LeafReader(scan.view, METADATA_LIMITS), entitlement.access, targets);
    for (const [leaf] of leaves) {
      if (scan.meter.shouldYieldAfter(2 * ENTITLEMENT_LOAD_COST)) yield;
      if (reader.isOverLimit || !(yield* layers.shadows({ layer, path: relativeTo(leaf, target) })))
        return leaf;
    }
  }
  return null;
}
