import { createRoute } from '@hono/zod-openapi';
import {
  addRoute,
  checkDocument,
  createGuard,
  type PortApp,
  type Problem,
  parseJson,
  type Result,
  respond,
} from '@metad/metad-api/internal';
import { z } from 'zod';
import { JOIN, JOINED } from '../../node/membership/join-loop.ts';
import {
  ASK,
  CHALLENGE,
  type ClusterToken,
  NONCE,
  PROOF,
  type SignAnswer,
} from '../../peers/handshake/cluster-token.ts';
import { TOKEN_ADVICE } from '../../peers/handshake/handshake.ts';
import { type CallExecutor, execute } from './node-tasks.ts';
import { MEMBERSHIP_CHANGED } from './openraft-json.ts';
import { LEARNER } from './operator-routes.ts';
import { whileConnected } from './while-connected.ts';

export interface JoinDeps {
  readonly router: CallExecutor;
  readonly clusterToken: ClusterToken;
  /** Whether a manage token or a credential exists. If so, a port without a token is not open to everybody. */
  readonly isProtected: () => boolean;
}

const REQUEST_ID = 'x-metad-requestid';

/**
 * `POST /join`: adds the node that sends the request, like `POST /add-learner`. The node signs the request with the
 * cluster token instead of sending the token, because the address that it uses may be wrong. Only signed headers are
 * used.
 *
 * Not tied: no type of the typed client checks these schemas (see client-types.ts), because only `JoinLoop` calls this
 * route.
 */
export function joinRoute(app: PortApp, { clusterToken, router, isProtected }: JoinDeps): void {
  // Refuses browsers, which send an Origin header with each POST. A joining node may use any host name for this node.
  const checkOrigin = createGuard({ port: 'cluster', tokens: () => [], isOwnName: () => true });
  const header = z.string().optional();
  const route = createRoute({
    method: 'post',
    path: '/join',
    operationId: 'join',
    tags: ['members'],
    summary: 'Add the calling node as a learner. The request must be signed with the cluster token',
    security: [],
    request: {
      headers: z.object({
        [JOIN]: header.describe('[ID, "HOST:PORT"] of the node that joins'),
        [CHALLENGE]: header,
        [NONCE]: header,
        [PROOF]: header,
      }),
    },
    responses: MEMBERSHIP_CHANGED,
  });
  addRoute(app, route, async (c) => {
    const { http, exchange } = c.var;
    const headers = c.req.valid('header');
    const sender = checkOrigin(http);
    if ('reason' in sender) return respond(c, sender);
    const { gate } = clusterToken;
    if (headers[CHALLENGE] === ASK) {
      if (gate === null) return respond(c, unauthorized(`this node has no cluster token: ${TOKEN_ADVICE}`));
      return respond(c, {
        ...unauthorized('sign this challenge'),
        headers: { [CHALLENGE]: gate.challenge() },
      });
    }
    // A joining node receives all data, so a protected cluster must not accept an unauthenticated join.
    if (gate === null && isProtected())
      return respond(
        c,
        unauthorized(
          `this cluster has a manage token or API credentials, so a joining node must authenticate with a cluster token, but the node that received the request has none: ${TOKEN_ADVICE}`,
        ),
      );
    const sign: SignAnswer | null = gate === null ? (answer) => answer : gate.open(headers);
    if (sign === null)
      return respond(c, unauthorized(`the cluster token is missing or wrong: ${TOKEN_ADVICE}`));
    const joining = headers[JOIN] ?? '';
    if (joining === '')
      return respond(c, unauthorized(`expected ${JOIN}: [ID, "HOST:PORT"] of the node that joins`));
    const result = await whileConnected(c, (signal) => addLearner(joining, router, signal));
    // The signature covers all x-metad headers of the response. The request id is one of them, and is added later.
    const answered = { [JOINED]: 'reason' in result ? 'no' : 'yes', [REQUEST_ID]: exchange.requestId };
    const { [REQUEST_ID]: _, ...signed } = sign(answered);
    return respond(c, { ...result, headers: { ...result.headers, ...signed } });
  });
}

function unauthorized(message: string): Problem {
  return { reason: 'unauthorized', message };
}

async function addLearner(joining: string, router: CallExecutor, signal: AbortSignal): Promise<Result> {
  const json = parseJson(joining);
  const learner = json.type === 'ok' ? checkDocument(json.value, LEARNER) : json;
  if (learner.type === 'problem') return learner.problem;
  const [node, addr] = learner.value;
  return execute(router, { type: 'addLearner', node, addr }, signal);
}
