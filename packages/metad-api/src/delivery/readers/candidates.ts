import { type AccessMode, canonicalPath, isAtOrBelow, parentOf, ROOT } from '@metad/kv-store';
import { type ClientKind, type Grant, type HostRecord, targetsOf } from '@metad/kv-store/internal';
import { BoundedCache } from '../../bounded-cache.ts';
import { LOOK_LEAVES, type Steps } from '../../steps.ts';
import { Access } from '../../view/access.ts';
import { type ClientProfile, compileProfile } from '../../view/client-profiles.ts';
import { readMapping } from '../../view/mapping.ts';
import type { Scan } from '../scan/scans.ts';

/** The data whose readers are sought. */
export interface Sought {
  /** False only if nothing of it is at or below `branch`. */
  mayBeIn(branch: string): boolean;
  /** False only if the rules allow nothing of it. */
  mayBeAllowed(access: Access): Decision;
}

/** Most are quick, and a generator for each client would double the time of a scan. */
type Decision = Steps<boolean> | boolean;

export function* decided(decision: Decision): Steps<boolean> {
  return typeof decision === 'boolean' ? decision : yield* decision;
}

/** Everything at and below a path. */
export function soughtAt(path: string): Sought {
  return {
    mayBeIn: (branch) => overlaps(branch, path),
    mayBeAllowed: (access) => access.searchPaths(path).length > 0,
  };
}

/** Rules, or without rules the values of a mapping. */
type Items = readonly (string | readonly [path: string, mode: AccessMode])[];

/** Fills about one step. */
const PAGE_CLIENTS = 128;
const PAGE_HOSTS = 1024;
/** The work of reading a client's text, and of compiling one path, in leaves. */
const TEXT_LEAVES = 4;
const PATH_LEAVES = 2;
const MAX_KNOWN_CHARACTERS = 256 * 1024;

/**
 * Finds the clients that may be allowed to read something. There is no index, which every write would have to keep. Most
 * clients are ruled out by the texts of their paths, and the others by their compiled rules.
 */
export class Candidates {
  readonly #scan: Scan;
  readonly #sought: Sought;
  readonly #known = new BoundedCache<boolean>({ maxWeight: MAX_KNOWN_CHARACTERS });

  constructor(scan: Scan, sought: Sought) {
    this.#scan = scan;
    this.#sought = sought;
  }

