import type { Entry } from '@metad/raft-core';
import type Database from 'better-sqlite3';
import { ChecksumWriter } from '../apply/checksums/checksum-writer.ts';
import { addSecondIndexes } from '../apply/checksums/second-indexes.ts';
import { CommandApplier, type StateLimits } from '../apply/command-applier.ts';
import type { AppliedBatch, Change, OwnerChanges } from '../apply/tables/change.ts';
import { advance, type Effect, type Position, prepareSavePosition } from '../apply/tables/position.ts';
import type { Command, WriteResult } from '../commands/command.ts';
import { isSlowToDecode } from '../commands/command-codec.ts';
import { WRITE_FORMAT } from '../commands/command-table.ts';
import {
  REATTACH_LEVEL,
  ROW_CHECKSUMS_LEVEL,
  SECOND_INDEXES_LEVEL,
  STANDALONE_LEVEL,
} from '../commands/feature-level.ts';
import { VmApplier } from '../vm/vm-applier.ts';
import { readCommand } from './entry-command.ts';
import { checkSeal, DROP_SEAL, readPosition } from './position-seal.ts';

export interface AppliedEntries {
  /** For the readers on this node. */
  readonly batch: AppliedBatch;
  readonly results: readonly WriteResult[];
}

/** Returns the command of an entry if the caller has decoded it already, as a leader has. Its stamp may be missing. */
export type DecodedCommands = (entry: Entry) => Command | undefined;

/** Applies a batch of entries in one transaction, and tracks the position. `StateMachine` chooses the thread. */
export class BatchApplier {
  readonly #file: string;
  readonly #db: Database.Database;
  readonly #limits: StateLimits;
  readonly #pausesAtComparison: () => boolean;
  readonly #savePosition: ReturnType<typeof prepareSavePosition>;
  readonly #applyAll: Database.Transaction<
    (
      entries: readonly Entry[],
      stopsAtLarge: boolean,
      decoded?: DecodedCommands,
    ) => [Position, AppliedEntries]
  >;
  readonly #checksums: ChecksumWriter;
  #vm: VmApplier;
  #commands: CommandApplier;
  #position: Position;
  /** Whether the file may still have the seal from the last `close`. */
  #isSealed: boolean;

  /** While `pausesAtComparison` returns true, a `compareRows` entry is treated as large. */
  constructor(file: string, db: Database.Database, limits: StateLimits, pausesAtComparison: () => boolean) {
    this.#file = file;
    this.#db = db;
    this.#limits = limits;
    this.#pausesAtComparison = pausesAtComparison;
    this.#checksums = new ChecksumWriter(db);
    this.#vm = new VmApplier(db, limits.large);
    this.#commands = new CommandApplier(db, limits, this.#vm);
    this.#savePosition = prepareSavePosition(db);
    this.#applyAll = db.transaction((entries, stopsAtLarge, decoded) =>
      this.#checksums.track(() => this.#applyRows(entries, stopsAtLarge, decoded)),
    );
    this.#position = readPosition(file, db);
    this.#isSealed = checkSeal(file, db, this.#position);
  }

  get commands(): CommandApplier {
    return this.#commands;
  }

  get vm(): VmApplier {
    return this.#vm;
  }

  get position(): Position {
    return this.#position;
  }

  apply(entries: readonly Entry[], stopsAtLarge: boolean, decoded?: DecodedCommands): AppliedEntries {
    const [position, result] = this.#applyAll.immediate(entries, stopsAtLarge, decoded);
    this.#position = position;
    this.#isSealed = false;
    return result;
  }

  /** Runs the next step of the migration to checksums in its own transaction. Returns false if there is none. */
  migrateChecksums(): boolean {
    const checksums = this.#checksums;
    if (!checksums.isMigrating) return false;
    this.#db.transaction(() => checksums.track(() => checksums.migrate())).immediate();
    return true;
  }

  /** Reads the position and the totals of the rows again. Call it after a rollback, or after a worker has written. */
  reload(): void {
    this.#checksums.reload();
    this.#position = readPosition(this.#file, this.#db);
    this.#vm = new VmApplier(this.#db, this.#limits.large);
    this.#commands = new CommandApplier(this.#db, this.#limits, this.#vm);
  }

  /** Returns the entry's command, unless that is slow to decode, and its work. The work of a large entry is Infinity. */
  measure(entry: Entry, before = this.#position, decoded?: Command): [command: Command | null, rows: number] {
    if (entry.payload.type === 'command' && isSlowToDecode(entry.payload.data)) return [null, Infinity];
    const command = readCommand(entry, before, this.#file, decoded);
    if (command?.type === 'compareRows' && this.#pausesAtComparison()) return [command, Infinity];
    return [command, command === null ? 0 : this.#commands.rowsOf(command, before)];
  }

  #applyRows(
    entries: readonly Entry[],
    stopsAtLarge: boolean,
    decoded?: DecodedCommands,
  ): [Position, AppliedEntries] {
    const changes: Change[] = [];
    const owners: OwnerChanges[] = [];
    const results: WriteResult[] = [];
    let position = this.#position;
    let rowsLeft = this.#limits.large.rows;
    for (const entry of entries) {
      const [measured, rows] = stopsAtLarge ? this.measure(entry, position, decoded?.(entry)) : [null, 0];
      rowsLeft -= rows;
      if (rowsLeft < 0) break;
      const command = measured ?? readCommand(entry, position, this.#file);
      if (isAheadOfLevel(entry, position)) {
        const rise = this.#commands.apply({ type: 'setFeatureLevel', level: STANDALONE_LEVEL }, position);
        changes.push(...rise.changes);
        position = { ...position, ...rise.updates };
      }
      const effect =
        command === null
          ? this.#applyWithoutCommand(entry, position)
          : this.#commands.apply(command, position);
      changes.push(...effect.changes);
      if (effect.owners !== undefined) owners.push(effect.owners);
      results.push(effect.result);
      position = advance(position, entry, effect.updates);
    }
    if (this.#isSealed) this.#db.exec(DROP_SEAL);
    this.#savePosition(position, this.#position);
    if (position.featureLevel >= ROW_CHECKSUMS_LEVEL && !this.#checksums.isEnabled) this.#checksums.enable();
    if (position.featureLevel >= SECOND_INDEXES_LEVEL && this.#position.featureLevel < SECOND_INDEXES_LEVEL)
      addSecondIndexes(this.#db);
    const { applied } = position;
    const batch = { applied, version: position.version, changes, ...(owners.length > 0 && { owners }) };
    return [position, { batch, results }];
  }

  #applyWithoutCommand({ payload }: Entry, before: Position): Effect {
    return payload.type === 'membership'
      ? this.#commands.applyMembership(payload.membership, before)
      : { result: { type: 'applied', version: before.version }, changes: [], updates: {} };
  }
}

/**
 * Whether the entry is a write in the current format, and the state is below the level that introduced that format. No
 * leader appends such an entry, so it comes from a program that uses this package without a cluster. The write then
 * raises the level itself, because the rules for old logs would give it a wrong result.
 */
function isAheadOfLevel({ payload }: Entry, { featureLevel }: Position): boolean {
  return featureLevel < REATTACH_LEVEL && payload.type === 'command' && payload.data[0] === WRITE_FORMAT;
}
