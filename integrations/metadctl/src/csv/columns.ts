import { reasonOf } from '@metad/cluster-api/internal';
import { FileError } from '@metad/cluster-api/internal/file-error';
import { canonicalPath } from '@metad/kv-store/internal';
import { isHostName } from '../framework/argument-parsers.ts';
import { parseMetaKey } from '../framework/meta-values.ts';
import { addressTexts, cellText, hasAddress, keyOf, LABEL_COLUMN, withoutPrefixLength } from './cells.ts';

// `metadctl apply` reads CSV tables of hosts from many tools, each with its own headings. This file decides which
// columns hold the names, the addresses and the data. A tenant, a network, a MAC address, boot files, profiles and values
// of meta-data come only from a column that a flag names, because earlier releases stored such columns as data.

/** The headings that the user has chosen. */
export interface ColumnFlags {
  readonly name_column?: string;
  readonly name_prefix_column?: readonly string[];
  readonly address_column?: readonly string[];
  readonly data_column?: readonly string[];
  readonly ignore_column?: readonly string[];
  readonly mac_column?: readonly string[];
  readonly tenant_column?: string;
  readonly network_column?: string;
  readonly cloud_init_column?: string;
  readonly profile_column?: string;
  readonly meta_column?: readonly string[];
}

export interface Row {
  readonly line: number;
  readonly cells: readonly string[];
}

/** A header, and the rows up to the next one. */
export interface Table {
  readonly header: Row;
  readonly rows: readonly Row[];
}

/** The role of each column, as indexes into a row. */
export interface Columns {
  readonly name: number;
  /** The columns of `--name-prefix-column`. Their cells are put before the name. */
  readonly prefixes: readonly number[];
  readonly addresses: readonly number[];
  readonly macs: readonly number[];
  /** Each of these is -1 unless its flag selects a column. */
  readonly tenant: number;
  readonly network: number;
  readonly cloudInit: number;
  readonly profiles: number;
  /** The columns of `--meta-column`. Their headings are the keys. */
  readonly meta: readonly number[];
  readonly data: readonly number[];
  /** The data columns whose heading suggests a setting, each with its flag. Empty if the user has chosen the data. */
  readonly settingLike: readonly { readonly at: number; readonly flag: SettingFlag }[];
}

// Headings are compared by their letters and digits only.

/** Headings for the name of a virtual machine. In a table with one of these, the column `Host` is the hypervisor. */
const GUEST = /^(?:(?:vm|virtualmachine|guest)(?:name)?|instancename)$/;
/** A yes or no. A column `VM` with only such cells says whether the machine is virtual, and holds no names. */
const YES_OR_NO = /^(?:yes|no|true|false|[ynx01])$/i;
/** Headings for the name of a host, in order of preference. */
const NAMES = [
  /^name$/,
  new RegExp(`^hostname$|${GUEST.source}`),
  /^(?:(?:server|computer|machine)(?:name)?|instance|(?:device|node|system)name)$/,
  /^(?:dnsname|fqdn)$/,
];
const HOST = /^host$/;
/** The heading that `host list` writes. Other columns beside it are data, even if they hold addresses. */
const HOST_LIST_ADDRESS = /^address(?:es)?$/;
const ADDRESS = /^(?:primary|guest|vm|server)?ip(?:s|addr|addr?ess?(?:es?)?)?$/;
/** Headings of address columns that complement each other: one for each IP version, or numbered ones. */
const MORE_ADDRESSES = /^(?:(?:primary|secondary)?ip(?:v[46])?(?:addr|address(?:es)?)?|address)\d{0,2}$/;

/** The headings that suggest a setting of the host, by the flag that would choose them. */
const SETTINGS = {
  tenant_column: /^tenant(?:name|id)?$/,
  network_column: /^network(?:name)?$/,
  mac_column: /^mac(?:s|addr|addr?ess?(?:es?)?)?$/,
  cloud_init_column: /^(?:cloudinit|userdata|bootfiles?)$/,
  profile_column: /^profiles$/,
};
export type SettingFlag = keyof typeof SETTINGS;
/** Without these settings, a host would get the wrong network or no tenant. The others only cause a warning. */
const ISOLATING: readonly SettingFlag[] = ['tenant_column', 'network_column'];

