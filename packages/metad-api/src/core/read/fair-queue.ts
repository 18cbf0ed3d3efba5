import type { Requester } from '../http/api-request.ts';
import type { Budget, Share } from '../http/budget.ts';
import { type Checked, CLIENT_GONE, ok, refuse } from '../http/problem.ts';

type Admit = () => void;

/** A queue that admits clients in rotation, so that one client with many requests does not delay the others. */
export class FairQueue {
  readonly #budget: Budget;
  /** The waiting requests of each client. The client that was admitted longest ago is first. */
  readonly #byClient = new Map<string, Set<Admit>>();

  /** `budget` limits the number of waiting requests. */
  constructor(budget: Budget) {
    this.#budget = budget;
  }

  /** Resolves when the request is admitted. The caller must then call `next`, once another request can be admitted. */
  join(requester: Requester): Promise<Checked<null>> {
    const taken = this.#budget.take(requester.claimant);
    if (taken.type === 'problem') return Promise.resolve(taken);
    const share = taken.value;
    return new Promise((resolve) => {
      const admit = (): void => {
        this.#remove(share, admit);
        stopWatchingClient();
        resolve(ok(null));
      };
      const { name } = share.claimant;
      this.#byClient.getOrInsertComputed(name, () => new Set()).add(admit);
      const stopWatchingClient = requester.onGone(() => {
        this.#remove(share, admit);
        resolve(refuse(CLIENT_GONE));
      });
    });
  }

  /** Admits the next request. Returns false if there is none. */
  next(): boolean {
    const [first] = this.#byClient;
    if (first === undefined) return false;
    const [name, requests] = first;
    this.#byClient.delete(name);
    this.#byClient.set(name, requests);
    const [admit] = requests;
    admit?.();
    return true;
  }

  #remove(share: Share, admit: Admit): void {
    const { name } = share.claimant;
    const requests = this.#byClient.get(name);
    if (requests?.delete(admit) !== true) return;
    if (requests.size === 0) this.#byClient.delete(name);
    this.#budget.giveBack(share);
  }
}
