import { type Version, version as versionOf } from '@metad/kv-store';
import { type AccessPrior, clientAt, type EarlierAccess } from '@metad/kv-store/internal';
import { BoundedCache } from '../../bounded-cache.ts';
import { sameFound } from '../../render/read-result.ts';
import { LOOK_LEAVES, MAX_STEP_LEAVES, type Steps } from '../../steps.ts';
import { type Boot, bootOf, readBootFile } from '../../view/boot-files.ts';
import { type ClientProfile, NO_PROFILE } from '../../view/client-profiles.ts';
import { bootAt } from '../../view/cloud-init.ts';
import { withEarlierLeaves } from '../../view/earlier-data.ts';
import { type LeafPages, LeafReader } from '../../view/leaf-reader.ts';
import { readMetadata } from '../../view/metadata-read.ts';
import { findRange } from '../../view/ranges.ts';
import { profileOfGrant } from './candidates.ts';
import { ChangedLeaves, MAX_CHANGED_NAMES } from './changed-leaves.ts';
import { PROFILE_LEAVES, type Scan } from './scans.ts';

const KINDS: readonly AccessPrior[0][] = ['data', 'mapping', 'rules', 'host', 'file', 'range'];
/** A boot file may be large. */
const PAGE_ROWS = { file: 4, others: 256 };
const MAX_OLD_CHARACTERS = 64 * 1024 * 1024;
/** Larger answers count as different. */
const COMPARED_LIMITS = { maxLeaves: 5000, maxBytes: 4 * 1024 * 1024 };
const MAX_KNOWN = 1024;

/**
 * What one version has changed. "Before" is the present state with the old values of that version put back, so later versions
 * are on both sides of each comparison.
 */
export class VersionChange {
  readonly version: Version;
  /** Whether the changes are unknown: they were too many, or a restore has made the version. Everything counts as changed. */
  readonly isOpaque: boolean;
  readonly leaves: ChangedLeaves;
  /** Those whose mapping, rules, host or boot files have changed. */
  readonly clients = new Set<string>();
  /** With their old grants. */
  readonly ranges = new Map<string, string | null>();
  readonly #scan: Scan;
  /** By host, then by name: the old content in base64. */
  readonly #files = new Map<string, Map<string, string | null>>();
  readonly #earlier: EarlierAccess;
  #earlierData: LeafPages | null = null;
  readonly #known = new BoundedCache<boolean>({ maxWeight: MAX_KNOWN });

  private constructor(
    scan: Scan,
    version: Version,
    leaves: ChangedLeaves,
    priors: readonly AccessPrior[] | null,
  ) {
    this.#scan = scan;
    this.version = version;
    this.leaves = leaves;
    this.isOpaque = priors === null;
    this.#earlier = scan.view.effects().earlier(priors?.filter(([kind]) => kind !== 'file') ?? []);
  }

  static *read(scan: Scan, version: Version): Steps<VersionChange> {
    const priors = yield* readPriors(scan, version);
    const paths = priors?.filter(([kind]) => kind === 'data').map(([, path]) => path) ?? [];
    const others = priors?.filter(([kind]) => kind !== 'data') ?? null;
    const change = new VersionChange(scan, version, yield* ChangedLeaves.of(paths, scan.meter), others);
    for (const prior of others ?? []) {
      change.#note(prior);
      if (scan.meter.isFullWith(LOOK_LEAVES, 0)) yield;
    }
    return change;
  }

  #note([kind, name, before]: AccessPrior): void {
    if (kind === 'mapping') this.clients.add(clientAt(name));
    if (kind === 'rules') this.clients.add(name);
    if (kind === 'range') this.ranges.set(name, before);
    if (kind !== 'host' && kind !== 'file') return;
    const [host = '', file] = name.split('/');
    if (file !== undefined) this.#files.set(host, (this.#files.get(host) ?? new Map()).set(file, before));
    for (const client of this.#scan.view.registry().host(host)?.addresses ?? []) this.clients.add(client);
  }

