import type { Problem } from '../http/problem.ts';
import { allows, type Identity, type Scope } from './credential.ts';

/** What a request needs: one of these scopes, for everything at and below `path`. */
export interface Need {
  readonly scopes: readonly Scope[];
  /** Null: the scope for any one path is enough, and the handler checks the paths. */
  readonly path: string | null;
}

/**
 * Returns a `forbidden` problem that names the missing scope if the identity lacks what a request needs, or else null.
 */
export function findLack(identity: Identity, { scopes, path }: Need): Problem | null {
  if (identity.scopes.admin !== undefined) return null;
  const isAllowed = scopes.some((scope) =>
    path === null ? identity.scopes[scope] !== undefined : allows(identity, scope, path),
  );
  if (isAllowed) return null;
  const needed = scopes.map((scope) => `"${scope}"`).join(' or ');
  const where = path === null ? '' : path === '/' ? ' for all paths' : ` for ${path}`;
  const message = `the credential ${JSON.stringify(identity.name ?? '')} lacks the scope ${needed}${where}`;
  return { reason: 'forbidden', message };
}
