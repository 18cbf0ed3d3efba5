import { segmentsOf } from '@metad/kv-store';
import { networkNameOf } from '@metad/kv-store/internal';
import { stringify } from 'csv-stringify/sync';
import { formatYaml } from '../../operator/files/format-yaml.ts';
import type { ManageSession } from '../command/manage-command.ts';
import { withoutControls } from '../command/output.ts';
import { isHostName } from '../grants/names.ts';

/** A host with the addresses to list. */
export interface ListedHost {
  readonly name: string;
  readonly addresses: readonly string[];
}

/** Prints the hosts page by page, for another program. */
export interface HostPrinter {
  add(hosts: readonly ListedHost[]): void;
  end(): void;
}

/** By host, then by column. */
type Cells = ReadonlyMap<string, ReadonlyMap<string, string>>;

/** `columns` are paths below `/nodes/NAME`, without the first slash. */
export async function hostPrinter(
  format: 'csv' | 'ansible',
  columns: readonly string[],
  session: ManageSession,
): Promise<HostPrinter> {
  const cells = await readCells(columns, session);
  return format === 'csv' ? csvPrinter(columns, cells, session) : inventoryPrinter(cells, session);
}

async function readCells(columns: readonly string[], { client, signal }: ManageSession): Promise<Cells> {
  const cells = new Map<string, Map<string, string>>();
  if (columns.length === 0) return cells;
  for await (const [path, value] of client.data.leaves('/nodes', { signal })) {
    const [, name = '', ...keys] = segmentsOf(path);
    const column = keys.join('/');
    if (columns.includes(column)) cells.set(name, (cells.get(name) ?? new Map()).set(column, value));
  }
  return cells;
}

/** One row for each address, as `apply` reads it. */
function csvPrinter(columns: readonly string[], cells: Cells, { print, warn }: ManageSession): HostPrinter {
  for (const column of columns)
    if (column !== column.toLowerCase())
      warn(`apply would store the column ${column} as another key, ${column.toLowerCase()}`);
  const printRows = (rows: string[][]): void => {
    // Some spreadsheets also split at semicolons and tabs, and skip leading spaces.
    const safe = rows.map((row) =>
      row.map((cell) => cell.replace(/^(?=[\s']*[=+\-@\uff1d\uff0b\uff0d\uff20])/, "'")),
    );
    const text = stringify(safe, { quoted_match: /[;\t\r]/, eof: false });
    if (rows.length > 0) print(process.stdout.isTTY ? withoutControls(text) : text);
  };
  printRows([['name', 'address', ...columns]]);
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

/** A YAML inventory with a group for each network. */
function inventoryPrinter(cells: Cells, { print, warn }: ManageSession): HostPrinter {
  const groups = new Map<string, Set<string>>();
  const identifier = (name: string) => name.replace(/\W/g, '_');
  // Ansible would run a template in a value, and a variable such as ansible_connection would steer it.
  const variable = ([column, value]: readonly [string, string]) =>
    `      metad_${identifier(column)}: !unsafe ${formatYaml(value, { isQuoted: true }).trimEnd()}`;
  print('all:\n  hosts:');
  return {
    add(hosts) {
      const lines = hosts.flatMap(({ name, addresses: [first, ...others] }) => {
        if (first === undefined) return [];
        if (!isHostName(name)) {
          warn(`left out ${JSON.stringify(name)}: Ansible could take this name for a pattern`);
          return [];
        }
        for (const group of [first, ...others].map((one) => `network_${identifier(networkNameOf(one))}`))
          groups.set(group, (groups.get(group) ?? new Set()).add(name));
        return [
          `    "${name}":`,
          `      ansible_host: "${first.split('@')[0]}"`,
          ...[...(cells.get(name) ?? [])].map(variable),
        ];
      });
      if (lines.length > 0) print(lines.join('\n'));
    },
    end() {
      if (groups.size > 0) print('  children:');
      for (const [group, names] of groups)
        print(
          [`    ${group}:`, '      hosts:', ...[...names].map((name) => `        "${name}":`)].join('\n'),
        );
    },
  };
}
