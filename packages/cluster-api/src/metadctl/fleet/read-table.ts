import { canonicalPath } from '@metad/kv-store';
import { dataPathOf, MAX_HOST_ADDRESSES } from '@metad/kv-store/internal';
import { CsvError, parse } from 'csv-parse/sync';
import { FileError } from '../../base/process/file-error.ts';
import { parseAddress, parseHostName } from '../grants/names.ts';
import type { Definition } from './definition.ts';
import { parseName } from './read-sections.ts';

const DELIMITERS = [',', ';', '\t', '|'];
/** The first that a header has counts. The others are then data. */
const NAME_HEADINGS = ['name', 'host', 'hostname', 'host name'];
const ADDRESS_HEADINGS = ['address', 'addresses', 'ip address', 'ip_address', 'ip'];
const MAX_TITLE_LINES = 20;
const MAX_WARNINGS = 5;
const MAX_COLUMNS = 1000;
const MAX_LINES = 1_000_000;
const MAX_VALUES = 2_000_000;
const OPTIONS = {
  relax_column_count: true,
  relax_quotes: true,
  trim: true,
  record_delimiter: ['\r\n', '\n', '\r'],
};

interface Header {
  readonly delimiter: string;
  /** Its number, from 1. */
  readonly line: number;
  /** Where the rows begin. */
  readonly end: number;
  readonly headings: readonly string[];
  readonly name: number;
  readonly address: number;
}

/** Adds the hosts of a CSV table. Rows with the same name give one host several addresses. Throws a FileError. */
export function addTable(definition: Definition, text: string, file: string): void {
  expectModest(text, file);
  const header = findHeader(text, file);
  const rows = new RowReader(definition, header, file);
  let line = header.line + 1;
  try {
    parse(text.slice(header.end), {
      ...OPTIONS,
      delimiter: header.delimiter,
      on_record: (cells: string[]) => {
        rows.add(cells, line);
        for (const cell of cells) if (cell.includes('\n')) line += cell.split('\n').length - 1;
        line += 1;
        return null;
      },
    });
  } catch (error) {
    if (!(error instanceof CsvError)) throw error;
    throw new FileError(
      `${file}:${line}: a quote is not closed, or text follows it; write a quote in a cell as ""`,
    );
  }
  rows.finish();
}

/** Counts before the parser spends time and memory. */
function expectModest(text: string, file: string): void {
  const breaks = /\r\n?|\n/g;
  for (let lines = 0; breaks.test(text); lines += 1)
    if (lines === MAX_LINES) throw new FileError(`${file} has more than 1,000,000 lines; split it`);
  const cells = /[,;\t|]/g;
  for (let count = 0; cells.test(text); count += 1)
    if (count === 2 * MAX_VALUES) throw new FileError(`${file} has more than 4,000,000 cells; split it`);
}

function findHeader(text: string, file: string): Header {
  const lines = /([^\r\n]*)(?:\r\n?|\n|$)/y;
  for (let line = 1; line <= MAX_TITLE_LINES; line += 1) {
    const [, content = ''] = lines.exec(text) ?? [];
    for (const delimiter of content.length > 100 * MAX_COLUMNS ? [] : DELIMITERS) {
      const [cells = []] = parse(content, { ...OPTIONS, delimiter, skip_records_with_error: true });
      const headings = cells.map((cell) => cell.trim().replace(/\s+/g, ' ').toLowerCase());
      const [name = -1, address = -1] = [NAME_HEADINGS, ADDRESS_HEADINGS].map((known) =>
        headings.indexOf(known.find((one) => headings.includes(one)) ?? '\0'),
      );
      if (name < 0 || address < 0) continue;
      const problem = findHeadingProblem(headings);
      if (problem !== null) throw new FileError(`${file}:${line}: ${problem}`);
      return { delimiter, line, end: lines.lastIndex, headings, name, address };
    }
  }
  throw new FileError(
    `${file}: expected a header with the columns name and address in the first ${MAX_TITLE_LINES} lines`,
  );
}

