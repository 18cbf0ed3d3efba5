import { ROOT } from '@metad/kv-store';
import { dataPathOf, MAX_HOST_ADDRESSES } from '@metad/kv-store/internal';
import { canonicalClient } from '@metad/metad-api/internal';
import { FileError } from '../../base/process/file-error.ts';
import type { Definition } from '../definition/definition.ts';
import { parseName } from '../definition/read-sections.ts';
import { isHostName, parseHostName } from '../grants/names.ts';
import { addressTexts, bare, cellText, keyOf, parseInterfaceAddress, unguarded } from '../tables/cells.ts';
import {
  type ColumnFlags,
  type Columns,
  chooseColumns,
  listOf,
  type Row,
  textAt,
} from '../tables/columns.ts';
import { parseTables } from '../tables/parse-tables.ts';

export interface TableFlags extends ColumnFlags {
  /** For the addresses without `@NETWORK`, and the hosts without addresses. */
  readonly network?: string;
  readonly skip_invalid?: true;
}

/** For each kind. */
const MAX_WARNINGS = 10;
const MAX_VALUES = 2_000_000;
const DITTO = /^(?:["“”〃]|''|-"-)$/;

/** Adds the hosts of a CSV file. Rows with the same name give one host several addresses. Throws a FileError. */
export function addTable(
  definition: Definition,
  { text, file }: { readonly text: string; readonly file: string },
  flags: TableFlags,
): void {
  const reader = new RowReader(definition, file, flags);
  for (const table of parseTables(text, flags, file)) {
    reader.begin(table.header, chooseColumns(table, flags, file));
    for (const row of table.rows) reader.add(row);
  }
  reader.finish();
}

/** The result is kept, so it must not hold on to the row. */
function placeOf(file: string, line: number): () => string {
  return () => `${file}:${line}`;
}

class RowReader {
  readonly #definition: Definition;
  readonly #file: string;
  readonly #flags: TableFlags;
  readonly #hosts = new Map<string, { readonly line: number; readonly addresses: readonly string[] }>();
  readonly #claims = new Map<string, { readonly line: number; readonly name: string }>();
  readonly #warnings = new Map<string, number>();
  #keys: readonly string[] = [];
  #columns: Columns = { name: 0, addresses: [], data: [], doubtful: [] };

  constructor(definition: Definition, file: string, flags: TableFlags) {
    this.#definition = definition;
    this.#file = file;
    this.#flags = flags;
  }

  begin({ line, cells }: Row, columns: Columns): void {
    this.#keys = cells.map(keyOf);
    this.#columns = columns;
    const { name, addresses, data, doubtful } = columns;
    const where = `${this.#file}:${line}`;
    this.#definition.columns.push(
      `${where}: names from ${listOf(cells, [name])}; addresses from ${listOf(cells, addresses)}; ` +
        (data.length === 0 ? 'no data' : `data from ${listOf(cells, data)}`),
    );
    if (doubtful.length > 0)
      this.#definition.warnings.push(
        `${where}: the addresses in ${listOf(cells, doubtful)} are only data; choose with --address-column HEADING`,
      );
  }

  add(row: Row): void {
    const { line, cells } = row;
    const name = textAt(row, this.#columns.name);
    const texts = this.#columns.addresses
      .flatMap((at) => addressTexts(cells[at]))
      .map((text) => this.#inNetwork(text));
    let addresses: readonly string[] | null;
    try {
      addresses = this.#check(row, name, texts);
    } catch (error) {
      if (!(error instanceof FileError)) throw error;
      if (!this.#flags.skip_invalid)
        throw new FileError(
          `${error.message.replace(/\.$/, '')}; to leave out such rows, add --skip-invalid`,
        );
      this.#warn('are invalid', `${error.message.replace(/\.$/, '')}; left out this row`);
      addresses = null;
    }
    if (addresses === null) {
      for (const address of texts.flatMap((text) => canonicalClient(bare(text)) ?? []))
        this.#definition.leftOut.set(address, `${this.#file}:${line}`);
      return;
    }
    this.#hosts.set(name, { line: this.#hosts.get(name)?.line ?? line, addresses });
    for (const address of addresses)
      if (!this.#claims.has(address)) this.#claims.set(address, { line, name });
    this.#addData(name, row);
  }

  /** Returns all addresses of the host so far, or null for a row that is no host. Changes nothing but the warnings. */
  #check(row: Row, name: string, texts: readonly string[]): string[] | null {
    const { line, cells } = row;
    const where = placeOf(this.#file, line);
    if (cells.length <= Math.max(this.#columns.name, Math.min(...this.#columns.addresses)))
      this.#fail(line, 'this row has fewer cells than the header; fill or remove it');
    const stray = cells.findIndex((cell, at) => !this.#keys[at] && cell.trim() !== '');
    if (stray >= 0 && (stray >= this.#keys.length || this.#flags.data_column === undefined))
      this.#fail(
        line,
        `column ${stray + 1} has no heading; add one, or put quotes around a cell with a separator`,
      );
    // Inventories also list gateways and free addresses, or patch panels and templates.
    if (name === '' || (texts.length === 0 && !isHostName(name))) {
      const cause =
        name === ''
          ? 'has no name'
          : `has no address, and ${JSON.stringify(name.slice(0, 80))} is no host name`;
      this.#warn('are no hosts', `${where()}: left out this row, which ${cause}`);
      return null;
    }
    parseName(parseHostName, name, where);
    if (this.#definition.hosts.has(name)) this.#fail(line, `another file defines ${name}, too; keep one`);
    const earlier = this.#hosts.get(name);
    if (earlier !== undefined) this.#expectSameData(name, row, earlier.line);
    const own = texts.map((text) => parseName(parseInterfaceAddress, text, where));
    for (const address of own) {
      const other = this.#claims.get(address);
      if (other !== undefined && other.name !== name)
        this.#fail(line, `the address ${address} is also in line ${other.line}; keep one`);
    }
    const addresses = [...new Set([...(earlier?.addresses ?? []), ...own])];
    if (addresses.length > MAX_HOST_ADDRESSES)
      this.#fail(line, `a host can have ${MAX_HOST_ADDRESSES} addresses`);
    return addresses;
  }

  #expectSameData(name: string, row: Row, firstLine: number): void {
    for (const at of this.#columns.data) {
      const [key, value] = [this.#keys[at], textAt(row, at)];
      if (value !== '' && value !== (this.#definition.data.values.get(`${dataPathOf(name)}/${key}`) ?? value))
        this.#fail(
          row.line,
          `${name} has another ${key} in an earlier row; it starts in line ${firstLine}; choose other columns with --data-column or --name-column`,
        );
    }
  }

  #inNetwork(text: string): string {
    const { network } = this.#flags;
    return network === undefined || text.includes('@') ? text : `${text}@${network}`;
  }

  #addData(name: string, { line, cells }: Row): void {
    const { data, untrimmed, origins } = this.#definition;
    for (const at of this.#columns.data) {
      const cell = cells[at] ?? '';
      const value = cellText(cell);
      const path = `${dataPathOf(name)}/${this.#keys[at]}`;
      if (value === '' || data.values.get(path) === value) continue;
      const problem = data.set(path, value);
      if (problem !== null) this.#fail(line, problem);
      if (unguarded(cell) !== value) untrimmed.set(path, unguarded(cell));
      if (DITTO.test(value))
        this.#warn(
          'have a ditto mark',
          `${this.#file}:${line}: ${value} is stored as it is, not as the value above`,
        );
    }
    origins.noteValues(ROOT, placeOf(this.#file, line));
    if (data.values.size > MAX_VALUES) this.#fail(line, 'a table can have 2,000,000 values; split it');
  }

  /** A host without an address in the table keeps those that DHCP has bound. */
  finish(): void {
    const { hosts, warnings, origins } = this.#definition;
    const file = this.#file;
    for (const [name, { line, addresses }] of this.#hosts) {
      hosts.set(name, { network: this.#flags.network, ...(addresses.length > 0 && { addresses }) });
      origins.note(`hosts/${name}`, placeOf(file, line));
      if (addresses.length > 0) continue;
      if (/^(?:totals?|sum|count)$/i.test(name))
        this.#fail(line, `"${name}" has no address, and looks like a summary; remove the row`);
      this.#warn('have no address', `${file}:${line}: ${name} has no address in the table`);
    }
    for (const [kind, count] of this.#warnings)
      if (count > MAX_WARNINGS)
        warnings.push(`${file}: … and ${(count - MAX_WARNINGS).toLocaleString('en')} more rows that ${kind}`);
  }

  #warn(kind: string, text: string): void {
    const count = (this.#warnings.get(kind) ?? 0) + 1;
    this.#warnings.set(kind, count);
    if (count <= MAX_WARNINGS) this.#definition.warnings.push(text);
  }

  #fail(line: number, cause: string): never {
    throw new FileError(`${this.#file}:${line}: ${cause}`);
  }
}