  /** The profile of a registered client before the version; null if the version has not changed it. */
  profileBefore(client: string, host: string | null): ClientProfile | null {
    if (!this.clients.has(client)) return null;
    // The machine has seen nothing of what the previous owner of its address could see.
    if (host !== null && !this.#earlier.host(host)?.addresses.includes(client)) {
      const isNewMachine = this.#scan.view.registry().binding(client)?.bindsTokens;
      if (isNewMachine) return NO_PROFILE;
    }
    const boot = host === null ? null : this.#bootBefore(host, client);
    return profileOfGrant(this.#earlier.grant(client), boot === null ? {} : { boot });
  }

  /** The same for an address that is not registered, whose present range is `range`. */
  rangeProfileBefore(client: string, range: string | undefined): ClientProfile | null {
    if (this.ranges.size === 0) return null;
    const row = (_kind: string, name: string) => {
      const value = this.#earlier.record('range', name);
      return value === null ? undefined : { value, version: this.version, touched: this.version };
    };
    const found = findRange({ names: () => [''], row }, client);
    if (found?.name === range && !this.ranges.has(range ?? '')) return null;
    return found === null ? NO_PROFILE : profileOfGrant(JSON.parse(found.grant), { range: found.name });
  }

  #bootBefore(host: string, client: string): Boot | null {
    const changed = this.#files.get(host) ?? new Map<string, string | null>();
    const files = [
      ...this.#scan.view
        .registry()
        .files(host)
        .filter(({ name }) => !changed.has(name)),
      ...[...changed].flatMap(([name, before]) => (before === null ? [] : { name, version: versionOf(0) })),
    ];
    return bootOf(
      { files: () => files, host: (name) => this.#earlier.host(name) ?? undefined },
      host,
      client,
    );
  }

  /** Whether the version has changed the answer at a path of the metadata port. */
  *changesAnswer(path: string, before: ClientProfile, after: ClientProfile): Steps<boolean> {
    if (this.isOpaque) return true;
    // All addresses of a range have the same two profiles.
    const key = after.range === undefined ? null : `${before.range} ${after.range} ${path}`;
    const isChanged =
      (key === null ? undefined : this.#known.get(key)) ?? (yield* this.#compare(path, before, after));
    if (key !== null) this.#known.set(key, isChanged);
    return isChanged;
  }

  *#compare(path: string, before: ClientProfile, after: ClientProfile): Steps<boolean> {
    const { view, meter } = this.#scan;
    const [bootBefore, bootAfter] = [bootAt(before, path), bootAt(after, path)];
    if (bootBefore !== null || bootAfter !== null) {
      const was =
        bootBefore && readBootFile({ file: (host, name) => this.#fileBefore(host, name) }, bootBefore, path);
      const is = bootAfter && readBootFile(view.registry(), bootAfter, path);
      if (meter.isFullWith(4 * PROFILE_LEAVES, is?.length ?? 0)) yield;
      if (bootBefore === null || bootAfter === null) return true;
      return was === null || is === null ? was !== is : !was.equals(is);
    }
    this.#earlierData ??= withEarlierLeaves(view, this.leaves.paths());
    const readers = [
      new LeafReader(this.#earlierData, COMPARED_LIMITS),
      new LeafReader(view, COMPARED_LIMITS),
    ] as const;
    const was = yield* readMetadata(readers[0], before, path);
    const is = yield* readMetadata(readers[1], after, path);
    if (meter.isFullWith(PROFILE_LEAVES + (readers[0].steps + readers[1].steps) * MAX_STEP_LEAVES, 0)) yield;
    return readers.some(({ isOver }) => isOver) || !sameFound(was, is);
  }

  #fileBefore(host: string, name: string): Buffer | undefined {
    const before = this.#files.get(host)?.get(name);
    if (before === undefined) return this.#scan.view.registry().file(host, name);
    return before === null ? undefined : Buffer.from(before, 'base64');
  }

  /** Whether the version has changed the boot files of a client, or what is made of them. */
  changesBoot({ boot: before }: ClientProfile, { boot: after }: ClientProfile): boolean {
    const factsOf = (boot: Boot | undefined) => JSON.stringify(boot && { ...boot, files: null });
    return factsOf(before) !== factsOf(after) || this.#files.has(after?.host ?? '');
  }
}

/** The rows that a version has changed, with their old values except for the data. Null if they are not known. */
function* readPriors({ view, meter }: Scan, version: Version): Steps<readonly AccessPrior[] | null> {
  const effects = view.effects();
  const listed = effects.listed(version);
  if (listed !== null) return listed.map(([kind, name, before]) => [kind, name, before]);
  const priors: AccessPrior[] = [];
  let characters = 0;
  for (const kind of KINDS) {
    const limit = kind === 'file' ? PAGE_ROWS.file : PAGE_ROWS.others;
    for (let after: string | undefined = ''; after !== undefined; ) {
      const page = effects.keptPage(version, kind, { after, limit });
      if (page === null || priors.push(...page) > MAX_CHANGED_NAMES || characters > MAX_OLD_CHARACTERS)
        return null;
      const size = page.reduce((sum, [, , before]) => sum + (before?.length ?? 0), 0);
      characters += size;
      after = page[limit - 1]?.[1];
      if (meter.isFullWith(LOOK_LEAVES + page.length, size)) yield;
    }
  }
  return priors;
}