function findHeadingProblem(headings: readonly string[]): string | null {
  if (headings.length > MAX_COLUMNS) return `a table can have ${MAX_COLUMNS} columns`;
  const repeated = headings.find((one, at) => one !== '' && headings.indexOf(one) !== at);
  if (repeated !== undefined) return `the column ${JSON.stringify(repeated)} occurs twice`;
  const odd = headings.find((one) => one !== '' && canonicalPath(`/${one}`) !== `/${one}`);
  return odd === undefined
    ? null
    : `the column ${JSON.stringify(odd)} can't be a path; use names such as zone or disk/size`;
}

class RowReader {
  readonly #definition: Definition;
  readonly #header: Header;
  readonly #file: string;
  readonly #hosts = new Map<string, { readonly line: number; readonly addresses: string[] }>();
  readonly #lineOfAddress = new Map<string, number>();

  constructor(definition: Definition, header: Header, file: string) {
    this.#definition = definition;
    this.#header = header;
    this.#file = file;
  }

  add(written: readonly string[], line: number): void {
    const cells = written.map(cellText);
    const { headings, name: nameAt, address: addressAt } = this.#header;
    const isHeader = [nameAt, addressAt].every((at) => cells[at]?.toLowerCase() === headings[at]);
    if (isHeader || cells.every((cell) => cell === '')) return;
    const where = () => `${this.#file}:${line}`;
    const fail = (cause: string): never => {
      throw new FileError(`${where()}: ${cause}`);
    };
    if (cells.length <= Math.max(nameAt, addressAt))
      fail('this row has fewer cells than the header; fill or remove it');
    const name = parseName(parseHostName, cells[nameAt] || fail('this row has no name'), where);
    if (this.#definition.hosts.has(name)) fail(`another file defines ${name}, too; keep one`);
    const host = this.#hosts.get(name) ?? { line, addresses: [] };
    this.#hosts.set(name, host);
    for (const text of cells[addressAt]?.match(/[^\s,;]+/g) ?? []) {
      const address = parseName(parseAddress, text, where);
      const other = this.#lineOfAddress.get(address);
      if (other !== undefined) fail(`the address ${address} is also in line ${other}; keep one`);
      this.#lineOfAddress.set(address, line);
      if (host.addresses.push(address) > MAX_HOST_ADDRESSES)
        fail(`a host can have ${MAX_HOST_ADDRESSES} addresses`);
    }
    const { data } = this.#definition;
    for (const [at, cell] of cells.entries()) {
      if (at === nameAt || at === addressAt || cell === '') continue;
      const key =
        headings[at] ||
        fail(`column ${at + 1} has no heading; add one, or put quotes around a cell with a separator`);
      const path = `${dataPathOf(name)}/${key}`;
      const earlier = host.line === line ? undefined : data.values.get(path);
      if (earlier === cell) continue;
      const problem =
        earlier === undefined
          ? data.set(path, cell)
          : `${name} has another ${key} in an earlier row; it starts in line ${host.line}`;
      if (problem !== null) fail(problem);
    }
    if (data.values.size > MAX_VALUES) fail('a table can have 2,000,000 values; split it');
  }

  /** A host without an address in the table keeps those that DHCP has bound. */
  finish(): void {
    const { hosts, warnings } = this.#definition;
    for (const [name, { addresses }] of this.#hosts)
      hosts.set(name, addresses.length > 0 ? { addresses } : {});
    const without = [...this.#hosts].filter(([, { addresses }]) => addresses.length === 0);
    for (const [name, { line }] of without)
      if (/^(?:totals?|sum|count)$/i.test(name))
        throw new FileError(
          `${this.#file}:${line}: "${name}" has no address, and looks like a summary; remove the row`,
        );
    for (const [name, { line }] of without.slice(0, MAX_WARNINGS))
      warnings.push(`${this.#file}:${line}: ${name} has no address in the table`);
  }
}

/** An apostrophe keeps a spreadsheet from taking the cell for a formula. */
function cellText(cell: string): string {
  return cell
    .trim()
    .replace(/^'(?='*[=+\-@\uff1d\uff0b\uff0d\uff20])/, '')
    .replaceAll('\r\n', '\n');
}
