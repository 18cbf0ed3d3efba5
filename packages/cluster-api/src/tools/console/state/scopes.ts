import { isAtOrBelow, ROOT } from '@metad/kv-store/internal/path';
import type { CredentialScopes, HistoryEntry, ManagedHost } from '@metad/metad-api/client';

// These decide only what the console offers. The node checks every request.

/** The highest paths that the scope covers. */
export function pathsOf(scopes: CredentialScopes, scope: 'read' | 'write'): readonly string[] {
  const given = scopes.admin ?? scopes[scope] ?? [];
  if (given === true) return [ROOT];
  const paths = [...new Set(given)];
  return paths.filter((path) => !paths.some((other) => other !== path && isAtOrBelow(path, other)));
}

export function may(scopes: CredentialScopes, scope: 'read' | 'write', path: string): boolean {
  return pathsOf(scopes, scope).some((allowed) => isAtOrBelow(path, allowed));
}

export function has(scopes: CredentialScopes, scope: 'rules' | 'metrics'): boolean {
  return scopes.admin ?? scopes[scope] ?? false;
}

export function maySeeHosts(scopes: CredentialScopes): boolean {
  return has(scopes, 'rules') || may(scopes, 'read', ROOT);
}

/** Whoever changes a host that has an identity could get its tokens. */
export function mayChangeHost(scopes: CredentialScopes, { identity }: ManagedHost): boolean {
  return identity === undefined ? has(scopes, 'rules') : scopes.admin === true;
}

export function maySeeData(scopes: CredentialScopes): boolean {
  return pathsOf(scopes, 'read').length > 0;
}

/** Whether the token may read the path, or one below it. */
export function maySeePartOf(scopes: CredentialScopes, path: string): boolean {
  return may(scopes, 'read', path) || pathsOf(scopes, 'read').some((allowed) => isAtOrBelow(allowed, path));
}

/** The path at which boot files count as data. */
export function bootPathOf(host: string): string {
  return `/nodes/${host}/cloud-init`;
}

/** A write replaces all boot files of a host, so the console must also read them. */
export function mayChangeBootFiles(scopes: CredentialScopes, host: ManagedHost): boolean {
  const path = bootPathOf(host.name);
  return may(scopes, 'read', path) && may(scopes, 'write', path) && (!host.identity || scopes.admin === true);
}

export function mayUndo(
  scopes: CredentialScopes,
  { undo, changed, within, records = [] }: HistoryEntry,
): boolean {
  if (!undo || scopes.admin) return undo;
  const places = [...(changed ?? within ?? [{ kind: 'data', path: ROOT }]), ...records];
  return places.every(({ kind, path }) => {
    if (kind === 'data') return may(scopes, 'write', path);
    if (kind === 'file') return may(scopes, 'write', bootPathOf(path.slice(0, path.indexOf('/'))));
    return ['mapping', 'rule', 'host', 'range'].includes(kind) && has(scopes, 'rules');
  });
}
