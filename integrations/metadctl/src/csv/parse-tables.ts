import { FileError } from '@metad/cluster-api/internal/file-error';
import { CsvError, parse } from 'csv-parse/sync';
import { isHostName } from '../framework/argument-parsers.ts';
import { addressTexts, cellText, hasAddress, hasMac, keyOf } from './cells.ts';
import { type ColumnFlags, candidatesIn, needsNoAddresses, type Row, type Table } from './columns.ts';

// Parses the CSV that spreadsheets and inventory tools export. It detects the delimiter, skips title lines above the
// header, and accepts several tables in one file.

const DELIMITERS = [',', ';', '\t', '|'];
const MAX_TITLE_LINES = 20;
const MAX_COLUMNS = 1000;
const MAX_HEADER_CHARACTERS = 100 * MAX_COLUMNS;
const MAX_LINES = 1_000_000;
const MAX_CELLS = 4_000_000;
const MAX_TABLES = 1000;
const BREAK = /\r\n?|\n/g;
const OPTIONS = {
  relax_column_count: true,
  relax_quotes: true,
  trim: true,
  record_delimiter: ['\r\n', '\n', '\r'],
};

interface FirstHeader {
  readonly delimiter: string;
  readonly offset: number;
  readonly header: Row;
}

/** Divides CSV into its headers and their rows, without the empty rows. Throws a FileError. */
export function parseTables(text: string, flags: ColumnFlags, file: string): Table[] {
  expectWithinLimits(text, file);
  const { delimiter, offset, header } = findFirstHeader(text, flags, file);
  const tables = new TableSplitter(header, flags, file);
  let lines: string[] | undefined;
  let line = header.line;
  // Called for each record. It returns null, so that the parser keeps no copy.
  const add = (cells: string[]): null => {
    const breaks = cells.reduce((sum, cell) => sum + (cell.match(BREAK)?.length ?? 0), 0);
    // A record with line breaks may have a real multi-line cell. But a ditto mark (") also opens a quote, which
    // swallows the following rows. That is assumed if the record's first line and a later one each look like a row.
    if (breaks > 0) {
      lines ??= text.split(BREAK);
      const [isFirstLineRow, ...areLaterLinesRows] = lines
        .slice(line - 1, line + breaks)
        .map((one) => tables.isRow(one.split(delimiter)));
      const swallowedAt = isFirstLineRow || line === header.line ? areLaterLinesRows.indexOf(true) : -1;
      if (swallowedAt >= 0)
        throw new FileError(
          `${file}:${line}: a quote opens a cell that continues into the row in line ${line + swallowedAt + 1}; remove the quote, or, if it means "same as above", write the value instead`,
        );
    }
    if (line > header.line) tables.add({ line, cells });
    line += breaks + 1;
    return null;
  };
  try {
    parse(text.slice(offset), { ...OPTIONS, delimiter, on_record: add });
  } catch (error) {
    if (!(error instanceof CsvError)) throw error;
    throw new FileError(
      `${file}:${line}: a quote is not closed, or text follows a closing quote; write a quote inside a cell as "", and replace any ditto mark (") with the value`,
    );
  }
  return tables.all;
}

/** Refuses a file with too many lines or cells, before the parser spends time and memory on it. */
function expectWithinLimits(text: string, file: string): void {
  const breaks = new RegExp(BREAK);
  for (let lines = 0; breaks.test(text); lines += 1)
    if (lines === MAX_LINES) throw new FileError(`${file} has more than 1,000,000 lines; split it`);
  const cells = /[,;\t|]/g;
  for (let count = 0; cells.test(text); count += 1)
    if (count === MAX_CELLS) throw new FileError(`${file} has more than 4,000,000 cells; split it`);
}

/**
 * Finds the first header and its delimiter. If no line has headings for both names and addresses, it returns the
 * likeliest header, so that the error can list its headings.
 */
function findFirstHeader(text: string, flags: ColumnFlags, file: string): FirstHeader {
  const breaks = new RegExp(BREAK);
  let likeliest: FirstHeader | undefined;
  let hasRows = false;
  for (let line = 1, offset = 0; line <= MAX_TITLE_LINES; line += 1, offset = breaks.lastIndex) {
    for (const delimiter of DELIMITERS) {
      const cells = firstRecord(text.slice(offset, offset + MAX_HEADER_CHARACTERS), delimiter);
      const start = { delimiter, offset, header: { line, cells } };
      if (isHeader(cells, flags)) return start;
      hasRows ||= cells.length > 1 && cells.some((cell) => hasAddress(cell));
      if (!hasRows && countFilled(cells) >= Math.max(2, countFilled(likeliest?.header.cells ?? []) + 1))
        likeliest = start;
    }
    if (!breaks.test(text)) break;
  }
  if (likeliest !== undefined) return likeliest;
  throw new FileError(
    `${file}: expected a header with the columns name and address in the first ${MAX_TITLE_LINES} lines`,
  );
}

