import {
  GATEWAY_PROBLEMS,
  GATEWAY_STATES,
  type GatewayStatus,
  type NetworkEnrollment,
} from '@metad/metad-api/client';
import { MetricRegistry, metricsText } from '../../node/metrics/metric-registry.ts';

/** How often a node queries the members for the gateways that they are in contact with. */
export const GATEWAY_POLL_MS = 5000;

/**
 * Returns the metrics of all gateways of the cluster. There is no label for individual gateways, so the number of
 * series is fixed. `gateways` is null while the node does not serve.
 */
export function gatewaysText(
  gateways: readonly GatewayStatus[] | null,
  enrollment: readonly NetworkEnrollment[] = [],
): Promise<string> {
  const sample = new MetricRegistry();
  const states = sample.gauge(
    'metad_gateways',
    'Gateways of the cluster by state: up, refused (its key is revoked or expired), silent (no heartbeat for 20 seconds), off (marked as switched off), new (never seen) or unknown (this node cannot tell yet).',
    ['state'],
  );
  const problems = sample.gauge(
    'metad_gateway_problems',
    'Gateways by problem: silent, unguarded, key, connection, clusters, duplicate, shared, warnings, restore, assignment or unserved (a running VM has a NIC that gets no metadata). docs/operations/monitoring.md explains the problems. Zero counts are omitted while the state of any gateway is unknown to this node.',
    ['problem'],
  );
  const enrolling = sample.gauge(
    'metad_enrollment_problems',
    'Networks by enrollment problem: refused (a running VM cannot be registered as a host), or limit (90% of the limit of enrolled hosts is used).',
    ['problem'],
  );
  if (gateways === null) return metricsText(sample);
  for (const state of GATEWAY_STATES)
    states.set({ state }, gateways.filter((one) => one.state === state).length);
  // The alerts use the minimum across all nodes. A zero from a node that has just started or is partitioned would
  // wrongly resolve them.
  const isSure = gateways.every(({ state }) => state !== 'unknown');
  const refusing = enrollment.filter(({ refused }) => refused > 0).length;
  if (isSure || refusing > 0) enrolling.set({ problem: 'refused' }, refusing);
  enrolling.set({ problem: 'limit' }, enrollment.filter(({ nearLimit }) => nearLimit).length);
  for (const problem of GATEWAY_PROBLEMS) {
    const count = gateways.filter((one) => one.problems.some(({ kind }) => kind === problem)).length;
    if (isSure || count > 0) problems.set({ problem }, count);
  }
  return metricsText(sample);
}
