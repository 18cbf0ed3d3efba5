import type { AccessRule, Leaf, Operations } from '@metad/kv-store';
import {
  canonicalPath,
  clientAt,
  findNameFault,
  parentOf,
  type StateView,
  segmentsOf,
  targetsOf,
} from '@metad/kv-store/internal';
import { FORBID } from '@metad/kv-store/internal/portable';
import { badRequest, type Problem } from '../../http/problem.ts';
import { quote } from '../../render/quote.ts';
import { StepMeter, type Steps } from '../../steps.ts';
import { SELF } from '../../view/mapping.ts';
import type { GrantOwner, StoredGrants } from '../base/host-writes.ts';

// A URL is percent-decoded, but the path of a rule, a mapping target or a condition is taken literally. If such a path
// looks like a URL or a pattern, or has a stray space, it probably matches nothing: the rule forbids nothing, and the
// condition `absent` always holds. A name may have any character, so the path is accepted if that name is in use.

/** A path that is probably misspelled. */
export interface Suspect {
  readonly path: string;
  /** The path up to its last suspect name. */
  readonly stem: string;
  /** Completes a sentence that begins with the path. */
  readonly cause: string;
}

type Use = 'allow' | 'forbid' | 'target' | 'condition' | 'scope';

/** Rules out most paths quickly, because every registration of a host passes here. */
const MAYBE_SUSPECT = /[%*\s,?{[\p{Cf}\p{M}]|\/(?:self|v1)\b/u;
/** The stem of a path that no data can justify. */
const NO_STEM = '/..';
const ESCAPE = /%[\da-f]{2}/i;
const ROUTE = /^\/v1\/(?:data|mapping)(?=\/|$)/;

function causeIn(name: string, use: Use): string | null {
  if (name !== name.trim()) return 'has a name that begins or ends with white space; remove it';
  if (ESCAPE.test(name))
    return 'is percent-encoded, but only URLs are decoded; write the characters themselves';
  if (use === 'forbid' && /\p{Cf}/u.test(name)) return 'has an invisible character; type the path again';
  if (use === 'forbid' && name !== name.normalize())
    return 'has a letter with a separate accent, which does not match the usual single character; convert it to Unicode NFC';
  if (use === 'forbid' && /,$|[?{[]/.test(name))
    return 'looks like a list or a pattern, but the only wildcard is "*"; write one rule for each path';
  if (!name.includes('*')) return null;
  if (use !== 'allow' && use !== 'forbid') return 'has a literal "*"; only rules have wildcards';
  return name === '*' ? null : 'has a literal "*"; a wildcard must be a whole name, as in /nodes/*/key';
}

export function findSuspect(written: string, use: Use): Suspect | null {
  const fault = findNameFault(written);
  if (fault !== null) return { path: written, stem: NO_STEM, cause: fault };
  if (!MAYBE_SUSPECT.test(written)) return null;
  const path = canonicalPath(written);
  const names = segmentsOf(path);
  for (let end = names.length; end > 0; end -= 1) {
    const cause = causeIn(names[end - 1] ?? '', use);
    if (cause !== null) return { path, stem: `/${names.slice(0, end).join('/')}`, cause };
  }
  const [route] = ROUTE.exec(path) ?? [];
  if (route !== undefined) return { path, stem: route, cause: `is the URL of a route; leave out ${route}` };
  if (use !== 'forbid' || `/${names[0]}` !== SELF) return null;
  return {
    path,
    stem: SELF,
    cause: "hides nothing, because rules apply to paths in the data; forbid the mapping's target instead",
  };
}

export function suspectOfRule({ path, mode }: AccessRule): Suspect | null {
  return findSuspect(path, mode === FORBID ? 'forbid' : 'allow');
}

export function isInUse(view: StateView, { stem }: Suspect): boolean {
  return stem !== NO_STEM && view.leavesPage('data', stem, { after: null, limit: 1 }).length > 0;
}

export function describeSuspect({ path, cause }: Suspect): string {
  return `the path ${quote(path)} ${cause}`;
}

export function refusalOf(suspect: Suspect): Problem {
  if (suspect.stem === NO_STEM) return badRequest(describeSuspect(suspect));
  return badRequest(
    `${describeSuspect(suspect)} (to keep the path as it is, write data there first, or use a batch with "literal": true)`,
  );
}

/** A suspect rule or mapping target in a write. */
interface SuspectGrant extends Suspect {
  /** The index of its operation. */
  readonly at: number;
  readonly owner: GrantOwner;
}

/** Returns the suspect rules and mapping targets whose names the write does not create. */
export function* suspectGrants(operations: Operations): Steps<SuspectGrant[]> {
  const [found, meter]: [SuspectGrant[], StepMeter] = [[], new StepMeter()];
  for (const [at, operation] of operations.entries()) {
    for (const [owner, grant] of grantsIn(operation))
      for (const suspect of checkGrant(grant)) {
        if (suspect !== null) found.push({ ...suspect, at, owner });
        if (meter.shouldYieldAfter(1, suspect?.path.length)) yield;
      }
  }
  if (found.length === 0) return [];
  const written = yield* writtenPaths(operations);
  return found.filter(({ stem }) => !written.has(`data${stem}`));
}

interface PartialGrant {
  readonly mapping?: readonly Leaf[] | undefined;
  readonly rules?: readonly AccessRule[] | null | undefined;
}

function* grantsIn(one: Operations[number]): Iterable<[GrantOwner, PartialGrant | null]> {
  if (one.type === 'putHost') yield [['host', one.name], one];
  else if (one.type === 'setNextGrant') yield [['host', one.name], one.grant];
  else if (one.type === 'setRange') yield [['range', one.name], one.grant];
  else if (one.type === 'setRules')
    for (const [client, rules] of one.rules) yield [['client', client], { rules }];
  else if ('leaves' in one && one.tree === 'mapping')
    for (const leaf of one.leaves) yield [['client', clientAt(leaf[0])], { mapping: [leaf] }];
}

function* checkGrant(grant: PartialGrant | null): Iterable<Suspect | null> {
  for (const rule of grant?.rules ?? []) yield suspectOfRule(rule);
  for (const [, value] of grant?.mapping ?? [])
    for (const target of targetsOf(value)) yield findSuspect(target, 'target');
}

/** Returns the suspect paths that an owner has already. A write that repeats one of them adds no mistake. */
export function storedSuspects(view: StateView, { clients, grants }: StoredGrants): string[] {
  const ofClients = clients.map((one) => ({
    mapping: view.leaves('mapping', `/${one}`),
    rules: view.rules(one),
  }));
  return [...grants, ...ofClients].flatMap((grant) =>
    [...checkGrant(grant)].flatMap((one) => one?.path ?? []),
  );
}

/** Returns the paths that the operations specify, and all their ancestors. Each has its tree as a prefix: `data/a`. */
export function* writtenPaths(operations: Operations): Steps<ReadonlySet<string>> {
  const [written, meter] = [new Set<string>(), new StepMeter()];
  for (const one of operations) {
    if (one.type === 'putHost' || one.type === 'putProfile')
      written.add(`${one.type === 'putHost' ? 'host' : 'profile'}/${one.name}`);
    if (!('tree' in one)) continue;
    const paths = 'leaves' in one ? one.leaves.map(([path]) => path) : 'paths' in one ? one.paths : [];
    for (const path of 'path' in one ? [one.path, ...paths] : paths) {
      for (let at: string | null = path; at !== null && !written.has(one.tree + at); at = parentOf(at))
        written.add(one.tree + at);
      if (meter.shouldYieldAfter(1, path.length)) yield;
    }
  }
  return written;
}
