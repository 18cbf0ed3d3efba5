import type { RegistryCommand } from '../vm/commands/registry.ts';
import { VM_COMMANDS, VM_LAYOUTS } from '../vm/commands/vm-commands.ts';
import type {
  AdminCommand,
  CodedCommand,
  Command,
  LeaderCommand,
  Operations,
  Precondition,
  UndoCommand,
} from './command.ts';
import { CORE_LAYOUTS } from './command-layouts.ts';
import {
  BACKUP_PLACES_LEVEL,
  BACKUPS_LEVEL,
  COMPARISON_LEVEL,
  FIRST_FEATURE_LEVEL,
  HOST_TEXTS_LEVEL,
  HOSTS_LEVEL,
  LEASE_QUEUE_LEVEL,
  NEXT_GRANTS_LEVEL,
  REATTACH_LEVEL,
  RENEWAL_LEVEL,
  REVIEWED_UNDO_LEVEL,
  SKIPPED_VERSIONS_LEVEL,
  TENANT_RULE_LEVEL,
  UNDO_LEVEL,
} from './feature-level.ts';
import { union } from './fields.ts';
import type { LeaseCommand } from './lease.ts';

/**
 * The first byte of an encoded write, by the feature level that introduced it. Stored logs have all of these formats. A
 * node stops at a format that it does not know, rather than misread it. The bytes 1 and 6 are taken: see `BARE_FORMAT`
 * and `TAGGED_FORMAT`.
 */
export const WRITE_FORMATS = {
  [FIRST_FEATURE_LEVEL]: 2,
  [UNDO_LEVEL]: 3,
  [HOSTS_LEVEL]: 4,
  [NEXT_GRANTS_LEVEL]: 5,
  [BACKUPS_LEVEL]: 7,
  [BACKUP_PLACES_LEVEL]: 8,
  [HOST_TEXTS_LEVEL]: 9,
  [REATTACH_LEVEL]: 10,
  [TENANT_RULE_LEVEL]: 11,
} as const;

/** The format of every new write that has no command of a higher level. */
export const WRITE_FORMAT = WRITE_FORMATS[REATTACH_LEVEL];

/** A feature level that has a write format. */
export type WriteLevel = keyof typeof WRITE_FORMATS;

type CommandType = CodedCommand['type'];

interface CommandRow<Type extends CommandType> {
  /** The opcode: the first field of the encoded command. Never change or reuse a code, because old logs are replayed. */
  readonly code: number;
  /** The first feature level that has the command. The decoder refuses the command in the format of a lower level. */
  readonly level: Type extends LeaderCommand['type'] ? number : WriteLevel;
  readonly family: FamilyOf<Type>;
  /** Whether the command never shares a write with another one. */
  readonly isAlone: boolean;
  /**
   * Whether the command is treated as growth, which the leader refuses at the quota or while disks are full. Removals
   * are exempt. So are settings, because they are few and small, and a credential must be revocable at any time.
   */
  readonly grows: boolean;
}

type FamilyOf<Type> = Type extends AdminCommand['type']
  ? 'admin'
  : Type extends RegistryCommand['type']
    ? 'registry'
    : Type extends LeaderCommand['type']
      ? 'leader'
      : 'basic';

