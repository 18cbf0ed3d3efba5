import { unreachable } from '@metad/raft-core';
import { adminFields, readAdminFields } from './admin-codec.ts';
import {
  type Command,
  type ConditionKind,
  type ContentCommand,
  isUndo,
  type LeaderCommand,
  MAX_AUTHOR_BYTES,
  MAX_KEY_BYTES,
  type Operations,
  type Precondition,
  type UndoCommand,
  type WriteCommand,
} from './command.ts';
import {
  COMMANDS,
  isAdminCommand,
  isLeaderCommand,
  isRegistryCommand,
  levelOfFormat,
  levelOfOperations,
  standsAlone,
  WRITE_FORMAT,
  WRITE_FORMATS,
} from './command-table.ts';
import { FIRST_FEATURE_LEVEL, HOSTS_LEVEL, UNDO_LEVEL } from './feature-level.ts';
import {
  CommandFormatError,
  flatPairs,
  isFlag,
  onlyField,
  readLeaves,
  readList,
  readPairs,
  readPath,
  readRules,
  readText,
} from './fields.ts';
import { leaderFields, readLeaderFields } from './leader-codec.ts';
import { readWriteLease, writeLeaseFields } from './lease-codec.ts';
import { exceedsItems, type Plain, packPlain, unpackPlain } from './message-pack.ts';
import { readRegistryFields, registryFields } from './registry-codec.ts';
import type { TreeName } from './state-content.ts';
import { TAGGED_FORMAT, untagged } from './tag.ts';
import { type Version, version } from './version.ts';
import { WireError, WireReader } from './wire-reader.ts';

export { CommandFormatError };

/*
 * The bytes of a command: a format byte, the leader's stamp (time and undo budget) if it is a write, then lists of
 * strings and small integers as MessagePack. Equal commands have equal bytes. command-table.ts has the codes and the
 * formats.
 */

/**
 * The first byte of a write at the first feature level. Its stamp has no `undoBytes`. All later formats share one
 * layout.
 */
const FIRST_LEVEL_FORMAT = WRITE_FORMATS[FIRST_FEATURE_LEVEL];

/** The first byte of a command outside a write: a LeaderCommand, or any command in the logs from before release 0.1.0. */
export const BARE_FORMAT = 1;

/** How deep lists may be nested. */
const MAX_BARE_DEPTH = 3;
const MAX_WRITE_DEPTH = 5;

const BARE_FIELDS_OFFSET = 1;

/** The stamp of a write is one or two big-endian doubles; the fields follow. */
const TIME_OFFSET = 1;
const UNDO_BYTES_OFFSET = 9;

function fieldsOffset(format: number): number {
  return format === FIRST_LEVEL_FORMAT ? 9 : 17;
}

/** Throws a CommandFormatError if `decodeCommand` would refuse the bytes. */
export function encodeCommand(command: Command): Uint8Array {
  if (command.type === 'write') return encodeWrite(command);
  const fields = contentFields(command);
  // A command that no node can read must not get into the log.
  readContent(fields);
  const bytes = packPlain(fields, BARE_FIELDS_OFFSET);
  bytes[0] = BARE_FORMAT;
  return bytes;
}

function encodeWrite(command: WriteCommand): Uint8Array {
  const fields = writeFields(command);
  // A command that no node can read must not get into the log.
  readWrite(command, fields);
  const bytes = packPlain(fields, fieldsOffset(WRITE_FORMAT));
  bytes[0] = WRITE_FORMAT;
  writeStamp(bytes, command);
  return bytes;
}

/** Checks every field, because the bytes may come from the network. Throws a CommandFormatError. */
export function decodeCommand(bytes: Uint8Array): Command {
  return decodeUntagged(bytes[0] === TAGGED_FORMAT ? untagged(bytes) : bytes);
}

function decodeUntagged(bytes: Uint8Array): Command {
  const format = bytes[0];
  if (format === BARE_FORMAT) return readContent(unpack(bytes, BARE_FIELDS_OFFSET, MAX_BARE_DEPTH));
  const level = levelOfFormat(format);
  if (format === undefined || level === undefined)
    throw new CommandFormatError(`unknown command format ${format ?? '(no bytes)'}`);
  const start = fieldsOffset(format);
  if (bytes.byteLength < start) throw new CommandFormatError('the encoded write command is truncated');
  const write = readWrite(stampOf(bytes), unpack(bytes, start, MAX_WRITE_DEPTH));
  if ((write.isByAdmin || write.isStrict || write.lease) && level < HOSTS_LEVEL)
    throw new CommandFormatError('a write command of this format must have 4 fields, but has 5');
  // Only commands above `HOSTS_LEVEL` are checked against the format. Stored logs may have commands of lower levels
  // in any format.
  if (levelOfOperations(write.operations) > Math.max(level, HOSTS_LEVEL))
    throw new CommandFormatError(`a write of format ${format} has a newer command than that format supports`);
  return write;
}

