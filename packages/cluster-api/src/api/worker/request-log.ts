import type { AccessEntry } from '@metad/metad-api/internal/vm';
import { unresponsive } from '../../peers/wire/peer-query-call.ts';
import type { Logger } from '../../process/logger.ts';
import type { PeerQueryChannel } from './peer-query-channel.ts';

/** Returns the function that writes the access log. An operator has turned it on, so the log level does not apply. */
export function accessLog(logger: Logger): (entry: AccessEntry) => void {
  const lines = logger.child({}, { level: 'info' });
  return (access) => lines.info({ access }, 'access');
}

/** Handles the peer queries of other members about this node's gateways, manage address and request log. */
export function answerPeerQueries(
  channel: PeerQueryChannel,
  answer: (question: string) => Promise<string>,
  onError: (error: unknown) => void,
): void {
  channel.answer = (_to, question) =>
    answer(question).then(
      (text) => ({ type: 'answered', text }),
      (error: unknown) => {
        onError(error);
        return unresponsive('it failed to process the query; see its log');
      },
    );
}
