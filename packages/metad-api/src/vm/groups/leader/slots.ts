import { randomUUID } from 'node:crypto';
import type { Setting } from '@metad/kv-store';
import { isMacClient, type StateView } from '@metad/kv-store/internal';
import { clusterTimeOf, type Replica } from '../../../core/replica.ts';
import type { ChangeFeed } from '../../../core/wait/change-feed.ts';
import type { Clock } from '../../../core/wait/deadlines.ts';
import type { Group } from '../declaration.ts';
import { type GroupReply, replyOf } from '../group-call.ts';
import { type Groups, type Member, readCandidate } from '../groups.ts';
import { readSlot, readSlots, type Slot, slotSetting } from '../stored.ts';
import type { GatewayFaults } from './gateway-faults.ts';
import type { NodeContacts } from './node-contacts.ts';

/** A request for a slot is held for this long, so that a handover needs no polling. */
const HOLD_MS = 1000;
/** A waiter keeps its place for this long after its last request. */
const PLACE_MS = 4000;
/** Only the requests of the first waiters of a group are held. */
const MAX_HELD = 32;
const EXPIRY_INTERVAL_MS = 1000;

interface Activity {
  readonly at: number;
  /** The node that has accepted the request. Null if this leader has had no request of the holder. */
  readonly node: number | null;
}

interface Waiter {
  readonly member: Member;
  readonly node: number;
  readonly askedAt: number;
  /** Null once the request has its reply. Only an open request gets a slot. */
  reply: ((reply: GroupReply) => void) | null;
}

interface Release {
  readonly member: Member;
  readonly token: string;
  readonly reply: (reply: GroupReply) => void;
}

interface SlotParts {
  readonly replica: Replica;
  readonly feed: ChangeFeed;
  readonly clock: Clock;
  readonly groups: Groups;
  readonly nodes: NodeContacts;
  readonly gateways: GatewayFaults;
  readonly onGroupWarning?: ((group: string, warning: string) => void) | undefined;
  readonly commit: (settings: readonly Setting[]) => Promise<boolean>;
  readonly onError: (error: unknown) => void;
}

/** The settings of one write, and the replies that depend on it. */
interface Round {
  readonly settings: Map<string, string>;
  readonly replies: [send: (reply: GroupReply) => void, token: string][];
}

/**
 * Gives out the reload slots of all groups, on the leader. It decides from the stored slots, and has at most one write in
 * progress, so it never gives out too many. The queues are only in memory: after an election, the waiters ask again.
 */
export class Slots {
  readonly #parts: SlotParts;
  /** By group and host, in the order of their first requests. */
  readonly #queues = new Map<string, Map<string, Waiter>>();
  #releases: Release[] = [];
  /** When each holder last sent a request, or else when this leader first saw its slot. */
  #activities = new Map<string, Activity>();
  #expiredAt = -Infinity;
  #isWriting = false;

  constructor(parts: SlotParts) {
    this.#parts = parts;
  }

