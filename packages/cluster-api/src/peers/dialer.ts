import type { PeerLimits } from './limits.ts';

export type DialResult = 'linked' | 'refused' | 'failed';

interface DialerOptions {
  /** Starts one attempt and reports its result later. Returns a function that cancels it. */
  readonly open: (settle: (result: DialResult) => void) => () => void;
  readonly limits: Pick<PeerLimits, 'redialMinMs' | 'redialMaxMs'>;
  readonly random?: () => number;
}

/**
 * Keeps one link to one peer open. It dials at once, and again after each failure and each lost link. The pauses
 * double, with a random part, so that the nodes of a cluster do not dial at the same moments.
 */
export class PeerDialer {
  readonly #options: DialerOptions;
  #state: DialerState = { type: 'idle' };
  /** Number of recent failures. The pause before the next dial doubles for each one. */
  #failures = 0;
  /** Number of consecutive links that were closed soon after they had opened. */
  #shortLinks = 0;

  constructor(options: DialerOptions) {
    this.#options = options;
  }

  start(): void {
    if (this.#state.type === 'idle') this.#dial();
  }

  /**
   * Ends the pause between two dials. Call it when a dial is likely to succeed, for example because the peer has just
   * connected.
   */
  wake(): void {
    if (this.#state.type !== 'waiting') return;
    clearTimeout(this.#state.timer);
    this.#dial();
  }

  /** Dials although a link is open, to replace it. */
  renew(): void {
    if (this.#state.type === 'linked') this.#dial();
  }

  /**
   * Reports that the link is closed, and schedules the next dial. A short-lived link counts as a failure; otherwise two
   * nodes could open and close links in a tight loop. Failed dials before the link no longer count, because the next
   * dial must soon show whether the peer has crashed.
   *
   * Even after a stable link there is a short pause. If this node has lost its network, its other links can close
   * meanwhile. It then sees that it reaches no quorum, and does not mistake the failed dial for a crash of the leader.
   */
  linkLost(wasStable: boolean): void {
    if (this.#state.type !== 'linked') return;
    this.#shortLinks = wasStable ? 0 : this.#shortLinks + 1;
    this.#failures = this.#shortLinks;
    this.#wait();
  }

  stop(): void {
    if (this.#state.type === 'waiting') clearTimeout(this.#state.timer);
    if (this.#state.type === 'dialling') this.#state.cancel();
    this.#state = { type: 'stopped' };
  }

  #dial(): void {
    this.#state = { type: 'dialling', cancel: this.#options.open((result) => this.#settle(result)) };
  }

  #settle(result: DialResult): void {
    if (this.#state.type !== 'dialling') return;
    if (result === 'linked') {
      this.#state = { type: 'linked' };
      return;
    }
    // A refusal rarely ends soon, so the next pause is the longest one.
    this.#failures = result === 'refused' ? Number.POSITIVE_INFINITY : this.#failures + 1;
    this.#wait();
  }

  #wait(): void {
    const { limits, random = Math.random } = this.#options;
    const maxDelayMs = Math.min(limits.redialMaxMs, limits.redialMinMs * 2 ** this.#failures);
    const delayMs = (maxDelayMs / 2) * (1 + random());
    this.#state = { type: 'waiting', timer: setTimeout(() => this.#dial(), delayMs) };
  }
}

type DialerState =
  | { readonly type: 'idle' }
  | { readonly type: 'dialling'; readonly cancel: () => void }
  | { readonly type: 'waiting'; readonly timer: NodeJS.Timeout }
  | { readonly type: 'linked' }
  | { readonly type: 'stopped' };