  /** Calls `visit` for each client after `after`, in byte order, until it returns false. */
  *eachClient(
    kind: ClientKind,
    after: string,
    visit: (client: string, isCandidate: boolean) => Decision,
  ): Steps<void> {
    const { view, meter } = this.#scan;
    for (let last: string | undefined = after; last !== undefined; ) {
      const page = view.grants().page(kind, { after: last, limit: PAGE_CLIENTS });
      for (const [client, listed] of page) {
        const items = listed ?? itemsOf(view.effects().grant(client));
        const isCandidate =
          items.some((item) => this.#mayOpen(item)) &&
          (items.every(isPlainGrant) || (yield* this.#isAllowed(items)));
        const goesOn = visit(client, isCandidate);
        if (goesOn !== true && !(yield* decided(goesOn))) return;
        if (meter.isFullWith(TEXT_LEAVES + items.length / 2, 0)) yield;
      }
      last = page[PAGE_CLIENTS - 1]?.[0];
    }
  }

  /**
   * Calls `visit` for each host after `after` that has no address in some network, until it returns false. `profiles` are
   * those of its next addresses there, as far as they are candidates.
   */
  *eachUnbound(
    after: string,
    visit: (host: string, profiles: readonly ClientProfile[]) => Decision,
  ): Steps<void> {
    const { view, meter } = this.#scan;
    for (let last: string | null = after; last !== null; ) {
      const page = view.grants().unbound({ after: last, limit: PAGE_HOSTS });
      for (const name of page.names) {
        const profiles: ClientProfile[] = [];
        for (const grant of unboundGrants(view.registry().host(name))) {
          const profile = profileOfGrant(grant);
          if (profile.access && (yield* decided(this.#sought.mayBeAllowed(profile.access))))
            profiles.push(profile);
        }
        if (!(yield* decided(visit(name, profiles)))) return;
        if (meter.isFullWith(8 * LOOK_LEAVES, 0)) yield;
      }
      last = page.last;
      if (meter.isFullWith(PAGE_HOSTS, 0)) yield;
    }
  }

  /** Calls `visit` for each range after `after` that is a candidate, until it returns false. */
  *eachRange(after: string, visit: (range: string, profile: ClientProfile) => Decision): Steps<void> {
    const { view, meter } = this.#scan;
    for (let last: string | undefined = after; last !== undefined; ) {
      const page = view.registry().names('range', { after: last, limit: PAGE_CLIENTS });
      for (const range of page) {
        const profile = profileOfGrant(view.registry().range(range) ?? null, { range });
        if (meter.isFullWith(4 * LOOK_LEAVES, 0)) yield;
        if (profile.access === null || !(yield* decided(this.#sought.mayBeAllowed(profile.access)))) continue;
        if (!(yield* decided(visit(range, profile)))) return;
      }
      last = page[PAGE_CLIENTS - 1];
    }
  }

  #mayOpen(item: Items[number]): boolean {
    if (typeof item === 'string')
      return targetsOf(item).some((one) => this.#sought.mayBeIn(canonicalPath(one)));
    const [path, mode] = item;
    const wildcard = path.indexOf('/*');
    return mode === 1 && this.#sought.mayBeIn(wildcard < 0 ? path : path.slice(0, wildcard) || ROOT);
  }

  *#isAllowed(items: Items): Steps<boolean> {
    const text = JSON.stringify(items);
    const known = this.#known.get(text);
    if (known !== undefined) return known;
    const rules = items.flatMap((item) => (typeof item === 'string' ? [] : { path: item[0], mode: item[1] }));
    const targets = items.flatMap((item) =>
      typeof item === 'string' ? targetsOf(item).map(canonicalPath) : [],
    );
    if (this.#scan.meter.isFullWith(PATH_LEAVES * items.length, 0)) yield;
    const access = rules.length > 0 ? Access.ofRules(rules) : Access.ofTargets(targets);
    const isAllowed = yield* decided(this.#sought.mayBeAllowed(access));
    this.#known.set(text, isAllowed, text.length);
    return isAllowed;
  }
}

/** Such an item allows all below its path, so compiling it would tell no more than its text. */
function isPlainGrant(item: Items[number]): boolean {
  return typeof item === 'string' || (item[1] === 1 && !item[0].includes('/*'));
}

function itemsOf({ mapping, rules }: Grant): Items {
  return rules?.map(({ path, mode }) => [path, mode] as const) ?? mapping.map(([, value]) => value);
}

/** The grants that wait for an address of this host. */
function unboundGrants(host: HostRecord | null | undefined): Grant[] {
  const next = host?.next?.map(([, grant]) => grant) ?? [];
  return host?.parked ? [host.parked, ...next] : next;
}

export function overlaps(one: string, other: string): boolean {
  return isAtOrBelow(one, other) || isAtOrBelow(other, one);
}

/** The profile of a range, or of a client as it was. Its id is not its own. */
export function profileOfGrant(
  grant: Grant | null,
  more: Pick<ClientProfile, 'range' | 'boot'> = {},
): ClientProfile {
  const { mapping: leaves = [], rules = null } = grant ?? {};
  const groups = new Set<string>();
  for (const [key] of leaves) for (let up = parentOf(key); up !== null; up = parentOf(up)) groups.add(up);
  // A key is hidden while there are keys below it.
  const mapping = readMapping(
    '',
    leaves.filter(([key]) => !groups.has(key)),
  );
  return { ...compileProfile(-1, rules, mapping), ...more };
}
