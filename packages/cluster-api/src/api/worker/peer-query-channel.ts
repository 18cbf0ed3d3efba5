import type { PeerQueryOutcome } from '@metad/metad-api/internal';
import { OpenCalls } from '../../peers/open-calls.ts';
import { unresponsive } from '../../peers/wire/peer-query-call.ts';

/**
 * A peer query or its response, between the HTTP thread and the consensus thread. The HTTP thread sends a query for the
 * member `to`. The consensus thread sends a query that another member has for this node.
 */
export type PeerQueryMessage =
  | { readonly type: 'peerQuery'; readonly id: number; readonly to: number; readonly question: string }
  | { readonly type: 'peerAnswer'; readonly id: number; readonly outcome: PeerQueryOutcome };

/** A member that takes longer is reported as unreachable. */
export const PEER_QUERY_TIMEOUT_MS = 2000;

/**
 * Carries peer queries between the two threads; each thread has one instance. The queried member's HTTP thread has the
 * response. So a query crosses this node's channel, the peer link and the member's channel. Query and answer are text
 * that the consensus threads don't parse.
 */
export class PeerQueryChannel {
  /** Handles the queries of the other thread. It must not reject. */
  answer = async (_to: number, _question: string): Promise<PeerQueryOutcome> =>
    unresponsive('it is not serving');
  readonly #post: (message: PeerQueryMessage) => void;
  readonly #calls = new OpenCalls(unresponsive);

  constructor(post: (message: PeerQueryMessage) => void) {
    this.#post = post;
  }

  ask(to: number, question: string): Promise<PeerQueryOutcome> {
    // Longer than the timeout of the peer link, whose failure has the more precise reason.
    const { id, outcome } = this.#calls.expect(2 * PEER_QUERY_TIMEOUT_MS);
    this.#post({ type: 'peerQuery', id, to, question });
    return outcome;
  }

  receive(message: PeerQueryMessage): void {
    const { id } = message;
    if (message.type === 'peerAnswer') this.#calls.settle(id, message.outcome);
    else
      void this.answer(message.to, message.question).then((outcome) =>
        this.#post({ type: 'peerAnswer', id, outcome }),
      );
  }

  stop(): void {
    this.#calls.abandon('this node is stopping');
  }
}
