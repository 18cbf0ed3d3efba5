import { MetadError } from './metad-error.ts';

/** The oldest release of a node that the client, metadctl and the console support. */
export const OLDEST_RELEASE = '0.11.0';

export const UPGRADE_STEP = `upgrade all nodes to ${OLDEST_RELEASE} first, or stop all nodes and start them with this release`;

/** A node that reports no release is too old, too. */
export function isTooOld(release: string | undefined): boolean {
  return release === undefined || rankOf(release) < rankOf(OLDEST_RELEASE);
}

function rankOf(release: string): number {
  const [major = 0, minor = 0] = release.split('.').map(Number);
  return major * 1000 + minor;
}

/** The error for a response that shows that the node has ignored a part of the request. */
export function unsupported(what: string): MetadError {
  return new MetadError(
    'invalid',
    `the node does not support ${what}, probably because it is older than ${OLDEST_RELEASE}; ${UPGRADE_STEP}`,
  );
}
