import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { get } from 'node:https';
import type { TLSSocket } from 'node:tls';
import { reasonOf } from '@metad/cluster-api/internal';
import { printable } from '../../../operator-shared/src/text.ts';
import type { Holder } from '../access/cluster-record.ts';
import { unavailable } from '../framework/command-error.ts';
import { waitUntil } from '../framework/progress.ts';
import { endpointOf } from '../setup/node-settings.ts';
import { type KnownCluster, PATIENCE_MS } from './known-cluster.ts';

// Queries a manage port to see what a gateway would find there. It sends no token, because a learner is not trusted
// with one.

const ANSWER_TIMEOUT_MS = 5_000;

/** Waits until the node has all data, or until it shows the certificate that the key directory has for it. */
export async function waitForPort(
  holder: Holder,
  goal: 'data' | 'certificate',
  { keys, signal }: KnownCluster,
): Promise<void> {
  const findObstacle = ({ statusCode, socket }: IncomingMessage): string | null => {
    if (goal === 'data') return statusCode === 200 ? null : 'the node has not caught up with the cluster';
    const { fingerprint256 } = (socket as TLSSocket).getPeerCertificate();
    return fingerprint256 === keys.certificateOf(holder)?.fingerprint256
      ? null
      : 'the node is not using the new certificate yet';
  };
  const ask = async (): Promise<string | null> => {
    const limit = AbortSignal.any([signal, AbortSignal.timeout(ANSWER_TIMEOUT_MS)]);
    const request = get(`${endpointOf(holder)}/current`, {
      ca: keys.read('ca.crt'),
      agent: false,
      signal: limit,
    });
    try {
      return findObstacle((await once(request, 'response'))[0]);
    } catch (error) {
      return printable(reasonOf(error));
    } finally {
      request.on('error', () => undefined).destroy();
    }
  };
  const giveUp = (obstacle: string) =>
    unavailable(`${obstacle}; to see why, run journalctl --unit metad there`);
  await waitUntil(ask, (found) => found && `${holder.address}: ${found}`, {
    signal,
    patienceMs: PATIENCE_MS,
    giveUp,
  });
}
