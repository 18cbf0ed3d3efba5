import type { MetadApps } from '@metad/metad-api';
import { isSourcePath, scheduler } from '@metad/metad-api/internal';
import { OLDEST_RELEASE } from '@metad/metad-api/internal/releases';
import { type GatewayStream, QUERY_HEADER } from '@metad/metad-api/internal/vm';
import type { Connections } from '../../api/ports/connections.ts';
import { runStreamInScope } from '../../api/ports/request-scope.ts';
import type { ServerPort } from '../../api/ports/server-port.ts';
import type { GatewayReceiver } from './handshakes.ts';
import { refuseSession, serveSession } from './sessions.ts';

export interface HandOver {
  readonly connections: Readonly<Record<'metadata' | 'manage', Connections>>;
  readonly metadataPort: Pick<ServerPort, 'isAccepting' | 'isDraining' | 'adopt' | 'adoptSession'>;
  readonly serveStream: MetadApps['serveStream'];
  /** Returns null until the node serves, and if the state can't be read. */
  readonly admit: (
    ...connection: Parameters<MetadApps['admitGateway']>
  ) => ReturnType<MetadApps['admitGateway']> | null;
  readonly onTooOld: (address: string, reason: string) => void;
}

const TOO_OLD = `the gateway is too old for this node; upgrade the gateway to ${OLDEST_RELEASE} or later`;
/** A gateway shows the text of a 403 as the reason why the node is refusing it. */
const TOO_OLD_RESPONSE = `HTTP/1.1 403 Forbidden\r\nConnection: close\r\nContent-Length: ${TOO_OLD.length}\r\n\r\n${TOO_OLD}`;
/** The time that such a gateway has to send a request and read that response. */
const TOO_OLD_TIMEOUT_MS = 2000;

/**
 * Moves the connections of gateways from the manage port to the metadata port. Gateways dial the manage port because it
 * has a certificate. From their first TLS record on, they count towards the limits of the metadata port, so that the
 * manage port's connections remain available to operators. They are refused, drained and closed together with the
 * metadata port.
 */
export function handOverGateways({
  connections,
  metadataPort,
  admit,
  serveStream,
  onTooOld,
}: HandOver): GatewayReceiver {
  const { metadata, manage } = connections;
  const serveInTurns = (request: GatewayStream): void => serveInTurn(serveStream, request);
  return {
    begin(socket) {
      if (!metadataPort.isAccepting) return false;
      manage.release(socket);
      metadataPort.adopt(socket);
      metadata.addHandshake(socket);
      return true;
    },
    take(socket, secure, fingerprint) {
      const account = metadataPort.isAccepting ? admit(secure, fingerprint) : null;
      if (account === null) {
        secure.destroy();
        return;
      }
      metadata.release(socket);
      metadata.addAs(secure, account.type === 'ok' ? account.value : account.problem);
      metadata.keepOpen(secure);
      const problem = metadata.refusalOf(secure);
      metadataPort.adoptSession(
        problem === null ? serveSession(secure, metadataPort, serveInTurns) : refuseSession(secure, problem),
      );
    },
    refuseOld(secure) {
      onTooOld(secure.remoteAddress ?? 'an unknown address', TOO_OLD);
      const close = (): void => void secure.destroy();
      setTimeout(close, TOO_OLD_TIMEOUT_MS).unref();
      secure.on('error', close).once('data', () => secure.end(TOO_OLD_RESPONSE));
    },
  };
}

/**
 * Serves a gateway's own query at once, and a guest's request when the scheduler has time. When another node fails, its
 * gateways move thousands of long polls at once. Handling them in one turn would block this node's heartbeats and read
 * barriers for seconds, and the gateways would then fail over from this node too.
 */
export function serveInTurn(handler: (request: GatewayStream) => void, request: GatewayStream): void {
  const { headers, stream } = request;
  const serve = (): void => {
    if (!stream.destroyed) runStreamInScope(handler, request);
  };
  const queue = isSourcePath(headers[':path'] ?? '') ? 'boots' : 'requests';
  if (headers[QUERY_HEADER] !== undefined || scheduler.hasTimeFor(queue)) serve();
  else scheduler.add(queue, serve);
}
