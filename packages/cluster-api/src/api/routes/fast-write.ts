import type { RequestListener } from 'node:http';
import { isIdempotencyKey } from '@metad/kv-store/internal';
import {
  type Answer,
  accountOfPeer,
  checkDocument,
  FEW_VALUES,
  findLack,
  type Identity,
  INTERNAL_ERROR,
  isShedWrite,
  NodeExchange,
  type PortOptions,
  type Problem,
  parseJson,
  readBody,
  STATUS_OF,
  withdrawalBetween,
} from '@metad/metad-api/internal';
import { type KvDeps, WRITE, writeKey } from './kv-routes.ts';
import { JSON_FORM, WRITE_PATH } from './openraft-json.ts';

/**
 * Handles a small `POST /write` from an authorized client without Hono, which would cost a cluster of three nodes a
 * quarter of its write rate. This path uses the same guard (authentication), schema and handler as the route. All other
 * requests go to `app`.
 */
export function withFastWrite(app: RequestListener, port: PortOptions, deps: KvDeps): RequestListener {
  const { guard, observer, problems } = port;
  const bodies = { maxBytes: port.limits.maxBodyBytes, budget: port.transfers.received };
  const serve = async (http: NodeExchange, identity: Identity, key: string | undefined): Promise<void> => {
    const exchange = observer.begin(port.name, http.method);
    // Returns a problem if the sender has lost a permission since the request began.
    const findWithdrawal = () => withdrawalBetween(identity, guard(http));
    let result: Answer | Problem = INTERNAL_ERROR;
    try {
      const text = await readBody(http, bodies);
      const json = text.type === 'ok' ? parseJson(text.value) : text;
      const body = json.type === 'ok' ? checkDocument(json.value, WRITE) : json;
      const request = { http, identity, exchange, findWithdrawal };
      result =
        body.type === 'ok'
          ? (findWithdrawal() ?? (await writeKey(deps, request, body.value, key)))
          : body.problem;
    } catch (error) {
      exchange.fail(error);
    }
    const answer =
      'reason' in result ? problems.render(result, { basePath: WRITE_PATH, form: JSON_FORM }) : result;
    const { status } = answer;
    exchange.isShed = 'reason' in result && isShedWrite(result);
    exchange.end(WRITE_PATH, status);
    if (exchange.isShed || status === STATUS_OF.unauthorized || status === STATUS_OF.forbidden)
      exchange.audit({ name: identity.name, address: http.peerAddress ?? null, path: WRITE_PATH, status });
    http.answer(answer, exchange.requestId);
  };
  return (incoming, outgoing) => {
    if (incoming.url !== WRITE_PATH || incoming.method !== 'POST') return app(incoming, outgoing);
    const http = new NodeExchange(incoming, outgoing, accountOfPeer);
    const [sender, key] = [guard(http), http.header('idempotency-key')];
    // FEW_VALUES limits the number of JSON values. A body has fewer values than bytes, so its length is a safe test.
    // The route refuses a write that depends on a lease.
    const fitsFastPath =
      (http.header('x-metad-if-lease') ?? http.header('x-metad-lease')) === undefined &&
      Number(http.header('content-length')) <= FEW_VALUES &&
      (key === undefined || isIdempotencyKey(key));
    if (!fitsFastPath || 'reason' in sender || findLack(sender, { scopes: ['write'], path: null }) !== null)
      return app(incoming, outgoing);
    void serve(http, sender, key);
  };
}