/** Declares each command once. The compiler refuses a command without a row, and a level without a write format. */
export const COMMANDS = {
  merge: { code: 1, level: FIRST_FEATURE_LEVEL, family: 'basic', isAlone: false, grows: true },
  replace: { code: 2, level: FIRST_FEATURE_LEVEL, family: 'basic', isAlone: false, grows: true },
  delete: { code: 3, level: FIRST_FEATURE_LEVEL, family: 'basic', isAlone: false, grows: false },
  deleteValue: { code: 4, level: FIRST_FEATURE_LEVEL, family: 'basic', isAlone: false, grows: false },
  setRules: { code: 5, level: FIRST_FEATURE_LEVEL, family: 'basic', isAlone: false, grows: true },
  deleteRules: { code: 6, level: FIRST_FEATURE_LEVEL, family: 'basic', isAlone: false, grows: false },
  setFeatureLevel: { code: 7, level: FIRST_FEATURE_LEVEL, family: 'leader', isAlone: true, grows: false },
  setSettings: { code: 8, level: UNDO_LEVEL, family: 'basic', isAlone: false, grows: false },
  compareRows: { code: 9, level: COMPARISON_LEVEL, family: 'leader', isAlone: true, grows: false },
  renewVersion: { code: 10, level: RENEWAL_LEVEL, family: 'leader', isAlone: true, grows: false },
  skipVersions: { code: 11, level: SKIPPED_VERSIONS_LEVEL, family: 'leader', isAlone: true, grows: false },
  undo: { code: 16, level: UNDO_LEVEL, family: 'basic', isAlone: true, grows: true },
  erase: { code: 41, level: HOSTS_LEVEL, family: 'admin', isAlone: true, grows: false },
  recordBackup: { code: 49, level: BACKUPS_LEVEL, family: 'admin', isAlone: true, grows: false },
  recordBackupPlace: { code: 50, level: BACKUP_PLACES_LEVEL, family: 'admin', isAlone: true, grows: false },
  retireBackupPlace: { code: 51, level: BACKUP_PLACES_LEVEL, family: 'admin', isAlone: true, grows: false },
  // These were added at `LEASES_LEVEL`, which has no write format of its own.
  acquireLease: { code: 64, level: REATTACH_LEVEL, family: 'admin', isAlone: true, grows: true },
  releaseLease: { code: 65, level: REATTACH_LEVEL, family: 'admin', isAlone: true, grows: false },
  renewLeases: { code: 66, level: REATTACH_LEVEL, family: 'admin', isAlone: true, grows: false },
  advanceLeases: { code: 67, level: REATTACH_LEVEL, family: 'admin', isAlone: true, grows: false },
  awaitLease: { code: 68, level: LEASE_QUEUE_LEVEL, family: 'admin', isAlone: true, grows: true },
  withdrawFromLease: { code: 69, level: LEASE_QUEUE_LEVEL, family: 'admin', isAlone: true, grows: false },
  ...VM_COMMANDS,
} as const satisfies { readonly [Type in CommandType]: CommandRow<Type> };

/** The encoding of any command: its code, and then its fields. */
export const COMMAND = union<CodedCommand>('command', (type) => COMMANDS[type].code, {
  ...CORE_LAYOUTS,
  ...VM_LAYOUTS,
});

const LEVEL_BY_FORMAT = new Map<number | undefined, number>(
  Object.entries(WRITE_FORMATS).map(([level, format]) => [format, Number(level)]),
);

/** The feature level that introduced this first byte of a write; undefined if the byte is not a write format. */
export function levelOfFormat(format: number | undefined): number | undefined {
  return LEVEL_BY_FORMAT.get(format);
}

/** The highest level that any of the operations or conditions needs. */
export function levelOfOperations(
  operations: Operations,
  conditions: readonly Precondition[] = [],
): WriteLevel {
  if (operations[0] && 'reviewedAt' in operations[0]) return REVIEWED_UNDO_LEVEL;
  if (conditions.some(({ tree }) => tree === 'exposure')) return TENANT_RULE_LEVEL;
  let highest: WriteLevel = FIRST_FEATURE_LEVEL;
  for (const { type } of operations) {
    const { level } = COMMANDS[type];
    if (level > highest) highest = level;
  }
  return highest;
}

/** The commands whose row has `isAlone`. */
export type LoneCommand = Extract<
  CodedCommand,
  {
    type: {
      [Type in CommandType]: (typeof COMMANDS)[Type]['isAlone'] extends true ? Type : never;
    }[CommandType];
  }
>;

/** Whether the command must be the only operation of its write. */
export function standsAlone(command: CodedCommand): command is LoneCommand {
  return COMMANDS[command.type].isAlone;
}

export function isRegistryCommand(command: CodedCommand): command is RegistryCommand {
  return COMMANDS[command.type].family === 'registry';
}

export function isAdminCommand(command: CodedCommand): command is AdminCommand {
  return COMMANDS[command.type].family === 'admin';
}

export function isLeaderCommand(command: CodedCommand): command is LeaderCommand {
  return COMMANDS[command.type].family === 'leader';
}

const LEASE_TYPES: readonly CommandType[] = [
  'acquireLease',
  'awaitLease',
  'withdrawFromLease',
  'releaseLease',
  'renewLeases',
  'advanceLeases',
];

export function isLeaseCommand(command: CodedCommand): command is LeaseCommand {
  return LEASE_TYPES.includes(command.type);
}

/** Whether the command needs quota and free disk space: see `CommandRow.grows`. A write does if any operation does. */
export function mayGrowState(command: Command | UndoCommand): boolean {
  if (command.type === 'write') return command.operations.some(mayGrowState);
  const removesRange = command.type === 'setRange' && command.grant === null;
  return COMMANDS[command.type].grows && !removesRange;
}
