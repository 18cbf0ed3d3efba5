import { FileError } from '@metad/cluster-api/internal/file-error';
import { ROOT } from '@metad/kv-store/internal';
import { byKind, dataPathOf, MAX_HOST_ADDRESSES } from '@metad/kv-store/internal/vm';
import { canonicalIpClient } from '@metad/metad-api/internal';
import { unescapeFormula } from '../../../operator-shared/src/spreadsheet-cells.ts';
import {
  addressTexts,
  cellText,
  DITTO,
  keyOf,
  macOf,
  parseInterfaceAddress,
  parseMac,
  withoutPrefixLength,
} from '../csv/cells.ts';
import {
  type ColumnFlags,
  type Columns,
  chooseColumns,
  flagFor,
  isHostListColumn,
  listOf,
  type Row,
  suggestedFor,
  wordOf,
} from '../csv/columns.ts';
import { parseTables } from '../csv/parse-tables.ts';
import { findRepetitions, type Repetition } from '../csv/repeated-names.ts';
import { fixName, machineOf, type NamedRow, namePartsOf } from '../csv/row-names.ts';
import { isHostName, parseListedHostName } from '../framework/argument-parsers.ts';
import { type BootFiles, hostNameIn, instanceIdIn } from '../framework/boot-files.ts';
import { describeMissing } from '../hosts/profiles.ts';
import { CLOUD_INIT, type DesiredState } from './desired-state.ts';
import { parseName } from './read-sections.ts';
import { type RowSettings, RowSettingsReader } from './row-settings.ts';

export interface TableFlags extends ColumnFlags {
  /**
   * The network of addresses that are not written `ADDRESS@NETWORK`, and of hosts that have no address. A cell of
   * `network_column` overrides it.
   */
  readonly network?: string;
  readonly skip_invalid?: true;
  readonly fix_names?: true;
  /** The names of the cluster's profiles. With them, a row with an unknown profile is invalid. */
  readonly storedProfiles?: ReadonlySet<string>;
}

/** The limit for each kind of warning. */
const MAX_WARNINGS = 10;
const MAX_VALUES = 2_000_000;
/** Each host gets a copy of its boot files. */
const MAX_BOOT_BYTES = 1024 ** 3;

/**
 * Adds the hosts of a CSV file. The file may hold several tables, each with its own header. A row describes a real
 * machine, and becomes a host: that machine's record in the cluster. Rows with the same name give one host several
 * addresses. Throws a FileError.
 */
export function addTable(
  desired: DesiredState,
  { text, file }: { readonly text: string; readonly file: string },
  flags: TableFlags,
): void {
  const tables = parseTables(text, flags, file).map((table) => {
    const { header } = table;
    const columns = chooseColumns(table, flags, file);
    const rows = table.rows.map(({ line, cells }): NamedRow => {
      const written = namePartsOf({ line, cells }, columns).join('-');
      return { line, cells, header, columns, name: flags.fix_names ? fixName(written) : written };
    });
    return { header, columns, rows };
  });
  const reader = new RowReader(desired, file, flags, findRepetitions(tables.flatMap(({ rows }) => rows)));
  for (const { header, columns, rows } of tables) {
    reader.begin(header, columns);
    for (const row of rows) reader.add(row);
  }
  reader.finish();
}

/**
 * Returns a function that formats `FILE:LINE`. The desired state stores such functions for later messages. A closure
 * created inside a method could keep the whole row in memory, and one created here can't.
 */
function locationOf(file: string, line: number): () => string {
  return () => `${file}:${line}`;
}

/** The rows of one name so far. */
interface ListedHost extends RowSettings {
  readonly line: number;
  /** The IP and the MAC addresses. */
  readonly addresses: readonly string[];
  readonly network: string | undefined;
}

/** An address as a cell has it, with the row's network. */
interface AddressText {
  readonly text: string;
  readonly isMac: boolean;
}

/**
 * Checks the rows of one CSV file, and adds their hosts and data to the desired state. `begin` starts a table, `add`
 * takes a row, and `finish` adds the hosts.
 */