function firstRecord(text: string, delimiter: string): string[] {
  try {
    return parse(text, { ...OPTIONS, delimiter, to: 1 })[0] ?? [];
  } catch (error) {
    if (error instanceof CsvError) return []; // The line is a title, or has another delimiter.
    throw error;
  }
}

function isHeader(cells: readonly string[], flags: ColumnFlags): boolean {
  const { names, addresses, macs } = candidatesIn(cells, flags);
  const hasColumns = addresses.length + macs.length > 0 || needsNoAddresses(cells, flags);
  return names.length > 0 && hasColumns && !cells.some((cell) => hasAddress(cell));
}

function countFilled(cells: readonly string[]): number {
  return cells.filter((cell) => cell.trim() !== '').length;
}

/**
 * Divides rows into tables, each of which is a header with its rows. A sheet may have several tables below each other,
 * and a report repeats its header on each page.
 */
class TableSplitter {
  readonly all: { readonly header: Row; readonly rows: Row[] }[] = [];
  readonly #flags: ColumnFlags;
  readonly #file: string;
  #headings: readonly string[] = [];
  #candidates: ReturnType<typeof candidatesIn> = { names: [], addresses: [], macs: [] };
  #rows: Row[] = [];
  #lastEmptyLine = 0;
  /**
   * The last row with a single filled cell after an empty line. If a header comes next, it was a title, and is dropped.
   */
  #possibleTitle: Row | undefined;

  constructor(header: Row, flags: ColumnFlags, file: string) {
    this.#flags = flags;
    this.#file = file;
    this.#begin(header);
  }

  add(row: Row): void {
    const { cells, line } = row;
    const count = countFilled(cells);
    if (count === 0) this.#lastEmptyLine = line;
    else if (this.#startsTable(cells)) {
      if (this.#possibleTitle !== undefined && this.#rows.at(-1) === this.#possibleTitle) this.#rows.pop();
      if (cells.map(keyOf).join('\n') !== this.#headings.map(keyOf).join('\n')) this.#begin(row);
    } else {
      this.#rows.push(row);
      if (count === 1 && this.#lastEmptyLine === line - 1) this.#possibleTitle = row;
    }
  }

  /** Whether the parts of one line could be a row of the present table. */
  isRow(parts: readonly string[]): boolean {
    const cells = parts.map((part) => part.replace(/^"(.*)"$/, '$1'));
    const { names, addresses, macs } = this.#candidates;
    const hasAllCells = cells.length === this.#headings.length;
    return (
      names.some((at) => isHostName(cellText(cells[at] ?? ''))) &&
      (addresses.some((at) => hasAddress(cells[at]) || (hasAllCells && cells[at]?.trim() === '')) ||
        macs.some((at) => hasMac(cells[at])))
    );
  }

  /**
   * Whether a row is a new header. `isHeader` is slow, so cheap tests first rule out the usual rows: those with an
   * address, and those with an empty address cell that follow no empty line.
   */
  #startsTable(cells: readonly string[]): boolean {
    const { addresses, macs } = this.#candidates;
    if (addresses.some((at) => hasAddress(cells[at])) || macs.some((at) => hasMac(cells[at]))) return false;
    // An address cell is missing, or has text that is not an address, such as a heading.
    const hasOddAddressCell = [...addresses, ...macs].some(
      (at) => at >= cells.length || addressTexts(cells[at]).length > 0,
    );
    return (
      (hasOddAddressCell || this.#lastEmptyLine > (this.#rows.at(-1)?.line ?? 0)) &&
      isHeader(cells, this.#flags)
    );
  }

  #begin(header: Row): void {
    if (header.cells.length > MAX_COLUMNS || this.all.length === MAX_TABLES)
      throw new FileError(
        `${this.#file}:${header.line}: a file can have at most 1,000 columns, and at most 1,000 tables (each header row starts a table)`,
      );
    this.#headings = header.cells;
    this.#candidates = candidatesIn(header.cells, this.#flags);
    this.#rows = [];
    this.all.push({ header, rows: this.#rows });
  }
}
