import { OLDEST_RELEASE } from '@metad/metad-api/internal/releases';
import { PACKAGE_VERSION } from '../../process/program.ts';

/**
 * The versions of the peer protocol that a release supports, from `oldest` to `newest`. A release with a new version
 * also supports the one before, so that nodes of both releases can form a cluster during an upgrade.
 */
export interface ProtocolRange {
  readonly oldest: number;
  readonly newest: number;
}

/**
 * The newest version of the peer protocol. Raise it with every change to the encoding of frames. The exception is an
 * addition that is never sent to older releases, because it depends on a feature level.
 */
export const PEER_PROTOCOL_VERSION = 5;

/**
 * The versions that this release supports. To introduce a new one, raise PEER_PROTOCOL_VERSION, keep `oldest` as it is
 * for one release, and encode the frames of each link in the version on which its handshake has agreed.
 */
export const SUPPORTED_PROTOCOLS: ProtocolRange = { oldest: 5, newest: PEER_PROTOCOL_VERSION };

/** What an operator must do about a node whose release is older than `OLDEST_RELEASE`. */
export const UPGRADE_STEP = `upgrade it to ${OLDEST_RELEASE} first, or stop all nodes and start them with release ${PACKAGE_VERSION}`;

/**
 * Returns the reason for refusing a peer whose Upgrade header offers only versions that are too old, or else null. Both
 * nodes log this reason.
 */
export function explainOldOffer(offer: string | undefined, { oldest }: ProtocolRange): string | null {
  const offered = readOffer(offer);
  const newest = Math.max(...offered);
  if (offered.length === 0 || newest >= oldest) return null;
  return `the node that supports only peer protocols up to ${protocolName(newest)} runs a release before ${OLDEST_RELEASE}: ${UPGRADE_STEP}`;
}

/** Returns the newest version that an Upgrade header offers and this node supports, or null. */
export function chooseProtocol(offer: string | undefined, { oldest, newest }: ProtocolRange): number | null {
  const common = readOffer(offer).filter((protocol) => protocol >= oldest && protocol <= newest);
  return common.length > 0 ? Math.max(...common) : null;
}

/**
 * Returns the value of an Upgrade header that offers the whole range. The newest version comes first, as HTTP
 * demands.
 */
export function protocolOffer({ oldest, newest }: ProtocolRange): string {
  const protocols = Array.from({ length: newest - oldest + 1 }, (_, step) => newest - step);
  return protocols.map(protocolName).join(', ');
}

export function protocolName(protocol: number): string {
  return `metad-peer/${protocol}`;
}

/** Whether an Upgrade header comes from a metad node of any release. */
export function offersPeerProtocol(offer: string | undefined): boolean {
  return offer?.includes('metad-peer/') ?? false;
}

const MAX_OFFERS = 64;

function readOffer(offer = ''): number[] {
  return offer
    .split(',', MAX_OFFERS)
    .map((name) => /^metad-peer\/([1-9]\d{0,5})$/.exec(name.trim())?.[1])
    .filter((protocol) => protocol !== undefined)
    .map(Number);
}
