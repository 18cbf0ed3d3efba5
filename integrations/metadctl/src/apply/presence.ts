import { parentOf } from '@metad/kv-store/internal';
import { presentSince } from '@metad/metad-api/internal/vm';
import { onStatus } from '../framework/command-error.ts';
import type { ManageSession } from '../framework/manage-command.ts';

/** Returns the paths of the values with which groups list their members. They are not the operator's data. */
export async function findPresence(
  values: ReadonlyMap<string, string>,
  { client, signal }: ManageSession,
): Promise<ReadonlySet<string>> {
  const paths = [...values.keys().filter((path) => presentSince(values.get(path)) !== null)];
  if (paths.length === 0) return new Set();
  // Nodes of 0.11.0 do not have this route. A credential that may not list the groups can go only by the values.
  const groups = await Array.fromAsync(client.groups.list({ signal }))
    .catch(onStatus(404, []))
    .catch(onStatus(403, null));
  const branches = new Set(groups?.map(({ presence }) => presence));
  return new Set(paths.filter((path) => groups === null || branches.has(parentOf(path))));
}
