import type { ApiRequest, EventSink } from '../../../core/http/api-request.ts';
import type { Freshness } from '../../../core/read/freshness.ts';
import { unlessDamaged } from '../../../core/unless-damaged.ts';
import type { ChangeFeed } from '../../../core/wait/change-feed.ts';
import type { Clock } from '../../../core/wait/deadlines.ts';
import type { GatewayAccess } from '../../records/gateway-access.ts';
import type { Gateways } from '../../records/gateways.ts';
import type { GatewayContacts } from '../status/gateway-contacts.ts';
import type { Inventories } from '../status/inventories.ts';

const BEAT_EVERY_MS = 1000;
/** A line of the gateway, or the start of one: the digest of its report, if it has one. */
const ACK = /^[\da-f]{0,64}$/;

interface HeartbeatParts {
  readonly feed: ChangeFeed;
  readonly gateways: Gateways;
  readonly freshness: Freshness;
  readonly gatewayContacts: GatewayContacts;
  readonly inventories: Inventories;
  readonly clock: Clock;
  readonly describeNode: ((gateways: number) => object) | undefined;
}

interface Listener {
  readonly sink: EventSink;
  readonly fingerprint: string;
  readonly address: string;
  /** The revision of its assignment that it was last told. */
  assignment?: number | undefined;
}

/** The part of the status that is the same for all gateways. */
interface Condition {
  readonly current: boolean;
  readonly heartbeats?: true;
  readonly version?: number;
  readonly restoredAt?: number;
  readonly restMs?: number;
  readonly barrierMs: number | undefined;
}

/** A new barrier time costs a full status for each gateway, so it is announced only if it differs by 10 ms and a quarter. */
function isWorthAnnouncing(barrierMs: number, announcedMs: number): boolean {
  return Math.abs(barrierMs - announcedMs) >= Math.max(10, announcedMs / 4);
}

/**
 * Tells gateways that this node lives, so that they need not probe it: see
 * integrations/gateway/PROTOCOL.md#heartbeats. One timer
 * writes to all streams, which is far cheaper than as many requests at scattered moments. It runs in the thread that
 * serves guests, so the heartbeats stop when that hangs. The other side is integrations/gateway/relay/heartbeats.go.
 */
export class GatewayHeartbeats {
  readonly #parts: HeartbeatParts;
  /** By connection. */
  readonly #listeners = new Map<unknown, Listener>();
  /** The condition that all listeners have, as JSON without the version. */
  #announced = '';
  #announcedBarrierMs = 0;
  #stopTimer: (() => void) | null = null;

  constructor(parts: HeartbeatParts) {
    this.#parts = parts;
  }

  get condition(): Condition {
    const { feed, freshness, describeNode, gatewayContacts } = this.#parts;
    const { restoredAt } = feed.skipped;
    return {
      current: !freshness.isStale && !freshness.isLastState && !freshness.isStopping,
      ...(this.#isServing && { heartbeats: true }),
      barrierMs: freshness.barrierMs,
      ...(restoredAt > 0 && { restoredAt }),
      ...describeNode?.(gatewayContacts.endpoints.size),
    };
  }

  get #isServing(): boolean {
    const { feed, freshness } = this.#parts;
    return feed.isLive && !freshness.isStopping && freshness.findProblem() === null;
  }

  /** Begins a stream, which replaces an earlier one on the same connection. */
  open(request: ApiRequest, listener: Listener): void {
    const { socket } = request;
    this.#listeners.get(socket)?.sink.destroy();
    this.#listeners.set(socket, listener);
    this.#stopTimer ??= this.#parts.clock.every(BEAT_EVERY_MS, () => this.#announce({ isBeat: true }));
    request.onGone(() => {
      if (this.#listeners.get(socket) === listener) this.#listeners.delete(socket);
      if (this.#listeners.size === 0) this.stop();
    });
    this.#announce({ urgent: listener });
    let rest = '';
    request.body.read({
      take: (chunk) => {
        const lines = (rest + Buffer.from(chunk).toString('latin1')).split('\n');
        if (!lines.every((line) => ACK.test(line))) return false;
        rest = lines.pop() ?? '';
        if (lines.length > 0) this.#takeAck(listener, lines.at(-1) || undefined);
        return true;
      },
      end: () => listener.sink.destroy(),
    });
  }

  /** Call this when the node's status changes. */
  followStatus(): void {
    if (this.#listeners.size > 0) this.#announce({});
  }

  /** Closes all streams. Their gateways then probe this node, and so learn why. */
  stop(): void {
    this.#stopTimer?.();
    this.#stopTimer = null;
    for (const { sink } of this.#listeners.values()) sink.destroy();
    this.#listeners.clear();
  }

  #takeAck(listener: Listener, digest: string | undefined): void {
    const key = this.#isServing ? this.#keyOf(listener) : null;
    if (key !== null && this.#parts.gatewayContacts.noteProbe(key, listener.address, digest))
      this.#announce({ urgent: listener, wantsVms: true });
  }

  /** Sends the status to all if it has changed, and to `urgent` in any case. With `isBeat`, the others get the version. */
  #announce({ isBeat, urgent, wantsVms }: { isBeat?: true; urgent?: Listener; wantsVms?: true }): void {
    if (!this.#isServing) {
      this.stop();
      return;
    }
    const { condition } = this;
    const { barrierMs = 0 } = condition;
    // `restMs` grows with each new gateway. Telling all others each time would make the start of a fleet quadratic.
    const text = JSON.stringify({
      ...condition,
      version: undefined,
      barrierMs: undefined,
      restMs: condition.restMs !== undefined,
    });
    const hasChanged = text !== this.#announced || isWorthAnnouncing(barrierMs, this.#announcedBarrierMs);
    if (hasChanged) this.#announcedBarrierMs = barrierMs;
    this.#announced = text;
    const beat = Buffer.from(`${condition.version ?? 0}\n`);
    const send = (listener: Listener): void => {
      const key = this.#keyOf(listener);
      if (key === null) return;
      const { name, networks, revision: assignment } = key;
      const wantsInventory = this.#parts.inventories.wantedFrom(name, listener.address);
      const isUrgent = listener === urgent;
      const hasOwnNews = isUrgent || wantsInventory !== undefined || assignment !== listener.assignment;
      const line =
        hasChanged || hasOwnNews
          ? `${JSON.stringify({ name, networks, assignment, ...condition, ...(isUrgent && { wantsVms }), wantsInventory })}\n`
          : beat;
      listener.assignment = assignment;
      // A gateway that does not read must not fill this node's memory.
      if (!listener.sink.write(line)) listener.sink.destroy();
    };
    if (hasChanged || isBeat) this.#listeners.forEach(send);
    else if (urgent) send(urgent);
  }

  /** Closes the stream if its key is no longer valid. */
  #keyOf({ fingerprint, sink }: Listener): GatewayAccess | null {
    const key = unlessDamaged(() => this.#parts.gateways.check(fingerprint));
    if (key?.type === 'ok') return key.value;
    sink.destroy();
    return null;
  }
}