/** Matches the words of a heading, with a space between them. MAAS has a BMC's password in `power_parameters` too. */
const SECRET =
  /pass ?w|pass ?phrase|credential|(?:api|private) ?key|power ?parameters|snmp ?community|(?:(?<!by|com)pass(?! thr)|pwd?|psk|secrets?|token)\b/i;

const MAX_LISTED = 40;

/** Reduces a heading to its letters and digits, in lower case. */
export function wordOf(heading: string): string {
  return heading.toLowerCase().replace(/[^\p{L}\p{N}]+/gu, '');
}

function matching(headings: readonly string[], ...patterns: readonly RegExp[]): number[] {
  return headings.flatMap((heading, at) => (patterns.some((one) => one.test(wordOf(heading))) ? at : []));
}

/** Returns -1 if there is no such column. */
function positionOf(headings: readonly string[], wanted: string): number {
  const exact = headings.findIndex((heading) => keyOf(heading) === keyOf(wanted));
  return exact >= 0 ? exact : headings.findIndex((one) => wordOf(one) === (wordOf(wanted) || null));
}

/** The columns that can have names and addresses, by their headings alone. */
export function candidatesIn(headings: readonly string[], flags: ColumnFlags) {
  const chosen = (wanted: readonly string[]) =>
    wanted.map((one) => positionOf(headings, one)).filter((at) => at >= 0);
  const { name_column: name, address_column: addresses, mac_column: macs = [] } = flags;
  return {
    names: name === undefined ? matching(headings, ...NAMES, HOST) : chosen([name]),
    addresses: addresses ? chosen(addresses) : matching(headings, HOST_LIST_ADDRESS, ADDRESS, MORE_ADDRESSES),
    macs: chosen(macs),
  };
}

/** Whether the flags select something that a table can set without any address: it then changes existing hosts. */
export function needsNoAddresses(headings: readonly string[], flags: ColumnFlags): boolean {
  const { address_column: addresses = [], tenant_column: tenant, cloud_init_column: cloudInit } = flags;
  return (
    (addresses.includes('none') && flags.mac_column === undefined) ||
    [tenant, cloudInit, flags.profile_column, ...(flags.meta_column ?? [])].some(
      (one) => one !== undefined && positionOf(headings, one) >= 0,
    )
  );
}

/** Returns the first column whose heading suggests this setting, if there is one. */
export function suggestedFor(flag: SettingFlag, headings: readonly string[]): number | undefined {
  return matching(headings, SETTINGS[flag])[0];
}

/** Returns the flag as the user would type it to choose a column. */
export function flagFor(flag: SettingFlag, headings: readonly string[], at: number): string {
  return `--${flag.replaceAll('_', '-')} ${listOf(headings, [at])}`;
}

/** Whether this is the column of `host list`, which has both kinds of addresses. */
export function isHostListColumn(heading: string): boolean {
  return HOST_LIST_ADDRESS.test(wordOf(heading));
}

/** Returns the heading for a column of data. It has a prefix if `apply` could otherwise refuse the column as ambiguous. */
export function dataHeadingOf(key: string): string {
  const patterns = [HOST_LIST_ADDRESS, ADDRESS, MORE_ADDRESSES, ...ISOLATING.map((flag) => SETTINGS[flag])];
  return matching([key], ...patterns).length > 0 ? `data:${key}` : key;
}

export function listOf(headings: readonly string[], positions: readonly number[]): string {
  const shown = positions.slice(0, MAX_LISTED).map((at) => cellText(headings[at] ?? '').slice(0, 60));
  const more = positions.length > MAX_LISTED ? ` and ${positions.length - MAX_LISTED} more` : '';
  return shown.map((heading) => JSON.stringify(heading.replace(/\s+/g, ' '))).join(', ') + more;
}

/** Decides the meaning of each column, by the flags, the headings and the cells. Throws a FileError instead of guessing. */
export function chooseColumns(table: Table, flags: ColumnFlags, file: string): Columns {
  return new ColumnChooser(table, flags, file).choose();
}

