import { networkNameOf } from '../../commands/client.ts';
import type { Grant } from '../../commands/grant.ts';
import { isMacClient } from '../../commands/mac-address.ts';
import type { Setting } from '../../commands/state-content.ts';
import type { Version } from '../../commands/version.ts';

/*
 * The records of the table `registry` (hosts, ranges and networks), and the commands that change them.
 *
 * A host is the record of a VM, and owns the clients that are its addresses. While it has an address, it has no mapping
 * or rules besides those of its clients. So `/v1/hosts` and the older Metad API, which edits mappings and rules by
 * address, can't disagree, and a read needs no join. A range is an IP prefix with a mapping and rules. These apply to
 * each address in the prefix that has no host, mapping or rules of its own.
 */

/**
 * The kinds of records that have history and undo. They survive a restore. The name of a record is the host's name for
 * `host` and `session`, `HOST/FILE` or `/profiles/NAME/FILE` for `file`, `10.0.8.0/24` or `10.0.8.0/24@red` for
 * `range`, and its own name for `network` and `profile`. See tenants.ts for `tenant` and `exposure`.
 */
export const RECORD_KINDS = [
  'host',
  'file',
  'session',
  'range',
  'network',
  'profile',
  'tenant',
  'exposure',
] as const;
export type RecordKind = (typeof RECORD_KINDS)[number];

/** Whether reads need a session token, as in EC2's IMDSv2. `reported` serves reads without a token, but lists their clients. */
export const SESSION_MODES = ['off', 'reported', 'required'] as const;
export type SessionMode = (typeof SESSION_MODES)[number];

/** The settings that record whose VM a NIC was when its network changed its tenant. */
export const TENANT_RECORDS = 'gateway/tenant/';

export const SESSION_SETTINGS = 'session/';
/** The setting with the session mode of one client is this prefix and the client. */
export const CLIENT_MODE_SETTING = 'session/client/';
/** This setting changes whenever any session setting changes, so a node can detect a change with a single read. */
export const SESSION_STAMP_SETTING = 'session/stamp';

/**
 * The settings that every network has, with their defaults. Do not add a setting here, because all releases must store
 * the same record.
 */
export const UNSET_NETWORK = { proxies: [], maxLag: null, session: null, neutron: false, reports: false };

// These limits must not change, because a node with other limits would produce different rows from the same log.
export const MAX_HOST_ADDRESSES = 256;
/** Maximum number of mapping keys and rules that one write may give to the addresses of its hosts. */
export const MAX_HOST_ROWS = 200_000;
/** Maximum total length of those keys, their values and the paths of those rules. */
export const MAX_HOST_CHARACTERS = 64 * 1024 * 1024;

export type NetworkGrant = readonly [network: string, grant: Grant];

export interface HostIdentity {
  readonly audiences: readonly string[];
  readonly claims: readonly (readonly [name: string, value: string])[];
}

export interface HostRecord {
  /**
   * The id of this life of the host. A life lasts from the host's creation to its removal, so a host that is added
   * again under the same name has another id.
   */
  readonly id: string;
  /** The version that created the host with this id, or the version of the undo that restored it. */
  readonly born: Version;
  /** False means that the host exists only because mappings have the key `node` with the target `/nodes/NAME`. */
  readonly isRegistered: boolean;
  readonly instanceId: string;
  /**
   * Whether the instance id in the host's seed replaces `instanceId`. The seed is the branch of the data that the
   * mapping key `cloud-init` points to. Becomes false when the host is given an instance id, boot files, a profile or
   * an identity.
   */
  readonly followsSeed: boolean;
  /** The owner of the host; empty for none. */
  readonly tenant: string;
  /** Canonical clients: IP addresses such as `10.0.0.5` or `10.0.0.5@red`, followed by MAC addresses. */
  readonly addresses: readonly string[];
  /** The networks of the addresses, and the networks in which the host expects an address. */
  readonly networks: readonly string[];
  /** Those of `networks` that the host is in only because of a MAC address. Absent if empty. See `ownNetworksOf`. */
  readonly macNetworks?: readonly string[] | undefined;
  /** The grant for the next address, while the host has no address. Otherwise null. */
  readonly parked: Grant | null;
  /**
   * The grant of the released addresses of each network, until the host gets another address in that network. The new
   * address then sees no more than the released addresses did. Sorted, and only for the host's `networks`. Absent if
   * empty, and below `NEXT_GRANTS_LEVEL`.
   */
  readonly next?: readonly NetworkGrant[] | undefined;
  /** Set if the host can get identity tokens. Then only a write that `isByAdmin` may change the host. */
  readonly identity?: HostIdentity | undefined;
  /**
   * Further fields of the host in the manage API, which the state machine does not interpret. Sorted by name. Absent if
   * there is none.
   */
  readonly texts?: Readonly<Record<string, string>> | undefined;
  /** The names of the host's profiles. Later profiles take precedence. Absent if the host has none. */
  readonly profiles?: readonly string[] | undefined;
  /** Set if the host's boot files are merged with those of its profiles instead of replacing them: see `winningFiles`. */
  readonly merge?: true | undefined;
  /** Set if `EnrollHost` created the host. `fqdn`: the guest's host name keeps the dots of `vm`. */
  readonly enrolled?:
    | (Pick<EnrollHost, 'network' | 'uuid' | 'vm' | 'proof'> & { readonly fqdn?: boolean })
    | undefined;
}

