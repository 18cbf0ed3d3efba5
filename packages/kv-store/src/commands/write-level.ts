import type { Operations, Precondition, WriteCommand } from './command.ts';
import { COMMANDS, WRITE_FORMATS, type WriteLevel } from './command-table.ts';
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
} from './feature-level.ts';
import { isMacClient } from './mac-address.ts';
import { CLIENT_MODE_SETTING, clientAt, hasLayers } from './registry.ts';

// A write is encoded in the format of the lowest feature level that supports the write. The cluster's feature level
// says what all members understand. So the leader can tell from the first byte whether all members can read the write.

const LEVEL_BY_FORMAT = new Map<number | undefined, number>(
  Object.entries(WRITE_FORMATS).map(([level, format]) => [format, Number(level)]),
);

/** The feature level that a write with this first byte needs; undefined if the byte is not a write format. */
export function levelOfFormat(format: number | undefined): number | undefined {
  return LEVEL_BY_FORMAT.get(format);
}

/** The highest level that `COMMANDS` gives to any of the operations. Does not look at their content. */
export function levelOfOperations(operations: Operations): WriteLevel {
  let highest: WriteLevel = FIRST_FEATURE_LEVEL;
  for (const { type } of operations) {
    const { level } = COMMANDS[type];
    if (level > highest) highest = level;
  }
  return highest;
}

/** The feature level in whose format the write is encoded. */
export function levelOfWrite(write: WriteCommand): WriteLevel {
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

export function namesProfile(operation: Operations[number]): boolean {
  if (operation.type === 'putHost') return operation.profiles !== undefined;
  return operation.type === 'putProfile' || operation.type === 'deleteProfile';
}

export function namesMerge(operation: Operations[number]): boolean {
  return (operation.type === 'putHost' || operation.type === 'putProfile') && operation.merge !== undefined;
}

function hasTexts(operation: Operations[number]): boolean {
  return operation.type === 'putHost' && operation.texts !== undefined;
}

/**
 * Whether the operation assigns a host, a mapping, rules or a session mode to a MAC address, or has the field `macs`. A
 * removal needs no higher level: below `MACS_LEVEL` it finds nothing, in any release.
 */
export function namesMac(operation: Operations[number]): boolean {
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
