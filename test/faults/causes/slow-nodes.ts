import type { NodeSet } from '../../harness/node-set.ts';
import type { PeerNetwork } from './peer-network.ts';
import { type Compiled, compilePreload } from './preload.ts';
import { SlowDisks } from './slow-disks.ts';
import { starve } from './starve.ts';

/** The causes that a node reports in its status. */
export const SLOW_CAUSES = ['disk', 'network', 'process'] as const;
export type Slowness = (typeof SLOW_CAUSES)[number] | 'bandwidth';

const DEFAULTS = { disk: 800, network: 400, bandwidth: 2_000_000, process: 0 };

let compiled: Compiled | undefined;

function slowDisk(): Compiled {
  compiled ??= compilePreload('slow-disk');
  return compiled;
}

/** Why this machine cannot slow down disks; null if it can. */
export function whyNoSlowDisks(): string | null {
  const preload = slowDisk();
  return 'missing' in preload ? preload.missing : null;
}

/** Makes running nodes slow. Create it before the nodes start. */
export class SlowNodes {
  readonly #cluster: NodeSet;
  readonly #network: PeerNetwork;
  readonly #disks: SlowDisks | null;
  readonly #cures: (() => void)[] = [];

  constructor(cluster: NodeSet, network: PeerNetwork, ids: readonly number[] = [1, 2, 3]) {
    this.#cluster = cluster;
    this.#network = network;
    const preload = slowDisk();
    this.#disks = 'missing' in preload ? null : new SlowDisks(cluster, ids, preload.library);
  }

  /** `amount` is the delay in ms for `disk` and `network`, and the bits per second for `bandwidth`. */
  slowDown(id: number, how: Slowness, amount = DEFAULTS[how]): void {
    if (how === 'process') {
      this.#cures.push(starve((signal) => this.#cluster.process(id).signal(signal)));
      return;
    }
    const set = (value: number): void => {
      if (how === 'network') this.#network.delay(id, value);
      else if (how === 'bandwidth') this.#network.narrow(id, value);
      else if (this.#disks) this.#disks.set(id, value);
      else throw new Error(`cannot slow down a disk: ${whyNoSlowDisks()}`);
    };
    set(amount);
    this.#cures.push(() => set(how === 'bandwidth' ? Number.POSITIVE_INFINITY : 0));
  }

  /** Ends all faults of `slowDown`. */
  heal(): void {
    for (const cure of this.#cures.splice(0)) cure();
  }
}
