import type { AccessMode } from '@metad/kv-store';
import { canonicalPath, type Grant, isAtOrBelow, parentOf, ROOT, targetsOf } from '@metad/kv-store/internal';
import { ALLOW } from '@metad/kv-store/internal/portable';
import type { Tenants } from '@metad/kv-store/internal/vm';
import { type ClientKind, type HostRecord, PROFILES, profilePathOf } from '@metad/kv-store/internal/vm';
import { BoundedCache } from '../../../core/bounded-cache.ts';
import { QUERY_COST, type Steps } from '../../../core/steps.ts';
import type { TenantSource } from '../../../core/view/access.ts';
import { Access } from '../../../core/view/access.ts';
import { compileEntitlement, type Entitlement, fenced } from '../../../core/view/entitlements.ts';
import { readMapping } from '../../../core/view/mapping.ts';
import { entitlementIn, TenantFence } from '../../exposures/tenant-fence.ts';
import { profileKeyOf } from '../../grants/host-grants.ts';
import type { Scan } from '../scan/scans.ts';

/** The part of the data whose readers are wanted: one branch, or the values that a write changes. */
export interface DataSelection {
  /** Returns false only if none of the selected data are at or below `branch`. */
  mayBeIn(branch: string): boolean;
  /** Returns false only if the rules allow none of the selected data. */
  mayBeAllowed(access: Access): BooleanOrSteps;
}

/**
 * A boolean, or the steps that compute one. Most are known at once, and a generator for each client would double the
 * time of a scan.
 */
type BooleanOrSteps = Steps<boolean> | boolean;

function* resolveBoolean(decision: BooleanOrSteps): Steps<boolean> {
  return typeof decision === 'boolean' ? decision : yield* decision;
}

export function selectionAt(path: string): DataSelection {
  return {
    mayBeIn: (branch) => overlaps(branch, path),
    mayBeAllowed: (access) => access.searchPaths(path).length > 0,
  };
}

/** The rules of a client. For a client without rules, the values of its mapping. */
type GrantItems = readonly (string | readonly [path: string, mode: AccessMode])[];

/** A page of this size fills about one step. */
const PAGE_CLIENTS = 128;
const PAGE_HOSTS = 1024;
/** The work of reading a client's text, and of compiling one path, in the unit of `StepMeter`. */
const TEXT_COST = 4;
const PATH_COST = 2;
const MAX_KNOWN_CHARACTERS = 256 * 1024;

/**
 * Finds the candidates for reading some data: the clients whose rules may allow that. A client without rules may read
 * the targets of its mapping, and a host its profiles. The class goes through all clients, because an index would cost
 * time in every write. Most clients are ruled out by the texts of their paths, and only the rules of the others are compiled.
 *
 * Each `each…` method starts after the name `after`, so '' starts at the beginning. Its `visit` returns true to go on.
 */
export class Candidates {
  readonly #scan: Scan;
  readonly #selection: DataSelection;
  /** The results of `#isAllowed`, which clients with equal rules share. */
  readonly #allowedByItems = new BoundedCache<boolean>({ maxWeight: MAX_KNOWN_CHARACTERS });

  constructor(scan: Scan, selection: DataSelection) {
    this.#scan = scan;
    this.#selection = selection;
  }

