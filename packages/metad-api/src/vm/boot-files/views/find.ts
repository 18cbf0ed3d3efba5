import { segmentsOf } from '@metad/kv-store/internal';
import { ec2Files } from './ec2.ts';
import { noCloudFiles } from './nocloud.ts';
import { openStackFiles } from './openstack.ts';
import { type Entry, type Folder, instanceFactsOf, type Seed } from './seed.ts';

/**
 * Returns the file or the directory listing that a guest gets at a path of the EC2, OpenStack or NoCloud data source,
 * such as `/latest/meta-data/`. Returns null if there is none.
 */
export function findInSeed(seed: Seed, path: string): string | Buffer | null {
  const [source = '', ...names] = segmentsOf(path);
  let found: Entry | undefined = filesOf(seed, source, names[0]);
  for (const name of names) found = isFolder(found) ? childOf(found, name) : undefined;
  if (isFolder(found)) return listOf(found);
  return (typeof found === 'function' ? found() : found) ?? findUnlisted(seed, source, names.join('/'));
}

const DECIDING_FILES: readonly (readonly [path: RegExp, files: readonly string[]])[] = [
  [/^\/(?:[^/]+\/user-data|openstack\/[^/]+\/user_data)$/, ['user-data']],
  [/^\/(?:nocloud\/vendor-data|openstack\/[^/]+\/vendor_data\.json)$/, ['vendor-data']],
  [/^\/nocloud\/network-config$/, ['network-config', 'user-data']],
  [/^\/openstack\/[^/]+\/network_data\.json$/, ['network_data.json', 'network-config']],
];

/**
 * Returns the boot files that alone decide what `findInSeed` finds for a host at a path. Null if the host's record or
 * `meta-data` may matter too.
 */
export function decidingFilesOf(path: string): readonly string[] | null {
  return DECIDING_FILES.find(([pattern]) => pattern.test(path))?.[1] ?? null;
}

/**
 * Returns the default of a file that NixOS fetches without a listing. These defaults are not listed: cloud-init would
 * request each of them.
 */
function findUnlisted(seed: Seed, source: string, path: string): string | null {
  if (source === 'nocloud' || source === 'openstack') return null;
  // EC2 gives this text to every instance that boots from a volume.
  if (path === 'meta-data/ami-manifest-path') return '(unknown)';
  return source === '1.0' && path === 'meta-data/hostname' ? (instanceFactsOf(seed).hostname ?? null) : null;
}

function filesOf(seed: Seed, source: string, next: string | undefined): Folder {
  if (source === 'nocloud') return noCloudFiles(seed);
  return source === 'openstack' ? openStackFiles(seed, next) : ec2Files(seed);
}

function isFolder(entry: Entry | undefined): entry is Folder {
  return entry instanceof Map;
}

/** EC2 lists a key as `0=alice`, and shows it at `0/`. */
const NUMBERED = /^(\d+)=/;

function childOf(files: Folder, name: string): Entry | undefined {
  return files.get(name) ?? [...files].find(([listed]) => NUMBERED.exec(listed)?.[1] === name)?.[1];
}

function listOf(files: Folder): string {
  return [...files]
    .filter(([, file]) => typeof file !== 'function' || file() !== undefined)
    .map(([name, file]) => (isFolder(file) && !NUMBERED.test(name) ? `${name}/` : name))
    .join('\n');
}
