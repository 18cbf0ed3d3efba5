import { segmentsOf } from '@metad/kv-store';
import { type Document, isScalar, record } from '../render/document.ts';
import { writeJson } from '../render/json-writer.ts';
import { documentOf, type Found, MISSING } from '../render/read-result.ts';
import type { ClientProfile } from './client-profiles.ts';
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

/** Returns the path of the seed if the answer at `path` may be made from one. Otherwise returns `path`. */
export function seedPath({ mapping }: ClientProfile, path: string): string {
  return isSourcePath(path) && findMapped(mapping, belowSelf(SEED)).type !== 'unmapped' ? SEED : path;
}

type Files = ReadonlyMap<string, Document>;

/** Returns the file or the list of files that cloud-init finds at a source path. `seed` is the content of `SEED`. */
export function findSourceFile(seed: Found, path: string): Found {
  if (seed.type !== 'tree') return MISSING;
  const host = branchOf(documentOf(seed));
  const [source = '', ...names] = segmentsOf(path);
  let found: Document | undefined = filesOf(source, host);
  for (const name of names) found = childOf(branchOf(found), name);
  if (found === undefined) return MISSING;
  return { type: 'leaf', value: isScalar(found) ? String(found) : listOf(branchOf(found)) };
}

function filesOf(source: string, host: Files): Document {
  const metaData = branchOf(host.get('meta-data'));
  if (source === 'nocloud') return noCloudFiles(host, metaData);
  return source === 'openstack'
    ? record({ latest: openStackFiles(host, metaData) })
    : ec2Files(host, metaData);
}

/** Empty files are there, too: cloud-init asks ten times for a missing one, once a second. */
function noCloudFiles(host: Files, metaData: Files): Document {
  return record({
    'meta-data': writeJson(metaData, { pretty: false }),
    'network-config': textOf(host, 'network-config'),
    'user-data': textOf(host, 'user-data'),
    'vendor-data': textOf(host, 'vendor-data'),
  });
}

function ec2Files(host: Files, metaData: Files): Document {
  const keys = [...keysIn(metaData)].map(
    ([name, key], i) => [`${i}=${name}`, record({ 'openssh-key': key })] as const,
  );
  // Without this document, cloud-init asks again while its network is down, and loses 15 seconds or more.
  const document = writeJson(record({ instanceId: textOf(metaData, 'instance-id') }), { pretty: false });
  return record({
    dynamic: record({ 'instance-identity': record({ document }) }),
    'meta-data': new Map([...metaData, ['public-keys', new Map(keys)]]),
    'user-data': textOf(host, 'user-data'),
  });
}

function openStackFiles(host: Files, metaData: Files): Document {
  const hostname = textOf(metaData, 'local-hostname');
  const about = {
    uuid: textOf(metaData, 'instance-id'),
    ...(hostname === '' ? {} : { hostname, name: hostname }),
    public_keys: keysIn(metaData),
  };
  const vendorData = textOf(host, 'vendor-data');
  const network = textOf(host, 'network_data.json');
  return record({
    'meta_data.json': writeJson(record(about), { pretty: false }),
    // An empty one would leave the machine without a network. Without one, it uses DHCP.
    ...(network === '' ? {} : { 'network_data.json': network }),
    user_data: textOf(host, 'user-data'),
    'vendor_data.json': writeJson(record(vendorData === '' ? {} : { 'cloud-init': vendorData }), {
      pretty: false,
    }),
    'vendor_data2.json': '{}',
  });
}

/** The SSH keys by name. A list of keys is stored with numbers as names. */
function keysIn(metaData: Files): Files {
  const keys = metaData.get('public-keys');
  return typeof keys === 'string' ? new Map([['0', keys]]) : branchOf(keys);
}

/** EC2 lists a key as `0=alice`, and shows it at `0/`. */
function childOf(files: Files, name: string): Document | undefined {
  return files.get(name) ?? [...files].find(([listed]) => listed.startsWith(`${name}=`))?.[1];
}

function listOf(files: Files): string {
  return [...files]
    .map(([name, file]) => (isScalar(file) || name.includes('=') ? name : `${name}/`))
    .join('\n');
}

function textOf(files: Files, name: string): string {
  const text = files.get(name);
  return typeof text === 'string' ? text : '';
}

function branchOf(document: Document | undefined): Files {
  return document instanceof Map ? document : NO_FILES;
}

const NO_FILES: Files = new Map();
