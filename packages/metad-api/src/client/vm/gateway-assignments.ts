/** A network on a *segment*: a bridge, or one VLAN of it. In a cluster, a segment has one network. */
export interface AssignedNetwork {
  readonly network: string;
  readonly bridge: string;
  readonly vlan?: number | undefined;
}

/** The request body of `PATCH /v1/gateways`. */
export interface AssignmentChange {
  /** `all`: those that have a key now. */
  readonly gateways: readonly string[] | 'all';
  readonly add?: readonly AssignedNetwork[] | undefined;
  /** Adds all networks that are assigned to this gateway. */
  readonly like?: string | undefined;
  /** Comes before `add`. Without a bridge, it withdraws all segments of the network. */
  readonly remove?:
    | readonly (Omit<AssignedNetwork, 'bridge'> & { readonly bridge?: string | undefined })[]
    | undefined;
  /** Replaces the manage ports that the gateways use first, as `https://HOST:PORT`. */
  readonly prefer?: readonly string[] | undefined;
  /** Takes the added segments from their old networks, on all gateways, and waits for no confirmation. */
  readonly force?: boolean | undefined;
  /** After a restore: lets the gateways replace their assignments with this cluster's assignments. */
  readonly accept?: boolean | undefined;
  /** Returns the result, and changes nothing. */
  readonly dryRun?: boolean | undefined;
}

export interface SkippedGateway {
  readonly name: string;
  readonly reason: string;
}

/** The response body of `PATCH /v1/gateways`. */
export interface AssignmentResult {
  /** The gateways that have the change, or had it already. */
  readonly gateways: readonly string[];
  /** These got no part of it. */
  readonly skipped: readonly SkippedGateway[];
  /** Counts the changes of all assignments. It is not a version. */
  readonly revision: number;
  /** The id of the cluster that counts the revision. A restore changes it. */
  readonly cluster?: string;
  /** Set if a part of the change probably does not do what was meant. */
  readonly warnings?: readonly string[];
  /** True if the change moves a segment to another tenant, or leaves running VMs without metadata. `warnings` has the details. */
  readonly disruptive?: boolean;
}

/** `waiting`: after a restore, the gateway keeps its earlier assignment until an admin accepts this one. */
export const ASSIGNMENT_STATES = ['applied', 'pending', 'waiting'] as const;

export interface AssignmentStatus {
  readonly state: (typeof ASSIGNMENT_STATES)[number];
  /** The last revision that has changed this gateway's assignment. */
  readonly revision: number;
  /** The revision that it has confirmed to a trusted node of this cluster, or 0. */
  readonly applied: number;
  readonly prefer: readonly string[];
}

export const BRIDGE_NAME = /^\w[\w.+-]{0,14}$/;
export const BRIDGE_PATTERN = /^[\w*][\w.+*-]{0,14}$/;
export const MAX_VLAN = 4094;
export const MAX_SEGMENTS = 8192;

/** Returns `BRIDGE` or `BRIDGE:VLAN`. */
export function segmentName({ bridge, vlan }: Omit<AssignedNetwork, 'network'>): string {
  return vlan === undefined ? bridge : `${bridge}:${vlan}`;
}

/** Returns `NETWORK=BRIDGE` or `NETWORK=BRIDGE:VLAN`. */
export function specOf(segment: AssignedNetwork): string {
  return `${segment.network}=${segmentName(segment)}`;
}
