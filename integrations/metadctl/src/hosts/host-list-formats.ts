import { isMacClient, networkNameOf, segmentsOf } from '@metad/kv-store/internal';
import { stringify } from 'csv-stringify/sync';
import { formatYaml } from '../../../operator-shared/src/files/format-yaml.ts';
import { escapeFormula } from '../../../operator-shared/src/spreadsheet-cells.ts';
import { printable } from '../../../operator-shared/src/text.ts';
import { cellText, keyOf, LABEL_COLUMN } from '../csv/cells.ts';
import { dataHeadingOf } from '../csv/columns.ts';
import { isHostName } from '../framework/argument-parsers.ts';
import type { ManageSession } from '../framework/manage-command.ts';
import { withoutControls } from '../framework/output.ts';

// The formats of `host list --format`: a CSV table that `apply` can read back, an Ansible inventory, and an ssh_config.

export interface ListedHost {
  readonly name: string;
  /** The name of its VM, if it is enrolled. */
  readonly label: string | undefined;
  /** The default host name of its guest, if it is enrolled. The VM's owner has chosen it. */
  readonly guestName: string | undefined;
  /** Each is an IP or MAC address, with `@NETWORK` outside the default network. The IP addresses come first. */
  readonly addresses: readonly string[];
}

/** Prints the hosts page by page, for another program. */
export interface HostPrinter {
  add(hosts: readonly ListedHost[]): void;
  end(): void;
}

/** The values for `--column`: by host, then by column. */
type Cells = ReadonlyMap<string, ReadonlyMap<string, string>>;

/**
 * Reads the values of the columns, and returns the printer. `columns` are paths below `/nodes/NAME`, without the first
 * slash.
 */
export async function hostPrinter(
  format: 'csv' | 'ansible' | 'ssh',
  columns: readonly string[],
  hasLabels: boolean,
  session: ManageSession,
): Promise<HostPrinter> {
  if (format === 'ssh') return sshPrinter(session);
  const cells = await readCells(columns, session);
  const printerOf = format === 'csv' ? csvPrinter : inventoryPrinter;
  if (!hasLabels || columns.includes(LABEL_COLUMN)) return printerOf(columns, cells, session);
  const printer = printerOf([...columns, LABEL_COLUMN], cells, session);
  const add = (hosts: readonly ListedHost[]): void => {
    for (const { name, label } of hosts) {
      if (label === undefined) continue;
      // A spreadsheet that splits at semicolons would let the VM's owner start a cell with a formula.
      const text = format === 'csv' ? printable(label).replaceAll(';', ',') : label;
      cells.getOrInsertComputed(name, () => new Map()).set(LABEL_COLUMN, text);
    }
    printer.add(hosts);
  };
  return { ...printer, add };
}

async function readCells(columns: readonly string[], { client, signal }: ManageSession) {
  const cells = new Map<string, Map<string, string>>();
  if (columns.length === 0) return cells;
  for await (const [path, value] of client.data.leaves('/nodes', { signal })) {
    const [, name = '', ...keys] = segmentsOf(path);
    const column = keys.join('/');
    if (columns.includes(column)) cells.getOrInsertComputed(name, () => new Map()).set(column, value);
  }
  return cells;
}

/** One row for each address, as `apply` reads it. */
function csvPrinter(columns: readonly string[], cells: Cells, { print, warn }: ManageSession): HostPrinter {
  for (const column of columns) {
    if (['name', 'address'].includes(keyOf(column)))
      warn(`the column ${column} occurs twice, so metadctl apply will refuse this table`);
    else if (column !== keyOf(column))
      warn(`metadctl apply would store the column ${column} under a different key, ${keyOf(column)}`);
    const survivesReimport = (value = '') => cellText(escapeFormula(value)) === value;
    const [name] = [...cells].find(([, values]) => !survivesReimport(values.get(column))) ?? [];
    if (name !== undefined)
      warn(
        `the ${column} value of ${name} has white space that would be lost if metadctl apply wrote it from this table; to keep the exact value, use metadctl export`,
      );
  }
  const printRows = (rows: string[][]): void => {
    // Some spreadsheets also split at semicolons and tabs, so cells with these are quoted, too.
    const safe = rows.map((row) => row.map(escapeFormula));
    const text = stringify(safe, { quoted_match: /[;\t\r]|^\s|\s$/, eof: false });
    if (rows.length > 0) print(process.stdout.isTTY ? withoutControls(text) : text);
  };
  printRows([['name', 'address', ...columns.map(dataHeadingOf)]]);
  return {
    add: (hosts) =>
      printRows(
        hosts.flatMap(({ name, addresses }) =>
          (addresses.length > 0 ? addresses : ['']).map((address) => [
            name,
            address,
            ...columns.map((column) => cells.get(name)?.get(column) ?? ''),
          ]),
        ),
      ),
    end: () => undefined,
  };
}

