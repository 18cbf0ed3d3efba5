import { FIRST_PROTOCOL } from './first-protocol.ts';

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
 * addition that is never sent to older releases, because it depends on a feature level: the number that says which
 * commands a release understands.
 */
export const PEER_PROTOCOL_VERSION = 5;

/** The first version with fragments (bulk-queue.ts), compressed snapshot chunks, and a speed report in pongs. */
export const FRAGMENTS_PROTOCOL = 4;

/** The first version in which a membership change can have a condition, and can be canceled. */
export const ORDERED_CHANGES_PROTOCOL = 5;

/** The first version in which a speed report has the voter's condition. */
export const CONDITIONS_PROTOCOL = 5;

/** The first protocol in which a node can ask the leader for a new version. */
export const RENEWAL_PROTOCOL = 5;

/**
 * The versions that this release supports. To introduce a new one: raise PEER_PROTOCOL_VERSION, keep `oldest` as it
 * is for one release, and encode frames in the version of their link, on which the handshake agrees, as in
 * first-protocol.ts.
 */
export const SUPPORTED_PROTOCOLS: ProtocolRange = { oldest: FIRST_PROTOCOL, newest: PEER_PROTOCOL_VERSION };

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
