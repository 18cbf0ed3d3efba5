import type { HistoryChange } from '@metad/kv-store';
import { isAtOrBelow, ROOT, segmentsOf } from '@metad/kv-store/internal';
import { allows, type Identity } from '../../core/credentials/credential.ts';
import { clientInAnySpelling } from '../../core/http/client-name.ts';
import { type Checked, ok, type Problem, refuse } from '../../core/http/problem.ts';
import { isFeatureKind } from '../../core/manage/base/host-writes.ts';
import { findReadLack } from '../../core/manage/base/permissions.ts';
import { notAClient } from '../../core/manage/commands/named-network.ts';
import type { TreeKinds } from '../../core/manage/commands/tree-commands.ts';
import type { HistoryScope } from './changes.ts';
import type { HistoryRecords } from './history-records.ts';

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

const TREE_OF = { data: 'data', mapping: 'mapping', rules: 'rule' } as const;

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
  records: HistoryRecords,
): Checked<RequestedScope> {
  const wantedTree = tree ?? (path === ROOT ? null : 'data');
  const stored = wantedTree === null || path === ROOT ? ok(ROOT) : locate(wantedTree, path, treeKinds);
  if (stored.type === 'problem') return stored;
  const ofRecords = records.select(tree, path);
  if (ofRecords.type === 'problem') return ofRecords;
  const isWanted = (kind: keyof typeof TREE_OF): boolean =>
    wantedTree === null || TREE_OF[kind] === wantedTree;
  const readable = allows(identity, 'read', path) ? [path] : (identity.scopes.read ?? []);
  const prefixes = (['rules', 'mapping'] as const)
    .filter(isWanted)
    .map((kind) => [kind, stored.value === ROOT ? '' : stored.value] as const);
  return ok({
    prefixes: [...ofRecords.value.prefixes, ...prefixes],
    branches: (tree ?? 'data') === 'data' ? readable.filter((one) => isAtOrBelow(one, path)) : [],
    key: JSON.stringify([tree, wantedTree, stored.value, identity.scopes]),
    covers: (change) => {
      const isSelected = isFeatureKind(change.kind)
        ? ofRecords.value.covers(change.kind, change.path)
        : isWanted(change.kind) && isAtOrBelow(change.path, stored.value);
      return isSelected && mayReadChange(identity, change, records);
    },
  });
}

export function mayReadChange(
  identity: Identity,
  { kind, path }: Pick<HistoryChange, 'kind' | 'path'>,
  records: HistoryRecords,
): boolean {
  if (kind === 'data') return allows(identity, 'read', path);
  const dataPath = isFeatureKind(kind) ? records.dataPathOf(kind, path) : null;
  return dataPath === null
    ? findReadLack(identity, 'rule', ROOT) === null
    : allows(identity, 'read', dataPath);
}

/** Returns the stored path or name. The path of rules and of records is `/NAME`. `HistoryRecords` checks the latter. */
function locate(tree: Tree, path: string, treeKinds: TreeKinds): Checked<string> {
  const name = path.slice(1);
  if (tree !== 'data' && tree !== 'mapping' && tree !== 'rule') return ok(name);
  const stored = tree === 'rule' ? clientInAnySpelling(name) : treeKinds[tree].locate(path);
  if (stored !== null) return ok(stored);
  return refuse(notAClient(null, tree === 'rule' ? name : (segmentsOf(path)[0] ?? '')));
}
