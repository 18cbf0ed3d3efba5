import { clientAt } from '../../src/commands/client.ts';
import type { Command, Operations, Precondition, WriteCommand } from '../../src/commands/command.ts';
import { encodeCommand } from '../../src/commands/command-codec.ts';
import {
  COMMANDS,
  levelOfOperations,
  WRITE_FORMATS,
  type WriteLevel,
} from '../../src/commands/command-table.ts';
import {
  ASSIGNMENTS_LEVEL,
  FIRST_FEATURE_LEVEL,
  HOST_TEXTS_LEVEL,
  HOSTS_LEVEL,
  MACS_LEVEL,
  MERGE_LEVEL,
  PROFILES_LEVEL,
  REATTACH_LEVEL,
  UNDO_LEVEL,
} from '../../src/commands/feature-level.ts';
import { hasLayers } from '../../src/commands/grant.ts';
import { isMacClient } from '../../src/commands/mac-address.ts';
import { namesProfile } from '../../src/vm/commands/profile.ts';
import { CLIENT_MODE_SETTING } from '../../src/vm/commands/registry.ts';

/** Encodes a command as releases up to 0.10.0 did: a write has the format of the lowest level that supports it. */
export function encodeOldCommand(command: Command): Uint8Array {
  const bytes = encodeCommand(command);
  if (command.type !== 'write') return bytes;
  const level = levelOfWrite(command);
  bytes[0] = WRITE_FORMATS[level];
  // The first format has no `undoBytes`, which the others have in bytes 9 to 16.
  return level === FIRST_FEATURE_LEVEL ? Buffer.concat([bytes.subarray(0, 9), bytes.subarray(17)]) : bytes;
}

/** The bytes that the leader of such a release appended at this feature level, or null if it refused the command. */
export function encodeAtLevel(command: Command, level: number): Uint8Array | null {
  if (command.type !== 'write') return COMMANDS[command.type].level > level ? null : encodeCommand(command);
  const write = level === FIRST_FEATURE_LEVEL ? { ...command, undoBytes: null } : command;
  const needed = Math.max(levelOfWrite(write), levelOfOperations(write.operations));
  return needed > level ? null : encodeOldCommand(write);
}

/** The feature level in whose format the write is encoded. */
function levelOfWrite(write: WriteCommand): WriteLevel {
  const level = levelOfOperations(write.operations);
  if (level === REATTACH_LEVEL || write.operations.some((one) => one.type === 'enrollHost' && one.proof))
    return REATTACH_LEVEL;
  if (write.operations.some(namesMerge)) return MERGE_LEVEL;
  if (write.preconditions.some(({ tree }) => tree === 'setting')) return ASSIGNMENTS_LEVEL;
  if (
    write.operations.some(namesProfile) ||
    write.preconditions.some(({ tree }) => tree === 'profile' || tree === 'profileData')
  )
    return PROFILES_LEVEL;
  if (level < HOST_TEXTS_LEVEL && write.operations.some(hasTexts)) return HOST_TEXTS_LEVEL;
  if (level < MACS_LEVEL && write.operations.some(namesMac)) return MACS_LEVEL;
  if (level >= HOSTS_LEVEL) return level;
  if (contentNeedsHostsLevel(write)) return HOSTS_LEVEL;
  // The first two formats differ only in `undoBytes`, which the first one does not have.
  return write.undoBytes === null ? FIRST_FEATURE_LEVEL : UNDO_LEVEL;
}

function namesMerge(operation: Operations[number]): boolean {
  return (operation.type === 'putHost' || operation.type === 'putProfile') && operation.merge !== undefined;
}

function hasTexts(operation: Operations[number]): boolean {
  return operation.type === 'putHost' && operation.texts !== undefined;
}

/**
 * Whether the operation assigns a host, a mapping, rules or a session mode to a MAC address, or has the field `macs`. A
 * removal needs no higher level: below `MACS_LEVEL` it finds nothing, in any release.
 */
function namesMac(operation: Operations[number]): boolean {
  switch (operation.type) {
    case 'putHost':
      return operation.macs !== undefined;
    case 'bindAddress':
      return isMacClient(operation.address);
    case 'setRules':
      return operation.rules.some(([client]) => isMacClient(client));
    case 'merge':
    case 'replace':
      return operation.tree === 'mapping' && operation.leaves.some(([path]) => isMacClient(clientAt(path)));
    case 'setSettings':
      return operation.settings.some(
        ([name, value]) =>
          value !== '' &&
          name.startsWith(CLIENT_MODE_SETTING) &&
          isMacClient(name.slice(CLIENT_MODE_SETTING.length)),
      );
    default:
      return false;
  }
}

/** Whether a write of older commands has content that release 0.2.0 could not read, or would interpret differently. */
function contentNeedsHostsLevel({ preconditions, operations, isByAdmin }: WriteCommand): boolean {
  return (
    isByAdmin === true || preconditions.some(conditionNeedsHostsLevel) || operations.some(setsNetworkOrLayers)
  );
}

/**
 * Below `HOSTS_LEVEL` a precondition is about the data or the mappings, and never about a whole network (the path
 * `/@NAME`).
 */
function conditionNeedsHostsLevel({ tree, path }: Precondition): boolean {
  return tree === 'mapping' ? path.startsWith('/@') : tree !== 'data';
}

/**
 * Whether the operation sets rules or a mapping for a client outside the default network, such as `10.0.0.5@red`, or a
 * mapping with layers (several paths for one key).
 */
function setsNetworkOrLayers(operation: Operations[number]): boolean {
  if (operation.type === 'setRules') return operation.rules.some(([client]) => client.includes('@'));
  // A deletion in a network needs no higher level: below `HOSTS_LEVEL` it finds nothing, in any release.
  if (!('leaves' in operation) || operation.tree === 'data') return false;
  return operation.leaves.some(([path, value]) => clientAt(path).includes('@') || hasLayers(value));
}
