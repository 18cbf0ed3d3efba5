import type { ContentCommand, HistoryChange, Operations, Precondition, Version } from '@metad/kv-store';
import { changedOnlyLeases, isLeaseCommand, isUndo, ROOT, type StateView } from '@metad/kv-store/internal';
import { unreachable } from '@metad/raft-core';
import { allows, type Identity } from '../../credentials/credential.ts';
import { findLack, type Need } from '../../credentials/permission.ts';
import { advised, atItem, type Problem } from '../../http/problem.ts';
import { type HostWrites, isFeatureKind } from './host-writes.ts';
import type { WritePlan } from './write-plan.ts';

// Checks the scopes of a credential for reads and writes whose paths cannot be listed in the route's declaration. In
// function names, a "lack" is a `Problem` that reports a missing scope.

/** A grant can open any part of the data to the client. So reading or changing grants needs a scope for all paths. */
const READ_GRANTS: Need = { scopes: ['read', 'rules'], path: ROOT };
const CHANGE_GRANTS: Need = { scopes: ['rules'], path: ROOT };
const ADMIN: Need = { scopes: ['admin'], path: ROOT };
const WRITE_EVERYTHING: Need = { scopes: ['write'], path: ROOT };

export function findReadLack(
  identity: Identity,
  tree: 'data' | 'mapping' | 'rule',
  path: string,
): Problem | null {
  return findLack(identity, tree === 'data' ? { scopes: ['read'], path } : READ_GRANTS);
}

/**
 * Returns a problem if the identity may not send a write. Every operation of every write is checked here, right before
 * it is proposed. So an operation of a batch needs the same scopes as the equivalent separate request.
 */
export function findWriteLack(
  view: StateView,
  identity: Identity,
  { operations, preconditions = [], listedAs, items }: WritePlan,
  hosts: HostWrites | undefined,
): Problem | null {
  if (isUndo(operations)) return findUndoLack(view, identity, operations[0].version, hosts);
  if (identity.scopes.admin !== undefined) return null;
  const at = (list: 'if' | 'do', index: number, lack: Problem): Problem =>
    listedAs === undefined ? lack : atItem(list, index, lack);
  for (const [i, condition] of preconditions.entries()) {
    const lack = findLack(identity, needOfCondition(condition));
    if (lack !== null) return at('if', i, lack);
  }
  for (const [i, operation] of operations.entries()) {
    const lack = findOperationLack(view, identity, operation, hosts);
    if (lack !== null) return at('do', items?.[i] ?? i, lack);
  }
  return null;
}

/**
 * The response shows whether a condition holds. So a condition needs a scope too, or a client could use it to guess a
 * value that it may not read.
 */
function needOfCondition({ type, tree, path }: Precondition): Need {
  if (tree !== 'data') return READ_GRANTS;
  return { scopes: type === 'equals' ? ['read'] : ['read', 'write'], path };
}

function findFirstLack(identity: Identity, needs: readonly Need[]): Problem | null {
  return needs.map((need) => findLack(identity, need)).find((lack) => lack !== null) ?? null;
}

/** The message omits the paths, because the client may not be allowed to know that they exist. */
const FOREIGN_VALUES: Problem = {
  reason: 'forbidden',
  message:
    'the release would delete values of this lease that the credential may not write; use a credential whose scopes cover them, or let the lease expire',
};

function findOperationLack(
  view: StateView,
  identity: Identity,
  operation: ContentCommand,
  hosts: HostWrites | undefined,
): Problem | null {
  if (isLeaseCommand(operation) && 'name' in operation)
    return (
      findLack(identity, { scopes: ['write'], path: operation.name }) ??
      (view
        .leases()
        .valuesDeletedBy(operation)
        .every((path) => allows(identity, 'write', path))
        ? null
        : FOREIGN_VALUES)
    );
  switch (operation.type) {
    case 'setRules':
    case 'deleteRules':
      return findLack(identity, CHANGE_GRANTS);
    case 'merge':
    case 'replace':
    case 'delete':
    case 'deleteValue':
      if (operation.tree === 'mapping') return findLack(identity, CHANGE_GRANTS);
      for (const path of pathsOf(operation)) {
        const lack = findLack(identity, { scopes: ['write'], path });
        if (lack !== null) return lack;
      }
      return null;
    default:
      return findFirstLack(identity, hosts?.needsOf(view, operation) ?? [ADMIN]);
  }
}

