import type { RequestListener } from 'node:http';
import type { Replica } from '@metad/metad-api';
import type { Identity } from '@metad/metad-api/internal';
import { tellProblem } from './refusals.ts';

const SERVED = /^\/(?:health|ready|current|metrics)(?:\?|$)/;

/**
 * The identity of every client on the manage port of an invited learner. The port reads no bearer token, so nobody has
 * a reason to send one to an untrusted node.
 */
export const MONITOR: Identity = { name: null, scopes: { metrics: ['/'] } };

/**
 * The manage port of an invited learner: probes and metrics. All other requests are refused, with the host names of the
 * voters.
 */
export function onlyMonitoring(manage: RequestListener, replica: Pick<Replica, 'status'>): RequestListener {
  return (request, response) => {
    if (SERVED.test(request.url ?? '')) return manage(request, response);
    const hosts = replica.status().memberHosts ?? [];
    const where = hosts.length === 0 ? '' : `, on ${hosts.join(' or ')}`;
    const message = `this node is an invited learner (a read-only node), and serves only metadata, probes and metrics; use the manage port of a voter${where}`;
    return tellProblem(request, response, { reason: 'forbidden', message });
  };
}
