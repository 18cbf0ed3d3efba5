import { isUtf8 } from 'node:buffer';
import { dataPathOf, type HostRecord, networkNameOf, type RegistryView } from '@metad/kv-store/internal';
import { readMetaData, VALUE_WEIGHT, weigh } from '../boot/files/meta-data.ts';
import { type Members, NO_MEMBERS } from '../boot/files/value.ts';
import { findInSeed } from '../boot/views/find.ts';
import type { HostFacts, Seed } from '../boot/views/seed.ts';
import { addressOf } from '../http/client-name.ts';
import { type Document, record } from '../render/document.ts';

/** Everything that decides the documents for the guest agent of one client. */
export interface Boot extends HostFacts {
  readonly files: ReturnType<RegistryView['files']>;
}

/** Null if the host has no boot files. `client` is one of its addresses. */
export function bootOf(
  registry: Pick<RegistryView, 'files' | 'host'>,
  host: string,
  client: string,
): Boot | null {
  const files = registry.files(host);
  const record = files.length === 0 ? undefined : registry.host(host);
  if (record === undefined) return null;
  const { instanceId, tenant } = record;
  return { host, instanceId, tenant, ...addressesOf(record, client), files };
}

/** Prefers the client's own address, and then one in its network. */
function addressesOf({ addresses }: HostRecord, client: string): Pick<HostFacts, 'ipv4' | 'ipv6'> {
  const near = addresses.filter((one) => networkNameOf(one) === networkNameOf(client));
  const all = [client, ...near, ...addresses].map(addressOf);
  return {
    ipv4: all.find((one) => !one.includes(':')) ?? '',
    ipv6: all.find((one) => one.includes(':')) ?? '',
  };
}

/** The part of a seed that needs no read transaction. */
type Prepared = Required<Pick<Seed, 'metaData' | 'kept'>>;

const MAX_RECENT = 128;
/** The views of a larger `meta-data` are made anew for each request. The weight is that of 100 values. */
const [MAX_RECENT_BYTES, MAX_RECENT_WEIGHT] = [4096, 100 * VALUE_WEIGHT];

/** The parsed `meta-data` of the hosts that have asked last. cloud-init asks for a dozen paths in a row. */
export class RecentSeeds {
  readonly #byBoot = new Map<Boot, Prepared>();

  of(boot: Boot, read: () => Buffer | undefined): Prepared {
    const known = this.#byBoot.get(boot);
    if (known !== undefined) return known;
    const bytes = read();
    const prepared = { metaData: membersIn(bytes), kept: {} };
    if (this.#byBoot.size === MAX_RECENT) this.#byBoot.clear();
    if ((bytes?.length ?? 0) <= MAX_RECENT_BYTES && weigh(prepared.metaData) <= MAX_RECENT_WEIGHT)
      this.#byBoot.set(boot, prepared);
    return prepared;
  }
}

/** Returns the file or the list of files that a host with boot files finds at a source path; null for none. */
export function readBootFile(
  registry: Pick<RegistryView, 'file'>,
  boot: Boot,
  path: string,
  recent = new RecentSeeds(),
): Buffer | null {
  const file = (name: string) =>
    boot.files.some((one) => one.name === name) ? registry.file(boot.host, name) : undefined;
  const { metaData, kept } = recent.of(boot, () => file('meta-data'));
  const found = findInSeed({ metaData, kept, file, host: boot }, path);
  return typeof found === 'string' ? Buffer.from(found) : found;
}

function membersIn(metaData: Buffer | undefined): Members {
  if (metaData === undefined) return NO_MEMBERS;
  const read = readMetaData(metaData);
  // Writes are checked. Serving the defaults instead would boot the machine without its keys.
  if (read.type === 'problem') throw new Error(`the stored ${read.problem.message}`);
  return read.value.members;
}

/** A file where only JSON fits: in an event or an explanation. */
export function fileDocument(bytes: Buffer): Document {
  return isUtf8(bytes) ? bytes.toString() : record({ base64: bytes.toString('base64') });
}

/** For scopes, a host's boot files and its instance id count as data at this path. */
export function bootPathOf(host: string): string {
  return `${dataPathOf(host)}/cloud-init`;
}
