import type { Boot } from './boot-views.ts';
import type { Entitlement } from './entitlements.ts';
import { resolvePath, SELF } from './mapping.ts';

// Decides whether a request gets documents for cloud-init or ordinary data. A "source path" is a path that one of
// cloud-init's data sources requests, such as `/latest/meta-data/`. A "seed" is the input of these documents: the boot
// files of a host, or the branch of the data that a client maps as `cloud-init`. `BootViews` creates the documents.

/**
 * A client with a seed at this path gets the documents of cloud-init. Other clients read ordinary data at source paths.
 */
export const SEED = `${SELF}/cloud-init`;

/** NixOS requests EC2's version `1.0`. Other paths below `/1.0` are ordinary data. */
const SOURCES = /^\/(?:latest|\d{4}-\d\d-\d\d|openstack|nocloud|1\.0\/(?:meta|user)-data)(?:\/|$)/;

export function isSourcePath(path: string): boolean {
  return SOURCES.test(path);
}

/** Returns the client's boot files if the response at `path` is generated from them. They replace a seed in the data. */
export function bootAt({ boot }: Entitlement, path: string): Boot | null {
  return boot !== undefined && isSourcePath(path) ? boot : null;
}

/** Returns the path of the seed if the response at `path` may be generated from a seed. Otherwise returns `path`. */
export function seedPath({ mapping, range }: Entitlement, path: string): string {
  // A guest that boots before its registration must not set itself up from the seed of a range.
  if (!isSourcePath(path) || range !== undefined) return path;
  return resolvePath(mapping, SEED).type === 'unmapped' ? path : SEED;
}
