import { setTimeout as sleep } from 'node:timers/promises';
import type { Store } from '@metad/kv-store';
import { isFull, type PreviewOptions } from '@metad/kv-store/internal';
import type { PreviewOutcome } from '@metad/metad-api';
import { shedWrite } from '@metad/metad-api/internal';
import { reasonOf } from '../../process/reason.ts';
import type { LeaderCalls } from './leader-calls.ts';
import { problemOf } from './problem.ts';

/** Maximum number of previews that run or wait. More are refused. `Transfers.parsed` limits their memory. */
const MAX_OPEN = 64;
/**
 * Limits of the pause after a preview. This node applies no entries during a preview, so the next preview waits as long
 * as the last one took, and the entries get that time. A pause of up to `min` is skipped. A pause lasts at most `max`,
 * or at most `alone` if no other preview waits.
 */
const REST_MS = { min: 2, alone: 10, max: 2000 };

/** Previews (dry runs): tries writes on this node's state, one at a time. Nothing reaches the log or another node. */
export class Previews {
  readonly #store: Store;
  readonly #calls: Pick<LeaderCalls, 'admit'>;
  #open = 0;
  /** Resolves when the next preview may begin. Never rejects. */
  #last: Promise<unknown> = Promise.resolve();

  constructor(store: Store, calls: Pick<LeaderCalls, 'admit'>) {
    this.#store = store;
    this.#calls = calls;
  }

  async run(command: Uint8Array, options: PreviewOptions = {}): Promise<PreviewOutcome> {
    if (this.#open >= MAX_OPEN)
      return { type: 'refused', ...shedWrite('too many previews (dry runs of writes) are waiting') };
    this.#open += 1;
    const started = this.#last.then(() => performance.now());
    const outcome = started.then(() => this.#try(command, options)).catch(refusalFor);
    this.#last = Promise.all([started, outcome]).then(([at]) =>
      rest(Math.min(performance.now() - at, this.#open > 1 ? REST_MS.max : REST_MS.alone)),
    );
    try {
      return await outcome;
    } finally {
      this.#open -= 1;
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

/**
 * Converts the error of a preview to a refusal. The state is unchanged after any error. A fault of the disk shows at
 * the next entry, which stops the node.
 */
function refusalFor(error: unknown): PreviewOutcome {
  const message = `this node can't preview the write: ${reasonOf(error)}`;
  return { type: 'refused', reason: isFull(error) ? 'noRoom' : 'unavailable', message };
}
