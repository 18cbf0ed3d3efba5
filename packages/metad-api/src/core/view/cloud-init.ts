import type { Boot } from '../../features/boot-files/boot-files.ts';
import { EMPTY_MAP, isYamlMap, type Value } from '../../features/boot-files/files/value.ts';
import { findInSeed } from '../../features/boot-files/views/find.ts';
import { documentOf, MISSING, type ReadResult } from '../render/read-result.ts';
import type { Entitlement } from './entitlements.ts';
import { belowSelf, findMapped, SELF } from './mapping.ts';

// Decides whether a request gets documents for cloud-init or ordinary data. A "source path" is a path that one of
// cloud-init's data sources requests, such as `/latest/meta-data/`. A "seed" is the input of these documents: the boot
// files of a host, or the branch of the data that a client maps as `cloud-init`. `boot/views` makes the documents.

/** A client with a seed at this path gets the documents of cloud-init. The others read ordinary data at source paths. */
const SEED = `${SELF}/cloud-init`;

/** A branch without this path is no seed: without instance ids, cloud-init could not tell one instance from another. */
export const INSTANCE_ID = `${SEED}/meta-data/instance-id`;

/** NixOS asks for EC2's version `1.0`. Other paths below `/1.0` are ordinary data, as in earlier releases. */
const SOURCES = /^\/(?:latest|\d{4}-\d\d-\d\d|openstack|nocloud|1\.0\/(?:meta|user)-data)(?:\/|$)/;

/** Whether a data source of cloud-init may ask for this path. */
export function isSourcePath(path: string): boolean {
  return SOURCES.test(path);
}

/** Returns the client's boot files if the answer at `path` is made from them. They replace a seed in the data. */
export function bootAt({ boot }: Entitlement, path: string): Boot | null {
  return boot !== undefined && isSourcePath(path) ? boot : null;
}

/** Returns the path of the seed if the answer at `path` may be made from one. Otherwise returns `path`. */
export function seedPath({ mapping, range }: Entitlement, path: string): string {
  // A guest that boots before its registration must not set itself up from the seed of a range.
  if (!isSourcePath(path) || range !== undefined) return path;
  return findMapped(mapping, belowSelf(SEED)).type === 'unmapped' ? path : SEED;
}

/** Returns the file at a source path, made from `seed`: the data that the client sees at `/self/cloud-init`. */
export function findSourceFile(seed: ReadResult, path: string): ReadResult {
  if (seed.type !== 'tree') return MISSING;
  // The data tree has only texts and branches.
  const branch = documentOf(seed) as ReadonlyMap<string, Value>;
  const metaData = branch.get('meta-data');
  const file = (name: string): Buffer | undefined => {
    const text = branch.get(name);
    return typeof text === 'string' ? Buffer.from(text) : undefined;
  };
  const found = findInSeed({ metaData: isYamlMap(metaData) ? metaData : EMPTY_MAP, file, host: null }, path);
  return found === null ? MISSING : { type: 'leaf', value: found.toString() };
}
