import type { AccessEntry, MetadApps } from '@metad/metad-api';
import { silent } from '../../peers/wire/peer-query-call.ts';
import type { Logger } from '../../process/logger.ts';
import type { SurveyChannel } from './peer-query-channel.ts';

/** Returns what writes the access log. An operator has asked for it, so the log level does not apply. */
export function accessLog(logger: Logger): (entry: AccessEntry) => void {
  const lines = logger.child({}, { level: 'info' });
  return (access) => lines.info({ access }, 'access');
}

/** Lets other members ask for the request log of this node. */
export function answerSurveys(
  channel: SurveyChannel,
  { observations }: MetadApps,
  onError: (error: unknown) => void,
): void {
  channel.answer = (_to, question) =>
    observations.answer(question).then(
      (text) => ({ type: 'answered', text }),
      (error: unknown) => {
        onError(error);
        return silent('it has failed');
      },
    );
}
