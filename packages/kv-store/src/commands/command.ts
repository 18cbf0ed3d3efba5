import type { IssuerCommand } from '../vm/commands/issuer.ts';
import {
  CONFLICT_CAUSES,
  type HostConflict,
  RECORD_KINDS,
  type RegistryCommand,
} from '../vm/commands/registry.ts';
import type { BackupCommand, EraseCommand } from './admin.ts';
import type { LeaseCommand, LeaseConflict, WriteLease } from './lease.ts';
import type { AccessRule, Leaf, Setting, TreeName } from './state-content.ts';
import type { Version } from './version.ts';
import type { WriteCredential } from './write-credential.ts';

/**
 * The kinds of rows that a write can change: values of a tree, access rules, or records of the registry (the table of
 * hosts, address ranges and networks).
 */
export type ChangeKind = (typeof CHANGE_KINDS)[number];
const CHANGE_KINDS = ['data', 'mapping', 'rules', ...RECORD_KINDS] as const;

export function isChangeKind(kind: string): kind is ChangeKind {
  return CHANGE_KINDS.some((one) => one === kind);
}

/**
 * The kinds of things that a precondition can check. For rules and records its path is `/NAME`. For
 * `hostData` the path `/NAME` stands for the branch `/nodes/NAME` of the data, and for `profileData` for `/profiles/NAME`.
 * A `setting` has the path `/NAME`, allows only `equals`, and is empty if it is not set.
 */
export type ConditionKind =
  | TreeName
  | 'rules'
  | 'host'
  | 'range'
  | 'network'
  | 'hostData'
  | 'profile'
  | 'profileData'
  | 'setting'
  | 'exposure';

/**
 * One change of the state. Its paths are canonical and its content is checked before it is proposed. So applying it
 * needs no decision that could differ between nodes. Only a HostConflict can still refuse it. That can happen to a
 * command on hosts or profiles, and to a command on the mapping or rules of a host's address.
 */
export type ContentCommand =
  /** Sets each leaf and keeps the rest (PUT; a KV `Put` is a merge of one leaf). */
  | { readonly type: 'merge'; readonly tree: TreeName; readonly leaves: readonly Leaf[] }
  /** Removes `path` with everything below it, then sets the leaves (POST). */
  | {
      readonly type: 'replace';
      readonly tree: TreeName;
      readonly path: string;
      readonly leaves: readonly Leaf[];
    }
  /** Removes each path with everything below it (DELETE; its parameter `subs` gives several paths). */
  | {
      readonly type: 'delete';
      readonly tree: TreeName;
      readonly paths: readonly string[];
      /** Makes way for new lists. A strict write is refused if one of the paths has a child that is not an index. */
      readonly onlyLists?: true;
    }
  /** Removes the value of one path and keeps everything below it (KV `Del`). */
  | { readonly type: 'deleteValue'; readonly tree: TreeName; readonly path: string }
  /**
   * Replaces the rule lists of these clients. As in the Metad API, `host` here is a client's address, not a host
   * record.
   */
  | {
      readonly type: 'setRules';
      readonly rules: readonly (readonly [host: string, rules: readonly AccessRule[]])[];
    }
  | { readonly type: 'deleteRules'; readonly hosts: readonly string[] }
  /**
   * Changes settings that all nodes share, such as credentials. An empty value removes a setting. The history records
   * only who did this and when, and an undo does not restore them.
   */
  | { readonly type: 'setSettings'; readonly settings: readonly Setting[] }
  | RegistryCommand
  | AdminCommand;

/** The commands that are the only operation of their write. All but those on leases need the scope `admin`. */
export type AdminCommand = EraseCommand | BackupCommand | IssuerCommand | LeaseCommand;

/** The commands that `vm/` defines. The core passes them to `VmFeatures`. */
export type VmCommand = RegistryCommand | IssuerCommand;