class ColumnChooser {
  readonly #headings: readonly string[];
  readonly #all: readonly number[];
  readonly #rows: readonly Row[];
  readonly #flags: ColumnFlags;
  readonly #where: string;

  constructor({ header, rows }: Table, flags: ColumnFlags, file: string) {
    this.#headings = header.cells;
    this.#all = header.cells.flatMap((heading, at) => (keyOf(heading) === '' ? [] : at));
    this.#rows = rows;
    this.#flags = flags;
    this.#where = `${file}:${header.line}`;
  }

  choose(): Columns {
    const { name_column, name_prefix_column = [], address_column, data_column } = this.#flags;
    const name = name_column === undefined ? this.#findName() : this.#chosen(name_column);
    const prefixes = name_prefix_column.map((one) => this.#chosen(one));
    const { mac_column = [], tenant_column, network_column, cloud_init_column } = this.#flags;
    const macs = mac_column.map((one) => this.#chosen(one));
    const meta = (this.#flags.meta_column ?? []).map((one) => this.#chosen(one));
    const [tenant = -1, network = -1, cloudInit = -1, profiles = -1] = [
      tenant_column,
      network_column,
      cloud_init_column,
      this.#flags.profile_column,
    ].map((one) => (one === undefined ? undefined : this.#chosen(one)));
    const settings = [...macs, tenant, network, cloudInit, profiles, ...meta].filter((at) => at >= 0);
    const addresses =
      address_column?.flatMap((one) => (one === 'none' ? [] : this.#chosen(one))) ??
      this.#findAddresses(macs);
    const chosenData = data_column?.flatMap((one) => (one === 'none' ? [] : this.#chosen(one)));
    const ignored = (this.#flags.ignore_column ?? []).map((one) => this.#chosen(one));
    const taken = [name, ...addresses, ...settings];
    const used = ignored.filter((at) => taken.includes(at) || chosenData?.includes(at));
    if (used.length > 0)
      this.#fail(
        `can't ignore ${this.#list(used)}, which the hosts would get; choose other columns, for example with --address-column HEADING`,
      );
    const rest = this.#all.filter((at) => !taken.includes(at) && !ignored.includes(at));
    const keys = this.#headings.map(keyOf);
    const data = chosenData ?? rest.filter((at) => keys[at] !== LABEL_COLUMN);
    const columnsByKey = Map.groupBy(keys, (key) => key);
    for (const at of [name, ...prefixes, ...addresses, ...settings, ...data])
      if (columnsByKey.get(keys[at] ?? '')?.length !== 1)
        this.#fail(`the column ${JSON.stringify(keys[at])} occurs twice; rename one`);
    const invalidKey = data.map((at) => keys[at]).find((key) => canonicalPath(`/${key}`) !== `/${key}`);
    if (invalidKey !== undefined)
      this.#fail(
        `the column ${JSON.stringify(invalidKey)} can't be used as a data path; use headings such as zone or disk/size`,
      );
    this.#checkMetaKeys(meta);
    const unclear = chosenData ? rest.filter((at) => !data.includes(at) && !prefixes.includes(at)) : data;
    const others = address_column ? [] : candidatesIn(this.#headings, {}).addresses;
    const addressLike = others.filter((at) => unclear.includes(at) && this.#hasOtherAddresses(at, addresses));
    const suggested = this.#findSettingLike(unclear);
    this.#refuseAmbiguous(suggested, addressLike, addresses);
    const settingLike = chosenData ? [] : suggested;
    const secretLike = data_column === undefined ? data.filter((at) => this.#isSecretLike(at)) : [];
    if (secretLike.length > 0)
      this.#fail(
        `${this.#list(secretLike)} may hold secrets, which the guests could read as host data; name each column to store with --data-column HEADING, or pass --data-column none`,
      );
    return { name, prefixes, addresses, macs, tenant, network, cloudInit, profiles, meta, data, settingLike };
  }

  #refuseAmbiguous(settingLike: Columns['settingLike'], addressLike: number[], addresses: number[]): void {
    const settings = settingLike.filter(({ flag }) => ISOLATING.includes(flag));
    const columns = [...settings.map(({ at }) => at), ...addressLike];
    if (columns.length === 0) return;
    const allAddresses = addressLike.length > 0 ? [...addresses, ...addressLike] : [];
    const flags = [
      ...settings.map(({ at, flag }) => flagFor(flag, this.#headings, at)),
      ...allAddresses.map((at) => `--address-column ${this.#list([at])}`),
    ];
    this.#fail(
      `${this.#list(columns)} may hold host settings or plain data; for settings, add ${flags.slice(0, MAX_LISTED).join(' ')}; for data, name each column to store with --data-column HEADING, and each to drop with --ignore-column HEADING`,
    );
  }

  #checkMetaKeys(meta: readonly number[]): void {
    const filled = meta.filter((at) => this.#rows.some((row) => textAt(row, at) !== ''));
    for (const [key, columns] of Map.groupBy(new Set(filled), (at) => metaKeyOf(this.#headings[at] ?? ''))) {
      if (columns.length > 1)
        this.#fail(`the columns ${this.#list(columns)} would set the same key of meta-data; rename one`);
      try {
        parseMetaKey(key);
      } catch (error) {
        this.#fail(
          `the heading ${this.#list(columns)} can't be a key of meta-data; rename it. ${reasonOf(error)}`,
        );
      }
    }
  }

  #isSecretLike(at: number): boolean {
    const words = (this.#headings[at] ?? '').replace(/(?<=[a-z])(?=[A-Z])|[^A-Za-z]+/g, ' ');
    return SECRET.test(words) && this.#rows.some((row) => textAt(row, at) !== '');
  }

  #findSettingLike(among: readonly number[]): Columns['settingLike'] {
    return (Object.keys(SETTINGS) as SettingFlag[]).flatMap((flag) => {
      const columns = this.#flags[flag] === undefined ? matching(this.#headings, SETTINGS[flag]) : [];
      const at = columns.find((one) => among.includes(one) && this.#isFilled(one));
      return at === undefined ? [] : { at, flag };
    });
  }

  #chosen(heading: string): number {
    const at = positionOf(this.#headings, heading);
    if (at < 0) this.#fail(`there is no column ${JSON.stringify(heading)}, only ${this.#list(this.#all)}`);
    return at;
  }

  /**
   * Chooses the column with the names of the hosts.
   * 1. The candidates are the columns of the first kind in `NAMES` that has a valid host name.
   * 2. A column `Host` goes before them, unless it may name hypervisors: the table also has a column `Name` or a guest
   *    column, or one of its values occurs with several guests.
   * 3. The first candidate wins if the others only repeat its names. If they differ, the user must choose.
   */
  #findName(): number {
    const hasNames = (at: number) =>
      this.#rows.length === 0 || this.#rows.some((row) => isHostName(textAt(row, at)));
    const [host] = matching(this.#headings, HOST).filter(hasNames);
    const isNotYesOrNo = (at: number) => !this.#rows.every((row) => YES_OR_NO.test(textAt(row, at)));
    const guests = matching(this.#headings, GUEST);
    const isUsable = (at: number) => !guests.includes(at) || this.#rows.length === 0 || isNotYesOrNo(at);
    const kinds = NAMES.map((kind) => matching(this.#headings, kind).filter(isUsable));
    // An empty column `Name` must not make guests take the names of their hypervisors.
    const [nameOrGuestColumn] = [...(kinds[0] ?? []), ...guests.filter(isUsable)];
    const best = kinds.map((columns) => columns.filter(hasNames)).find((columns) => columns.length > 0) ?? [];
    const isHostColumnRival =
      host !== undefined &&
      nameOrGuestColumn === undefined &&
      !best.some((at) => this.#namesHypervisors(host, at));
    const candidates = isHostColumnRival ? [host, ...best] : best;
    const [first = nameOrGuestColumn ?? this.#onlyNameHeading()] = candidates;
    if (candidates.every((other) => this.#isSameMachine(first, other))) return first;
    return this.#fail(
      `the columns ${this.#list(candidates)} could each contain the host names; choose one with --name-column HEADING`,
    );
  }

  /**
   * The fallback if no column has valid names: the first filled column with a heading for names. Its rows then get
   * their own errors.
   */
  #onlyNameHeading(): number {
    const [only] = candidatesIn(this.#headings, {}).names.filter((at) => this.#isFilled(at));
    return (
      only ??
      this.#fail(
        `found no column with the names of hosts among ${this.#list(this.#all)}; choose one with --name-column HEADING`,
      )
    );
  }

  /** Whether the second column repeats the first, possibly with a domain. */
  #isSameMachine(short: number, long: number): boolean {
    return this.#rows.every((row) => isSameName(textAt(row, short), textAt(row, long)));
  }

  /** Whether one value of the column `host` occurs with different guests. That column then names hypervisors. */
  #namesHypervisors(host: number, guest: number): boolean {
    const guests = new Map<string, string>();
    return this.#rows.some((row) => {
      const [owner, name] = [textAt(row, host), textAt(row, guest)];
      if (owner === '' || isSameName(owner, name)) return false;
      return guests.getOrInsert(owner, name) !== name;
    });
  }

  /**
   * Chooses the address columns among those whose headings fit. A single such column is taken as it is, and so are
   * several without any address. Otherwise columns with other text are dropped. Of the rest, `Address` wins alone.
   * Failing that, all are taken, but the user must choose if general headings such as `IP` and `Guest IP` disagree.
   */
  #findAddresses(macs: readonly number[]): number[] {
    const byHeading = candidatesIn(this.#headings, {}).addresses.filter((at) => !macs.includes(at));
    if (byHeading.length === 1 || (byHeading.length === 0 && macs.length > 0)) return byHeading;
    // A column `Address` may hold street addresses.
    const usable = byHeading.filter((at) => this.#hasAddresses(at) || !this.#isFilled(at));
    if (byHeading.length === 0) {
      const found = this.#all.filter((at) => this.#hasAddresses(at));
      const hint = found.length === 0 ? '' : `, although there are addresses in ${this.#list(found)}`;
      const mac = suggestedFor('mac_column', this.#headings);
      if (found.length === 0 && mac === undefined && needsNoAddresses(this.#headings, this.#flags)) return [];
      const other = mac === undefined ? '' : `, or ${flagFor('mac_column', this.#headings, mac)}`;
      this.#fail(
        `found no address column among the headings ${this.#list(this.#all)}${hint}; choose with --address-column HEADING${other}`,
      );
    }
    if (!usable.some((at) => this.#isFilled(at))) return byHeading;
    const [hostListColumn] = matching(this.#headings, HOST_LIST_ADDRESS).filter((at) => usable.includes(at));
    if (hostListColumn !== undefined) return [hostListColumn];
    const general = matching(this.#headings, ADDRESS).filter((at) => this.#hasAddresses(at));
    const [first = 0, ...others] = general;
    if (others.some((at) => this.#hasOtherAddresses(at, [first]) || this.#hasOtherAddresses(first, [at])))
      this.#fail(
        `the columns ${this.#list(general)} have different addresses; choose one or several with --address-column HEADING`,
      );
    return usable;
  }

  #isFilled(at: number): boolean {
    return this.#rows.some(({ cells }) => addressTexts(cells[at]).length > 0);
  }

  #hasAddresses(at: number): boolean {
    return this.#rows.some(({ cells }) => hasAddress(cells[at]));
  }

  /** Whether some row has an address in the column `at` that it has in none of the columns `known`. */
  #hasOtherAddresses(at: number, known: readonly number[]): boolean {
    return this.#rows.some(({ cells }) => {
      if (!hasAddress(cells[at])) return false;
      const taken = new Set(known.flatMap((other) => addressTexts(cells[other]).map(withoutPrefixLength)));
      return addressTexts(cells[at]).some(
        (text) => !taken.has(withoutPrefixLength(text)) && hasAddress(text),
      );
    });
  }

  #list(positions: readonly number[]): string {
    return listOf(this.#headings, positions);
  }

  #fail(cause: string): never {
    throw new FileError(`${this.#where}: ${cause}`);
  }
}

export function metaKeyOf(heading: string): string {
  return keyOf(heading).replaceAll(' ', '_');
}

export function textAt({ cells }: Row, at: number): string {
  return cellText(cells[at] ?? '');
}

function isSameName(short: string, long: string): boolean {
  return long === '' || `${long}.`.toLowerCase().startsWith(`${short}.`.toLowerCase());
}