/** Reads the idempotency key without decoding the operations; '' if there is none. Expects valid bytes without a tag. */
export function idempotencyKeyOf(command: Uint8Array): string {
  const format = command[0];
  if (format === undefined || levelOfFormat(format) === undefined) return '';
  const reader = new WireReader(command, fieldsOffset(format));
  reader.array();
  reader.string(); // the author
  return reader.string();
}

/** A write with more strings and numbers takes so long to decode that the consensus thread avoids it. */
const MAX_QUICK_ITEMS = 40_000;

/** Whether the bytes are a write with very many items, such as 20,000 values. Does not decode the write. */
export function isSlowToDecode(bytes: Uint8Array, maxItems = MAX_QUICK_ITEMS): boolean {
  if (bytes.byteLength <= maxItems) return false;
  const write = bytes[0] === TAGGED_FORMAT ? untagged(bytes) : bytes;
  const [format = BARE_FORMAT] = write;
  return levelOfFormat(format) !== undefined && exceedsItems(write, fieldsOffset(format), maxItems);
}

function unpack(bytes: Uint8Array, start: number, maxDepth: number): unknown {
  try {
    return unpackPlain(bytes, start, maxDepth);
  } catch (cause) {
    if (!(cause instanceof WireError)) throw cause;
    throw new CommandFormatError('the bytes are not a MessagePack list of strings and small integers', {
      cause,
    });
  }
}

/** The fields that the leader sets right before it proposes a write. */
type Stamp = Pick<WriteCommand, 'time' | 'undoBytes'>;

/**
 * Stamps the bytes of a write in place. Expects valid bytes. Does nothing if the command is not a write, or if it has a
 * stamp (its time is not 0): those bytes may be in a log already, and must not change.
 */
export function stampWrite(command: Uint8Array, stamp: Stamp): void {
  if (command[0] !== BARE_FORMAT && stampOf(command).time === 0) writeStamp(command, stamp);
}

function stampOf(write: Uint8Array): Stamp {
  const view = viewOf(write);
  const undoBytes = write[0] === FIRST_LEVEL_FORMAT ? null : view.getFloat64(UNDO_BYTES_OFFSET);
  return { time: view.getFloat64(TIME_OFFSET), undoBytes };
}

function writeStamp(write: Uint8Array, { time, undoBytes }: Stamp): void {
  const view = viewOf(write);
  view.setFloat64(TIME_OFFSET, time);
  if (write[0] !== FIRST_LEVEL_FORMAT) view.setFloat64(UNDO_BYTES_OFFSET, undoBytes ?? 0);
}

function viewOf({ buffer, byteOffset, byteLength }: Uint8Array): DataView {
  return new DataView(buffer, byteOffset, byteLength);
}

/** A tree, and the kind of a precondition, are encoded as their index in these lists. */
const TREES: readonly TreeName[] = ['data', 'mapping'];
const CONDITION_KINDS: readonly ConditionKind[] = [
  ...TREES,
  'rules',
  'host',
  'range',
  'network',
  'hostData',
  'profile',
  'profileData',
  'setting',
];

function contentFields(command: ContentCommand | LeaderCommand): Plain[] {
  if (isRegistryCommand(command)) return registryFields(command);
  if (isAdminCommand(command)) return adminFields(command);
  if (isLeaderCommand(command)) return leaderFields(command);
  switch (command.type) {
    case 'merge':
      return [COMMANDS.merge.code, TREES.indexOf(command.tree), flatPairs(command.leaves, (leaf) => leaf)];
    case 'replace':
      return [
        COMMANDS.replace.code,
        TREES.indexOf(command.tree),
        command.path,
        flatPairs(command.leaves, (leaf) => leaf),
      ];
    case 'delete':
      return [
        COMMANDS.delete.code,
        TREES.indexOf(command.tree),
        command.paths,
        ...(command.onlyLists ? [1] : []),
      ];
    case 'deleteValue':
      return [COMMANDS.deleteValue.code, TREES.indexOf(command.tree), command.path];
    case 'setRules':
      return [
        COMMANDS.setRules.code,
        flatPairs(command.rules, ([host, rules]) => [
          host,
          flatPairs(rules, ({ path, mode }) => [path, mode]),
        ]),
      ];
    case 'deleteRules':
      return [COMMANDS.deleteRules.code, command.hosts];
    case 'setSettings':
      return [COMMANDS.setSettings.code, command.settings.flat()];
    default:
      return unreachable(command);
  }
}

