import { printable } from '../../../operator-shared/src/text.ts';
import { keyOf } from './cells.ts';
import { textAt, wordOf } from './columns.ts';
import { type NamedRow, namePartsOf } from './row-names.ts';

// Decides what it means if several rows of a CSV table have the same name. They can be one machine with several
// addresses. But inventories also give one name to machines of different tenants or sites, and if these became one
// host, they would read each other's data. So all columns are compared, whether they are stored or not.

/** Headings of columns in which a machine has only one value: its owner, its location, or its identity. */
const OF_MACHINE = new RegExp(
  `^(?:${[
    'tenant|customer|project|account|subscription|namespace|organi[sz]ation|resourcegroup',
    'region|site|datacent(?:er|re)|availabilityzone|rack|cluster|vcenter|visdkserver|(?:vm|esxi?)?host|hypervisor|node|folder',
    'parent|vm|virtualmachine|guest|instance|(?:vm|bios|smbios|instance)?uuid|serial(?:number)?|assettag',
  ].join('|')})(?:name|id)?$`,
);
/** Headings of UUID columns. Rows with the same UUID are certainly one machine. */
const UUID = /^(?:vm|instance)uuid$/;
const INTERFACE = /^(?:interface|nic|niclabel)(?:name)?$/;
/** Headings of columns in which a network interface has only one value. NetBox's `Assigned` is the interface's id. */
const OF_INTERFACE = /^(?:vrf|assigned|mac(?:address)?)$/;

const TWO_MACHINES =
  'so these look like two machines; give each its own name, for example with --name-prefix-column HEADING';
const MAX_LISTED = 5;

/**
 * The decision on the rows of one name: they conflict, or they are merged with a warning. `line` is the row that the
 * message points to.
 */
export type Repetition =
  | { readonly type: 'conflict'; readonly line: number; readonly cause: string }
  | {
      readonly type: 'merge';
      readonly line: number;
      readonly warning: string;
      readonly differOnlyInAddresses: boolean;
    };

interface SeenCell {
  readonly line: number;
  readonly value: string;
}

/** Returns an entry for each name that has different rows. */
export function findRepetitions(rows: readonly NamedRow[]): Map<string, Repetition> {
  const found = new Map<string, Repetition>();
  const headings = new Map<NamedRow['header'], Heading[]>();
  const headingsOf = ({ header, columns }: NamedRow): Heading[] => {
    return headings.getOrInsertComputed(header, () => readHeadings({ header, columns }));
  };
  for (const [name, group] of Map.groupBy(rows, (row) => row.name)) {
    if (name === '' || group.length === 1) continue;
    const repetition = findCollision(group) ?? compare(group, headingsOf);
    if (repetition !== null) found.set(name, repetition);
  }
  return found;
}

interface Heading {
  readonly key: string;
  /** Unique in its header, where a key can occur twice. */
  readonly id: string;
  /** What the column describes. This decides whether rows of one name may differ in it; see `compare`. */
  readonly of: 'address' | 'machine' | 'interface' | 'unknown';
  readonly isInterface: boolean;
  readonly isUuid: boolean;
  readonly isStored: boolean;
}

function readHeadings({ header, columns }: Pick<NamedRow, 'header' | 'columns'>): Heading[] {
  const counts = new Map<string, number>();
  const { addresses, macs, tenant, network, cloudInit, profiles, meta } = columns;
  // Tenants use the same names, each in its network. Only a tenant or a UUID shows that a machine is in two networks.
  const mayHaveTwoNetworks = tenant >= 0 || header.cells.some((cell) => UUID.test(wordOf(cell)));
  const ofMachine = [tenant, cloudInit, profiles, ...meta, ...(mayHaveTwoNetworks ? [] : [network])];
  return header.cells.map((cell, at) => {
    const [key, word] = [keyOf(cell), wordOf(cell)];
    counts.set(key, (counts.get(key) ?? 0) + 1);
    const part = OF_INTERFACE.test(word) ? 'interface' : 'unknown';
    const other = ofMachine.includes(at) || OF_MACHINE.test(word) ? 'machine' : part;
    return {
      key,
      id: `${counts.get(key)} ${key}`,
      of: addresses.includes(at) || macs.includes(at) ? 'address' : other,
      isInterface: INTERFACE.test(word),
      isUuid: UUID.test(word),
      isStored: columns.data.includes(at),
    };
  });
}

/**
 * Finds rows whose cells differ, but give the same name after they are joined with prefixes or fixed by `--fix-names`.
 */
