import { hash } from 'node:crypto';
import type { Operations, WriteCommand } from '@metad/kv-store';
import { isAtOrBelow, parentOf, ROOT, type StateView } from '@metad/kv-store/internal';
import { type Checked, ok, type Problem, refuse, unavailable } from '../http/problem.ts';
import { allows, type Identity } from './credential.ts';

/** A refusal that may be wrong, because this node's state was outdated when it checked the write. Nothing was written. */
export interface Doubt {
  readonly doubt: Problem;
}

/** The state machine has found that the `credential` of a write no longer holds. */
export const CREDENTIAL_CHANGED: Doubt = {
  doubt: unavailable(
    'nothing was written, because the credential or a value above its paths changed during this request; send the request again',
  ),
};

/**
 * Runs `attempt`, which checks a write and proposes it. A credential's write normally needs no read barrier, because the
 * state machine checks the credential. If the write is refused, it is checked again after a barrier, so the sender gets the
 * same response from a lagging node as from any other.
 */
export async function attemptWrite<Result extends object>(
  sender: { readonly identity: Identity; findWithdrawal(): Problem | null },
  { needsNewestState, passBarrier }: { needsNewestState: boolean; passBarrier(): Promise<Problem | null> },
  attempt: () => Promise<Result | Doubt>,
): Promise<Result | Problem> {
  const { name, stored } = sender.identity;
  if (!needsNewestState && (name === null || stored !== undefined)) {
    const result = await attempt();
    if (!('doubt' in result)) return result;
    if (name === null) return result.doubt;
  }
  const result = (await passBarrier()) ?? sender.findWithdrawal() ?? (await attempt());
  return 'doubt' in result ? (sender.findWithdrawal() ?? result.doubt) : result;
}

/** Checks the parts of a credential's write that depend on the state, and returns the fields of the command for them. */
export function admitWrite(
  view: StateView,
  identity: Identity,
  { operations, idempotencyKey }: Pick<WriteCommand, 'operations' | 'idempotencyKey'>,
): Checked<Pick<WriteCommand, 'idempotencyKey' | 'credential'>> {
  const protectedPaths = foreignPathsAbove(view, identity, operations);
  const above = protectedPaths.find(
    (path) => view.value('data', path) !== undefined && !view.isHidden('data', path),
  );
  if (above !== undefined) {
    const message = `this write would hide the value of ${above}, which the credential ${JSON.stringify(identity.name)} may not change; a value is hidden when paths are written below it`;
    return refuse({ reason: 'forbidden', message });
  }
  return ok({
    idempotencyKey: storedKeyOf(view, identity, idempotencyKey),
    credential: identity.stored && { ...identity.stored, protectedPaths },
  });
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
 * Returns the paths that the identity may not write, but whose values the operations would displace. A write to `/a/b`
 * replaces or hides the value of `/a`. The root never has a value.
 */
function foreignPathsAbove(view: StateView, identity: Identity, operations: Operations): string[] {
  const paths = new Set<string>();
  for (const allowed of identity.scopes.write ?? []) {
    if (!operations.some((one) => mayAddAt(view, one, allowed))) continue;
    for (let up = parentOf(allowed); up !== null && up !== ROOT; up = parentOf(up))
      if (!allows(identity, 'write', up)) paths.add(up);
  }
  return [...paths];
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
