import { describe, expect, test } from 'vitest';
import { BoundedCache } from '../../src/core/bounded-cache.ts';
import { createRequestIds } from '../../src/core/http/observer.ts';
import { Deadlines, type Timed } from '../../src/core/wait/deadlines.ts';
import { ManualClock } from '../support/test-node.ts';

describe('a bounded cache', () => {
  test('keeps used entries and stays within its maximum', () => {
    const cache = new BoundedCache<number | null>({ maxWeight: 100 });
    cache.set('hot', null);
    for (let i = 0; i < 10_000; i += 1) {
      cache.set(`k${i}`, i);
      expect(cache.get('hot')).toBeNull();
    }
    const kept = Array.from({ length: 10_000 }, (_, i) => cache.get(`k${i}`)).filter(
      (value) => value !== undefined,
    );
    expect(kept.length).toBeLessThanOrEqual(100);
    expect(kept.length).toBeGreaterThan(0);
    expect(cache.get('k0')).toBeUndefined();
  });

  test.for([0, 2.5, Number.POSITIVE_INFINITY])('accepts the maximum %d', (maxWeight) => {
    const cache = new BoundedCache<string>({ maxWeight });
    cache.set('a', 'x');
    expect(cache.get('a')).toBe('x');
  });

  test('does not store entries that are too heavy, and frees replaced and deleted ones', () => {
    const cache = new BoundedCache<string>({ maxWeight: 100 });
    cache.set('a', 'light', 50);
    cache.set('a', 'heavy', 51);
    expect(cache.get('a')).toBeUndefined();
    cache.set('b', 'one', 10);
    cache.set('b', 'two', 10);
    expect(cache.get('b')).toBe('two');
    cache.delete('b');
    expect(cache.get('b')).toBeUndefined();
    cache.set('c', 'x');
    cache.clear();
    expect(cache.get('c')).toBeUndefined();
  });
});

describe('deadlines', () => {
  interface Item extends Timed {
    readonly name: string;
  }
  const item = (name: string): Item => ({ name, deadlineSlot: null });

  test('expire in order, never early, and only once', () => {
    const clock = new ManualClock();
    const expired: string[] = [];
    const deadlines = new Deadlines<Item>(clock, ({ name }) => expired.push(name));
    const never = item('never');
    deadlines.add(item('late'), 5000);
    deadlines.add(item('soon'), 250);
    deadlines.add(never, 300);
    deadlines.add(item('at once'), 0);
    deadlines.delete(never);
    deadlines.delete(never);
    expect(clock.timerCount).toBe(1);
    clock.advance(100);
    expect(expired).toEqual(['at once']);
    clock.advance(149);
    expect(expired).toEqual(['at once']);
    clock.advance(151);
    expect(expired).toEqual(['at once', 'soon']);
    clock.advance(60_000);
    expect(expired).toEqual(['at once', 'soon', 'late']);
    expect(clock.timerCount).toBe(0);
    deadlines.add(never, 100);
    clock.advance(300);
    expect(expired.at(-1)).toBe('never');
  });

  test('may be added and deleted while others expire', () => {
    const clock = new ManualClock();
    const expired: string[] = [];
    const [a, b, c] = [item('a'), item('b'), item('c')];
    const deadlines: Deadlines<Item> = new Deadlines(clock, (due) => {
      expired.push(due.name);
      deadlines.delete(b);
      if (due === a) deadlines.add(c, 0);
    });
    deadlines.add(a, 100);
    deadlines.add(b, 100);
    clock.advance(200);
    clock.advance(200);
    expect(expired).toEqual(['a', 'c']);
    expect(clock.timerCount).toBe(0);
  });
});

test('request IDs are unique, also between processes', () => {
  const [one, other] = [createRequestIds(), createRequestIds()];
  const ids = Array.from({ length: 1000 }, () => [one(), other()]).flat();
  expect(new Set(ids).size).toBe(2000);
  for (const id of ids) expect(id).toMatch(/^[\w-]+$/);
});