function findCollision(group: readonly NamedRow[]): Repetition | null {
  const [first, ...others] = group.map((row) => ({
    row,
    written: namePartsOf(row, row.columns).map(quoted).join(' with '),
    parts: JSON.stringify(namePartsOf(row, row.columns)),
  }));
  const other = others.find(({ parts }) => parts !== first?.parts);
  if (first === undefined || other === undefined) return null;
  const { line, name } = other.row;
  const cause = `${other.written} and ${first.written} in line ${first.row.line} would both be named ${name}; rename one`;
  return { type: 'conflict', line, cause };
}

/**
 * Compares the rows of one name, column by column. Empty cells never conflict. The result is:
 * - a conflict, if the rows differ in a column of the machine, in a column that is stored as data, or, for one network
 *   interface, in a column of the interface;
 * - null, if the rows are certainly one machine: they are exact copies, or all have the same UUID;
 * - a merge with a warning otherwise.
 */
function compare(group: readonly NamedRow[], headingsOf: (row: NamedRow) => Heading[]): Repetition | null {
  const [first, second] = group;
  if (first === undefined || second === undefined) return null;
  const { name } = first;
  const seen = new Map<string, SeenCell>();
  /**
   * Remembers the first cell for each `subject`, and returns that cell if `cell` has another value. A subject is a
   * column in all rows (`any`), in the rows that fill it (`filled`), or in the rows of one interface (`nic`).
   */
  const otherThan = (subject: string, cell: SeenCell): SeenCell | undefined => {
    const earlier = seen.getOrInsert(subject, cell);
    return earlier.value === cell.value ? undefined : earlier;
  };
  const differing = new Map<string, Heading>();
  let dataConflict: Repetition | undefined;
  for (const row of group) {
    const { line } = row;
    const headings = headingsOf(row);
    const nicColumn = headings.findIndex(({ isInterface }) => isInterface);
    const nic = textAt(row, nicColumn);
    for (const [at, heading] of headings.entries()) {
      const { key, id, of, isStored } = heading;
      const cell = { line, value: textAt(row, at) };
      if (otherThan(`any\n${id}`, cell)) differing.set(id, heading);
      if (cell.value === '' || of === 'address') continue;
      const otherInRows = otherThan(`filled\n${id}`, cell);
      const otherInNic = of === 'interface' && nic !== '' ? otherThan(`nic\n${id}\n${nic}`, cell) : undefined;
      const earlier = of === 'machine' ? otherInRows : otherInNic;
      if (earlier !== undefined) {
        const subject = of === 'machine' ? name : `${quoted(nic)} of ${name}`;
        const values = `${quoted(cell.value)} here, but ${quoted(earlier.value)} in line ${earlier.line}`;
        return {
          type: 'conflict',
          line,
          cause: `${subject} has the ${printable(key)} ${values}, ${TWO_MACHINES}`,
        };
      }
      if (isStored && otherInRows !== undefined)
        dataConflict ??= {
          type: 'conflict',
          line,
          cause: `${name} has a different ${printable(key)} in an earlier row (its first row is in line ${first.line}); if these are two machines, give each its own name; if they are one, choose other columns with --data-column or --name-column`,
        };
    }
  }
  if (dataConflict !== undefined) return dataConflict;
  const hasUuid = (row: NamedRow) =>
    headingsOf(row).some(({ isUuid }, at) => isUuid && textAt(row, at) !== '');
  const areCopies = differing.size === 0 && group.every(({ header }) => header === first.header);
  if (areCopies || group.every(hasUuid)) return null;
  const warning = describeMerge(first, group.length, [...differing.values()]);
  const differOnlyInAddresses = [...differing.values()].every(({ of }) => of === 'address');
  return { type: 'merge', line: second.line, warning, differOnlyInAddresses };
}

function describeMerge({ name, line }: NamedRow, count: number, differing: readonly Heading[]): string {
  // The columns that say most about the machine come first.
  const { machine = [], interface: nic = [], unknown = [] } = Object.groupBy(differing, ({ of }) => of);
  const keys = [...machine, ...nic, ...unknown].map(({ key }) => quoted(key));
  const more = keys.length > MAX_LISTED ? ` and ${keys.length - MAX_LISTED} more` : '';
  const how =
    keys.length === 0 ? '' : `, although they differ in ${keys.slice(0, MAX_LISTED).join(', ')}${more}`;
  return `${count} rows starting at line ${line} are merged into the host ${name}${how}; if they are different machines, give each its own name`;
}

function quoted(text: string): string {
  return printable(JSON.stringify(text.slice(0, 80)));
}
