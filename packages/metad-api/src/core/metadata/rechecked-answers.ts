import type { Answer } from '../http/answer.ts';
import type { Requester } from '../http/api-request.ts';
import { unavailable } from '../http/problem.ts';
import type { Answers, Question } from '../read/cached-reader.ts';
import { type Entitlement, type Entitlements, entitlementAt } from '../view/entitlements.ts';
import type { ChangeFeed } from '../wait/change-feed.ts';
import { errorAnswer } from './pending-response.ts';

const MAX_READS = 4;
const UNSETTLED = unavailable('the rules or the mapping of this client keep changing; try again');

interface RecheckParts {
  readonly answers: Answers;
  readonly feed: ChangeFeed;
  readonly entitlements: Entitlements;
}

/**
 * Wraps `Answers`, so that no client gets data that it may no longer see. A large answer takes many turns of the event
 * loop. It is read again if the client's rules or mapping change before it is complete. After `MAX_READS` such reads,
 * the client gets 503.
 */
export class RecheckedAnswers {
  readonly #parts: RecheckParts;

  constructor(parts: RecheckParts) {
    this.#parts = parts;
  }

  /** Returns a promise only for a large answer. */
  answer(question: Question, requester: Requester, readsLeft = MAX_READS): Answer | Promise<Answer> {
    const made = this.#parts.answers.answer(question, requester);
    const { client } = question;
    if (!(made instanceof Promise) || client === null) return made;
    const entitlement = this.#entitlementOf(client);
    return made.then((answer) => {
      if (this.#isStillAllowed(answer, client, entitlement)) return answer;
      if (readsLeft === 1) return errorAnswer(UNSETTLED, this.#parts.feed.version);
      return this.answer(question, requester, readsLeft - 1);
    });
  }

  /** See `Answers.prepare`. */
  prepare(question: Question): void {
    this.#parts.answers.prepare(question);
  }

  #isStillAllowed({ status, version }: Answer, client: string, before: Entitlement): boolean {
    const { feed } = this.#parts;
    if (status !== 200 || version === null || version === feed.version) return true;
    // Comparing the client's entitlements (rules and mapping) before and after the read is not enough: a queued read may
    // have begun under a third entitlement.
    if (feed.covers(version) && feed.latest.concernsClient(client, before, version)) return false;
    return this.#entitlementOf(client) === before;
  }

  #entitlementOf(client: string): Entitlement {
    const { feed, entitlements } = this.#parts;
    const changesKnownTo = feed.publishedVersion;
    return feed.read((view, version) =>
      entitlementAt(entitlements, client, { view, version, changesKnownTo }),
    );
  }
}
