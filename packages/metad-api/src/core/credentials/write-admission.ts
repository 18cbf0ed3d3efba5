import { hash } from 'node:crypto';
import type { Operations } from '@metad/kv-store';
import { isAtOrBelow, parentOf, type StateView } from '@metad/kv-store/internal';
import { type Checked, ok, type Problem, refuse } from '../http/problem.ts';
import { allows, type Identity } from './credential.ts';

/**
 * Checks the parts of a credential's write that depend on the state, and returns the idempotency key to propose. The
 * view must have been opened after a read barrier.
 */
export function admitWrite(
  view: StateView,
  identity: Identity,
  { operations, idempotencyKey }: { readonly operations: Operations; readonly idempotencyKey: string },
): Checked<string> {
  const hiding = findHiding(view, identity, operations);
  return hiding === null ? ok(storedKeyOf(view, identity, idempotencyKey)) : refuse(hiding);
}

/**
 * Returns the idempotency key as the state stores it. Each credential has its own keys, so that one credential can
 * neither block nor replay the writes of another.
 */
export function storedKeyOf(view: StateView, { name }: Identity, key: string): string {
  if (name === null || key === '') return key;
  const ownKey = `credential:${hash('sha256', `${name} ${key}`, 'base64url')}`;
  // This may be a retry of a write from before the feature level rose, when all credentials shared their keys. If the
  // earlier write with the shared key is by this credential, or its author is unknown, keep the shared key. Otherwise
  // the write could happen twice.
  const sharedKeyWrite = view.request(key);
  if (sharedKeyWrite === undefined || view.request(ownKey) !== undefined) return ownKey;
  return sharedKeyWrite.author === null || sharedKeyWrite.author.startsWith(`${name} (`) ? key : ownKey;
}

/**
 * Returns a problem if the write would displace a value that the identity may not change. A write to `/a/b` replaces
 * or hides the value of `/a`.
 */
function findHiding(view: StateView, identity: Identity, operations: Operations): Problem | null {
  for (const allowed of identity.scopes.write ?? []) {
    const above = foreignValueAbove(view, identity, allowed);
    if (above === null || !operations.some((one) => mayAddAt(view, one, allowed))) continue;
    const message = `this write would hide the value of ${above}, which the credential ${JSON.stringify(identity.name)} may not change; a value is hidden when paths are written below it`;
    return { reason: 'forbidden', message };
  }
  return null;
}

/** Returns a path above `path` that has a visible value which the identity may not write; null if there is none. */
function foreignValueAbove(view: StateView, identity: Identity, path: string): string | null {
  for (let up = parentOf(path); up !== null; up = parentOf(up)) {
    if (allows(identity, 'write', up) || view.value('data', up) === undefined) continue;
    if (!view.isHidden('data', up)) return up;
  }
  return null;
}

/** Whether an operation may add a value at or below a branch of the data. */
function mayAddAt(view: StateView, operation: Operations[number], branch: string): boolean {
  if (operation.type === 'undo') {
    const [entry] = view.history({ before: operation.version, limit: 1 });
    const changes = entry?.version === operation.version ? entry.changes : null;
    if (changes === null) return view.kept().hasAt(operation.version, 'data', branch);
    return changes.some(({ kind, path }) => kind === 'data' && isAtOrBelow(path, branch));
  }
  const leaves = 'leaves' in operation && operation.tree === 'data' ? operation.leaves : [];
  return leaves.some(([path]) => isAtOrBelow(path, branch));
}
