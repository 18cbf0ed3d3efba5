import { type Members, textOf, valueAt } from '../files/value.ts';

/** The input of all views. */
export interface Seed {
  readonly metaData: Members;
  /** Undefined for a missing file. */
  file(name: string): Buffer | undefined;
  /**
   * Null for a branch of the data. It gets no defaults and no further names in listings: during an upgrade, a guest may send
   * its next request to a node of release 0.2.0.
   */
  readonly host: HostFacts | null;
  /** Where the EC2 view may keep what it has made of `metaData` and `host`, for the guest's next requests. */
  readonly kept?: { ec2?: { readonly metaData: Members; readonly files: Folder } };
}

/** The parts of a host's record that guests see. */
export interface HostFacts {
  readonly host: string;
  readonly instanceId: string;
  /** Empty for none, like the addresses. */
  readonly tenant: string;
  readonly ipv4: string;
  readonly ipv6: string;
}

/** A function makes an entry only if it is requested. Its result is undefined if the entry is missing. */
export type Entry = string | Buffer | Folder | (() => string | Buffer | undefined);
export type Folder = ReadonlyMap<string, Entry>;

/** Leaves out undefined entries. */
export function folder(entries: Readonly<Record<string, Entry | undefined>>): Folder {
  return new Map(Object.entries(entries).filter((entry): entry is [string, Entry] => entry[1] !== undefined));
}

/** The values that several views show under different names. */
export interface Identity {
  readonly instanceId: string;
  readonly hostname: string | undefined;
  readonly zone: string | undefined;
  readonly region: string | undefined;
}

const DEFAULT_REGION = 'local-1';

export function identityOf({ metaData, host }: Seed): Identity {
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
    hostname: text('local-hostname') ?? text('hostname') ?? host.host,
    zone: zone ?? `${region}a`,
    region,
  };
}
