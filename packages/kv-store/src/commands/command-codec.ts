import {
  type Command,
  MAX_AUTHOR_BYTES,
  MAX_KEY_BYTES,
  type Operations,
  type WriteCommand,
} from './command.ts';
import { PRECONDITION, WRITE_CREDENTIAL, WRITE_LEASE } from './command-layouts.ts';
import {
  COMMAND,
  isAdminCommand,
  isLeaderCommand,
  isRegistryCommand,
  levelOfFormat,
  levelOfOperations,
  standsAlone,
  WRITE_FORMAT,
  WRITE_FORMATS,
} from './command-table.ts';
import { CREDENTIAL_CONDITION_LEVEL, FIRST_FEATURE_LEVEL, HOSTS_LEVEL, UNDO_LEVEL } from './feature-level.ts';
import { CommandFormatError, readList, TEXT } from './fields.ts';
import { exceedsItems, type Plain, packPlain, unpackPlain } from './message-pack.ts';
import { TAGGED_FORMAT, untagged } from './tag.ts';
import { WireError, WireReader } from './wire-reader.ts';

export { CommandFormatError };

/*
 * The bytes of a command: a format byte, the leader's stamp (time and undo budget) if it is a write, then lists of
 * strings and small integers as MessagePack. Equal commands have equal bytes. command-table.ts has the codes and the
 * formats, and command-layouts.ts the fields.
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
  const fields = COMMAND.write(command);
  // A command that no node can read must not get into the log.
  readBare(fields);
  const bytes = packPlain(fields, BARE_FIELDS_OFFSET);
  bytes[0] = BARE_FORMAT;
  return bytes;
}

function readBare(fields: unknown): Command {
  const command = COMMAND.read(fields);
  if (command.type === 'undo' || isRegistryCommand(command) || isAdminCommand(command))
    throw new CommandFormatError(`a ${command.type} command must be part of a write`);
  return command;
}

function encodeWrite(command: WriteCommand): Uint8Array {
  const fields = writeFields(command);
  // A command that no node can read must not get into the log.
  readWrite(command, fields);
  const bytes = packPlain(fields, fieldsOffset(WRITE_FORMAT));
  bytes[0] = Math.max(WRITE_FORMAT, WRITE_FORMATS[levelOfWrite(command)]);
  writeStamp(bytes, command);
  return bytes;
}

function levelOfWrite({ credential, operations, preconditions }: WriteCommand) {
  return credential ? CREDENTIAL_CONDITION_LEVEL : levelOfOperations(operations, preconditions);
}

/** Checks every field, because the bytes may come from the network. Throws a CommandFormatError. */
export function decodeCommand(bytes: Uint8Array): Command {
  return decodeUntagged(bytes[0] === TAGGED_FORMAT ? untagged(bytes) : bytes);
}

function decodeUntagged(bytes: Uint8Array): Command {
  const format = bytes[0];
  if (format === BARE_FORMAT) return readBare(unpack(bytes, BARE_FIELDS_OFFSET, MAX_BARE_DEPTH));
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
  if (levelOfWrite(write) > Math.max(level, HOSTS_LEVEL))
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

/** Returns what `decodeCommand` would, for a command that was decoded from these bytes before they were stamped. */
export function withStampOf(bytes: Uint8Array, command: Command): Command {
  if (command.type !== 'write') return command;
  return { ...command, ...stampOf(bytes[0] === TAGGED_FORMAT ? untagged(bytes) : bytes) };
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

/** The fields of a write without its stamp. */
function writeFields(write: WriteCommand): Plain[] {
  const flags =
    (write.isByAdmin ? BY_ADMIN : 0) | (write.isStrict ? STRICT : 0) | (write.credential ? CREDENTIAL : 0);
  const optional = [
    ...(flags === 0 ? [] : [flags]),
    ...(write.credential ? [WRITE_CREDENTIAL.write(write.credential)] : []),
    ...(write.lease ? [WRITE_LEASE.write(write.lease)] : []),
  ];
  return [write.author, write.idempotencyKey, ...contentOf(write), ...optional];
}

/** The bits of the optional field that follows the operations. Only the formats from `HOSTS_LEVEL` on can have it. */
const BY_ADMIN = 1;
const STRICT = 2;
/** The credential follows the flags. */
const CREDENTIAL = 4;
const ALL_FLAGS = BY_ADMIN | STRICT | CREDENTIAL;

/** The preconditions and operations of a write. Equal requests have equal content, regardless of the sender and the time. */
export function contentOf({ preconditions, operations }: WriteCommand): [Plain[], Plain[]] {
  return [preconditions.map(PRECONDITION.write), operations.map(COMMAND.write)];
}

function readWrite({ time, undoBytes }: Stamp, value: unknown): WriteCommand {
  const [author, key, preconditions, operations, ...rest] = readList(value);
  const [first] = rest;
  const flags = typeof first === 'number' && first > 0 && first <= ALL_FLAGS ? first : 0;
  const credential = (flags & CREDENTIAL) !== 0 && WRITE_CREDENTIAL.read(rest.splice(1, 1)[0]);
  const lease = Array.isArray(rest.at(-1)) && WRITE_LEASE.read(rest.pop());
  if (rest.length > (flags === 0 ? 0 : 1))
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
    ...(credential && { credential }),
    preconditions: readList(preconditions).map(PRECONDITION.read),
    operations: readOperations(operations),
  };
}

function readOperations(item: unknown): Operations {
  const operations = readList(item).map(COMMAND.read);
  const ofLeader = operations.find(isLeaderCommand);
  if (ofLeader) throw new CommandFormatError(`a write cannot contain a ${ofLeader.type} command`);
  const lone = operations.length > 1 && operations.find(standsAlone);
  if (lone) throw new CommandFormatError(`a ${lone.type} command must be the only operation in its write`);
  return operations as Operations;
}

function readAuthor(value: unknown): string {
  const author = TEXT.read(value);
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
 * The commands that follow the membership in the log of a new cluster. Do not change them: each voter writes these
 * entries itself, and voters of two releases must write identical logs.
 */
export const FIRST_COMMANDS: readonly Uint8Array[] = [
  encodeCommand({ type: 'setFeatureLevel', level: UNDO_LEVEL }),
];
