import { unreachable } from '@metad/raft-core';
import type { LeaderCommand } from './command.ts';
import { COMMANDS } from './command-table.ts';
import { FIRST_FEATURE_LEVEL, LAST_FEATURE_LEVEL } from './feature-level.ts';
import { CommandFormatError, onlyField, readWholeNumber } from './fields.ts';
import type { Plain } from './message-pack.ts';

export function leaderFields(command: LeaderCommand): Plain[] {
  const { code } = COMMANDS[command.type];
  switch (command.type) {
    case 'setFeatureLevel':
      return [code, command.level];
    case 'compareRows':
      return [code, String(command.trusted ?? '')];
    case 'renewVersion':
      return [code];
    case 'skipVersions':
      return [code, String(command.time)];
    default:
      return unreachable(command);
  }
}

/** Decodes a LeaderCommand. Throws a CommandFormatError, also for the code of another command. */
export function readLeaderFields(code: unknown, fields: readonly unknown[]): LeaderCommand {
  switch (code) {
    case COMMANDS.setFeatureLevel.code:
      return { type: 'setFeatureLevel', level: readFeatureLevel(onlyField(fields)) };
    case COMMANDS.compareRows.code:
      return { type: 'compareRows', trusted: readTrusted(onlyField(fields)) };
    case COMMANDS.renewVersion.code:
      if (fields.length > 0) throw new CommandFormatError('a renewVersion command must not have fields');
      return { type: 'renewVersion' };
    case COMMANDS.skipVersions.code:
      return { type: 'skipVersions', time: readWholeNumber(onlyField(fields)) };
    default:
      throw new CommandFormatError(`unknown command code ${Number(code)}`);
  }
}

function readFeatureLevel(value: unknown): number {
  const isLevel = typeof value === 'number' && Number.isInteger(value);
  if (!isLevel || value < FIRST_FEATURE_LEVEL || value > LAST_FEATURE_LEVEL)
    throw new CommandFormatError(
      `a feature level must be an integer from ${FIRST_FEATURE_LEVEL} to ${LAST_FEATURE_LEVEL}`,
    );
  return value;
}

/** A node id is a string of decimal digits, like a version. An empty string stands for none. */
function readTrusted(value: unknown): number | null {
  if (value === '') return null;
  const id = Number(value);
  if (!Number.isSafeInteger(id) || id < 1 || String(id) !== value)
    throw new CommandFormatError(`invalid node id: ${id}`);
  return id;
}
