import { isAtOrBelow, joinPath, segmentsOf } from '@metad/kv-store/internal/portable';

/** The number of names that the node returns for one request. */
export const PAGE_NAMES = 1000;
/**
 * The most names that one branch shows, because each change of the state reads them all again. The search finds the
 * others.
 */
export const MAX_NAMES = 10_000;

/** The first names in a branch. The name of a sub-branch ends with a slash. */
export interface Listing {
  readonly names: readonly string[];
  /** How many names were requested. */
  readonly limit: number;
  /** The newest version of the state that the client knew when it read the names. */
  readonly version: number;
}

export interface Row {
  /** `more` stands for the unread names of the branch `path`. */
  readonly type: 'branch' | 'value' | 'more';
  readonly path: string;
  readonly name: string;
  readonly level: number;
  readonly isOpen: boolean;
}

interface TreeState {
  /** Its keys are the paths of the expanded branches. */
  readonly open: ReadonlyMap<string, unknown>;
  readonly listings: ReadonlyMap<string, Listing>;
  readonly selected: string;
}

/** Flattens the open branches of the tree into its visible rows, from top to bottom. */
export function rowsOf(roots: readonly string[], state: TreeState): Row[] {
  const rows: Row[] = [];
  const visit = (path: string, name: string, level: number): void => {
    const isOpen = state.open.has(path);
    rows.push({ type: 'branch', path, name, level, isOpen });
    const listing = state.listings.get(path);
    if (!isOpen || listing === undefined) return;
    const mayHaveMoreNames = listing.names.length >= listing.limit;
    for (const listed of mayHaveMoreNames
      ? withSelected(path, listing.names, state.selected)
      : listing.names) {
      const childName = listed.replace(/\/$/, '');
      const child = joinPath(path, `/${childName}`);
      if (childName !== listed) visit(child, childName, level + 1);
      else rows.push({ type: 'value', path: child, name: childName, level: level + 1, isOpen: false });
    }
    if (mayHaveMoreNames)
      rows.push({
        type: 'more',
        path,
        name: listing.limit < MAX_NAMES ? 'Show more' : 'Search for the others',
        level: level + 1,
        isOpen: false,
      });
  };
  for (const root of roots) visit(root, root, 1);
  return rows;
}

/** Appends the name that leads to the selected path, if a deep link points beyond the names that were read. */
function withSelected(branch: string, names: readonly string[], selected: string): readonly string[] {
  const name = isAtOrBelow(selected, branch) ? segmentsOf(selected)[segmentsOf(branch).length] : undefined;
  // The name may be a value or a branch. It is shown as a branch, so that it can be opened.
  return name === undefined || names.includes(name) || names.includes(`${name}/`)
    ? names
    : [...names, `${name}/`];
}