  /**
   * Calls `visit` for each client of a kind, in byte order. The kind `address` has the addresses of hosts, and
   * `unnamed` those that have a mapping or rules, but no host.
   */
  *eachClient(
    kind: ClientKind,
    after: string,
    visit: (client: string, isCandidate: boolean) => BooleanOrSteps,
  ): Steps<void> {
    const { view, meter } = this.#scan;
    const profilesMatter = this.#selection.mayBeIn(PROFILES) && view.registry().has('user');
    for (let last: string | undefined = after; last !== undefined;) {
      const page = view.grants().page(kind, { after: last, limit: PAGE_CLIENTS });
      for (const [client, listed] of page) {
        const items = listed ?? itemsOf(view.effects().grant(client));
        const profilePaths = profilesMatter
          ? view.registry().profilesOf(client)?.map(profilePathOf)
          : undefined;
        const mayGiveAccess =
          items.some((item) => this.#mayGiveAccess(item)) ||
          profilePaths?.some((path) => this.#selection.mayBeIn(path)) === true;
        const isCandidate =
          mayGiveAccess && (items.every(allowsWholeBranch) || (yield* this.#isAllowed(items, profilePaths)));
        const goesOn = visit(client, isCandidate);
        if (goesOn !== true && !(yield* resolveBoolean(goesOn))) return;
        if (meter.shouldYieldAfter(TEXT_COST + items.length / 2 + (profilesMatter ? QUERY_COST : 0))) yield;
      }
      last = page[PAGE_CLIENTS - 1]?.[0];
    }
  }

  /**
   * Calls `visit` for each host that has no address in some network. `entitlements` are the compiled mappings and rules
   * that the host's next addresses would get, but only the candidates among them.
   */
  *eachHostLackingAddress(
    after: string,
    visit: (host: string, entitlements: readonly Entitlement[]) => BooleanOrSteps,
  ): Steps<void> {
    const { view, meter } = this.#scan;
    for (let last: string | null = after; last !== null;) {
      const page = view.grants().unbound({ after: last, limit: PAGE_HOSTS });
      for (const name of page.names) {
        const entitlements: Entitlement[] = [];
        const host = view.registry().host(name);
        for (const grant of grantsOfNextAddresses(host)) {
          const entitlement = entitlementOfGrant(grant, {
            profiles: host?.profiles,
            reader: [name, this.#scan.tenants()],
          });
          if (entitlement.access && (yield* resolveBoolean(this.#selection.mayBeAllowed(entitlement.access))))
            entitlements.push(entitlement);
        }
        if (!(yield* resolveBoolean(visit(name, entitlements)))) return;
        if (meter.shouldYieldAfter(8 * QUERY_COST)) yield;
      }
      last = page.last;
      if (meter.shouldYieldAfter(PAGE_HOSTS)) yield;
    }
  }

  *eachRange(after: string, visit: (range: string, entitlement: Entitlement) => BooleanOrSteps): Steps<void> {
    const { view, meter } = this.#scan;
    for (let last: string | undefined = after; last !== undefined;) {
      const page = view.registry().names('range', { after: last, limit: PAGE_CLIENTS });
      for (const range of page) {
        const entitlement = entitlementOfGrant(view.registry().range(range) ?? null, {
          range,
          reader: [range, this.#scan.tenants()],
        });
        if (meter.shouldYieldAfter(4 * QUERY_COST)) yield;
        if (
          entitlement.access === null ||
          !(yield* resolveBoolean(this.#selection.mayBeAllowed(entitlement.access)))
        )
          continue;
        if (!(yield* resolveBoolean(visit(range, entitlement)))) return;
      }
      last = page[PAGE_CLIENTS - 1];
    }
  }

  /** Whether the text of one rule or mapping value may give access to the selected data. */
  #mayGiveAccess(item: GrantItems[number]): boolean {
    if (typeof item === 'string')
      return targetsOf(item).some((one) => this.#selection.mayBeIn(canonicalPath(one)));
    const [path, mode] = item;
    const wildcard = path.indexOf('/*');
    return mode === ALLOW && this.#selection.mayBeIn(wildcard < 0 ? path : path.slice(0, wildcard) || ROOT);
  }

  /** Compiles the items, and returns whether they may allow some of the selected data. */
  *#isAllowed(items: GrantItems, profilePaths: readonly string[] = []): Steps<boolean> {
    const text = JSON.stringify([items, profilePaths]);
    const known = this.#allowedByItems.get(text);
    if (known !== undefined) return known;
    const rules = items.flatMap((item) => (typeof item === 'string' ? [] : { path: item[0], mode: item[1] }));
    const targets = items.flatMap((item) =>
      typeof item === 'string' ? targetsOf(item).map(canonicalPath) : [],
    );
    if (this.#scan.meter.shouldYieldAfter(PATH_COST * items.length)) yield;
    const access =
      rules.length > 0
        ? Access.ofRules(rules, profilePaths)
        : Access.ofTargets([...targets, ...profilePaths]);
    const isAllowed = yield* resolveBoolean(this.#selection.mayBeAllowed(access));
    this.#allowedByItems.set(text, isAllowed, text.length);
    return isAllowed;
  }
}

/** Whether an item allows everything below its path. Compiling only such items would tell no more than their texts. */
function allowsWholeBranch(item: GrantItems[number]): boolean {
  return typeof item === 'string' || (item[1] === ALLOW && !item[0].includes('/*'));
}

function itemsOf({ mapping, rules }: Grant): GrantItems {
  return rules?.map(({ path, mode }) => [path, mode] as const) ?? mapping.map(([, value]) => value);
}

/**
 * Returns the grants that a host keeps for its next addresses: `parked` while it has no address at all, and `next` for
 * each network in which it has released one.
 */
function grantsOfNextAddresses(host: HostRecord | null | undefined): Grant[] {
  const next = host?.next?.map(([, grant]) => grant) ?? [];
  return host?.parked ? [host.parked, ...next] : next;
}

export function overlaps(one: string, other: string): boolean {
  return isAtOrBelow(one, other) || isAtOrBelow(other, one);
}

/** What an entitlement has besides its grant. */
export type BesidesGrant = Pick<Entitlement, 'range' | 'boot'> &
  Pick<HostRecord, 'profiles'> & { readonly reader?: ReaderAt | undefined };

/** A host, an address or a range, and the tenants of the state in which it reads. Null: there are no tenants. */
export type ReaderAt = readonly [name: string, tenants: Tenants | null];

/**
 * Compiles an entitlement from a grant, such as that of a range, or the one that a client had earlier. All such
 * entitlements have the id -1, so the id does not tell them apart.
 */
export function entitlementOfGrant(
  grant: Grant | null,
  { profiles, reader: [name, tenants] = ['', null], ...more }: BesidesGrant = {},
  ofData?: TenantSource,
): Entitlement {
  const { mapping: leaves = [], rules = null } = grant ?? {};
  const groups = new Set<string>();
  for (const [key] of leaves) for (let up = parentOf(key); up !== null; up = parentOf(up)) groups.add(up);
  // A key is hidden while there are keys below it, as `a` is by `a/b`.
  const mapping = readMapping(
    '',
    leaves.filter(([key]) => !groups.has(key)),
  );
  const entitlement = { ...compileEntitlement(-1, { rules, mapping }, profileKeyOf(profiles)), ...more };
  if (tenants === null) return entitlement;
  const state = ofData ?? { tenantLookup: () => (branch: string) => tenants.ofBranch(branch) };
  return entitlementIn(state, fenced(entitlement, new TenantFence(tenants, name)));
}
