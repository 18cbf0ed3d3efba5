import type { IssuerCommand } from './issuer.ts';
import type { AccessRule, Leaf, Setting } from './state-content.ts';
import type { Version } from './version.ts';

/**
 * The records that have a history. Their names are: the host's for `host` and `session`, `HOST/FILE` for `file`,
 * `10.0.8.0/24` or `10.0.8.0/24@red` for `range`, and the network's.
 */
export const RECORD_KINDS = ['host', 'file', 'session', 'range', 'network'] as const;
export type RecordKind = (typeof RECORD_KINDS)[number];

export const SESSION_MODES = ['off', 'reported', 'required'] as const;
export type SessionMode = (typeof SESSION_MODES)[number];

/** The prefix of all settings of sessions. */
export const SESSION_SETTINGS = 'session/';
/** The setting with the session mode of one client is this prefix and the client. */
export const CLIENT_MODE_SETTING = 'session/client/';
/** Differs after each change of the session settings, so that a node notices one by reading one setting. */
export const SESSION_STAMP_SETTING = 'session/stamp';

export const DEFAULT_NETWORK = 'default';

// These limits are part of the format.
export const MAX_HOST_ADDRESSES = 256;
/** The mapping keys and rules that one write may give to the addresses of its hosts. */
export const MAX_HOST_ROWS = 200_000;
/** The length of their texts. */
export const MAX_HOST_CHARACTERS = 64 * 1024 * 1024;

/** What a client may see. */
export interface Grant {
  /** The paths are relative to `/self`. See `targetsOf` for the values. */
  readonly mapping: readonly Leaf[];
  /** Null: it may read the targets of the mapping. */
  readonly rules: readonly AccessRule[] | null;
}

export type NetworkGrant = readonly [network: string, grant: Grant];

/** What the identity tokens of a host may say. */
export interface HostIdentity {
  readonly audiences: readonly string[];
  readonly claims: readonly (readonly [name: string, value: string])[];
}

export interface HostRecord {
  /** Of this life. No other host ever gets it. */
  readonly id: string;
  /** The version that began this life, or the undo that brought it back. */
  readonly born: Version;
  /** False: the host exists only because mappings have the key `node` with the target `/nodes/NAME`. */
  readonly isRegistered: boolean;
  readonly instanceId: string;
  /** Whether an instance id in a mapped `cloud-init` branch replaces this one. Ends when the host is given one, or files. */
  readonly followsSeed: boolean;
  /** The OpenStack project; empty for none. */
  readonly tenant: string;
  /** Canonical clients: `10.0.0.5` or `10.0.0.5@red`. */
  readonly addresses: readonly string[];
  /** Those of the addresses, and those in which the host expects one. */
  readonly networks: readonly string[];
  /** For the next address, while the host has none. */
  readonly parked: Grant | null;
  /**
   * What the released addresses of a network could see, until the host gets another one there. Sorted, and only for its
   * `networks`. Absent if empty, and below `LEASES_LEVEL`.
   */
  readonly next?: readonly NetworkGrant[] | undefined;
  /** With this, only a write that `isByAdmin` may change the host. */
  readonly identity?: HostIdentity | undefined;
}

/** The owner of an address. */
export interface Binding {
  readonly host: string;
  /** The version that gave the address to this host. */
  readonly since: Version;
  /** New each time that the address is bound. Waits and streams end with it. */
  readonly tenure: string;
  /** Whether session tokens cover the tenure. False if a mapping bound the address: its tokens are those of release 0.2.0. */
  readonly bindsTokens: boolean;
}

/** Creates or changes a host. A part that is undefined stays as it is. */
export interface PutHost {
  readonly type: 'putHost';
  readonly name: string;
  /** Whether a missing host is created. */
  readonly creates: boolean;
  /** Whether addresses are taken from their owners. */
  readonly takesOver: boolean;
  readonly addresses?: readonly string[] | undefined;
  readonly networks?: readonly string[] | undefined;
  readonly mapping?: Grant['mapping'] | undefined;
  readonly rules?: Grant['rules'] | undefined;
  /** Replaces all boot files. */
  readonly files?: readonly (readonly [name: string, base64: string])[] | undefined;
  readonly instanceId?: string | undefined;
  readonly tenant?: string | undefined;
  readonly session?: SessionMode | null | undefined;
  readonly identity?: HostIdentity | null | undefined;
}

/** `boot` is cloud-init's `phone_home`; `password` is the encrypted one of Windows. */
export const REPORT_PARTS = ['boot', 'password'] as const;
export type ReportPart = (typeof REPORT_PARTS)[number];

