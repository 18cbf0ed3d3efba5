import type { NodeId } from '@metad/raft-core';
import type { Logger } from 'pino';
import { readStart, sendRequest } from '../../peers/client-request.ts';
import type { LinkSecurity } from '../../peers/handshake/cluster-credentials.ts';
import {
  ASK,
  CHALLENGE,
  type ClusterToken,
  type SignedHeaders,
  SignedRequest,
} from '../../peers/handshake/cluster-token.ts';
import { reasonOf } from '../../process/reason.ts';
import { pause, SYSTEM_RUNTIME } from '../../process/runtime.ts';

/** Header of a request to join: `[ID, "HOST:PORT"]`. With a cluster token, the request and its response are signed. */
export const JOIN = 'x-metad-join';
/** Header of the response: `yes` when the node is a learner now, else `no`. */
export const JOINED = 'x-metad-joined';

const RETRY_MS = 1_000;
/** Longer than the 30 seconds that the cluster allows for a membership change. */
const ANSWER_TIMEOUT_MS = 35_000;
const MAX_ANSWER_BYTES = 2_048;

export interface JoinLoopOptions {
  /** `HOST:PORT` of the cluster ports of some members. */
  readonly members: readonly string[];
  readonly node: NodeId;
  /** `HOST:PORT` at which other nodes reach this node. */
  readonly addr: string;
  readonly token: ClusterToken;
  readonly security: Pick<LinkSecurity, 'waysToConnect'>;
  /** Whether a member has connected to this node: then it belongs to the cluster. */
  readonly isMember: () => boolean;
  readonly signal: AbortSignal;
  readonly logger: Logger;
}

interface JoinAnswer {
  readonly added: boolean;
  /** The response from the member, for the log. */
  readonly text: string;
}

/** Implements `--join`: asks one member after the other to add this node as a learner, until a member connects to it. */
export class JoinLoop {
  readonly #options: JoinLoopOptions;

  constructor(options: JoinLoopOptions) {
    this.#options = options;
  }

  async run(): Promise<void> {
    const { addr, logger, isMember, signal } = this.#options;
    // All nodes may be given the same list, but a node cannot add itself.
    const others = this.#options.members.filter((member) => member !== addr);
    const members = others.length > 0 ? others : [addr];
    const logged = new Map<string, string>();
    for (let attempt = 0; !signal.aborted && !isMember(); attempt += 1) {
      const member = members[attempt % members.length] ?? '';
      const answer = await this.#ask(member);
      if (signal.aborted) return;
      const isNews = logged.get(member) !== answer.text;
      const level = !isNews ? 'debug' : answer.added ? 'info' : 'warn';
      logger[level](
        { member, answer: answer.text },
        answer.added
          ? 'added as a learner'
          : 'this node has not been added to the cluster yet; retrying the join request',
      );
      logged.set(member, answer.text);
      await pause(SYSTEM_RUNTIME, RETRY_MS, signal);
    }
  }

  async #ask(member: string): Promise<JoinAnswer> {
    const { node, addr, token } = this.#options;
    const joining = { [JOIN]: JSON.stringify([node, addr]) };
    try {
      const secret = token.value;
      if (secret === null) return await this.#join(member, joining, () => true);
      const challenge = await this.#challenge(member);
      if (typeof challenge !== 'string') return challenge;
      const signed = new SignedRequest(secret, challenge, joining);
      return await this.#join(member, signed.headers, (headers) => signed.isAnsweredBy(headers));
    } catch (error) {
      return { added: false, text: reasonOf(error) };
    }
  }

  /** Gets a challenge to sign. The cluster token itself is never sent, because the address may be wrong. */
  async #challenge(member: string): Promise<string | JoinAnswer> {
    const { headers, text } = await this.#send(member, { [CHALLENGE]: ASK });
    const challenge = headers[CHALLENGE];
    return typeof challenge === 'string' ? challenge : { added: false, text };
  }

  async #join(
    member: string,
    joining: Readonly<Record<string, string>>,
    isProvenBy: (headers: SignedHeaders) => boolean,
  ): Promise<JoinAnswer> {
    const { headers, text } = await this.#send(member, joining);
    // Without this header, the address is not a node's cluster port, or the request failed before its signature was
    // checked.
    if (headers[JOINED] === undefined) return { added: false, text };
    if (!isProvenBy(headers))
      return { added: false, text: 'the response is not signed with the cluster token' };
    return { added: headers[JOINED] === 'yes', text };
  }

  async #send(
    member: string,
    sent: Readonly<Record<string, string>>,
  ): Promise<{ readonly headers: SignedHeaders; readonly text: string }> {
    const answer = await sendRequest(new URL(`http://${member}/join`), {
      method: 'POST',
      headers: sent,
      headersTimeoutMs: ANSWER_TIMEOUT_MS,
      silenceTimeoutMs: ANSWER_TIMEOUT_MS,
      signal: this.#options.signal,
      ways: this.#options.security.waysToConnect(null),
    });
    return {
      headers: answer.headers,
      text: `${answer.statusCode}: ${await readStart(answer, MAX_ANSWER_BYTES)}`,
    };
  }
}
