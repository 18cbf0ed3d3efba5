import type Database from 'better-sqlite3';
import { rangeBelow } from '../../commands/path.ts';

/** The hidden values among some rows of the data. A value is hidden while there are rows below its path. */
export interface HiddenPage {
  readonly paths: readonly string[];
  /** The row after which the next page begins. Null on the last page. */
  readonly last: string | null;
}

/** The column `hidden` has no index, so a page is limited by the number of rows scanned, not by the number of matches. */
const PAGE_ROWS = 512;

/**
 * Finds the hidden values among the next rows at and below `path`, in byte order.
 * `after` is null, or a path at or below `path`.
 */
export function readHiddenPage(db: Database.Database, path: string, after: string | null): HiddenPage {
  const { from, to } = rangeBelow(path);
  const atPath = db
    .prepare<[path: string], string>('SELECT path FROM data WHERE path = ? AND hidden = 1')
    .pluck();
  const below = db
    .prepare<[after: string, to: string], [path: string, hidden: 0 | 1]>(
      `SELECT path, hidden FROM data WHERE path > ? AND path < ? ORDER BY path LIMIT ${PAGE_ROWS}`,
    )
    .raw()
    .all(after === null || after === path ? from : after, to);
  const paths = below.filter(([, hidden]) => hidden === 1).map(([found]) => found);
  return {
    paths: after === null ? [...atPath.all(path), ...paths] : paths,
    last: below[PAGE_ROWS - 1]?.[0] ?? null,
  };
}

export function findHidden(db: Database.Database, path: string): string[] {
  const paths: string[] = [];
  let after: string | null = null;
  do {
    const page = readHiddenPage(db, path, after);
    paths.push(...page.paths);
    after = page.last;
  } while (after !== null);
  return paths;
}