export interface Reported {
  /** In milliseconds since 1970. */
  readonly time: number;
  /** The client that sent it. */
  readonly address: string;
  /** The state does not interpret it. */
  readonly value: string;
}

/** What a guest has reported. It counts only while its host has these two ids. */
export type Report = Pick<HostRecord, 'id' | 'instanceId'> & { readonly [part in ReportPart]?: Reported };

/** These make no version. */
export type ReportCommand =
  /** No effect if the part exists, if the address has another tenure, or if its host has another instance id. */
  | {
      readonly type: 'addReport';
      readonly address: string;
      readonly tenure: string;
      readonly instanceId: string;
      readonly part: ReportPart;
      readonly value: string;
    }
  | { readonly type: 'deleteReport'; readonly name: string };

/** Removes the old values at and below a path of the data. A boot file counts as `/nodes/HOST/cloud-init/FILE`. */
export interface EraseCommand {
  readonly type: 'erase';
  readonly path: string;
}

/** The version of the last erase. */
export const ERASED_SETTING = 'erase/version';

/** Replaces `BACKUP_SETTING`, and makes no version. The state does not interpret the value. */
export interface RecordBackupCommand {
  readonly type: 'recordBackup';
  readonly value: string;
}

/** JSON: the `time` of the last `recordBackup`, and its `value`. */
export const BACKUP_SETTING = 'backup/last';

export type RegistryCommand =
  | PutHost
  | ReportCommand
  | EraseCommand
  | IssuerCommand
  | RecordBackupCommand
  | { readonly type: 'deleteHost'; readonly name: string }
  | {
      readonly type: 'bindAddress';
      readonly name: string;
      readonly address: string;
      readonly takesOver: boolean;
      /** Whether the address may be in a network that is new to the host. */
      readonly addsNetwork: boolean;
    }
  /** No effect unless this host has the address. */
  | { readonly type: 'releaseAddress'; readonly name: string; readonly address: string }
  /** Sets an item of `HostRecord.next`. No effect unless the host is registered in the network. */
  | { readonly type: 'setNextGrant'; readonly name: string; readonly network: string; readonly grant: Grant }
  /** Null removes the range. */
  | { readonly type: 'setRange'; readonly name: string; readonly grant: Grant | null }
  /** The state does not interpret the value. An empty one removes the record. */
  | { readonly type: 'setNetwork'; readonly name: string; readonly value: string }
  /** Sets all settings, unless one of them exists. They may be random: a retry may have other ones, or none. */
  | { readonly type: 'initSettings'; readonly settings: readonly Setting[] };

export function isRecordKind(kind: string): kind is RecordKind {
  return RECORD_KINDS.some((one) => one === kind);
}

/** The data of the host NAME are at `/nodes/NAME`. */
export function dataPathOf(host: string): string {
  return `/nodes/${host}`;
}

/** The first name of a path of the mapping tree; empty for the root. */
export function clientAt(path: string): string {
  const end = path.indexOf('/', 1);
  return path.slice(1, end < 0 ? undefined : end);
}

export const CONFLICT_CAUSES = [
  /** `address` belongs to `host`, or has a mapping or rules of its own if `host` is empty. */
  'taken',
  'noHost',
  /** `host` is not in the network of `address`. */
  'foreignNetwork',
  'tooManyAddresses',
  'tooManyRows',
  /** An undo: `host` has since lost an address, or ended. */
  'movedOn',
  /** `host` has an identity, or would get one, and the write is not an admin's. */
  'needsAdmin',
] as const;

/** Why the hosts in the state forbid a write. */
export interface HostConflict {
  readonly cause: (typeof CONFLICT_CAUSES)[number];
  readonly host: string;
  readonly address: string;
}

/** The network of a canonical client or range. */
export function networkNameOf(client: string): string {
  const at = client.indexOf('@');
  return at < 0 ? DEFAULT_NETWORK : client.slice(at + 1);
}

/** The path by which `delete` and `replace` name all mappings of a network. */
export function networkPath(network: string): string {
  return network === DEFAULT_NETWORK ? '/' : `/@${network}`;
}

/** The reverse of `networkPath`; null for the path of a client or of a key. */
export function networkAt(path: string): string | null {
  if (path === '/') return DEFAULT_NETWORK;
  return path.startsWith('/@') ? path.slice(2) : null;
}

/** Whether a value of the mapping tree is a JSON list of layers. All other values are one path. */
export function hasLayers(value: string): boolean {
  return value.startsWith('["/');
}

/** The paths in a value of the mapping tree, as they were written. Later ones win. */
export function targetsOf(value: string): readonly string[] {
  return hasLayers(value) ? JSON.parse(value) : [value];
}
