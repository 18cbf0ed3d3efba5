import { isUtf8 } from 'node:buffer';
import { gunzipSync } from 'node:zlib';
import { segmentsOf } from '@metad/kv-store';
import { type Document, record } from '../render/document.ts';
import { writeJson } from '../render/json-writer.ts';
import { documentOf, type Found, MISSING } from '../render/read-result.ts';
import type { Boot, ClientProfile } from './client-profiles.ts';
import { belowSelf, findMapped, SELF } from './mapping.ts';

/** A client with a seed at this path gets the documents of cloud-init. The others read ordinary data at source paths. */
const SEED = `${SELF}/cloud-init`;

/** A branch without this path is no seed: cloud-init would take every host for the same one. */
export const INSTANCE_ID = `${SEED}/meta-data/instance-id`;

const SOURCES = /^\/(?:latest|\d{4}-\d\d-\d\d|openstack|nocloud)(?:\/|$)/;

/** Whether a data source of cloud-init may ask for this path. */
export function isSourcePath(path: string): boolean {
  return SOURCES.test(path);
}

/** Returns the client's boot files if the answer at `path` is made from them. They replace a seed in the data. */
export function bootAt({ boot }: ClientProfile, path: string): Boot | null {
  return boot !== undefined && isSourcePath(path) ? boot : null;
}

/** Returns the path of the seed if the answer at `path` may be made from one. Otherwise returns `path`. */
export function seedPath({ mapping, range }: ClientProfile, path: string): string {
  // A guest that boots before its registration must not set itself up from the seed of a range.
  if (!isSourcePath(path) || range !== undefined) return path;
  return findMapped(mapping, belowSelf(SEED)).type === 'unmapped' ? path : SEED;
}

type Content = string | Buffer;

/** The input of all data sources. */
interface Seed {
  readonly metaData: Document | undefined;
  /** Empty for a missing file. */
  file(name: string): Content;
}

type Branch = ReadonlyMap<string, Document>;
/** A function makes a file only if it is requested. */
type Entry = Document | (() => Content) | Folder;
type Folder = ReadonlyMap<string, Entry>;

/** Like `findInSeed`, for the content of `SEED`. */
export function findSourceFile(seed: Found, path: string): Found {
  if (seed.type !== 'tree') return MISSING;
  const host = branchOf(documentOf(seed));
  const found = findInSeed({ metaData: host.get('meta-data'), file: (name) => textOf(host, name) }, path);
  return found === null ? MISSING : { type: 'leaf', value: found.toString() };
}

/** Returns the file or the list of files that cloud-init finds at a source path; null for none. */
export function findInSeed(seed: Seed, path: string): Content | null {
  const [source = '', ...names] = segmentsOf(path);
  let found: Entry | undefined = filesOf(source, seed);
  for (const name of names) found = found instanceof Map ? childOf(found, name) : undefined;
  if (found === undefined) return null;
  if (typeof found === 'function') return found();
  return found instanceof Map ? listOf(found) : String(found);
}

function filesOf(source: string, seed: Seed): Folder {
  const metaData = branchOf(seed.metaData);
  if (source === 'nocloud') return noCloudFiles(seed, metaData);
  return source === 'openstack'
    ? folder({ latest: openStackFiles(seed, metaData) })
    : ec2Files(seed, metaData);
}

/** Empty files are there, too: cloud-init asks ten times for a missing one, once a second. */
function noCloudFiles({ file }: Seed, metaData: Branch): Folder {
  return folder({
    'meta-data': () => writeJson(metaData, { pretty: false }),
    'network-config': () => file('network-config'),
    'user-data': () => file('user-data'),
    'vendor-data': () => file('vendor-data'),
  });
}

function ec2Files({ file }: Seed, metaData: Branch): Folder {
  const keys = [...keysIn(metaData)].map(
    ([name, key], i) => [`${i}=${name}`, record({ 'openssh-key': key })] as const,
  );
  // Without this document, cloud-init asks again while its network is down, and loses 15 seconds or more.
  const document = writeJson(record({ instanceId: textOf(metaData, 'instance-id') }), { pretty: false });
  return folder({
    dynamic: record({ 'instance-identity': record({ document }) }),
    'meta-data': new Map([...metaData, ['public-keys', new Map(keys)]]),
    'user-data': () => file('user-data'),
  });
}

function openStackFiles({ file }: Seed, metaData: Branch): Folder {
  const hostname = textOf(metaData, 'local-hostname');
  const about = {
    uuid: textOf(metaData, 'instance-id'),
    ...(hostname === '' ? {} : { hostname, name: hostname }),
    public_keys: keysIn(metaData),
  };
  const network = file('network_data.json');
  return folder({
    'meta_data.json': writeJson(record(about), { pretty: false }),
    // An empty one would leave the machine without a network. Without one, it uses DHCP.
    ...(network.length === 0 ? {} : { 'network_data.json': () => network }),
    user_data: () => file('user-data'),
    'vendor_data.json': () => {
      const text = unpackedText(file('vendor-data'));
      return writeJson(record(text === '' ? {} : { 'cloud-init': text }), { pretty: false });
    },
    'vendor_data2.json': '{}',
  });
}

const MAX_UNPACKED_BYTES = 1024 * 1024;

/** JSON can't hold bytes. Returns the empty string for anything but text and gzipped text within the limit. */
function unpackedText(content: Content): string {
  if (typeof content === 'string' || isUtf8(content)) return content.toString();
  try {
    const unpacked = gunzipSync(content, { maxOutputLength: MAX_UNPACKED_BYTES });
    return isUtf8(unpacked) ? unpacked.toString() : '';
  } catch {
    return '';
  }
}

/** The SSH keys by name. A list of keys is stored with numbers as names. */
function keysIn(metaData: Branch): Branch {
  const keys = metaData.get('public-keys');
  return typeof keys === 'string' ? new Map([['0', keys]]) : branchOf(keys);
}

function folder(entries: Readonly<Record<string, Entry>>): Folder {
  return new Map(Object.entries(entries));
}

/** EC2 lists a key as `0=alice`, and shows it at `0/`. */
function childOf(files: Folder, name: string): Entry | undefined {
  return files.get(name) ?? [...files].find(([listed]) => listed.startsWith(`${name}=`))?.[1];
}

function listOf(files: Folder): string {
  return [...files]
    .map(([name, file]) => (file instanceof Map && !name.includes('=') ? `${name}/` : name))
    .join('\n');
}

function textOf(branch: Branch, name: string): string {
  const text = branch.get(name);
  return typeof text === 'string' ? text : '';
}

function branchOf(document: Document | undefined): Branch {
  return document instanceof Map ? document : EMPTY;
}

const EMPTY: Branch = new Map();
