import { assert, type Entry } from '@metad/raft-core';
import { checkKnownLevel, type Position, UPGRADE_ADVICE } from '../apply/tables/position.ts';
import type { Command } from '../commands/command.ts';
import { CommandFormatError, decodeCommand, withStampOf } from '../commands/command-codec.ts';
import { StoreError } from '../files/store-error.ts';

/**
 * Reads the command of the entry that follows `before` in the state `file`. Returns null if the entry has none. Throws a
 * StoreError if this release can't read the command, or does not know the feature level that it sets.
 */
export function readCommand(entry: Entry, before: Position, file: string, decoded?: Command): Command | null {
  assert(
    entry.index === before.applied.index + 1,
    () => `entry ${entry.index} does not follow ${before.applied.index}`,
  );
  assert(entry.term >= before.applied.term, 'terms must never decrease along the log');
  if (entry.payload.type !== 'command') return null;
  const { data } = entry.payload;
  const command = decoded ? withStampOf(data, decoded) : decodeEntryCommand(entry, data);
  if (command.type === 'setFeatureLevel') {
    const what = `${file}: entry ${entry.index} of term ${entry.term} raises the cluster to`;
    checkKnownLevel(command.level, what, UPGRADE_ADVICE);
  }
  return command;
}

function decodeEntryCommand(entry: Entry, bytes: Uint8Array): Command {
  try {
    return decodeCommand(bytes);
  } catch (error) {
    if (!(error instanceof CommandFormatError)) throw error;
    const what = `entry ${entry.index} of term ${entry.term} holds a command that cannot be read: ${error.message}`;
    throw new StoreError(
      'damaged',
      `${what}; run the release that wrote this entry, because this release cannot apply the Raft log from this entry on`,
      { cause: error },
    );
  }
}
