import { assert } from './assert.ts';
import type { Entry } from './entry.ts';
import { type LogIndex, ZERO_LOG_ID } from './ids.ts';
import type { StoredMembership } from './log-reader.ts';
import { EMPTY_MEMBERSHIP } from './membership.ts';
import type { SnapshotMeta } from './message.ts';

/**
 * The memberships that may still be needed, in log order: that of the state machine, followed by all later
 * ones in the log. A membership takes effect when it is appended (thesis §4.1), so the last one is in effect.
 * If its entry is truncated, the previous membership is in effect again.
 */
export class MembershipLog {
  #stored: [StoredMembership, ...StoredMembership[]];

  constructor(stored: readonly StoredMembership[], applied: LogIndex) {
    this.#stored = [{ logId: ZERO_LOG_ID, membership: EMPTY_MEMBERSHIP }];
    for (const one of stored) this.#push(one);
    this.appliedTo(applied);
  }

  get effective(): StoredMembership {
    return this.#stored.at(-1) ?? this.#stored[0];
  }

  /** The last membership at or before `index`. `index` must not be before the last applied entry. */
  at(index: LogIndex): StoredMembership {
    return this.#stored.findLast((one) => one.logId.index <= index) ?? this.#stored[0];
  }

  append(entry: Entry): void {
    if (entry.payload.type !== 'membership') return;
    const { term, leader, index, payload } = entry;
    this.#push({ logId: { term, leader, index }, membership: payload.membership });
  }

  /** Removes the memberships at or after `from`. */
  truncateFrom(from: LogIndex): void {
    while (this.effective.logId.index >= from) {
      assert(this.#stored.length > 1, 'an applied membership must not be truncated');
      this.#stored.pop();
    }
  }

  appliedTo(index: LogIndex): void {
    if (this.#stored.length === 1) return;
    const current = this.#stored.findLastIndex((one) => one.logId.index <= index);
    if (current <= 0) return;
    const [first, ...rest] = this.#stored.slice(current);
    assert(first !== undefined, 'there must be an applied membership');
    this.#stored = [first, ...rest];
  }

  restore(snapshot: SnapshotMeta): void {
    this.#stored = [{ logId: snapshot.membershipLogId, membership: snapshot.membership }];
  }

  #push(stored: StoredMembership): void {
    assert(
      stored.logId.index > this.effective.logId.index || this.effective.logId.index === 0,
      'memberships must be appended in log order',
    );
    this.#stored.push(stored);
  }
}
