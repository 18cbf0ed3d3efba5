import { closeSync, openSync, readSync, statSync, truncateSync, writeSync } from 'node:fs';
import type { Random } from '@metad/raft-core/simulation';
import { Database } from '../../harness/sqlite.ts';

// What a disk can do to a state file. It also works while the node runs.

/** Changes a state file, and says how. */
export type Damage = (file: string, random: Random) => string;

const PAGE_BYTES = 4096;
const HEADER_BYTES = 100;
/** Where the header of the file has the first page of the free list, and then its length. */
const FREE_LIST_AT = 32;

/** Moves the write-ahead log into the file first, as its pages would hide the damage. */
function query<T>(file: string, sql: string, ...values: unknown[]): T[] {
  const db = new Database(file);
  try {
    db.prepare('PRAGMA wal_checkpoint(PASSIVE)').all();
    return db.prepare(sql).all(...values) as T[];
  } finally {
    db.close();
  }
}

/** The names of all tables and indexes, with the schema. */
export function treesOf(file: string): string[] {
  return query<{ name: string }>(file, 'SELECT DISTINCT name FROM dbstat ORDER BY name').map(
    ({ name }) => name,
  );
}

/** Each table and index, once for each kind of page that it has. */
export function kindsOfPages(file: string): { name: string; pagetype: Page['pagetype'] }[] {
  return query(file, 'SELECT DISTINCT name, pagetype FROM dbstat ORDER BY 1, 2');
}

function withFile<T>(file: string, use: (handle: number) => T): T {
  const handle = openSync(file, 'r+');
  try {
    return use(handle);
  } finally {
    closeSync(handle);
  }
}

function readPage(file: string, page: number): Buffer {
  const bytes = Buffer.alloc(PAGE_BYTES);
  withFile(file, (handle) => readSync(handle, bytes, 0, PAGE_BYTES, (page - 1) * PAGE_BYTES));
  return bytes;
}

function flip(file: string, page: number, at: number, bit: number): string {
  const bytes = readPage(file, page);
  const around = JSON.stringify(bytes.toString('latin1', Math.max(at - 12, 0), at + 12));
  const flipped = Buffer.of(bytes.readUInt8(at) ^ (1 << bit));
  withFile(file, (handle) => writeSync(handle, flipped, 0, 1, (page - 1) * PAGE_BYTES + at));
  return `bit ${bit} of byte ${at} of page ${page}, in ${around}`;
}

interface Page {
  readonly pageno: number;
  readonly pagetype: 'internal' | 'leaf' | 'overflow';
  readonly ncell: number;
}

function pagesOf(file: string, tree: string): Page[] {
  const pages = query<Page>(file, 'SELECT pageno, pagetype, ncell FROM dbstat WHERE name = ?', tree);
  if (pages.length === 0) throw new Error(`${file} has no ${tree}`);
  return pages;
}

/** The offsets of a page's header with the pointers to its cells, of its unused middle, and of its cells. */
function layoutOf(file: string, { pageno, pagetype, ncell }: Page) {
  const header = pageno === 1 ? HEADER_BYTES : 0;
  const unused = header + (pagetype === 'leaf' ? 8 : 12) + 2 * ncell;
  return { header, unused, cells: readPage(file, pageno).readUInt16BE(header + 5) };
}

/** Flips a bit in a page of a table or an index: mostly in a row, else in the page's structure. */
export function inTree(tree: string, kind?: Page['pagetype']): Damage {
  return (file, random) => {
    const pages = pagesOf(file, tree).filter(({ pagetype }) => pagetype === (kind ?? pagetype));
    const page = random.pick(pages) as Page;
    const { header, unused, cells } = layoutOf(file, page);
    const hitsCell = page.ncell > 0 && random.below(4) > 0;
    const [from, to] =
      page.pagetype === 'overflow' ? [0, PAGE_BYTES] : hitsCell ? [cells, PAGE_BYTES] : [header, unused];
    return flip(file, page.pageno, from + random.below(to - from), random.below(8));
  };
}

/** Flips this bit in the first byte of `text`, in each row of the table that has it. SQLite's checks can't tell. */
export function inText(table: string, text: string, bit: number): Damage {
  return (file) => {
    const flips = pagesOf(file, table).flatMap(({ pageno }) => {
      const bytes = readPage(file, pageno);
      const places = [...bytes.keys()].filter((at) => bytes.indexOf(text, at) === at);
      return places.map((at) => flip(file, pageno, at, bit));
    });
    if (flips.length === 0) throw new Error(`the table ${table} has no ${text}`);
    return flips.join('; ');
  };
}

/** The state then seems to be ahead of its log, as if that was lost. */
export const inAppliedIndex: Damage = (file) => {
  const db = new Database(file);
  db.prepare('UPDATE state SET applied_index = applied_index | 1 << 30').run();
  db.close();
  return 'bit 30 of the applied index';
};

export const inUnusedBytes: Damage = (file, random) => {
  const [page] = pagesOf(file, 'rules') as [Page];
  const { unused, cells } = layoutOf(file, page);
  return flip(file, page.pageno, unused + random.below(cells - unused), random.below(8));
};

/** Flips any bit of the file, with the same chance for each. `onPage` gets the table or index that owns the page. */
export function inFile(onPage: (tree: string) => void): Damage {
  return (file, random) => {
    const pages = query<{ name: string; pageno: number }>(file, 'SELECT name, pageno FROM dbstat');
    const page = 1 + random.below(statSync(file).size / PAGE_BYTES);
    onPage(pages.find(({ pageno }) => pageno === page)?.name ?? 'a free page');
    return flip(file, page, random.below(PAGE_BYTES), random.below(8));
  };
}

/**
 * Whether a flip has changed the header of a page, or a pointer to another page. No lookup can verify those. `intact` is
 * a copy of the file from before the flip.
 */
export function isInPageLinks(intact: string, flip: string): boolean {
  const [at = 0, number = 0] = /byte (\d+) of page (\d+)/.exec(flip)?.slice(1).map(Number) ?? [];
  const [page] = query<Page>(intact, 'SELECT pageno, pagetype, ncell FROM dbstat WHERE pageno = ?', number);
  if (page?.pagetype !== 'internal') return page?.pagetype === 'leaf' && at < 8;
  const bytes = readPage(intact, number);
  const cells = Array.from({ length: page.ncell }, (_, i) => bytes.readUInt16BE(12 + 2 * i));
  return at < 12 || cells.some((cell) => at >= cell && at < cell + 4);
}

export const inHeader: Damage = (file, random) => {
  query(file, 'SELECT 1');
  return flip(file, 1, random.below(HEADER_BYTES), random.below(8));
};

/** Needs free pages: see `addFreePages`. */
export const inFreeList: Damage = (file, random) => {
  query(file, 'SELECT 1');
  const trunk = readPage(file, 1).readUInt32BE(FREE_LIST_AT);
  if (trunk === 0) throw new Error(`${file} has no free page`);
  const usedBytes = 8 + 4 * readPage(file, trunk).readUInt32BE(4);
  return flip(file, trunk, random.below(usedBytes), random.below(8));
};

export const truncation: Damage = (file, random) => {
  query(file, 'SELECT 1');
  const length = random.below(statSync(file).size);
  truncateSync(file, length);
  return `cut to ${length} bytes`;
};

/** A state that has come as a snapshot has no free page. Only for a stopped node. */
export function addFreePages(file: string): void {
  const db = new Database(file);
  for (const sql of ['CREATE TABLE filler AS SELECT zeroblob(500000)', 'DROP TABLE filler'])
    db.prepare(sql).run();
  db.close();
}
