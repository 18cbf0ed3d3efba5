import { nodeId } from '@metad/raft-core';
import { pino } from 'pino';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { type PeerEvent, PeerEventLog } from '../../src/peers/events.ts';

const failed = (reason: string, node = 2): PeerEvent => ({
  type: 'dialFailed',
  node: nodeId(node),
  remote: 'x:1',
  reason,
});
const opened: PeerEvent = {
  type: 'linkOpened',
  node: nodeId(2),
  direction: 'dialled',
  remote: 'x:1',
  protocol: 5,
};

function told(...events: PeerEvent[]): unknown[] {
  const lines: unknown[] = [];
  const write = (line: string) => lines.push(JSON.parse(line).msg);
  const log = new PeerEventLog(pino({ level: 'info' }, { write }));
  for (const event of events) log.write(event);
  return lines;
}

test('an unreachable peer is logged once, and again when it is back', () => {
  expect(told(failed('refused'), failed('refused'), failed('refused'), opened, opened)).toEqual([
    "node 2 can't be reached",
    'connected with node 2',
  ]);
});

test('another reason, another peer and another time are logged', () => {
  expect(told(failed('refused'), failed('timed out'), failed('refused', 3))).toHaveLength(3);
  expect(told(failed('refused'), opened, failed('refused'))).toHaveLength(3);
});

describe('an unknown client that connects again and again', () => {
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => void vi.useRealTimers());

  const unknownClient = (attempt: number): PeerEvent => ({
    type: 'linkRefused',
    node: nodeId(attempt + 1),
    direction: 'accepted',
    remote: 'x:1',
    reason: `the one that dials offers ${attempt}`,
  });

  function open(): { log: PeerEventLog; lines: string[] } {
    const lines: string[] = [];
    const log = new PeerEventLog(pino({}, { write: (line) => lines.push(JSON.parse(line).msg) }));
    return { log, lines };
  }

  test('causes at most ten lines a minute, and a count of the others', () => {
    const { log, lines } = open();
    for (let attempt = 0; attempt < 2000; attempt += 1) log.write(unknownClient(attempt));
    expect(lines).toHaveLength(10);
    vi.advanceTimersByTime(60_000);
    expect(lines.splice(0).at(-1)).toBe('1990 similar log lines were suppressed by the rate limit');
    vi.advanceTimersByTime(600_000);
    expect(lines).toEqual([]);
    log.write(unknownClient(1999));
    expect(lines).toEqual(['a peer connection was refused']);
    expect(vi.getTimerCount()).toBe(1);
    log.stop();
    expect(lines).toHaveLength(1);
    expect(vi.getTimerCount()).toBe(0);
  });

  test("does not use up the lines for this node's own problems, which are logged when the limit allows it again", () => {
    const { log, lines } = open();
    for (let attempt = 0; attempt < 20; attempt += 1) log.write(unknownClient(attempt));
    log.write(failed('refused'));
    expect(lines.at(-1)).toBe("node 2 can't be reached");
    for (let node = 3; node < 13; node += 1) log.write(failed('refused', node));
    expect(lines).not.toContain("node 12 can't be reached");
    vi.advanceTimersByTime(60_000);
    log.write(failed('refused', 12));
    expect(lines.at(-1)).toBe("node 12 can't be reached");
    log.stop();
  });

  test('invalid frames have the same limit', () => {
    const { log, lines } = open();
    const frame: PeerEvent = { type: 'frameRejected', node: nodeId(2), reason: 'type 99' };
    for (let attempt = 0; attempt < 2000; attempt += 1) log.write(frame);
    log.stop();
    expect(lines).toHaveLength(11);
  });
});

test('two alternating refusals are logged once each', () => {
  const refused = (direction: 'dialled' | 'accepted'): PeerEvent => {
    return { type: 'linkRefused', node: nodeId(2), direction, remote: 'x:1', reason: direction };
  };
  const turns = [refused('dialled'), refused('accepted'), refused('dialled'), refused('accepted')];
  expect(told(...turns)).toHaveLength(2);
});
