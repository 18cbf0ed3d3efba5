import type { StateView } from '@metad/kv-store/internal';
import { type AssignedNetwork, segmentName } from '../../../client/vm/gateway-assignments.ts';
import { quote } from '../../../core/render/quote.ts';
import { segmentId } from '../../records/assignments.ts';
import type { GatewayReport } from './gateway-report.ts';

/**
 * Describes each segment that has one tenant in `before` and another in `after`. A network without a known tenant may
 * belong to anyone, as when a restore has lost its settings.
 */
export function describeMoves(
  view: StateView,
  before: Iterable<AssignedNetwork>,
  after: readonly AssignedNetwork[],
): string[] {
  const next = new Map(after.map((one) => [segmentId(one), one.network]));
  return [...before].flatMap((old) => {
    const [from, to = from] = [old.network, next.get(segmentId(old))];
    if (from === to) return [];
    const [oldTenant, newTenant] = [from, to].map((network) => view.registry().tenants().ofNetwork(network));
    if (oldTenant && oldTenant === newTenant) return [];
    return `${segmentName(old)} from the network ${titleOf(from, oldTenant)} to ${titleOf(to, newTenant)}`;
  });
}

function titleOf(network: string, tenant?: string): string {
  return tenant ? `${network} (tenant ${quote(tenant)})` : network;
}

/** Returns the part of a gateway's assignment that it keeps although a restored cluster does not have it. */
export function lostInRestore({ body: { assignment } }: GatewayReport): readonly AssignedNetwork[] {
  return assignment?.lost ?? [];
}
