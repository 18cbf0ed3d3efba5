import { setTimeout as sleep } from 'node:timers/promises';
import { isFull, type Store } from '@metad/kv-store';
import type { PreviewOptions } from '@metad/kv-store/internal';
import type { PreviewOutcome } from '@metad/metad-api';
import { reasonOf } from '../../../common/process/reason.ts';
import type { LeaderCalls } from './leader-calls.ts';
import { problemOf } from './problem.ts';

/** Previews that run or wait. More are refused. */
const MAX_OPEN = 64;
const MAX_OPEN_BYTES = 64 * 1024 * 1024;
/** A preview holds up this node's entries. After one that took long they get as much time, up to a limit: a short one if no other waits. */
const REST_MS = { min: 2, alone: 10, max: 2000 };

/** Tries writes on this node's state, one at a time. Nothing reaches the log or another node. */
export class Previews {
  readonly #store: Store;
  readonly #calls: Pick<LeaderCalls, 'admit'>;
  #open = 0;
  #openBytes = 0;
  /** Never rejects. */
  #last: Promise<unknown> = Promise.resolve();

  constructor(store: Store, calls: Pick<LeaderCalls, 'admit'>) {
    this.#store = store;
    this.#calls = calls;
  }

  async run(command: Uint8Array, options: PreviewOptions = {}): Promise<PreviewOutcome> {
    if (this.#open >= MAX_OPEN || (this.#open > 0 && this.#openBytes + command.byteLength > MAX_OPEN_BYTES))
      return {
        type: 'refused',
        reason: 'overloaded',
        message: 'too many previews are waiting: try again later',
      };
    this.#open += 1;
    this.#openBytes += command.byteLength;
    const started = this.#last.then(() => performance.now());
    const outcome = started.then(() => this.#try(command, options)).catch(refusalFor);
    this.#last = Promise.all([started, outcome]).then(([at]) =>
      rest(Math.min(performance.now() - at, this.#open > 1 ? REST_MS.max : REST_MS.alone)),
    );
    try {
      return await outcome;
    } finally {
      this.#open -= 1;
      this.#openBytes -= command.byteLength;
    }
  }

  async #try(command: Uint8Array, options: PreviewOptions): Promise<PreviewOutcome> {
    const write = await this.#calls.admit(command);
    if (write.type !== 'write') return { type: 'refused', ...problemOf({ type: 'refused', error: write }) };
    return { type: 'previewed', ...(await this.#store.state.preview(write, options)) };
  }
}

async function rest(ms: number): Promise<void> {
  if (ms > REST_MS.min) await sleep(ms, undefined, { ref: false });
}

/** The state is unchanged after any error. A fault of the disk shows at the next entry, which stops the node. */
function refusalFor(error: unknown): PreviewOutcome {
  const message = `this node can't preview the write: ${reasonOf(error)}`;
  return { type: 'refused', reason: isFull(error) ? 'noRoom' : 'unavailable', message };
}
