/** The functions that one thread offers to the other. They must not reject. */
type Offered = Readonly<Record<string, (request: never, signal?: AbortSignal) => Promise<unknown>>>;

export type CallMessage =
  | {
      readonly type: 'call';
      readonly id: number;
      readonly name: string;
      readonly request: unknown;
      readonly isAbortable: boolean;
    }
  | { readonly type: 'answer'; readonly id: number; readonly result: unknown }
  | { readonly type: 'abort'; readonly id: number };

interface CallOptions<Result> {
  /** Aborts the signal of the called function, which still returns a result. */
  readonly signal?: AbortSignal | undefined;
  /** The call ends with `unanswered` after this time, or when `abandon` is called. By default it waits forever. */
  readonly limit?: { readonly ms: number; readonly unanswered: (reason: string) => Result };
}

interface SentCall {
  readonly resolve: (result: unknown) => void;
  readonly unanswered: ((reason: string) => unknown) | undefined;
  readonly timer: NodeJS.Timeout | undefined;
}

/**
 * Carries calls between the HTTP thread and the consensus thread. Each thread has one instance, which offers the
 * functions `Own` and calls the functions `Other`. Calls and results keep their order with the channel's other messages.
 */
export class ThreadCalls<Own extends Offered, Other extends Offered> {
  readonly #own: Own;
  readonly #post: (message: CallMessage) => void;
  readonly #sent = new Map<number, SentCall>();
  /** The other thread's calls in progress that it may abort. */
  readonly #abortable = new Map<number, AbortController>();
  #lastId = 0;

  constructor(own: Own, post: (message: CallMessage) => void) {
    this.#own = own;
    this.#post = post;
  }

  call<Name extends keyof Other & string>(
    name: Name,
    request: Parameters<Other[Name]>[0],
    { signal, limit }: CallOptions<Awaited<ReturnType<Other[Name]>>> = {},
  ): ReturnType<Other[Name]> {
    this.#lastId += 1;
    const id = this.#lastId;
    const result = new Promise((resolve) => {
      const timer = limit && setTimeout(() => this.#giveUp(id, `no answer within ${limit.ms} ms`), limit.ms);
      this.#sent.set(id, { resolve, unanswered: limit?.unanswered, timer });
      signal?.addEventListener('abort', () => this.#post({ type: 'abort', id }));
      this.#post({ type: 'call', id, name, request, isAbortable: signal !== undefined });
    });
    return result as ReturnType<Other[Name]>;
  }

  receive(message: CallMessage): void {
    if (message.type === 'call') void this.#answer(message);
    else if (message.type === 'answer') this.#settle(message.id, message.result);
    else this.#abortable.get(message.id)?.abort();
  }

  /** Ends the open calls that have a `limit`. */
  abandon(reason: string): void {
    for (const id of this.#sent.keys()) this.#giveUp(id, reason);
  }

  async #answer({ id, name, request, isAbortable }: Extract<CallMessage, { type: 'call' }>): Promise<void> {
    if (isAbortable) this.#abortable.set(id, new AbortController());
    const result = await this.#own[name]?.(request as never, this.#abortable.get(id)?.signal);
    this.#abortable.delete(id);
    this.#post({ type: 'answer', id, result });
  }

  #giveUp(id: number, reason: string): void {
    const unanswered = this.#sent.get(id)?.unanswered;
    if (unanswered) this.#settle(id, unanswered(reason));
  }

  #settle(id: number, result: unknown): void {
    const call = this.#sent.get(id);
    this.#sent.delete(id);
    clearTimeout(call?.timer);
    call?.resolve(result);
  }
}
