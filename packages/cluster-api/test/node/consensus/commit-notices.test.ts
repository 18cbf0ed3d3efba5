import { type AppendEntries, logIndex, type Message, nodeId, term, ZERO_LOG_ID } from '@metad/raft-core';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { CommitNotices } from '../../../src/node/consensus/commit-notices.ts';
import { FAKEABLE_RUNTIME } from '../../support/fakeable-runtime.ts';

let sent: Message[] = [];
let notices: CommitNotices;

beforeEach(() => {
  vi.useFakeTimers();
  sent = [];
  notices = new CommitNotices(FAKEABLE_RUNTIME, (messages) => sent.push(...messages));
});

afterEach(() => {
  notices.stop();
  vi.useRealTimers();
});

/** A write was just committed, and announced to a node that the test ignores. */
function writeOn(): void {
  notices.send([append(9, { committed: 1 })]);
  sent = [];
}

function append(to: number, { entries = 0, committed = 0, inTerm = 1 } = {}): AppendEntries {
  const last = { term: term(inTerm), leader: nodeId(1), payload: { type: 'blank' } } as const;
  return {
    type: 'appendEntries',
    from: nodeId(1),
    to: nodeId(to),
    term: term(inTerm),
    previous: ZERO_LOG_ID,
    entries: Array.from({ length: entries }, (_, i) => ({ ...last, index: logIndex(i + 1) })),
    committed: logIndex(committed),
    round: 1,
  };
}

function heartbeat(to: number): Message {
  return {
    type: 'heartbeat',
    from: nodeId(1),
    to: nodeId(to),
    term: term(1),
    committed: logIndex(0),
    round: 2,
  };
}

test('while writes follow each other, the commit index travels with some of the entries', () => {
  for (let committed = 1; committed <= 7; committed += 1) {
    const toAll = (entries: number) => [2, 3].map((to) => append(to, { entries, committed }));
    if (committed % 3 !== 1) notices.send(toAll(0));
    notices.send(toAll(1));
    vi.advanceTimersByTime(1);
  }
  const announced = [1, 1, 1, 4, 4, 4, 7];
  expect(sent).toEqual(
    announced.flatMap((committed) => [2, 3].map((to) => append(to, { entries: 1, committed }))),
  );
  expect(vi.getTimerCount()).toBe(0);
});

test('a commit index that was withheld from entries follows them in a notice', () => {
  writeOn();
  notices.send([append(2, { entries: 3, committed: 2 })]);
  vi.runAllTimers();
  const previous = { term: 1, leader: 1, index: 3 };
  expect(sent).toEqual([
    append(2, { entries: 3, committed: 1 }),
    { ...append(2, { committed: 2 }), previous },
  ]);
});

test('after a short pause the commit index is sent at once', () => {
  writeOn();
  vi.advanceTimersByTime(3);
  const messages = [
    append(2, { entries: 1, committed: 1 }),
    append(2, { committed: 2 }),
    append(3, { committed: 2 }),
  ];
  for (const message of messages) notices.send([message]);
  expect(sent).toEqual(messages);
  expect(vi.getTimerCount()).toBe(0);
});

test('without further entries the newest commit index is sent to each peer after a moment', () => {
  writeOn();
  notices.send([append(2, { committed: 2 }), append(3, { committed: 2 })]);
  notices.send([append(2, { committed: 3 })]);
  expect(sent).toEqual([]);
  vi.runAllTimers();
  expect(sent).toEqual([append(3, { committed: 2 }), append(2, { committed: 3 })]);
  expect(vi.getTimerCount()).toBe(0);
});

test('it is sent at once when a client waits for it', () => {
  writeOn();
  notices.send([append(2, { committed: 2 })]);
  notices.flush();
  expect(sent).toEqual([append(2, { committed: 2 })]);
  vi.runAllTimers();
  expect(sent).toHaveLength(1);
});

test('only a message that contains the same information overtakes it', () => {
  writeOn();
  notices.send([append(2, { committed: 2 }), append(3, { committed: 2 })]);
  notices.send([heartbeat(2)]);
  expect(sent).toEqual([append(2, { committed: 2 }), heartbeat(2)]);
  notices.send([append(3, { entries: 1, inTerm: 2 })]);
  expect(sent.slice(2)).toEqual([append(3, { committed: 2 }), append(3, { entries: 1, inTerm: 2 })]);
});

test('a stopped node sends nothing more', () => {
  writeOn();
  notices.send([append(2, { committed: 2 })]);
  notices.stop();
  expect(vi.getTimerCount()).toBe(0);
  expect(sent).toEqual([]);
});

test('only an acceptance that repeats the last answer is dropped', () => {
  const answer = (result: object, more = {}) =>
    ({ type: 'appendEntriesResponse', from: 1, to: 2, term: 1, round: 1, result, ...more }) as Message;
  const accepted = (matched: number, more = {}) => answer({ type: 'accepted', matched }, more);
  const rejected = answer({ type: 'rejected', rejected: 9, hint: ZERO_LOG_ID });
  const news = [accepted(5), accepted(6), accepted(6, { round: 2 }), accepted(6, { round: 2, term: 2 })];
  for (const message of news) notices.send([message, { ...message }]);
  expect(sent).toEqual(news);
  const again = [accepted(6), rejected, rejected, accepted(6)];
  notices.send(again);
  expect(sent).toEqual([...news, ...again]);
});
