import type { CallOutcome } from './wire/call.ts';

interface OpenCall<Outcome> {
  readonly resolve: (outcome: Outcome) => void;
  readonly timer: NodeJS.Timeout;
}

/** The calls that were sent on one connection and have no response yet. */
export class OpenCalls<Outcome> {
  readonly #open = new Map<number, OpenCall<Outcome>>();
  readonly #unanswered: (message: string) => Outcome;
  #nextId = 1;

  /** `unanswered` creates the outcome of a call that gets no response in time, or whose connection closes first. */
  constructor(unanswered: (message: string) => Outcome) {
    this.#unanswered = unanswered;
  }

  get size(): number {
    return this.#open.size;
  }

  /** Registers a call. Returns the id to send with it, and its future outcome. */
  expect(timeoutMs: number): { readonly id: number; readonly outcome: Promise<Outcome> } {
    const id = this.#nextId;
    this.#nextId += 1;
    const outcome = new Promise<Outcome>((resolve) => {
      const timer = setTimeout(
        () => this.settle(id, this.#unanswered(`no answer within ${timeoutMs} ms`)),
        timeoutMs,
      );
      this.#open.set(id, { resolve, timer });
    });
    return { id, outcome };
  }

  /** Resolves a call with its response. Ignores a response that arrives after the time limit. */
  settle(id: number, outcome: Outcome): void {
    const call = this.#open.get(id);
    if (!call) return;
    this.#open.delete(id);
    clearTimeout(call.timer);
    call.resolve(outcome);
  }

  abandon(message: string): void {
    for (const id of [...this.#open.keys()]) this.settle(id, this.#unanswered(message));
  }
}

/** Calls `cancel` if the client of a call leaves, or if the call gets no response in time. */
export async function cancelIfAbandoned(
  outcome: Promise<CallOutcome>,
  client: AbortSignal,
  cancel: () => void,
): Promise<void> {
  client.addEventListener('abort', cancel);
  if ((await outcome).type === 'unknown') cancel();
  client.removeEventListener('abort', cancel);
}
