import { unescape as decode } from 'node:querystring';
import { type Assignments, maskOf, type Segment } from './assignments.ts';
import type { GatewayKey } from './gateway-keys.ts';

/** A key, with what it may read now: its own networks, and the assigned ones on the bridges that it has opted in for. */
export interface GatewayAccess extends GatewayKey {
  /** See `Assignments.revisionOf`. Undefined instead of 0. */
  readonly revision: number | undefined;
  manages(bridge: string): boolean;
  /**
   * With a segment, as in `SEGMENT_HEADER`, the network must be assigned on that very segment, and the gateway must know
   * its last handover. Otherwise the VM may be that of a tenant who has had the segment in between.
   */
  reads(network: string, segment?: string): boolean;
}

export function accessOf(key: GatewayKey, assignments: Assignments): GatewayAccess {
  const { assignees, byName, byNetwork } = assignments;
  const gatewayBit = maskOf(assignees.get(key.name));
  const patterns = key.managedBridges?.map(matcherOf) ?? [];
  const manages = (bridge: string) => patterns.some((matches) => matches(bridge));
  // `holders` has one bit for each gateway to which the segment is assigned. The key must also allow the bridge.
  const serves = ({ holders, bridge }: Segment) => (holders & gatewayBit) !== 0n && manages(bridge);
  return {
    ...key,
    revision: assignments.revisionOf(key.name) || undefined,
    manages,
    reads(network, segment) {
      if (segment === undefined)
        return key.networks.includes(network) || (byNetwork.get(network)?.some(serves) ?? false);
      const [name = '', handover = 0] = segment.split('@', 2);
      const found = byName.get(name) ?? byName.get(decode(name));
      // A gateway knows a later handover than this node if the node lags, or if a restore has lost that handover.
      return found?.network === network && serves(found) && Number(handover) >= (found.handover ?? 0);
    },
  };
}

/** This runs for each request of a guest. A regular expression would try thousands of ways to place several `*`. */
function matcherOf(pattern: string): (bridge: string) => boolean {
  const [start = '', ...middle] = pattern.split('*');
  const end = middle.pop();
  if (end === undefined) return (bridge) => bridge === pattern;
  return (bridge) => {
    let matched = start.length;
    for (const part of middle) {
      const at = bridge.indexOf(part, matched);
      if (at < 0) return false;
      matched = at + part.length;
    }
    return bridge.startsWith(start) && bridge.endsWith(end) && matched + end.length <= bridge.length;
  };
}
