import { fileOwnerOf, profilePathOf } from '@metad/kv-store/internal/vm/host-model';
import type { Change, RecordChange } from '@metad/metad-api/client';
import { type Difference, signOf } from '../../../operator-shared/src/differences.ts';
import { addressesOf } from '../../../operator-shared/src/previews.ts';

// One action of an operator, such as adding a host, changes many paths and records. These functions group such changes
// into things that can be counted and named: "adds 1 host and 3 values". Reviews and the history use them.

export const VERBS = ['added', 'changed', 'removed'] as const;
export type Verb = (typeof VERBS)[number];

/** The kinds of things, in the order in which they are shown: hosts and profiles come before their parts. */
const NOUNS = [
  'host',
  'profile',
  'network',
  'range',
  'boot file',
  'value',
  'mapping',
  'rule list',
  'record',
] as const;
export type Noun = (typeof NOUNS)[number];

/** The things of one kind that a write adds, changes or removes. */
export interface ChangeGroup {
  readonly verb: Verb;
  readonly noun: Noun;
  /**
   * The names of hosts, profiles, networks or ranges; paths for values; addresses for mappings and rules; `OWNER/FILE`
   * for boot files.
   */
  readonly names: readonly string[];
}

const RECORD_NOUNS: Readonly<Record<string, Noun>> = {
  host: 'host',
  profile: 'profile',
  range: 'range',
  network: 'network',
  file: 'boot file',
};

function verbOf({ before, after }: { readonly before: unknown; readonly after?: unknown }): Verb {
  if (before === null) return 'added';
  return after === null ? 'removed' : 'changed';
}

/**
 * Groups the changes of a preview or a version. The files, mappings and rules that are added or removed together with a
 * host or its address are grouped under that host.
 */
export function groupsOf(changes: readonly Change[], records: readonly RecordChange[] = []): ChangeGroup[] {
  const hosts = records.filter(({ kind }) => kind === 'host');
  const verbs = new Map(hosts.map((host) => [host.path, verbOf(host)]));
  for (const one of records) if (one.kind === 'profile') verbs.set(profilePathOf(one.path), verbOf(one));
  const hostAddresses = new Set(
    hosts.flatMap(({ before, after }) => [...addressesOf(before), ...addressesOf(after)]),
  );
  const found = new Map<string, Set<string>>();
  const note = (verb: Verb, noun: Noun, name: string): void => {
    found.set(`${verb} ${noun}`, (found.get(`${verb} ${noun}`) ?? new Set<string>()).add(name));
  };
  for (const record of records) {
    const { kind, path } = record;
    const owner = kind === 'file' ? fileOwnerOf(path) : path;
    // The boot files and the session mode of an added or removed host or profile are not listed beside it.
    if ((kind === 'file' || kind === 'session') && (verbs.get(owner) ?? 'changed') !== 'changed') continue;
    if (kind === 'session') note('changed', 'host', path);
    // A network is always shown as changed, never as added or removed, because it exists without settings too.
    else note(kind === 'network' ? 'changed' : verbOf(record), RECORD_NOUNS[kind] ?? 'record', path);
  }
  for (const change of changes) {
    const address = change.path.split('/').find(Boolean) ?? '';
    if (change.kind === 'data') note(verbOf(change), 'value', change.path);
    else if (!hostAddresses.has(address))
      note('changed', change.kind === 'rule' ? 'rule list' : 'mapping', address);
  }
  return NOUNS.flatMap((noun) =>
    VERBS.flatMap((verb) => {
      const names = found.get(`${verb} ${noun}`);
      return names === undefined ? [] : { verb, noun, names: [...names] };
    }),
  );
}

/**
 * Groups the differences of a plan, only into values and records. It is the fallback for a write whose preview is
 * missing, or lists no change that the user's token may read.
 */
export function groupsOfDifferences(differences: readonly Difference[]): ChangeGroup[] {
  const verbs = { '+': 'added', '~': 'changed', '-': 'removed' } as const;
  const groups = Map.groupBy(differences, (one) => `${signOf(one)} ${one.kind === 'data'}`);
  return [...groups.values()].flatMap(([first, ...others]) =>
    first === undefined
      ? []
      : {
          verb: verbs[signOf(first)],
          noun: first.kind === 'data' ? 'value' : 'record',
          names: [first, ...others].map(({ place }) => place),
        },
  );
}
