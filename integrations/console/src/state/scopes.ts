import { isAtOrBelow, ROOT } from '@metad/kv-store/internal/portable';
import { bootPathOf, fileOwnerOf, profileNameOf } from '@metad/kv-store/internal/vm/host-model';
import type { CredentialScopes, HistoryEntry, ManagedHost } from '@metad/metad-api/client';

// Checks of the scopes of the token with which the user has signed in. They decide only which pages and buttons the
// console offers. The node decides what is allowed, and checks every request.

/** Returns the paths that the scope covers, without those that are below another. */
export function pathsOf(scopes: CredentialScopes, scope: 'read' | 'write'): readonly string[] {
  const given = scopes.admin ?? scopes[scope] ?? [];
  if (given === true) return [ROOT];
  const paths = [...new Set(given)];
  return paths.filter((path) => !paths.some((other) => other !== path && isAtOrBelow(path, other)));
}

export function mayAccess(scopes: CredentialScopes, scope: 'read' | 'write', path: string): boolean {
  return pathsOf(scopes, scope).some((allowed) => isAtOrBelow(path, allowed));
}

export function hasScope(scopes: CredentialScopes, scope: 'rules' | 'metrics'): boolean {
  return scopes.admin ?? scopes[scope] ?? false;
}

export function maySeeHosts(scopes: CredentialScopes): boolean {
  return hasScope(scopes, 'rules') || mayAccess(scopes, 'read', ROOT);
}

/** Changing a host with an identity needs `admin`, because whoever gives it an address can fetch its identity tokens. */
export function mayChangeHost(scopes: CredentialScopes, { identity }: ManagedHost): boolean {
  return identity === undefined ? hasScope(scopes, 'rules') : scopes.admin === true;
}

export function maySeeData(scopes: CredentialScopes): boolean {
  return pathsOf(scopes, 'read').length > 0;
}

/** Whether the token may read the path, or one below it. */
export function maySeePartOf(scopes: CredentialScopes, path: string): boolean {
  return (
    mayAccess(scopes, 'read', path) || pathsOf(scopes, 'read').some((allowed) => isAtOrBelow(allowed, path))
  );
}

/** A write replaces all boot files of a host, so the console must also read them. */
export function mayChangeBootFiles(scopes: CredentialScopes, host: ManagedHost): boolean {
  const path = bootPathOf(host.name);
  return (
    mayAccess(scopes, 'read', path) &&
    mayAccess(scopes, 'write', path) &&
    (!host.identity || scopes.admin === true)
  );
}

/**
 * Whether the version can be undone, and the scopes cover all its changes. `useMayUndo` also checks whether a changed
 * host has an identity.
 */
export function mayUndo(
  scopes: CredentialScopes,
  { undo, changed, within, records = [] }: HistoryEntry,
): boolean {
  if (!undo || scopes.admin) return undo;
  // If the changes were too large to keep, `changed` is null, and `within` may name the branches that contain them.
  const changes = [...(changed ?? within ?? [{ kind: 'data', path: ROOT }]), ...records];
  return changes.every(({ kind, path }) => {
    if (kind === 'data') return mayAccess(scopes, 'write', path);
    if (kind === 'file') {
      // The boot files of a profile need `admin`.
      const owner = fileOwnerOf(path);
      return profileNameOf(owner) === null && mayAccess(scopes, 'write', bootPathOf(owner));
    }
    return ['mapping', 'rule', 'host', 'profile', 'range'].includes(kind) && hasScope(scopes, 'rules');
  });
}
