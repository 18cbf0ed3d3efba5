import { isAtOrBelow, joinPath, parentOf, ROOT } from '@metad/kv-store/internal/portable';
import {
  type BatchCondition,
  type CredentialScopes,
  type HiddenValues,
  type ManageReadOptions,
  MetadError,
  type MetadManageClient,
} from '@metad/metad-api/client';
import { type Difference, dataDifference } from './differences.ts';
import { branchesAbove } from './files/tree.ts';
import { printable } from './text.ts';
import type { Values } from './values.ts';

// A path can have a value and also values below it. Its own value is then hidden: no read shows it, but it stays
// stored. Deleting the last value below it uncovers it, so that clients can read it again, although it may be an old
// secret. metadctl and the console therefore look for such values before a write, and delete them too.

/** The part of the data that was read to plan a write. */
export interface DataAsRead {
  /** The paths that were read, each with everything below it. */
  readonly roots: readonly string[];
  /** The values at and below the roots. */
  readonly values: Values;
  readonly version: number;
}

/** The hidden values that a write would uncover, and the additions to the write that keep them from coming back. */
export interface Uncovered {
  /** The branches to delete as a whole. None is below another. */
  readonly branches: readonly string[];
  readonly differences: readonly Difference[];
  /**
   * The conditions on data outside the roots, on which these additions rely. There are two kinds: `present` for a path
   * that keeps a hidden value hidden, and `version` for a deleted branch that was not read whole.
   */
  readonly conditions: readonly BatchCondition[];
  /** One for each hidden value that will come back, because the credential may not delete it. */
  readonly warnings: readonly string[];
  /** All hidden values that were found, also those that stay. */
  readonly hidden: HiddenValues;
}

const MAX_WARNINGS = 10;

/**
 * Finds the hidden values that these changes would uncover.
 *
 * A branch is at risk if it has a hidden value, and the changes remove all values that were read below it. For each
 * such branch, there are three cases:
 * - It keeps a value outside the roots. The hidden value stays hidden, and a condition requires that other value.
 * - Otherwise, if the credential may read and write the branch, the whole branch is deleted.
 * - Otherwise the hidden value will come back, which gives a warning.
 */
export async function findUncovered(
  client: MetadManageClient,
  { roots, values, version }: DataAsRead,
  changes: readonly Difference[],
  options: ManageReadOptions,
): Promise<Uncovered> {
  const removed = new Set(changes.flatMap(({ place: path, to }) => (to === null ? [path] : [])));
  const emptied = emptiedBranches(removed, [...values.keys(), ...changes.map(({ place }) => place)]);
  const aboveRemoved = branchesAbove(removed);
  const changedRoots = roots.filter((root) => aboveRemoved.has(root) || removed.has(root));
  const hidden = await readHidden(client, changedRoots, options);
  const branchesAtRisk = emptied.filter((branch) => hidden.has(branch));
  const mayAccess = await readRights(client, branchesAtRisk, options);
  const deletedBranches = new Set<string>();
  const conditions: BatchCondition[] = [];
  const warnings: string[] = [];
  for (const branch of branchesAtRisk) {
    if (findAtOrAbove(branch, deletedBranches) !== null) continue;
    const isInRoots = roots.some((root) => isAtOrBelow(branch, root));
    const remainingPath =
      isInRoots || !mayAccess('read', branch)
        ? null
        : await findPathOutsideRoots(client, branch, roots, options);
    if (remainingPath !== null) {
      // Without the condition, two concurrent writes could remove /a/x and /a/y, each trusting that the other value
      // stays. Together they would uncover /a.
      conditions.push({ path: remainingPath, present: true });
    } else if (mayAccess('read', branch) && mayAccess('write', branch)) {
      deletedBranches.add(branch);
      if (!isInRoots) conditions.push({ path: branch, version });
    } else if (warnings.length < MAX_WARNINGS) warnings.push(comesBackWarning(branch));
  }
  const differences = [...hidden]
    .filter(([path]) => findAtOrAbove(path, deletedBranches) !== null)
    .map(([path, from]) => dataDifference(path, { from: from ?? undefined, to: null }));
  return { branches: [...deletedBranches], differences, conditions, warnings, hidden };
}

/** Returns the branches that have no value left after the removals, highest first. */
function emptiedBranches(removed: ReadonlySet<string>, paths: readonly string[]): string[] {
  if (removed.size === 0) return [];
  const staying = new Set(paths.filter((path) => !removed.has(path)));
  const filled = branchesAbove(staying);
  return [...branchesAbove(removed)]
    .filter((branch) => branch !== ROOT && !filled.has(branch) && !staying.has(branch))
    .sort((a, b) => a.length - b.length);
}

function comesBackWarning(path: string): string {
  return `${printable(path)} has a value that is hidden by the values below it, and this credential is not allowed to remove the hidden value. That value will become visible to clients again once all values below the path are deleted`;
}

export function findAtOrAbove(path: string, paths: Pick<ReadonlySet<string>, 'has'>): string | null {
  for (let at: string | null = path; at !== null; at = parentOf(at)) if (paths.has(at)) return at;
  return null;
}

async function readHidden(
  client: MetadManageClient,
  roots: readonly string[],
  options: ManageReadOptions,
): Promise<HiddenValues> {
  const all = new Map<string, string | null>();
  for (const root of roots) {
    const found = await client.data.hidden(root, options);
    if (found === null)
      throw new MetadError(
        'forbidden',
        `this credential may not list the hidden values at ${printable(root)}`,
      );
    for (const [path, value] of found) all.set(path, value);
  }
  return all;
}

async function findPathOutsideRoots(
  client: MetadManageClient,
  branch: string,
  roots: readonly string[],
  options: ManageReadOptions,
): Promise<string | null> {
  for await (const name of client.data.names(branch, options)) {
    const child = joinPath(branch, `/${name.replace(/\/$/, '')}`);
    if (roots.includes(child)) continue;
    const hasRoots = name.endsWith('/') && roots.some((root) => isAtOrBelow(root, child));
    const other = hasRoots ? await findPathOutsideRoots(client, child, roots, options) : child;
    if (other !== null) return other;
  }
  return null;
}

/** Returns a test for the rights of the client's credential. Queries the node only if there are paths to test. */
async function readRights(
  client: MetadManageClient,
  paths: readonly string[],
  options: ManageReadOptions,
): Promise<(scope: 'read' | 'write', path: string) => boolean> {
  const scopes: CredentialScopes =
    paths.length === 0 ? {} : (await client.credentials.whoami(options)).scopes;
  return (scope, path) => {
    const given = scopes.admin ?? scopes[scope] ?? [];
    return given === true || given.some((allowed) => isAtOrBelow(path, allowed));
  };
}
