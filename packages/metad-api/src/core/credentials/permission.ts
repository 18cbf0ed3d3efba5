import type { Problem } from '../http/problem.ts';
import { allows, type Identity, type Scope } from './credential.ts';

/** What a request needs: one of these scopes, for everything at and below `path`. */
export interface Need {
  readonly scopes: readonly Scope[];
  /** If null, having the scope for any path is enough to reach the handler, which then checks the individual paths. */
  readonly path: string | null;
}

/** Returns a `forbidden` problem that reports the missing scope, or null if the identity has a required scope. */
export function findLack(identity: Identity, { scopes, path }: Need): Problem | null {
  if (identity.scopes.admin !== undefined) return null;
  const isAllowed = scopes.some((scope) =>
    path === null ? identity.scopes[scope] !== undefined : allows(identity, scope, path),
  );
  if (isAllowed) return null;
  const needed = scopes.map((scope) => `"${scope}"`).join(' or ');
  const where = path === null ? '' : path === '/' ? ' for all paths' : ` for ${path}`;
  const message = `the credential ${JSON.stringify(identity.name ?? '')} does not have the scope ${needed}${where}`;
  return { reason: 'forbidden', message };
}