/** Restores the values that a version replaced. It can be refused, so it is the only operation of its write. */
export interface UndoCommand {
  readonly type: 'undo';
  readonly version: Version;
  /** Undo even if later writes changed the same paths. */
  readonly overwrites: boolean;
  /** Undo even if later rules or mappings could show the restored data to clients. */
  readonly exposes: boolean;
  /** Limits `overwrites` to the changes up to this version. Needs `REVIEWED_UNDO_LEVEL`. */
  readonly reviewedAt?: Version;
}

/** A condition that is checked right before a write is applied. If one fails, nothing of the write is applied. */
export type Precondition =
  /**
   * The path exists (see `present`), and nothing at or below it changed after `version`. Fails as well if the history
   * does not reach back that far, or if `version` does not exist yet: the sender must read again. For `rules` and
   * `hostData` and `profileData` the path need not exist.
   */
  | {
      readonly type: 'unchangedSince';
      readonly tree: ConditionKind;
      readonly path: string;
      readonly version: Version;
    }
  /** There is no value at or below the path. Holds for the root of an empty tree. */
  | { readonly type: 'absent'; readonly tree: ConditionKind; readonly path: string }
  /** There is a value at or below the path. Always holds for the root, which reads find in an empty tree too. */
  | { readonly type: 'present'; readonly tree: ConditionKind; readonly path: string }
  /** The path itself has this value. From `VISIBLE_EQUALS_LEVEL` on, the value must not be hidden. */
  | {
      readonly type: 'equals';
      readonly tree: TreeName | 'setting';
      readonly path: string;
      readonly value: string;
    };

/** One request to the manage API: applied as one version, or not at all. */
export interface WriteCommand {
  readonly type: 'write';
  /** Milliseconds since 1970; 0 until the leader stamps it (`stampWrite`), right before it proposes the write. */
  readonly time: number;
  /** The sender's address, or `name (address)`; empty if unknown. */
  readonly author: string;
  /** A request with a key is applied once, however often it is sent; empty = no key. */
  readonly idempotencyKey: string;
  /**
   * Maximum size of all replaced values that the state keeps for undo, in bytes; 0 means that no old values of this
   * write are kept. Unlimited until the leader stamps it, together with the time. null only in the logs of release
   * 0.1.0, where replaced values are only in the history.
   */
  readonly undoBytes: number | null;
  /**
   * Set only if the sender has the scope `admin`. Allows changes of hosts that have an identity, and so can get
   * identity tokens (JWTs). Needs feature level 3. A retry may set it differently.
   */
  readonly isByAdmin?: true;
  /**
   * A strict write never hides a value or a mapping key, and never stores a hidden one. Needs `STRICT_WRITES_LEVEL`. A retry may
   * set it differently.
   */
  readonly isStrict?: true;
  /** Needs `LEASES_LEVEL`. A retry may set another fence, but no other owner of the values. */
  readonly lease?: WriteLease;
  /**
   * Checked before all else. If it fails, the result specifies the precondition after the last one. Needs
   * `CREDENTIAL_CONDITION_LEVEL`. A retry may set it differently.
   */
  readonly credential?: WriteCredential | undefined;
  readonly preconditions: readonly Precondition[];
  /** Applied in this order. */
  readonly operations: Operations;
}

export type Operations = readonly ContentCommand[] | readonly [UndoCommand];

export function isUndo(operations: Operations): operations is readonly [UndoCommand] {
  return operations[0]?.type === 'undo';
}

/** Raises the feature level. A leader proposes it only if all members support the level. */
export interface FeatureLevelCommand {
  readonly type: 'setFeatureLevel';
  /** No effect if this is not above the current level. */
  readonly level: number;
}

/** Tells every node to hash its rows as they are before this entry. Changes no row, and creates no version. */
export interface CompareRowsCommand {
  readonly type: 'compareRows';
  /** The voter whose hash the operator has chosen to trust in place of a quorum's hash, or null if there is none. */
  readonly trusted: number | null;
}

/**
 * Creates a version in which everything is treated as changed. No node has used its number, not even a damaged node
 * whose version has run ahead. So the clients of all nodes read again, and replace any values from a damaged node.
 */
export interface RenewVersionCommand {
  readonly type: 'renewVersion';
}

