import type { SurveyOutcome } from '@metad/metad-api/internal';
import { OpenCalls } from '../../peers/open-calls.ts';
import { silent } from '../../peers/wire/peer-query-call.ts';

/** Both threads send these. The HTTP thread asks the member `to`; the consensus thread passes on the question of a member. */
export type SurveyMessage =
  | { readonly type: 'survey'; readonly id: number; readonly to: number; readonly question: string }
  | { readonly type: 'surveyed'; readonly id: number; readonly outcome: SurveyOutcome };

/** A member that takes longer is named as silent. */
export const SURVEY_TIMEOUT_MS = 2000;

/** One end of the way that surveys of request logs take between the two threads. */
export class SurveyChannel {
  /** Answers the questions of the other thread. Must not reject. */
  answer = async (_to: number, _question: string): Promise<SurveyOutcome> => silent('it is not serving');
  readonly #post: (message: SurveyMessage) => void;
  readonly #calls = new OpenCalls(silent);

  constructor(post: (message: SurveyMessage) => void) {
    this.#post = post;
  }

  ask(to: number, question: string): Promise<SurveyOutcome> {
    // Longer than the limit of the link, which has the better reason.
    const { id, outcome } = this.#calls.expect(2 * SURVEY_TIMEOUT_MS);
    this.#post({ type: 'survey', id, to, question });
    return outcome;
  }

  receive(message: SurveyMessage): void {
    const { id } = message;
    if (message.type === 'surveyed') this.#calls.settle(id, message.outcome);
    else
      void this.answer(message.to, message.question).then((outcome) =>
        this.#post({ type: 'surveyed', id, outcome }),
      );
  }

  stop(): void {
    this.#calls.abandon('this node is stopping');
  }
}