/** The owner of an address. */
export interface Binding {
  readonly host: string;
  /** The version that gave the address to this host. */
  readonly since: Version;
  /**
   * The id of the address lease, which lasts while one host has the address. Each binding gets a new id, and the long
   * polls and streams of the old lease end. The field name `tenure` is part of the stored JSON.
   */
  readonly tenure: string;
  /**
   * Whether session tokens are valid only for this lease. False if a mapping bound the address: its session tokens are
   * not tied to a lease, as in release 0.2.0.
   */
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
  /** Replaces the IP addresses. */
  readonly addresses?: readonly string[] | undefined;
  /** Replaces the MAC addresses. Needs `MACS_LEVEL`. */
  readonly macs?: readonly string[] | undefined;
  readonly networks?: readonly string[] | undefined;
  readonly mapping?: Grant['mapping'] | undefined;
  readonly rules?: Grant['rules'] | undefined;
  /** Replaces all boot files. */
  readonly files?: readonly (readonly [name: string, base64: string])[] | undefined;
  readonly instanceId?: string | undefined;
  readonly tenant?: string | undefined;
  readonly session?: SessionMode | null | undefined;
  readonly identity?: HostIdentity | null | undefined;
  /** Sets these items of `HostRecord.texts`, and keeps the others. An empty text removes one. Needs `HOST_TEXTS_LEVEL`. */
  readonly texts?: readonly (readonly [name: string, text: string])[] | undefined;
  /** Replaces the list of profiles. Needs `PROFILES_LEVEL`. */
  readonly profiles?: readonly string[] | undefined;
  /** Needs `MERGE_LEVEL`. */
  readonly merge?: boolean | undefined;
  /** Whether the data of another tenant may pass to the host's tenant. Needs `TENANT_DATA_LEVEL`. */
  readonly takesData?: true | undefined;
}

/**
 * Creates the host of a VM, with the profiles that its network lists. No effect if `findEnrollmentObstacle` finds an
 * obstacle.
 */
export interface EnrollHost {
  readonly type: 'enrollHost';
  readonly network: string;
  /** The VM's UUID, in lowercase. Through gateways, the host serves only the VM with this UUID. */
  readonly uuid: string;
  /** The hypervisor's name for the VM. The VM's owner chooses the name, so it can be any text. */
  readonly vm: string;
  /** All NICs of the VM, as clients. The host gets those in `network`. */
  readonly nics: readonly string[];
  readonly tags: readonly string[];
  readonly files: NonNullable<PutHost['files']>;
  /**
   * A fingerprint that identifies the VM even after its NICs and its UUID have changed. The VM's owner cannot choose
   * the fingerprint. Needs `REATTACH_LEVEL`.
   */
  readonly proof?: string;
}

/** Makes an enrolled host serve the VM with this UUID. `proof` is empty if that VM has no fingerprint. */
export interface ReattachHost extends Required<Pick<EnrollHost, 'uuid' | 'proof'>> {
  readonly type: 'reattachHost';
  readonly name: string;
}

/** See profile.ts. */
export interface ProfileRecord {
  /** The owner of the profile; empty for none. */
  readonly tenant: string;
  /**
   * Set if the profile's boot files are merged with those of earlier profiles instead of replacing them: see
   * `winningFiles`.
   */
  readonly merge?: true | undefined;
}

/** Creates or changes a profile. A part that is undefined stays as it is. */
export interface PutProfile {
  readonly type: 'putProfile';
  readonly name: string;
  /** Replaces all boot files. */
  readonly files?: readonly (readonly [name: string, base64: string])[] | undefined;
  readonly tenant?: string | undefined;
  /** Needs `MERGE_LEVEL`. */
  readonly merge?: boolean | undefined;
  readonly takesData?: PutHost['takesData'];
}

/** `deleteProfile` is refused while a host has the profile, or a network enrolls with it. */
export type ProfileCommand = PutProfile | { readonly type: 'deleteProfile'; readonly name: string };

/**
 * The parts of a report, which a guest posts after its boot. `boot` is cloud-init's `phone_home`; `password` is the
 * encrypted password of a Windows guest.
 */
export const REPORT_PARTS = ['boot', 'password'] as const;
export type ReportPart = (typeof REPORT_PARTS)[number];

export interface Reported {
  /** In milliseconds since 1970. */
  readonly time: number;
  /** The client that sent it. */
  readonly address: string;
  /** An opaque value, which the state machine does not interpret. */
  readonly value: string;
}