/**
 * Turns each text into a unique identifier. Ansible allows only ASCII letters, digits and `_` in variables and groups.
 */
function identifiersOf(
  prefix: string,
  texts: readonly string[],
  warn: ManageSession['warn'],
): Map<string, string> {
  const textsByIdentifier = Map.groupBy(texts, (text) => text.replace(/\W/g, '_'));
  const taken = new Set(textsByIdentifier.keys());
  const names = new Map<string, string>();
  for (const [simpleName, group] of textsByIdentifier)
    for (const text of group) {
      let name = simpleName;
      if (group.length > 1 && text !== simpleName) {
        name = text.replace(/\W/gu, (sign) => `_${sign.codePointAt(0)?.toString(16)}_`);
        while (taken.has(name)) name += '_';
        taken.add(name);
        warn(
          `several names would become ${prefix}${simpleName} in the Ansible inventory, so ${JSON.stringify(text)} is written as ${prefix}${name}`,
        );
      }
      names.set(text, prefix + name);
    }
  return names;
}

/**
 * Quotes a value for the inventory. The tag `!unsafe` keeps Ansible from running a template, or from taking text for a
 * list. But from ansible-core 2.19 on, the tag also cancels the quotes, so that the text "NO" would become the boolean
 * false. Therefore only texts with a bracket or `#jinja2` get the tag: none of them is a YAML number, date or boolean.
 */
function ansibleText(value: string): string {
  const quoted = formatYaml(value, { isQuoted: true }).trimEnd();
  return /[{[]|#jinja2/.test(value) ? `!unsafe ${quoted}` : quoted;
}

/**
 * A guest's name may lead to any machine. So ssh must find the key that this host has reported, and must not share a
 * connection that was opened for another.
 */
function sshOptionsOf(host: string): string[] {
  return [`HostKeyAlias=${host}`, 'StrictHostKeyChecking=yes', `ControlPath=~/.ssh/metad-${host}-%r`];
}

/** Makes ssh reach each host by the host's name. */
function sshPrinter({ print, warn }: ManageSession): HostPrinter {
  const add = (hosts: readonly ListedHost[]): void => {
    for (const { name, guestName, addresses } of hosts) {
      const target = addresses.find((one) => !isMacClient(one))?.split('@')[0] ?? guestName ?? name;
      const options = guestName === undefined ? [] : sshOptionsOf(name);
      if (isHostName(name)) print([`Host ${name}`, `HostName=${target}`, ...options].join('\n  '));
      else warn(`left out ${JSON.stringify(name)}: ssh could mistake this name for a pattern`);
    }
  };
  return { add, end: () => undefined };
}

/** A YAML inventory with a group for each network. */
function inventoryPrinter(
  columns: readonly string[],
  cells: Cells,
  { print, warn }: ManageSession,
): HostPrinter {
  const groups = new Map<string, Set<string>>();
  // Without the prefix, a column such as ansible_connection would steer Ansible.
  const variables = identifiersOf('metad_', columns, warn);
  const variable = ([column, value]: readonly [string, string]) =>
    `      ${variables.get(column)}: ${ansibleText(value)}`;
  print('all:\n  hosts:');
  return {
    add(hosts) {
      const lines = hosts.flatMap(({ name, guestName, addresses: [first, ...others] }) => {
        if (first === undefined) return [];
        if (!isHostName(name)) {
          warn(`left out ${JSON.stringify(name)}: Ansible could mistake this name for a pattern`);
          return [];
        }
        for (const group of [first, ...others].map(networkNameOf))
          groups.getOrInsertComputed(group, () => new Set()).add(name);
        // Ansible connects to the first IP address, without its `@NETWORK`, or else resolves the name.
        const target = isMacClient(first) ? guestName : first.split('@')[0];
        const checks = [
          '      ansible_host_key_checking: true',
          `      ansible_ssh_common_args: "-o ${sshOptionsOf(name).join(' -o ')}"`,
        ];
        return [
          `    "${name}":`,
          ...(target ? [`      ansible_host: "${target}"`] : []),
          ...(guestName && isMacClient(first) ? checks : []),
          ...[...(cells.get(name) ?? [])].map(variable),
        ];
      });
      if (lines.length > 0) print(lines.join('\n'));
    },
    end() {
      if (groups.size > 0) print('  children:');
      const identifiers = identifiersOf('network_', [...groups.keys()], warn);
      for (const [group, names] of groups)
        print(
          [
            `    ${identifiers.get(group)}:`,
            '      hosts:',
            ...[...names].map((name) => `        "${name}":`),
          ].join('\n'),
        );
    },
  };
}
