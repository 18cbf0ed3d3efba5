/** An acknowledged write that gave an address another owner, or none. All times are of the test's clock. */
export interface Handover {
  /** The secret in the data and the boot files of the new owner. No two owners have the same. */
  readonly secret: string | null;
  readonly version: number;
  /** When its first attempt was sent. */
  readonly sentAt: number;
  readonly ackedAt: number;
}

/** A token or a stream. It belongs to one owner. */
export interface Grant {
  /** Its owner was registered before this time. */
  readonly heldAt: number;
}

/** A response with status 200 or 404, or an event. */
export interface Sighting {
  readonly kind: 'read' | 'wait' | 'event';
  readonly node: number;
  readonly secret: string | null;
  readonly version: number;
  readonly isMarked: boolean;
  /** When the request was sent. */
  readonly sentAt: number;
  readonly grants: readonly Grant[];
}

/** One client, and everything that happened to it. */
export interface Address {
  readonly ip: string;
  readonly network: string;
  /** Whether its network has `maxLag: 0`. */
  readonly isStrict: boolean;
  readonly needsToken: boolean;
  /** In the order of their versions. */
  readonly handovers: Handover[];
  readonly sightings: Sighting[];
}

/**
 * Returns the violations of these rules:
 *
 * 1. Every sighting, marked or not, shows exactly the owner at its version. Only the 404 that ends a wait or a stream
 *    may show nobody instead.
 * 2. Its version includes each handover that was acknowledged `staleAfterMs` before the request, even if it is marked as
 *    stale. With `maxLag: 0` it includes each one that was acknowledged before the request.
 * 3. A token or a stream shows only one owner. A token shows none that was registered after it was issued.
 */
export function findViolations(address: Address, staleAfterMs: number): string[] {
  const { ip, network, isStrict, handovers, sightings } = address;
  const firstShown = new Map<Grant, Handover>();
  const findViolation = ({ kind, secret, version, sentAt, grants }: Sighting): string | null => {
    const index = handovers.findLastIndex((handover) => handover.version <= version);
    const [shown, next] = [handovers[index], handovers[index + 1]];
    const mayBeEnd = secret === null && kind !== 'read';
    if (!mayBeEnd && secret !== (shown?.secret ?? null))
      return `the owner at that version is ${shown?.secret}`;
    const lagMs = sentAt - (next?.ackedAt ?? sentAt);
    if (lagMs > (isStrict ? 0 : staleAfterMs)) return `it is ${lagMs} ms behind`;
    if (secret === null || shown === undefined) return null;
    for (const grant of grants) {
      if ((firstShown.get(grant) ?? shown) !== shown || shown.sentAt > grant.heldAt)
        return 'its token or stream is of another owner';
      firstShown.set(grant, shown);
    }
    return null;
  };
  return sightings.flatMap((sighting) => {
    const violation = findViolation(sighting);
    return violation === null ? [] : [`${ip}@${network}: ${violation}: ${JSON.stringify(sighting)}`];
  });
}