  noteActive(host: string, at: number, node: number): void {
    if (at > (this.#activities.get(host)?.at ?? Infinity)) this.#activities.set(host, { at, node });
  }

  take(member: Member, node: number): Promise<GroupReply> {
    const { promise, resolve } = Promise.withResolvers<GroupReply>();
    const askedAt = this.#parts.clock.now();
    const queue = this.#queues.getOrInsertComputed(member.group.name, () => new Map());
    queue.get(member.host)?.reply?.(replyOf('slotsTaken'));
    queue.set(member.host, { member, node, askedAt, reply: resolve });
    this.noteActive(member.host, askedAt, node);
    this.run();
    return promise;
  }

  release(member: Member, token: string): Promise<GroupReply> {
    const { promise, resolve } = Promise.withResolvers<GroupReply>();
    this.#releases.push({ member, token, reply: resolve });
    this.run();
    return promise;
  }

  /** Makes and stores all decisions that are due. */
  run(): void {
    if (this.#isWriting) return;
    const { feed, commit, onError } = this.#parts;
    const round: Round = { settings: new Map(), replies: [] };
    const { index } = this.#parts.groups;
    feed.read((view) => {
      this.#planReleases(view, round);
      this.#planExpiries(view, index, round);
      for (const [name, queue] of this.#queues) {
        this.#planGrants(view, { name, slots: index.byName.get(name)?.slots ?? 0, queue }, round);
        if (queue.size === 0) this.#queues.delete(name);
      }
    });
    if (round.settings.size === 0) return;
    this.#isWriting = true;
    commit([...round.settings])
      .then((isStored) => {
        for (const [send, token] of round.replies)
          send(isStored ? replyOf('done', token) : replyOf('failed'));
        this.#isWriting = false;
        if (isStored && feed.isLive) this.run();
      })
      .catch(onError);
  }

  /** Fails the open requests. */
  stop(): void {
    const waiters = [...this.#queues.values()].flatMap((queue) => [...queue.values()]);
    for (const { reply } of [...waiters, ...this.#releases.splice(0)]) reply?.(replyOf('failed'));
    this.#queues.clear();
  }

  #planReleases(view: StateView, round: Round): void {
    for (const { member, token, reply } of this.#releases.splice(0)) {
      const slot = readSlot(view, member.group.name, member.host);
      if (slot?.token === token) {
        round.settings.set(...slotSetting(slot.group, slot.host, null));
        round.replies.push([reply, '']);
      } else reply(replyOf('done', slot?.token));
    }
  }

  /** Frees the slots of silent members, and of hosts that have left their group. */
  #planExpiries(view: StateView, index: Groups['index'], round: Round): void {
    const now = this.#parts.clock.now();
    if (now - this.#expiredAt < EXPIRY_INTERVAL_MS) return;
    // The time for which this process was paused does not count as silence.
    const pausedMs = Math.max(now - this.#expiredAt - 2 * EXPIRY_INTERVAL_MS, 0);
    this.#expiredAt = now;
    const before = this.#activities;
    this.#activities = new Map();
    for (const { group: name, host, id } of readSlots(view)) {
      const candidate = readCandidate(view, host);
      const group = candidate?.id === id ? index.groupOf(candidate) : undefined;
      const { at, node } = before.get(host) ?? { at: now, node: null };
      const last = { at: Math.min(at + pausedMs, now), node };
      if (
        group?.name !== name ||
        group.slots === null ||
        !this.#staysActive(view, { host, group, last }, now)
      )
        round.settings.set(...slotSetting(name, host, null));
    }
  }

  /** Records the holder's activity for the next check, unless it has been silent for too long. */
  #staysActive(
    view: StateView,
    { host, group, last }: { host: string; group: Group; last: Activity },
    now: number,
  ): boolean {
    const { nodes, gateways, onGroupWarning } = this.#parts;
    const [silentMs, timeoutMs] = [now - last.at, group.slotTimeout * 1000];
    // Holders report three times in their timeout.
    const isLate = silentMs > timeoutMs / 2;
    const macs = isLate ? view.registry().host(host)?.addresses.filter(isMacClient) : undefined;
    const gateway = gateways.of(host, macs ?? []);
    // The period begins again after a fault that may have kept the holder from reporting.
    const isExcused = isLate && (gateway.fault ?? nodes.of(last.node, now).lost) !== null;
    if (isExcused || silentMs < timeoutMs + gateway.waitMs) {
      this.#activities.set(host, isExcused ? { ...last, at: now } : last);
      return true;
    }
    onGroupWarning?.(
      group.name,
      `${host} loses its reload slot, because it has been silent for ${group.slotTimeout} seconds`,
    );
    return false;
  }

  #planGrants(
    view: StateView,
    { name, slots, queue }: { name: string; slots: number; queue: Map<string, Waiter> },
    round: Round,
  ): void {
    const { clock, replica } = this.#parts;
    const now = clock.now();
    const isKept = ({ host }: Slot) => !round.settings.has(slotSetting(name, host, null)[0]);
    const holders = new Map(
      readSlots(view, name).flatMap((slot) => (isKept(slot) ? [[slot.host, slot]] : [])),
    );
    let held = 0;
    for (const [host, waiter] of queue) {
      const { member, node, askedAt, reply } = waiter;
      if (reply !== null && (holders.has(host) || holders.size < slots)) {
        const since = holders.get(host)?.since ?? new Date(clusterTimeOf(replica)).toISOString();
        const slot = { group: name, host, id: member.id, token: randomUUID(), since };
        holders.set(host, slot);
        this.#activities.set(host, { at: now, node });
        round.settings.set(...slotSetting(name, host, slot));
        round.replies.push([reply, slot.token]);
        queue.delete(host);
      } else if (reply !== null && (++held > MAX_HELD || now - askedAt >= HOLD_MS)) {
        reply(replyOf('slotsTaken'));
        waiter.reply = null;
      } else if (now - askedAt >= PLACE_MS) queue.delete(host);
    }
  }
}