function readContent(value: unknown): ContentCommand | LeaderCommand {
  const [opcode, ...fields] = readList(value);
  switch (opcode) {
    case COMMANDS.merge.code:
      return { type: 'merge', tree: readTree(fields, 2), leaves: readLeaves(fields[1]) };
    case COMMANDS.replace.code:
      return {
        type: 'replace',
        tree: readTree(fields, 3),
        path: readPath(fields[1]),
        leaves: readLeaves(fields[2]),
      };
    case COMMANDS.delete.code: {
      const onlyLists = fields[2] === 1;
      const tree = readTree(fields, onlyLists ? 3 : 2);
      return {
        type: 'delete',
        tree,
        paths: readList(fields[1]).map(readPath),
        ...(onlyLists && { onlyLists }),
      };
    }
    case COMMANDS.deleteValue.code:
      return { type: 'deleteValue', tree: readTree(fields, 2), path: readPath(fields[1]) };
    case COMMANDS.setRules.code:
      return {
        type: 'setRules',
        rules: readPairs(onlyField(fields), (host, rules) => [readText(host), readRules(rules)]),
      };
    case COMMANDS.deleteRules.code:
      return { type: 'deleteRules', hosts: readList(onlyField(fields)).map(readText) };
    case COMMANDS.setSettings.code:
      return {
        type: 'setSettings',
        settings: readPairs(onlyField(fields), (name, value) => [readText(name), readText(value)]),
      };
    default:
      return readLeaderFields(opcode, fields);
  }
}

/** The fields of a write without its stamp. */
function writeFields(write: WriteCommand): Plain[] {
  const flags = (write.isByAdmin ? BY_ADMIN : 0) | (write.isStrict ? STRICT : 0);
  const optional = [...(flags === 0 ? [] : [flags]), ...(write.lease ? [writeLeaseFields(write.lease)] : [])];
  return [write.author, write.idempotencyKey, ...contentOf(write), ...optional];
}

/** The bits of the optional field that follows the operations. Only the formats from `HOSTS_LEVEL` on can have it. */
const BY_ADMIN = 1;
const STRICT = 2;

/** The preconditions and operations of a write. Equal requests have equal content, regardless of the sender and the time. */
export function contentOf({ preconditions, operations }: WriteCommand): [Plain[][], Plain[][]] {
  const fields = isUndo(operations) ? operations.map(undoFields) : operations.map(contentFields);
  return [preconditions.map(conditionFields), fields];
}

function readWrite({ time, undoBytes }: Stamp, value: unknown): WriteCommand {
  const [author, key, preconditions, operations, ...rest] = readList(value);
  const lease = Array.isArray(rest.at(-1)) && readWriteLease(readList(rest.pop()));
  const flags =
    [BY_ADMIN, STRICT, BY_ADMIN | STRICT].find((one) => rest.length === 1 && one === rest[0]) ?? 0;
  if (rest.length > 0 && flags === 0)
    throw new CommandFormatError(
      `a write command must have 4 fields and optional flags, but the number of fields is ${4 + rest.length}`,
    );
  if (!Number.isSafeInteger(time) || time < 0) throw new CommandFormatError(`invalid time: ${time}`);
  if (undoBytes !== null && (!Number.isSafeInteger(undoBytes) || undoBytes < 0))
    throw new CommandFormatError(`invalid number of undo bytes: ${undoBytes}`);
  return {
    type: 'write',
    time,
    undoBytes,
    author: readAuthor(author),
    idempotencyKey: readKey(key),
    ...((flags & BY_ADMIN) !== 0 && { isByAdmin: true }),
    ...((flags & STRICT) !== 0 && { isStrict: true }),
    ...(lease && { lease }),
    preconditions: readList(preconditions).map(readCondition),
    operations: readOperations(readList(operations)),
  };
}

function readOperations(values: readonly unknown[]): Operations {
  const [first] = values;
  const isUndoing = Array.isArray(first) && first[0] === COMMANDS.undo.code;
  if (isUndoing && values.length === 1) return [readUndo(first)];
  const operations = values.map(readOperation);
  if (operations.length > 1 && operations.some(standsAlone))
    throw new CommandFormatError(
      'an operation that erases old values or changes a lease, a guest report, a backup record, the token issuer or its keys must be the only operation in its write',
    );
  return operations;
}

function readOperation(value: unknown): ContentCommand {
  const command = readFieldByField(readList(value)) ?? readContent(value);
  if (isLeaderCommand(command))
    throw new CommandFormatError(`a write cannot contain a ${command.type} command`);
  return command;
}