/** Everything that a host's guest has reported. It is valid only while the host has this id and this instance id. */
export type Report = Pick<HostRecord, 'id' | 'instanceId'> & { readonly [part in ReportPart]?: Reported };

/** The commands on reports. They create no version. */
export type ReportCommand =
  /**
   * No effect if the part was already reported, if the address has another lease, or if its host has another instance
   * id.
   */
  | {
      readonly type: 'addReport';
      readonly address: string;
      /** The id of the address lease under which the guest sent the report. */
      readonly tenure: string;
      readonly instanceId: string;
      readonly part: ReportPart;
      readonly value: string;
    }
  | { readonly type: 'deleteReport'; readonly name: string };

export type RegistryCommand =
  | PutHost
  | EnrollHost
  | ReattachHost
  | ProfileCommand
  | ReportCommand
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
  /** An empty value removes the record. Any other is a JSON object of settings: see `networkRecord`. */
  | { readonly type: 'setNetwork'; readonly name: string; readonly value: string }
  /** Replaces the `Exposure` of a reader. The write may then give that reader paths that lead to other tenants. */
  | {
      readonly type: 'setExposure';
      readonly name: string;
      readonly exposed: readonly (readonly [path: string, tenant: string])[];
    }
  /** Exposes the other tenants at each path that the write adds to a grant, and lets hosts enter their networks. */
  | { readonly type: 'exposeGrants' }
  /**
   * Sets all these settings, unless one of them exists. The values may be random, so a retry of the write may have
   * other values, or omit this command.
   */
  | { readonly type: 'initSettings'; readonly settings: readonly Setting[] };

export function isRecordKind(kind: string): kind is RecordKind {
  return RECORD_KINDS.some((one) => one === kind);
}

/** The data of the host NAME are at `/nodes/NAME`. */
export function dataPathOf(host: string): string {
  return `/nodes/${host}`;
}

export const CONFLICT_CAUSES = [
  /** `address` belongs to `host`, or has a mapping or rules of its own if `host` is empty. */
  'taken',
  'noHost',
  /** `host` is not in the network of `address`. */
  'foreignNetwork',
  'tooManyAddresses',
  'tooManyRows',
  /** An undo is refused because `host` has lost an address or was removed after the version to undo. */
  'movedOn',
  /** `host` has an identity, or would get one, and the write is not marked `isByAdmin`. */
  'needsAdmin',
  /** `host` would have the profile `address`, which does not exist. */
  'noProfile',
  /** The profile `address` can't be removed, because `host` has it. */
  'profileInUse',
  /** `host` would have both profiles and a mapping key `profile` of its own. */
  'ownProfileKey',
  /** Like `noProfile` and `profileInUse`, where `host` is a network that enrolls with the profile. */
  'noProfileToEnroll',
  'profileEnrolls',
  'notEnrolled',
  /** `host` is enrolled for the VM with the UUID `address`, or has that instance id. */
  'uuidTaken',
  /** The host or profile whose data are at the path `host` belongs to the tenant `address`, and would get another one. */
  'otherTenant',
  /** The data at the path `host` remain from a removed host or profile of the tenant `address`. */
  'tenantLeftData',
  /** The reader `host` would get a path to another tenant's data. `address` is a `Crossing`, as JSON. */
  'readsTenant',
  /** Like `readsTenant`, where `host` would enter another tenant's network. */
  'entersTenant',
  /** The path `address` can't be exposed to the reader `host`, whose grant does not have that path. */
  'notGranted',
] as const;

/** A reader of the tenant `own` meets `tenant` at a path or in a network. */
export interface Crossing {
  readonly own: string;
  readonly at: string;
  readonly tenant: string;
}

/** Why the hosts, profiles or networks in the state forbid a write. */
export interface HostConflict {
  readonly cause: (typeof CONFLICT_CAUSES)[number];
  readonly host: string;
  readonly address: string;
}

/**
 * The `networks` of a host as the manage API shows them: those of its IP addresses, and those that a write has listed
 * explicitly. Networks that the host is in only because of a MAC address are left out. A program that does not support
 * MAC addresses would see them as a difference from its configuration, and could never remove them.
 */
export function ownNetworksOf({ addresses, networks, macNetworks }: HostRecord): readonly string[] {
  if (macNetworks === undefined) return networks;
  const withMac = addresses.filter(isMacClient).map(networkNameOf);
  return networks.filter((network) => !macNetworks.includes(network) || !withMac.includes(network));
}

/** The reverse of `ownNetworksOf`: all networks of a host that the manage API has shown, sorted. */
export function allNetworksOf(host: {
  readonly networks: readonly string[];
  readonly macs?: readonly string[];
}): readonly string[] {
  return [...new Set([...host.networks, ...(host.macs ?? []).map(networkNameOf)])].sort();
}
