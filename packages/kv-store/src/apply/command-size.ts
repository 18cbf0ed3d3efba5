import { networkAt } from '../commands/client.ts';
import { type Command, type ContentCommand, isUndo, type WriteCommand } from '../commands/command.ts';
import { isLeaseCommand, isRegistryCommand, standsAlone } from '../commands/command-table.ts';
import type { TreeName } from '../commands/state-content.ts';
import type { VmFeatures } from './boundary/vm-features.ts';
import type { LeaseEdits } from './leases/lease-edits.ts';
import { byTable } from './operations-by-table.ts';
import type { Preconditions } from './preconditions.ts';
import { type ClientRows, clearsNetwork } from './tables/client-rows.ts';
import type { Position } from './tables/position.ts';
import type { Tree } from './tables/tree.ts';
import type { UndoSize } from './undo/undo-size.ts';

/** A longer path is treated as several rows, because it is stored in several tables and indexes. */
const PATH_CHARACTERS_PER_ROW = 128;

interface Parts {
  readonly trees: { readonly [tree in TreeName]: Tree };
  readonly clients: ClientRows;
  readonly vm: VmFeatures;
  readonly conditions: Preconditions;
  readonly leases: LeaseEdits;
  readonly undos: UndoSize;
  /** A command that reads or writes more rows than this is large. */
  readonly maxRows: number;
}

/**
 * Estimates the work of a command before it is applied. A large command would block the consensus thread and delay its
 * heartbeats, so a worker thread applies it. The estimate decides only which thread does the work, never the result.
 */
export class CommandSize {
  readonly #parts: Parts;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /**
   * The work of a command, as a number of rows. It is Infinity for a large command. An erase is always treated as
   * large, because its work depends on the history.
   */
  rowsOf(command: Command, before: Position): number {
    const { clients, vm, maxRows } = this.#parts;
    if (command.type === 'setFeatureLevel') return clients.exceed(maxRows / vm.rowsPerClient) ? Infinity : 0;
    const rows = command.type === 'write' ? this.#rowsOfWrite(command, before) : 0;
    return rows > maxRows ? Infinity : rows;
  }

  #rowsOfWrite({ operations, preconditions }: WriteCommand, before: Position): number {
    const { trees, clients, conditions, vm, maxRows } = this.#parts;
    if (operations[0]?.type === 'erase') return Infinity;
    const scansMappings = preconditions.some(
      ({ type, tree, path }) => type === 'absent' && tree === 'mapping' && networkAt(path) !== null,
    );
    if (scansMappings && clients.exceed(maxRows)) return Infinity;
    const checked = preconditions.length + conditions.workOf(preconditions, before, maxRows);
    if (isUndo(operations)) return Math.ceil(checked) + this.#parts.undos.rowsOf(operations[0].version);
    const rows = operations.reduce((sum, one) => sum + this.#rowsOf(one), Math.ceil(checked));
    if (rows > maxRows || !clearsAny(operations)) return rows;
    const { data, mapping } = byTable(operations);
    if (mapping.some(clearsNetwork) && clients.exceed(maxRows / vm.rowsPerClient)) return Infinity;
    return rows + trees.data.rowsClearedBy(data) + trees.mapping.rowsClearedBy(mapping);
  }

  /** An estimate of the rows that an operation writes. */
  #rowsOf(operation: ContentCommand): number {
    if (isLeaseCommand(operation)) return this.#parts.leases.rowsOf(operation);
    if (standsAlone(operation)) return 1;
    const { vm } = this.#parts;
    if (isRegistryCommand(operation)) return vm.rowsOf(operation);
    return namesIn(operation) * ('tree' in operation && operation.tree === 'mapping' ? vm.rowsPerClient : 1);
  }
}

function clearsAny(operations: readonly ContentCommand[]): boolean {
  return operations.some(({ type }) => type === 'delete' || type === 'replace');
}

/** The number of paths, clients and rules that an operation lists. */
function namesIn(operation: ContentCommand): number {
  if ('leaves' in operation)
    return operation.leaves.reduce(
      (sum, [path]) => sum + Math.ceil(path.length / PATH_CHARACTERS_PER_ROW),
      0,
    );
  if ('paths' in operation) return operation.paths.length;
  if ('hosts' in operation) return operation.hosts.length;
  return operation.type === 'setRules'
    ? operation.rules.reduce((sum, [, rules]) => sum + 1 + rules.length, 0)
    : 0;
}
