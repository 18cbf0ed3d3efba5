import type { ScriptProcess } from '../../harness/script-process.ts';
import { applied, EMPTY_STATE, type ModelState, namedHosts } from './model-state.ts';
import { see, seeAll, sorted } from './model-view.ts';
import type { Audit, ClientView, Observation, RecordedWrite, RefusedWrite } from './recording.ts';

/** The address of a client, and the path that it reads. */
export interface Viewer {
  readonly host: string;
  readonly path: string;
}

/** The state at one version. */
interface KnownVersion {
  readonly state: ModelState;
  /** The data that each client sees. */
  readonly views: readonly string[];
  /** The clients whose own rules or mapping this write changed. Empty for writes of data. */
  readonly named: readonly string[];
}

/** Why waits ended before their timeout, with the number of each. */
export interface Reasons {
  /** The data that the client sees changed. */
  seen: number;
  /** The client's rules or mapping were written, but its data did not change. */
  ownAccess: number;
  /** The node started or installed a snapshot after the client's version, so it cannot know what changed. */
  lostTrack: number;
}

/** A write of unknown result may be applied later, but at most this many versions later. */
const MAX_LATE_VERSIONS = 500;
/** The average number of attempts per version before the search is given up. */
const MAX_TRIES_PER_VERSION = 200;

export interface CheckerOptions {
  /** By client number. */
  readonly viewers: readonly Viewer[];
  /** The first version from which on a process knows all changes. */
  readonly trackedSince: (process: ScriptProcess) => number;
  /** The version before the first write. Settings, such as an invitation, make versions without data. Default: 0. */
  readonly emptyUntil?: number;
}

/**
 * Reconstructs the state at every version from the writes and the versions in their answers.
 *
 * A version without an acknowledged write was made by a write of unknown result. The observations decide
 * which one: there must be one choice for all versions that contradicts nothing. A wrong answer, a lost
 * write, a write that was applied twice, or a refused write that was applied leaves no such choice.
 */
export class Checker {
  readonly reasons: Reasons = { seen: 0, ownAccess: 0, lostTrack: 0 };
  readonly #options: CheckerOptions;
  readonly #versions: KnownVersion[];
  /** Writes of unknown result that have not made a version yet. */
  #open: RecordedWrite[] = [];
  #tries = 0;
  /** The contradictions of the attempt that explained the most versions. */
  #furthest: { version: number; problems: string[] } = { version: 0, problems: [] };

  constructor(options: CheckerOptions) {
    this.#options = options;
    const views = options.viewers.map(({ host, path }) => see(EMPTY_STATE, host, path));
    const length = (options.emptyUntil ?? 0) + 1;
    this.#versions = Array.from({ length }, () => ({ state: EMPTY_STATE, views, named: [] }));
  }

  /** The newest known version. */
  get version(): number {
    return this.#versions.length - 1;
  }

  /** The data that a client must see at the newest version. */
  expected(client: number): string {
    return this.#at(this.version).views[client] ?? '';
  }