/** Decodes a RegistryCommand or an AdminCommand. Returns null for the code of another command. */
function readFieldByField(fields: readonly unknown[]): ContentCommand | null {
  let count = 1;
  const next = () => fields[count++];
  const command =
    readRegistryFields(fields[0], next, () => count < fields.length) ?? readAdminFields(fields[0], next);
  if (command === null || count === fields.length) return command;
  throw new CommandFormatError(`the command has ${fields.length - 1} fields, but must have ${count - 1}`);
}

function undoFields({ version, overwrites, exposes }: UndoCommand): Plain[] {
  return [COMMANDS.undo.code, String(version), Number(overwrites), Number(exposes)];
}

function readUndo([, version, overwrites, exposes, ...rest]: readonly unknown[]): UndoCommand {
  if (!isFlag(overwrites) || !isFlag(exposes) || rest.length > 0)
    throw new CommandFormatError('an undo command must consist of a version and two flags');
  return {
    type: 'undo',
    version: readVersion(version),
    overwrites: overwrites === 1,
    exposes: exposes === 1,
  };
}

const CONDITION = { unchangedSince: 1, absent: 2, present: 3, equals: 4 } as const;

function conditionFields(condition: Precondition): Plain[] {
  const fields = [CONDITION[condition.type], CONDITION_KINDS.indexOf(condition.tree), condition.path];
  switch (condition.type) {
    case 'unchangedSince':
      return [...fields, String(condition.version)];
    case 'equals':
      return [...fields, condition.value];
    case 'absent':
    case 'present':
      return fields;
    default:
      return unreachable(condition);
  }
}

function readCondition(value: unknown): Precondition {
  const [type, treeIndex, path, ...rest] = readList(value);
  const tree = typeof treeIndex === 'number' ? CONDITION_KINDS[treeIndex] : undefined;
  if (tree === undefined)
    throw new CommandFormatError(
      'a precondition must specify a known kind of target, such as data, mapping or host',
    );
  const target = { tree, path: readPath(path) };
  if (tree === 'setting' && type !== CONDITION.equals)
    throw new CommandFormatError('a precondition on a setting must compare its value');
  if (type === CONDITION.unchangedSince && rest.length === 1)
    return { type: 'unchangedSince', ...target, version: readVersion(rest[0]) };
  if (type === CONDITION.absent && rest.length === 0) return { type: 'absent', ...target };
  if (type === CONDITION.present && rest.length === 0) return { type: 'present', ...target };
  if (
    type === CONDITION.equals &&
    rest.length === 1 &&
    (tree === 'data' || tree === 'mapping' || tree === 'setting')
  )
    return { type: 'equals', ...target, tree, value: readText(rest[0]) };
  throw new CommandFormatError(`unknown precondition code ${Number(type)}, or invalid fields for that code`);
}

/** Reads the tree from the first field, and checks that there are exactly `count` fields. */
function readTree(fields: readonly unknown[], count: number): TreeName {
  const name = typeof fields[0] === 'number' ? TREES[fields[0]] : undefined;
  if (name === undefined)
    throw new CommandFormatError('the command must specify whether it changes the data or the mappings');
  if (fields.length !== count)
    throw new CommandFormatError(`the command has ${fields.length} fields, but must have ${count}`);
  return name;
}

function readAuthor(value: unknown): string {
  const author = readText(value);
  if (author.length > MAX_AUTHOR_BYTES || Buffer.byteLength(author) > MAX_AUTHOR_BYTES)
    throw new CommandFormatError(`the author of a write must not be longer than ${MAX_AUTHOR_BYTES} bytes`);
  return author;
}

function readKey(value: unknown): string {
  if (value === '') return value;
  if (!isIdempotencyKey(value))
    throw new CommandFormatError(
      `an idempotency key must have 1 to ${MAX_KEY_BYTES} visible ASCII characters`,
    );
  return value;
}

/** Whether a client may use this as an idempotency key: 1 to `MAX_KEY_BYTES` visible ASCII characters. */
export function isIdempotencyKey(value: unknown): value is string {
  return typeof value === 'string' && value.length <= MAX_KEY_BYTES && VISIBLE_ASCII.test(value);
}

const VISIBLE_ASCII = /^[\x21-\x7e]+$/;

/**
 * A version of the state is a string of decimal digits. Equal commands must have equal bytes, and MessagePack has
 * several forms for an integer above 127.
 */
function readVersion(value: unknown): Version {
  const number = Number(value);
  if (!Number.isSafeInteger(number) || number < 0 || String(number) !== value)
    throw new CommandFormatError(`invalid version: ${number}`);
  return version(number);
}

/**
 * The commands that follow the membership in the log of a new cluster. Do not change them: each voter writes these
 * entries itself, and voters of two releases must write identical logs.
 */
export const FIRST_COMMANDS: readonly Uint8Array[] = [
  encodeCommand({ type: 'setFeatureLevel', level: UNDO_LEVEL }),
];
