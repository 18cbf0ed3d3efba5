import { encodeCommand, type Store } from '@metad/kv-store';
import { SKIPPED_VERSIONS_LEVEL } from '@metad/kv-store/internal';
import type { Node } from './node.ts';

/**
 * A node that has passed a read barrier this recently has been running with the cluster. The other voters cannot have
 * accepted writes without that node, been reverted, and started again in this time.
 */
const MAX_PROOF_AGE_MS = 30_000;

export interface VersionSkipOptions {
  readonly node: Pick<Node, 'proofAgeMs' | 'propose' | 'status'>;
  readonly store: {
    readonly state: Pick<Store['state'], 'version' | 'featureLevel'>;
    readonly log: Pick<Store['log'], 'lastLog'>;
  };
  /** The cluster's time. */
  readonly now: () => number;
}

/**
 * Keeps a cluster whose disks were reverted from using its versions again. A revert cannot be detected, so every leader
 * that has not been running with its predecessor proposes `skipVersions`.
 */
export class VersionSkip {
  readonly #options: VersionSkipOptions;
  readonly #startedEmpty: boolean;
  #ledTerm = 0;
  #isOwed = false;
  #proposedTerm = 0;

  constructor(options: VersionSkipOptions) {
    this.#options = options;
    this.#startedEmpty = options.store.log.lastLog.index === 0;
  }

  /**
   * Call it before and after each turn of the loop. The command then precedes all writes of the term, and travels with
   * the term's first entry, so a node that passes a barrier in this term has it too.
   */
  check({ role, term }: { readonly role: string; readonly term: number }): void {
    if (role !== 'leader') return;
    const { node, store, now } = this.#options;
    if (term !== this.#ledTerm) {
      this.#ledTerm = term;
      const isNewCluster = this.#startedEmpty && store.state.version === 0;
      this.#isOwed ||= !isNewCluster && node.proofAgeMs > MAX_PROOF_AGE_MS;
    }
    if (!this.#isOwed || this.#proposedTerm === term) return;
    // The data of an old release is below this level until the leader has raised it.
    if (store.state.featureLevel < SKIPPED_VERSIONS_LEVEL || node.status().transferTo !== null) return;
    this.#proposedTerm = term;
    void node.propose(encodeCommand({ type: 'skipVersions', time: now() })).then(({ type }) => {
      if (type === 'refused') this.#proposedTerm = 0;
      if (type === 'done') this.#isOwed = false;
    });
  }
}
