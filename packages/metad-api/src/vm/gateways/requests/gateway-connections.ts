import type { Socket } from 'node:net';
import { Groups } from '../../../core/compact-set.ts';
import type { BudgetAccount } from '../../../core/http/budget.ts';
import { markAsGateway } from '../../../core/http/connection-key.ts';
import { type Checked, ok } from '../../../core/http/problem.ts';
import { unlessDamaged } from '../../../core/unless-damaged.ts';
import type { ChangeFeed } from '../../../core/wait/change-feed.ts';
import type { Clock } from '../../../core/wait/deadlines.ts';
import type { Gateways } from '../../records/gateways.ts';

/** How often expiry is polled. It is not scheduled, because keys expire by the cluster's time, which can jump. */
const SWEEP_EVERY_MS = 1000;

interface ConnectionParts {
  readonly gateways: Gateways;
  readonly feed: ChangeFeed;
  readonly clock: Clock;
}

/**
 * The open connections of gateways. It closes those of a key that is revoked or has expired, which terminates their long
 * polls and streams. These get no error response, because the guest has not lost its access, and its gateway may have a
 * new key in a moment.
 *
 * Safety does not depend on this class: `GatewayRequests` checks the key before each response and event.
 */
export class GatewayConnections {
  readonly #parts: ConnectionParts;
  /** By the fingerprint of their key. */
  readonly #open = new Groups<string, Socket>();
  #stopTimer: (() => void) | null = null;

  constructor(parts: ConnectionParts) {
    this.#parts = parts;
    parts.feed.listen((changes) => {
      if (this.#open.isEmpty) return;
      if (changes.some(({ type }) => type === 'settings' || type === 'reset')) this.#closeInvalid();
    });
  }

  /** Takes a connection that has proved this key. Returns the budget account to charge it to, or why it is refused. */
  admit(socket: Socket, fingerprint: string): Checked<BudgetAccount> {
    const { gateways, feed, clock } = this.#parts;
    markAsGateway(socket, fingerprint);
    const key = gateways.check(fingerprint);
    if (key.type === 'problem') return key;
    this.#open.add(fingerprint, socket);
    if (feed.isLive) this.#stopTimer ??= clock.every(SWEEP_EVERY_MS, () => this.#closeInvalid());
    socket.once('close', () => {
      this.#open.delete(fingerprint, socket);
      if (this.#open.isEmpty) this.stop();
    });
    return ok({ name: `gateway ${key.value.name}`, rank: 'proxy' });
  }

  stop(): void {
    this.#stopTimer?.();
    this.#stopTimer = null;
  }

  #closeInvalid(): void {
    for (const fingerprint of this.#open.keys())
      if (unlessDamaged(() => this.#parts.gateways.check(fingerprint))?.type !== 'ok')
        for (const socket of this.#open.get(fingerprint)) socket.destroy();
  }
}