  /**
   * Reconstructs the versions up to `until`. The results of all writes since the last call must be known, and
   * none may be in progress. Returns the problems found.
   */
  checkUntil(until: number, { writes, refused, observations }: Events): readonly string[] {
    const from = this.version;
    const recent = this.#open.filter(({ after }) => after > from - MAX_LATE_VERSIONS);
    const open = [...recent, ...writes.filter(({ version }) => version === null)];
    const claims = groupByVersion(writes.filter((write) => write.version !== null));
    const early = [...claims].filter(([version]) => version <= from || version > until);
    for (const [version, claimed] of early) {
      if (version === from && claimed.every((write) => this.#changesNothing(write, from))) continue;
      return [`version ${version} is not between ${from} and ${until}: ${describe(claimed)}`];
    }
    const seen = groupByVersion(observations.filter(({ version }) => version > from));
    const known = { until, claims, seen };
    const used = this.#search({ ...known, open });
    if (used === null) {
      const { problems } = this.#furthest;
      return [...new Set(problems), ...this.#suspicions({ ...known, open }, { writes, refused })];
    }
    this.#open = open.filter((write) => !used.has(write));
    return observations.flatMap((observation) => this.checkObservation(observation));
  }

  /** Returns the writes that made the versions, or null if every choice has a contradiction. */
  #search(known: Omit<Search, 'used'>): ReadonlySet<RecordedWrite> | null {
    const from = this.version;
    this.#tries = MAX_TRIES_PER_VERSION * (known.until - from + 1);
    this.#furthest = { version: from, problems: [] };
    const used = new Set<RecordedWrite>();
    if (this.#place({ ...known, used })) return used;
    if (this.#tries <= 0)
      this.#furthest.problems.unshift('there are too many possible orders to try them all');
    return null;
  }

  /** Checks whether a refused write, or a second application of a write, would explain the observations. */
  #suspicions(known: Omit<Search, 'used'>, { writes, refused }: Omit<Events, 'observations'>): string[] {
    const from = this.version;
    const again = writes.map((write) => ({ ...write, version: null }));
    const used = this.#search({ ...known, open: [...known.open, ...refused, ...again] });
    this.#versions.length = from + 1;
    if (used === null) return [];
    return [
      ...refused
        .filter((write) => used.has(write))
        .map((write) => `it was refused (${write.reason}), but applied: ${describe([write])}`),
      ...again
        .filter((write) => used.has(write))
        .map((write) => `it was applied twice: ${describe([write])}`),
    ];
  }

  /** Returns the problem of an observation at a known version. Counts the reason for which its wait ended. */
  checkObservation(observation: Observation): readonly string[] {
    if (observation.version > this.version) return [`no write made version ${observation.version}`];
    const problem = this.#contradiction(observation);
    if (problem !== null) return [problem];
    const reason = observation.type === 'view' ? this.#reason(observation) : null;
    if (reason !== null) this.reasons[reason] += 1;
    return [];
  }

  /** Finds a write for the next version, and then for all later ones. */
  #place(search: Search): boolean {
    const version = this.#versions.length;
    if (version > search.until) return true;
    if (this.#tries <= 0) throw new Error(`there are too many possible writes for version ${version}`);
    const claims = search.claims.get(version) ?? [];
    const unknown = search.open.filter((write) => !search.used.has(write) && write.after < version);
    if (claims.length + unknown.length === 0) this.#fail(version, [`no write made version ${version}`]);
    for (const maker of [...claims, ...unknown]) {
      this.#tries -= 1;
      const next = this.#versionAfter(maker);
      if (next === null) continue;
      this.#versions.push(next);
      search.used.add(maker);
      const problems = this.#problems(version, maker, search);
      if (problems.length > 0)
        this.#fail(version, [`as version ${version}: ${describe([maker])}`, ...problems]);
      else if (this.#place(search)) return true;
      this.#versions.length = version;
      search.used.delete(maker);
    }
    return false;
  }

  #fail(version: number, problems: readonly string[]): void {
    if (version > this.#furthest.version) this.#furthest = { version, problems: [] };
    if (version === this.#furthest.version) this.#furthest.problems.push(...problems);
  }

  /** Returns null if the write changes nothing. It then makes no version. */
  #versionAfter({ operation }: RecordedWrite): KnownVersion | null {
    const before = this.#at(this.version);
    const state = applied(before.state, operation);
    if (state === before.state) return null;
    const named = namedHosts(operation);
    const views = this.#options.viewers.map(({ host, path }, client) =>
      named === null || named.includes(host) ? see(state, host, path) : (before.views[client] ?? ''),
    );
    return { state, views, named: named ?? [] };
  }

  /** Returns the contradictions if this write made the newest version. */
  #problems(version: number, maker: RecordedWrite, { claims, seen }: Search): string[] {
    const others = (claims.get(version) ?? []).filter(
      (write) => write !== maker && !this.#changesNothing(write, version),
    );
    return [
      ...(others.length > 0 ? [`the same version was given to ${describe(others)}`] : []),
      ...(maker.after >= version ? [`version ${maker.after} was known before it was sent`] : []),
      ...(seen.get(version) ?? []).flatMap((observation) => this.#contradiction(observation) ?? []),
    ];
  }

  #changesNothing({ operation }: RecordedWrite, version: number): boolean {
    const { state } = this.#at(version);
    return applied(state, operation) === state;
  }

  #contradiction(observation: Observation): string | null {
    const { state, views } = this.#at(observation.version);
    const isView = observation.type === 'view';
    const right = isView ? views[observation.client] : wholeOf(state, observation);
    const who = isView ? this.#describe(observation) : `the whole of the ${observation.part}`;
    const place = `${who} on node ${observation.node}, version ${observation.version}`;
    if (observation.seen !== right) return `${place}: ${observation.seen}, but it is ${right}`;
    if (!isView || observation.wokenFrom === null || this.#reason(observation) !== null) return null;
    return `${place}: the wait from version ${observation.wokenFrom} ended without a reason: ${observation.seen}`;
  }

  /** Returns why a wait ended, or null if there was no reason or no wait. */
  #reason({ client, process, version, wokenFrom }: ClientView): keyof Reasons | null {
    if (wokenFrom === null) return null;
    const { host } = this.#viewer(client);
    let isNamed = false;
    for (let later = wokenFrom + 1; later <= version; later += 1) {
      const { views, named } = this.#at(later);
      if (views[client] !== this.#at(later - 1).views[client]) return 'seen';
      isNamed ||= named.includes(host);
    }
    if (isNamed) return 'ownAccess';
    return wokenFrom < this.#options.trackedSince(process) ? 'lostTrack' : null;
  }

  #describe({ client }: ClientView): string {
    const { host, path } = this.#viewer(client);
    return `client ${client}, ${host} at ${path}`;
  }

  #viewer(client: number): Viewer {
    const viewer = this.#options.viewers[client];
    if (viewer === undefined) throw new Error(`there is no client ${client}`);
    return viewer;
  }

  #at(version: number): KnownVersion {
    const next = this.#versions[version];
    if (next === undefined) throw new Error(`version ${version} is not known`);
    return next;
  }
}

/** Everything that happened since a version. */
export interface Events {
  readonly writes: readonly RecordedWrite[];
  /** Used only to explain problems. */
  readonly refused: readonly RefusedWrite[];
  readonly observations: readonly Observation[];
}

interface Search {
  readonly until: number;
  readonly open: readonly RecordedWrite[];
  /** Acknowledged writes, by version. */
  readonly claims: ReadonlyMap<number, readonly RecordedWrite[]>;
  readonly seen: ReadonlyMap<number, readonly Observation[]>;
  /** The writes that made the versions so far. */
  readonly used: Set<RecordedWrite>;
}

function wholeOf(state: ModelState, { part }: Audit): string {
  return part === 'rules' ? sorted(Object.fromEntries(state.rules)) : seeAll(state[part]);
}

function groupByVersion<T extends { readonly version: number | null }>(all: readonly T[]): Map<number, T[]> {
  const groups = new Map<number, T[]>();
  for (const one of all) {
    const version = one.version ?? 0;
    const group = groups.get(version) ?? [];
    group.push(one);
    groups.set(version, group);
  }
  return groups;
}

function describe(writes: readonly RecordedWrite[]): string {
  return writes.map(({ writer, operation }) => `${JSON.stringify(operation)} of writer ${writer}`).join(', ');
}
