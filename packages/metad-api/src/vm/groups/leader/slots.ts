import { randomUUID } from 'node:crypto';
import type { Setting } from '@metad/kv-store';
import type { StateView } from '@metad/kv-store/internal';
import { clusterTimeOf, type Replica } from '../../../core/replica.ts';
import type { ChangeFeed } from '../../../core/wait/change-feed.ts';
import type { Clock } from '../../../core/wait/deadlines.ts';
import { type GroupReply, replyOf } from '../group-call.ts';
import { type Groups, type Member, readCandidate } from '../groups.ts';
import { readSlot, readSlots, type Slot, slotSetting } from '../stored.ts';

/** A request for a slot is held for this long, so that a handover needs no polling. */
const HOLD_MS = 1000;
/** A waiter keeps its place for this long after its last request. */
const PLACE_MS = 4000;
/** Only the requests of the first waiters of a group are held. */
const MAX_HELD = 32;
const EXPIRY_INTERVAL_MS = 1000;

interface Waiter {
  readonly member: Member;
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
  #activeAt = new Map<string, number>();
  #expiredAt = -Infinity;
  #isWriting = false;

  constructor(parts: SlotParts) {
    this.#parts = parts;
  }

  noteActive(host: string, at: number): void {
    if (at > (this.#activeAt.get(host) ?? Infinity)) this.#activeAt.set(host, at);
  }

  take(member: Member): Promise<GroupReply> {
    const { promise, resolve } = Promise.withResolvers<GroupReply>();
    const askedAt = this.#parts.clock.now();
    const queue = this.#queues.getOrInsertComputed(member.group.name, () => new Map());
    queue.get(member.host)?.reply?.(replyOf('slotsTaken'));
    queue.set(member.host, { member, askedAt, reply: resolve });
    this.noteActive(member.host, askedAt);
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
    const before = this.#activeAt;
    this.#activeAt = new Map();
    for (const { group: name, host, id } of readSlots(view)) {
      const candidate = readCandidate(view, host);
      const group = candidate?.id === id ? index.groupOf(candidate) : undefined;
      const activeAt = Math.min((before.get(host) ?? now) + pausedMs, now);
      if (group?.name === name && group.slots !== null && now - activeAt < group.slotTimeout * 1000)
        this.#activeAt.set(host, activeAt);
      else round.settings.set(...slotSetting(name, host, null));
    }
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
      const { member, askedAt, reply } = waiter;
      if (reply !== null && (holders.has(host) || holders.size < slots)) {
        const since = holders.get(host)?.since ?? new Date(clusterTimeOf(replica)).toISOString();
        const slot = { group: name, host, id: member.id, token: randomUUID(), since };
        holders.set(host, slot);
        this.#activeAt.set(host, now);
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