/** The paths at and below which an operation may change something. */
function pathsOf(
  operation: Extract<ContentCommand, { type: 'merge' | 'replace' | 'delete' | 'deleteValue' }>,
): readonly string[] {
  switch (operation.type) {
    case 'merge':
      return operation.leaves.map(([path]) => path);
    case 'delete':
      return operation.paths;
    case 'replace':
    case 'deleteValue':
      return [operation.path];
    default:
      return unreachable(operation);
  }
}

/** The message omits the path, because the client may not be allowed to know that the path exists. */
const CHANGED_MORE: Problem = {
  reason: 'forbidden',
  message:
    'cannot undo this version, because it changed more than the credential may write; use a credential whose scopes cover all of the changes',
};
const NOT_YET: Problem = advised(
  { reason: 'noLongerKept', message: 'this version does not exist' },
  'GET /v1/history shows which versions can be undone',
  'readHistory',
);

const CHANGED_SETTINGS: Problem = {
  reason: 'conflict',
  message:
    "this version can't be undone, because it erased old values or changed leases, credentials, gateways, session settings, or the identity token issuer or its keys; create a new credential or change the settings again instead",
};

/**
 * Returns a problem if the identity may not undo a version. An undo changes the same paths and records as the version
 * did, so it needs the scopes for those changes. The changes are found in one of three ways:
 *
 * - The history lists the changes. An empty list means that the version can't be undone; see `CHANGED_SETTINGS`.
 * - The changes were too many to list (`changes` is null). The old values that are kept for undo (`view.kept()`) show
 *   which paths changed.
 * - The version has no entry. It may have changed everything, so the undo needs `write` and `rules` for all paths.
 */
function findUndoLack(
  view: StateView,
  identity: Identity,
  version: Version,
  hosts: HostWrites | undefined,
): Problem | null {
  const page = { before: version, limit: 1 };
  const entry = [...view.history(page), ...view.undoableBeforeHistory(page)].find(
    (one) => one.version === version,
  );
  if (entry?.changes?.length === 0 || changedOnlyLeases(view, version)) return CHANGED_SETTINGS;
  if (identity.scopes.admin !== undefined) return null;
  // This version does not exist yet, but an admin could create it before the undo is applied.
  if (version > view.version())
    return findLack(identity, WRITE_EVERYTHING) ?? findLack(identity, CHANGE_GRANTS) ?? NOT_YET;
  for (const need of hosts?.needsOfUndo(view, version, entry?.changes ?? null) ?? [ADMIN])
    if (findLack(identity, need) !== null) return CHANGED_MORE;
  const lack = findLack(identity, WRITE_EVERYTHING) ?? findLack(identity, CHANGE_GRANTS);
  if (lack === null || entry === undefined) return lack;
  // The version can't be undone any more, so the undo has no effect. However, the request may be a retry, which must
  // get the result of its first attempt.
  if (entry.changes === null && !entry.isUndoable) return null;
  const mayChangeGrants = allows(identity, 'rules');
  const changedOnlyWithin = (kind: HistoryChange['kind'], paths: readonly string[] = []) =>
    view.kept().isWithin(version, kind, paths);
  const isAllowed =
    entry.changes?.every(({ kind, path }) =>
      kind === 'data' ? allows(identity, 'write', path) : mayChangeGrants || isFeatureKind(kind),
    ) ??
    (changedOnlyWithin('data', identity.scopes.write) &&
      (mayChangeGrants || (changedOnlyWithin('mapping') && changedOnlyWithin('rules'))));
  return isAllowed ? null : CHANGED_MORE;
}

/** Whether a write changes more than data and leases, and therefore belongs in the audit log. */
export function isAdministrative(operations: Operations): boolean {
  return operations.some((one) => ('tree' in one ? one.tree !== 'data' : !isLeaseCommand(one)));
}
