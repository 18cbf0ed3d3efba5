import type { HistoryChange } from '@metad/kv-store';
import { isAtOrBelow, ROOT, segmentsOf } from '@metad/kv-store/internal';
import {
  bootPathOf,
  fileOwnerOf,
  isFileAtOrBelow,
  profileNameOf,
  RECORD_KINDS,
} from '@metad/kv-store/internal/vm';
import { allows, type Identity } from '../../core/credentials/credential.ts';
import { clientInAnySpelling, EXPECTED_NETWORK, NETWORK_NAME } from '../../core/http/client-name.ts';
import { badRequest, type Checked, ok, type Problem, refuse } from '../../core/http/problem.ts';
import { readRange } from '../../core/http/range.ts';
import { findReadLack } from '../../core/manage/base/permissions.ts';
import { notAClient } from '../../core/manage/commands/named-network.ts';
import type { TreeKinds } from '../../core/manage/commands/tree-commands.ts';
import type { HistoryScope } from './changes.ts';

export const HISTORY_TREES = ['data', 'mapping', 'rule', 'host', 'range', 'network', 'profile'] as const;
type Tree = (typeof HISTORY_TREES)[number];

/** The part of the history that a client requests. Without `tree`, the path is one of the data, and the root means all trees. */
interface HistoryRequest {
  readonly identity: Identity;
  readonly tree: Tree | undefined;
  readonly path: string;
}

export interface RequestedScope extends HistoryScope {
  readonly key: string;
  /** The branches of the data that it covers. */
  readonly branches: readonly string[];
  /** Every other change that it covers has one of these kinds, and a path with that prefix. */
  readonly prefixes: readonly (readonly [HistoryChange['kind'], string])[];
}

const TREE_OF: Readonly<Record<HistoryChange['kind'], Tree>> = {
  data: 'data',
  mapping: 'mapping',
  rules: 'rule',
  host: 'host',
  file: 'host',
  session: 'host',
  range: 'range',
  network: 'network',
  profile: 'profile',
};

/**
 * Returns a problem if the identity may not read this part of the history. All trees but the data need the same scopes
 * as rules.
 */
export function findHistoryLack({ identity, tree = 'data', path }: HistoryRequest): Problem | null {
  return findReadLack(identity, tree === 'data' ? 'data' : 'rule', path);
}

/** Returns a filter for the changes that a request requests and may read. Filters with equal keys select the same changes. */
export function readScope(
  { identity, tree, path }: HistoryRequest,
  treeKinds: TreeKinds,
): Checked<RequestedScope> {
  const wantedTree = tree ?? (path === ROOT ? null : 'data');
  const stored = wantedTree === null || path === ROOT ? ok(ROOT) : locate(wantedTree, path, treeKinds);
  if (stored.type === 'problem') return stored;
  const readable = allows(identity, 'read', path) ? [path] : (identity.scopes.read ?? []);
  const prefixes = [...RECORD_KINDS, 'rules' as const, 'mapping' as const]
    .filter((kind) => wantedTree === null || TREE_OF[kind] === wantedTree)
    .map((kind) => [kind, stored.value === ROOT ? '' : stored.value] as const);
  return ok({
    // The names of the profiles' files are paths.
    prefixes: tree === undefined || tree === 'profile' ? [...prefixes, ['file', ROOT]] : prefixes,
    branches: (tree ?? 'data') === 'data' ? readable.filter((one) => isAtOrBelow(one, path)) : [],
    key: JSON.stringify([tree, wantedTree, stored.value, identity.scopes]),
    covers: (change) => {
      const profile = change.kind === 'file' ? profileNameOf(fileOwnerOf(change.path)) : null;
      // Without a tree, the path of a profile covers its boot files too.
      if (profile !== null && tree === undefined && isFileAtOrBelow(change.path, path))
        return mayReadChange(identity, change);
      return (
        (wantedTree === null || (profile === null ? TREE_OF[change.kind] : 'profile') === wantedTree) &&
        isAtOrBelow(profile ?? change.path, stored.value) &&
        mayReadChange(identity, change)
      );
    },
  });
}

export function mayReadChange(
  identity: Identity,
  { kind, path }: Pick<HistoryChange, 'kind' | 'path'>,
): boolean {
  // The history shows only the hash of a boot file. But even that would let the sender guess a password in the file, so
  // the sender must be allowed to read the host's files.
  if (kind === 'file') return allows(identity, 'read', bootPathOf(fileOwnerOf(path)));
  return kind === 'data' ? allows(identity, 'read', path) : findReadLack(identity, 'rule', ROOT) === null;
}

/** Returns the stored path or name. The path of rules and of records is `/NAME`. */
function locate(tree: Tree, path: string, treeKinds: TreeKinds): Checked<string> {
  const name = path.slice(1);
  if (tree === 'host' || tree === 'profile') return ok(name);
  if (tree === 'range') return readRange(name);
  if (tree === 'network')
    return NETWORK_NAME.test(name)
      ? ok(name)
      : refuse(badRequest(`${EXPECTED_NETWORK}, not ${JSON.stringify(name)}`));
  const stored = tree === 'rule' ? clientInAnySpelling(name) : treeKinds[tree].locate(path);
  if (stored !== null) return ok(stored);
  return refuse(notAClient(null, tree === 'rule' ? name : (segmentsOf(path)[0] ?? '')));
}
