import {
  checkDocument,
  createGuard,
  type Problem,
  parseJsonBody,
  type Result,
  type Route,
  route,
} from '@metad/metad-api';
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

export interface JoinDeps {
  readonly router: CallExecutor;
  readonly clusterToken: ClusterToken;
  /** Whether the state has any credential. If so, a port without a token is not open to everybody. */
  readonly hasCredentials: () => boolean;
}

const REQUEST_ID = 'x-metad-requestid';

/**
 * `POST /join`: adds the node that sends the request, like `POST /add-learner`. The node signs the request with the cluster
 * token instead of sending the token, because the address that it uses may be wrong. Only signed headers count.
 */
export function joinRoute({ clusterToken, router, hasCredentials }: JoinDeps): Route {
  // Refuses browsers, which send an Origin header with each POST. A joining node may use any host name for this node.
  const checkOrigin = createGuard({ port: 'cluster', tokens: () => [], isOwnName: () => true });
  const header = z.string().optional();
  return route({
    method: 'POST',
    path: '/join',
    tag: 'members',
    summary: 'Add the node that sends this request, signed with the cluster token',
    scope: 'open',
    headers: z.object({
      [JOIN]: header.meta({ pattern: '^(?:\\[[1-9][0-9]{0,3},"[a-z]{1,9}:[1-9][0-9]{0,3}"\\])?$' }),
      [CHALLENGE]: header,
      [NONCE]: header,
      [PROOF]: header,
    }),
    answers: MEMBERSHIP_CHANGED,
    async handle({ http, headers, exchange }) {
      const sender = checkOrigin(http);
      if ('reason' in sender) return sender;
      const { gate } = clusterToken;
      if (headers[CHALLENGE] === ASK) {
        if (gate === null) return unauthorized(`this node has no cluster token: ${TOKEN_ADVICE}`);
        return { ...unauthorized('sign this challenge'), headers: { [CHALLENGE]: gate.challenge() } };
      }
      // A node that joins gets all data.
      if (gate === null && hasCredentials())
        return unauthorized(`a cluster with credentials needs a cluster token, too: ${TOKEN_ADVICE}`);
      const sign: SignAnswer | null = gate === null ? (answer) => answer : gate.open(headers);
      if (sign === null) return unauthorized(`the cluster token is missing or wrong: ${TOKEN_ADVICE}`);
      const joining = headers[JOIN] ?? '';
      if (joining === '') return unauthorized(`expected ${JOIN}: [ID, "HOST:PORT"] of the node that joins`);
      const result = await addLearner(joining, router);
      // The signature covers all x-metad headers of the answer. The request id is one of them, and is added later.
      const answered = { [JOINED]: 'reason' in result ? 'no' : 'yes', [REQUEST_ID]: exchange.requestId };
      const { [REQUEST_ID]: _, ...signed } = sign(answered);
      return { ...result, headers: { ...result.headers, ...signed } };
    },
  });
}

function unauthorized(message: string): Problem {
  return { reason: 'unauthorized', message };
}

async function addLearner(joining: string, router: CallExecutor): Promise<Result> {
  const json = parseJsonBody(joining);
  const learner = json.type === 'ok' ? checkDocument(json.value, LEARNER) : json;
  if (learner.type === 'problem') return learner.problem;
  const [node, addr] = learner.value;
  return execute(router, { type: 'addLearner', node, addr });
}
