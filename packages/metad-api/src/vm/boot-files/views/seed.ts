import { textOf, valueAt, type YamlMap } from '../files/value.ts';

/**
 * The input of the views. Each view generates the files of one cloud-init data source: EC2, OpenStack or NoCloud. A
 * seed is the boot files of a host, or the branch of the data that a client maps as `cloud-init`.
 *
 * Only the user's bytes are stored. The views are generated when they are read, so a better translation needs no migration.
 */
export interface Seed {
  readonly metaData: YamlMap;
  /** Undefined for a missing file. */
  file(name: string): Buffer | undefined;
  /**
   * The host whose boot files these are. Null for a branch of the data. Such a seed gets no defaults, and lists only
   * a basic set of names.
   */
  readonly host: HostFacts | null;
  /** The EC2 view may cache here what it has generated from `metaData` and `host`, for the guest's next requests. */
  readonly cache?: { ec2?: { readonly metaData: YamlMap; readonly files: Folder } };
}

/** A file or a folder of a view. A function generates a file only when it is requested, and returns undefined if it is missing. */
export type Entry = string | Buffer | Folder | (() => string | Buffer | undefined);
export type Folder = ReadonlyMap<string, Entry>;

/** Creates a folder, and leaves out undefined entries. */
export function folder(entries: Readonly<Record<string, Entry | undefined>>): Folder {
  return new Map(Object.entries(entries).filter((entry): entry is [string, Entry] => entry[1] !== undefined));
}

/** The values that several views show under different names. */
export interface InstanceFacts {
  readonly instanceId: string;
  readonly hostname: string | undefined;
  readonly zone: string | undefined;
  readonly region: string | undefined;
}

const DEFAULT_REGION = 'local-1';

export function instanceFactsOf({ metaData, host }: Seed): InstanceFacts {
  const text = (...names: string[]) => textOf(valueAt(metaData, ...names));
  if (host === null) {
    const instanceId = text('instance-id') ?? '';
    return { instanceId, hostname: text('local-hostname'), zone: undefined, region: undefined };
  }
  const zone =
    text('placement', 'availability-zone') ?? text('availability-zone') ?? text('availability_zone');
  // cloud-init and the AWS SDKs take a zone without its last letter for the region.
  const region =
    text('placement', 'region') ?? text('region') ?? /^(.*\d)[a-z]$/.exec(zone ?? '')?.[1] ?? DEFAULT_REGION;
  return {
    instanceId: host.instanceId,
    hostname: text('local-hostname') ?? text('hostname') ?? (host.vmLabel || host.host),
    zone: zone ?? `${region}a`,
    region,
  };
}

/** The parts of a host's record that guests see. */
export interface HostFacts {
  readonly host: string;
  /** Only for an enrolled host: the name of its VM as a DNS name. It replaces `host` as the default host name. */
  readonly vmLabel?: string;
  readonly instanceId: string;
  /** Empty if the host has no tenant. `ipv4` and `ipv6` are empty if it has no such address. */
  readonly tenant: string;
  readonly ipv4: string;
  readonly ipv6: string;
  /**
   * Set only if the client is a MAC address. Lists that address and then the host's other MAC addresses, separated by
   * spaces.
   */
  readonly macs?: string;
}