/**
 * Makes the next version skip all numbers that the cluster may have used before its disks were reverted: see
 * skipped-versions.ts. Creates no version itself.
 */
export interface SkipVersionsCommand {
  readonly type: 'skipVersions';
  /** The cluster's time, in milliseconds since 1970. */
  readonly time: number;
}

/** The commands that only a leader proposes. They are never part of a write. */
export type LeaderCommand =
  FeatureLevelCommand | CompareRowsCommand | RenewVersionCommand | SkipVersionsCommand;

/**
 * A command in the log. Only logs of releases before 0.1.0 have a ContentCommand outside a write; it leaves no history.
 */
export type Command = WriteCommand | ContentCommand | LeaderCommand;

/** Every command except `write`, which only wraps other commands and has no code. */
export type CodedCommand = ContentCommand | UndoCommand | LeaderCommand;

/** Maximum length of `WriteCommand.author`, in bytes of UTF-8. */
export const MAX_AUTHOR_BYTES = 256;

/** Maximum length of an idempotency key, which is visible ASCII. */
export const MAX_KEY_BYTES = 255;

/** A write that the leader has not stamped yet. */
export function writeOf(
  operations: Operations,
  conditions: Partial<
    Pick<
      WriteCommand,
      'author' | 'idempotencyKey' | 'isByAdmin' | 'isStrict' | 'lease' | 'credential' | 'preconditions'
    >
  > = {},
): WriteCommand {
  return {
    type: 'write',
    time: 0,
    author: '',
    idempotencyKey: '',
    undoBytes: Number.MAX_SAFE_INTEGER,
    preconditions: [],
    ...conditions,
    operations,
  };
}

/** The result of applying one entry. `version` is the version of the state right after it, unless noted. */
export type WriteResult =
  /** This result is also used for entries without a write, and for writes that changed nothing. */
  | {
      readonly type: 'applied';
      readonly version: Version;
      /** The removed values are not kept, so this write can't be undone. */
      readonly isFinal?: true;
      /** The write has changed nothing, so `version` is that of an earlier write. */
      readonly isUnchanged?: true;
    }
  /** The same request was applied before; `version` is the version that it returned then. */
  | { readonly type: 'repeated'; readonly version: Version }
  /** Not applied; `precondition` is the index of the first one that failed. */
  | { readonly type: 'preconditionFailed'; readonly version: Version; readonly precondition: number }
  /** Not applied: a different request had the same idempotency key. */
  | { readonly type: 'keyReused'; readonly version: Version }
  | (Refusal & { readonly version: Version });

/** A write was not applied, because it conflicts with the state. */
export type Refusal =
  | { readonly type: 'leaseConflict'; readonly conflict: LeaseConflict }
  | { readonly type: 'shapeConflict'; readonly conflict: ShapeConflict }
  | { readonly type: 'hostConflict'; readonly conflict: HostConflict }
  | { readonly type: 'undoRefused'; readonly obstacle: Obstacle };

/** The causes of all kinds of conflicts in a `Refusal`. */
export const REFUSAL_CAUSES = [
  ...CONFLICT_CAUSES,
  'hasChildren',
  'notAList',
  'leaseHeld',
  'leaseLost',
  'leaseFull',
] as const;

/** Why the shape of the data forbids a strict write. */
export interface ShapeConflict {
  /**
   * `hasChildren`: the write has a value for a path that has children. `notAList`: it has a list for a branch that is not
   * a list.
   */
  readonly cause: 'hasChildren' | 'notAList';
  readonly path: string;
}

/**
 * The reason why an undo is refused. The flags `overwrites` and `exposes` of the undo override the reasons of those
 * names.
 */
export type Obstacle =
  /** The version does not exist, or the values that it replaced are not kept. */
  | { readonly type: 'notKept' }
  /** This path, this record, or the rules of this client changed again after the version. */
  | { readonly type: 'overwrites'; readonly kind: ChangeKind; readonly name: string }
  /** This client, range or host later got rules or a mapping that could show it the restored data. */
  | { readonly type: 'exposes'; readonly host: string };