class RowReader {
  readonly #desired: DesiredState;
  readonly #file: string;
  readonly #flags: TableFlags;
  readonly #repetitions: ReadonlyMap<string, Repetition>;
  readonly #hosts = new Map<string, ListedHost>();
  readonly #settings: RowSettingsReader;
  /** By address: the first row that lists it. */
  readonly #firstRows = new Map<string, { readonly line: number; readonly name: string }>();
  readonly #warningCounts = new Map<string, number>();
  /** By column of the current table: the key below /nodes/NAME under which its cells would be stored. */
  #keys: readonly string[] = [];
  /** By the letters and digits of a tenant: its first spelling. */
  readonly #tenants = new Map<string, string>();
  /** By instance id or host name in a meta-data file: the first host that gets it. */
  readonly #firstUsers = new Map<string, string>();
  #bootBytes = 0;

  constructor(
    desired: DesiredState,
    file: string,
    flags: TableFlags,
    repetitions: ReadonlyMap<string, Repetition>,
  ) {
    this.#desired = desired;
    this.#file = file;
    this.#flags = flags;
    this.#repetitions = repetitions;
    this.#settings = new RowSettingsReader(file, { fixesNames: flags.fix_names === true });
  }

  begin({ line, cells }: Row, columns: Columns): void {
    this.#keys = cells.map(keyOf);
    const where = `${this.#file}:${line}`;
    this.#desired.columnNotes.push(`${where}: ${describeColumns(cells, columns)}`);
    for (const { at, flag } of columns.settingLike)
      this.#desired.warnings.push(
        `${where}: the column ${listOf(cells, [at])} is stored as plain data; to use it as a host setting, add ${flagFor(flag, cells, at)}`,
      );
  }

  add(row: NamedRow): void {
    const { line, name } = row;
    const texts = this.#addressTexts(row);
    const host = this.#checkOrSkip(row, texts);
    const listed = texts.flatMap(
      ({ text, isMac }) => (isMac ? macOf(text) : canonicalIpClient(withoutPrefixLength(text))) ?? [],
    );
    this.#checkSharedAddresses(row, listed);
    if (host === null) {
      for (const address of listed) this.#desired.leftOut.set(address, `${this.#file}:${line}`);
      return;
    }
    const earlier = this.#hosts.get(name);
    this.#hosts.set(name, host);
    if (earlier === undefined) this.#noteRenameAndMerge(row);
    if (hasAddressColumn(row.columns)) this.#desired.mustExist.delete(name);
    else if (earlier === undefined) this.#desired.mustExist.add(name);
    this.#addData(name, row);
  }

  #noteRenameAndMerge(row: NamedRow): void {
    const { name, line, columns } = row;
    const written = namePartsOf(row, columns).join('-');
    if (written !== name)
      this.#desired.fixedNames.push(
        `${this.#file}:${line}: ${JSON.stringify(written.slice(0, 80))} becomes ${name}`,
      );
    const repetition = this.#repetitions.get(name);
    if (repetition?.type === 'merge')
      this.#desired.merges.set(name, {
        warning: `${this.#file}:${repetition.line}: ${repetition.warning}`,
        differOnlyInAddresses: repetition.differOnlyInAddresses,
      });
  }

  /** Like `#check`. With `--skip-invalid`, it warns of an invalid row and returns null. */
  #checkOrSkip(row: NamedRow, texts: readonly AddressText[]): ListedHost | null {
    try {
      return this.#check(row, texts);
    } catch (error) {
      if (!(error instanceof FileError)) throw error;
      const message = error.message.replace(/\.$/, '');
      if (!this.#flags.skip_invalid)
        throw new FileError(`${message}; to leave out such rows, add --skip-invalid`);
      this.#warn('are invalid', `${message}; left out this row`);
      return null;
    }
  }

  /** Returns the host with this row added, or null for a row that is not a host. Changes nothing but the warnings. */
  #check(row: NamedRow, texts: readonly AddressText[]): ListedHost | null {
    const { line, cells, name, columns } = row;
    const where = locationOf(this.#file, line);
    const firstAddress = hasAddressColumn(columns) ? Math.min(...columns.addresses, ...columns.macs) : 0;
    if (cells.length <= Math.max(columns.name, firstAddress))
      this.#fail(line, 'this row has fewer cells than the header; add the missing cells, or remove the row');
    const withoutHeading = cells.findIndex((cell, at) => !this.#keys[at] && cell.trim() !== '');
    if (withoutHeading >= 0 && (withoutHeading >= this.#keys.length || this.#flags.data_column === undefined))
      this.#fail(
        line,
        `column ${withoutHeading + 1} has no heading; add one, or, if a cell in this row contains the column separator, put quotes around that cell`,
      );
    // Inventories also list gateways and free addresses, or patch panels and templates.
    if (name === '' || (texts.length === 0 && !isHostName(name))) {
      const cause =
        name === ''
          ? 'has no name'
          : `has no address, and ${JSON.stringify(name.slice(0, 80))} is not a valid host name`;
      this.#warn('do not describe a host', `${where()}: left out this row, which ${cause}`);
      return null;
    }
    this.#parseName(row);
    if (this.#desired.hosts.has(name)) this.#fail(line, `another file defines ${name}, too; keep one`);
    // If the rows of a name conflict, none of them is used: they look like different machines, and an existing host of
    // this name may be any of them.
    const repetition = this.#repetitions.get(name);
    if (repetition?.type === 'conflict') {
      if (!this.#flags.skip_invalid || line === repetition.line)
        this.#fail(repetition.line, repetition.cause);
      this.#fail(line, `${name} has conflicting rows, for example in line ${repetition.line}`);
    }
    const earlier = this.#hosts.get(name);
    const { tenant, bootFiles, profiles, meta } = this.#settings.read(row, where);
    const [stored, defined] = [this.#flags.storedProfiles, this.#desired.profiles];
    const unknown = stored && profiles?.find((one) => !stored.has(one) && !defined.has(one));
    if (stored && unknown)
      this.#fail(line, describeMissing(unknown, [...new Set([...defined.keys(), ...stored])]));
    const addressesOfRow = texts.map(({ text, isMac }) =>
      parseName(isMac ? parseMac : parseInterfaceAddress, text, where),
    );
    const addresses = [...new Set([...(earlier?.addresses ?? []), ...addressesOfRow])];
    if (addresses.length > MAX_HOST_ADDRESSES)
      this.#fail(line, `a host can have at most ${MAX_HOST_ADDRESSES} addresses`);
    return {
      line: earlier?.line ?? line,
      addresses,
      network: earlier?.network ?? this.#settings.networkOf(row),
      tenant: earlier?.tenant ?? tenant,
      bootFiles: earlier?.bootFiles ?? bootFiles,
      profiles: earlier?.profiles ?? profiles,
      meta: new Map([...meta, ...(earlier?.meta ?? [])]),
    };
  }

  #parseName({ name, line }: NamedRow): void {
    try {
      parseName(parseListedHostName, name, locationOf(this.#file, line));
    } catch (error) {
      if (!(error instanceof FileError) || fixName(name) === name) throw error;
      throw new FileError(`${error.message} With --fix-names, it becomes ${fixName(name)}`);
    }
  }

  /**
   * Finds the addresses that the file lists for several machines, also in invalid rows. Any of these machines could
   * send requests from such an address, so it must not identify one of them.
   */
  #checkSharedAddresses(row: NamedRow, addresses: readonly string[]): void {
    const [name, line] = [machineOf(row), row.line];
    const { sharedAddresses } = this.#desired;
    for (const address of name === '' ? [] : addresses) {
      const first = this.#firstRows.getOrInsertComputed(address, () => ({ name, line }));
      if (first.name === name || sharedAddresses.has(address)) continue;
      const cause = `the address ${address} is also in line ${first.line}`;
      const advice = adviceOnNetworks(row) ?? 'to leave duplicate addresses unassigned, add --skip-invalid';
      if (!this.#flags.skip_invalid) this.#fail(line, `${cause}; keep one; ${advice}`);
      sharedAddresses.add(address);
      this.#warn('share an address', `${this.#file}:${line}: ${cause}; no host gets it`);
    }
  }

  #addressTexts(row: NamedRow): AddressText[] {
    const { cells, columns, header } = row;
    const network = this.#settings.networkOf(row) ?? this.#flags.network;
    return [...columns.addresses, ...columns.macs].flatMap((at) =>
      addressTexts(cells[at]).map((written) => ({
        text: network === undefined || written.includes('@') ? written : `${written}@${network}`,
        isMac:
          columns.macs.includes(at) ||
          (macOf(written) === written && isHostListColumn(header.cells[at] ?? '')),
      })),
    );
  }

  #addData(name: string, { line, cells, columns }: NamedRow): void {
    const { data, untrimmedCells, locations } = this.#desired;
    for (const at of columns.data) {
      const cell = cells[at] ?? '';
      const value = cellText(cell);
      const path = `${dataPathOf(name)}/${this.#keys[at]}`;
      if (value === '' || data.values.get(path) === value) continue;
      const problem = data.set(path, value);
      if (problem !== null) this.#fail(line, problem);
      if (unescapeFormula(cell) !== value) untrimmedCells.set(path, unescapeFormula(cell));
      if (DITTO.test(value))
        this.#warn(
          'have a ditto mark',
          `${this.#file}:${line}: ${value} is stored literally, although it looks like a ditto mark; to repeat the value of the row above, write that value`,
        );
    }
    locations.noteValues(ROOT, locationOf(this.#file, line));
    if (data.values.size > MAX_VALUES)
      this.#fail(line, 'a table can have at most 2,000,000 values; split it');
  }

  /**
   * Adds the hosts. A host without an address in the file keeps the addresses that it has in the cluster, such as those
   * from a DHCP hook.
   */
  finish(): void {
    const { warnings, locations, sharedAddresses, leftOut } = this.#desired;
    const file = this.#file;
    for (const address of sharedAddresses) leftOut.delete(address);
    for (const [name, host] of this.#hosts) {
      const { line, addresses: listed } = host;
      const addresses = listed.filter((address) => !sharedAddresses.has(address));
      this.#addHost(name, { ...host, addresses });
      this.#desired.tableHosts.add(name);
      locations.note(`hosts/${name}`, locationOf(file, line));
      if (addresses.length > 0 || this.#desired.mustExist.has(name)) continue;
      if (listed.length === 0 && /^(?:totals?|sum|count)$/i.test(name))
        this.#fail(
          line,
          `"${name}" has no address, and looks like a summary row rather than a host; remove the row`,
        );
      this.#warn(
        'have no address',
        `${file}:${line}: ${name} has no address ${listed.length > 0 ? 'of its own ' : ''}in the table`,
      );
    }
    for (const [network, { written, where }] of this.#settings.networks)
      if (network !== written)
        this.#desired.fixedNames.push(`${where}: ${JSON.stringify(written)} becomes the network ${network}`);
    for (const [kind, count] of this.#warningCounts)
      if (count > MAX_WARNINGS)
        warnings.push(`${file}: … and ${(count - MAX_WARNINGS).toLocaleString('en')} more rows that ${kind}`);
  }

  #addHost(
    name: string,
    { line, addresses: all, network, tenant, bootFiles, profiles, meta }: ListedHost,
  ): void {
    const { hosts, locations, warnings } = this.#desired;
    const { addresses, macs } = byKind(all);
    hosts.set(name, {
      network: network ?? this.#flags.network,
      ...(addresses.length > 0 && { addresses }),
      ...(macs.length > 0 && { macs }),
      ...((tenant ?? profiles) && { settings: { ...(tenant && { tenant }), ...(profiles && { profiles }) } }),
      ...(meta.size > 0 && { meta }),
      ...(bootFiles && { cloudInit: bootFiles.content, keepsOtherFiles: bootFiles.keepsOtherFiles }),
    });
    if (tenant !== undefined) this.#checkSpelling(tenant, line);
    if (bootFiles === undefined) return;
    this.#checkSharedMetaData(name, bootFiles, line);
    warnings.push(...bootFiles.warnings.filter((one) => !warnings.includes(one)));
    for (const [file, { length }] of bootFiles.content) {
      locations.note(`${CLOUD_INIT}/${name}/${file}`, () => bootFiles.source);
      this.#bootBytes += length;
    }
    if (this.#bootBytes > MAX_BOOT_BYTES)
      this.#fail(line, 'the hosts of a table can have at most 1 GiB of boot files in total; split the table');
  }

  /** A meta-data file may have an instance id and a host name, which are meant for a single machine. */
  #checkSharedMetaData(name: string, { source, content }: BootFiles, line: number): void {
    const otherUserOf = (kind: string, value: string | null): string | null => {
      if (value === null) return null;
      const first = this.#firstUsers.getOrInsert(`${kind} ${value}`, name);
      return first === name ? null : first;
    };
    const sameId = otherUserOf('id', instanceIdIn(content));
    if (sameId !== null)
      this.#fail(
        line,
        `the meta-data of ${source} gives ${name} the same instance-id as ${sameId}; remove the instance-id line from that file`,
      );
    const sameName = otherUserOf('name', hostNameIn(content));
    if (sameName !== null)
      this.#warn(
        'share a host name',
        `${this.#file}:${line}: the meta-data of ${source} gives the guests ${sameName} and ${name} the same hostname; remove the hostname from that file, so that each guest is named after its host`,
      );
  }

  #checkSpelling(tenant: string, line: number): void {
    const word = wordOf(tenant.normalize('NFKC'));
    const first = this.#tenants.getOrInsert(word, tenant);
    if (first !== tenant)
      this.#warn(
        'spell a tenant differently',
        `${this.#file}:${line}: ${JSON.stringify(tenant)} and ${JSON.stringify(first)} are treated as two tenants; if they are the same tenant, use the same spelling`,
      );
  }

  /** Adds a warning, up to the limit of its kind. `kind` completes the summary "… and 5 more rows that". */
  #warn(kind: string, text: string): void {
    const count = (this.#warningCounts.get(kind) ?? 0) + 1;
    this.#warningCounts.set(kind, count);
    if (count <= MAX_WARNINGS) this.#desired.warnings.push(text);
  }

  #fail(line: number, cause: string): never {
    throw new FileError(`${this.#file}:${line}: ${cause}`);
  }
}

function hasAddressColumn({ addresses, macs }: Columns): boolean {
  return addresses.length + macs.length > 0;
}

function describeColumns(headings: readonly string[], columns: Columns): string {
  const { name, prefixes, addresses, macs, tenant, network, cloudInit, profiles, meta, data } = columns;
  const roles = {
    names: [...prefixes, name],
    addresses,
    'MAC addresses': macs,
    tenants: [tenant],
    networks: [network],
    'boot files': [cloudInit],
    profiles: [profiles],
    'meta-data': meta,
    data,
  };
  const parts = Object.entries(roles).flatMap(([role, positions]) =>
    positions.some((at) => at >= 0) ? `${role} from ${listOf(headings, positions)}` : [],
  );
  return [...parts, ...(data.length === 0 ? ['no data'] : [])].join('; ');
}

/** Says how to tell apart two machines with one address, if a column suggests that they are in different networks. */
function adviceOnNetworks({ header: { cells }, columns }: NamedRow): string | null {
  const at = suggestedFor('network_column', cells) ?? suggestedFor('tenant_column', cells);
  if (at === undefined || columns.network >= 0) return null;
  return `if the machines are in different networks, add ${flagFor('network_column', cells, at)}`;
}
