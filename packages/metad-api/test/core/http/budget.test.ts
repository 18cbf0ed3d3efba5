import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { Budget, type BudgetAccount, budgetAccountAt, type Share } from '../../../src/core/http/budget.ts';

const unknownClient = (name: string): BudgetAccount => ({ name, rank: 'stranger' });

/** Takes one at a time until the budget refuses. Returns the number taken, and the refusal. */
function takeAll(budget: Budget, account: BudgetAccount): [count: number, reason: string] {
  for (let count = 0; ; count += 1) {
    const taken = budget.take(account);
    if (taken.type === 'problem') return [count, taken.problem.reason];
  }
}

describe('a budget', () => {
  test('always leaves some for the next client', () => {
    const budget = new Budget({ things: 'things', limit: 4000 });
    expect(takeAll(budget, budgetAccountAt('10.0.0.1'))).toEqual([2001, 'tooManyRequests']);
    expect(takeAll(budget, budgetAccountAt('10.0.0.2'))).toEqual([1000, 'tooManyRequests']);
    expect(takeAll(budget, budgetAccountAt('10.0.0.3'))).toEqual([500, 'tooManyRequests']);
    expect(budget.used).toBe(3501);
  });

  test('gives unknown clients a small part, and other clients no less because of them', () => {
    const budget = new Budget({ things: 'things', limit: 4000 });
    for (let i = 0; i < 5000; i += 1) budget.take(unknownClient(`10.1.0.${i}`));
    expect(budget.used).toBe(1000);
    expect(takeAll(budget, unknownClient('10.2.0.1'))).toEqual([0, 'unavailable']);
    expect(takeAll(budget, budgetAccountAt('10.0.0.1'))).toEqual([1501, 'tooManyRequests']);
  });

  test('gives everything that is left to a proxy, and to one client if the settings allow it', () => {
    const proxy = new Budget({ things: 'things', limit: 4 });
    expect(takeAll(proxy, { name: '10.0.0.9', rank: 'proxy' })).toEqual([4, 'unavailable']);
    const unshared = new Budget({ things: 'things', limit: 4, maxShare: 0 });
    expect(takeAll(unshared, budgetAccountAt('10.0.0.1'))).toEqual([4, 'unavailable']);
    const capped = new Budget({ things: 'things', limit: 100, maxShare: 2 });
    expect(takeAll(capped, budgetAccountAt('10.0.0.1'))).toEqual([2, 'tooManyRequests']);
  });

  test('counts an IPv6 network as one client, and both spellings of an IPv4 address', () => {
    const budget = new Budget({ things: 'things', limit: 8 });
    for (const host of ['2001:db8::1', '2001:db8::2', '2001:DB8:0:0:ffff::'])
      budget.take(budgetAccountAt(host));
    expect(takeAll(budget, budgetAccountAt('2001:db8::4'))[0]).toBe(2);
    expect(budgetAccountAt('2001:db8:0:1::1')).not.toEqual(budgetAccountAt('2001:db8::1'));
    expect(budgetAccountAt('::ffff:10.0.0.1')).toEqual(budgetAccountAt('10.0.0.1'));
  });

  test('is never exceeded, and is free again when everything is given back', async () => {
    const account = fc.record({
      name: fc.constantFrom('a', 'b', 'c'),
      rank: fc.constantFrom('proxy', 'client', 'stranger'),
    });
    const step = fc.record({ account, amount: fc.integer({ min: 1, max: 4 }), gives: fc.boolean() });
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), fc.nat(12), (steps, limit) => {
        const budget = new Budget({ things: 'things', limit });
        const taken: [Share, number][] = [];
        const giveBack = (): void => {
          const [share, amount] = taken.shift() ?? [null, 0];
          if (share !== null) budget.giveBack(share, amount);
        };
        for (const { account, amount, gives } of steps) {
          if (gives) giveBack();
          const share = budget.take(account, amount);
          if (share.type === 'ok') taken.push([share.value, amount]);
          expect(budget.used).toBe(taken.reduce((sum, [, one]) => sum + one, 0));
          expect(budget.used).toBeLessThanOrEqual(limit);
        }
        while (taken.length > 0) giveBack();
        expect(budget.used).toBe(0);
      }),
    );
  });
});

test('only accounts with connections of their own have the lower limit', () => {
  const budget = new Budget({ things: 'waits', limit: 10, maxShare: 0, limitWithConnections: 3 });
  const takeAll = (name: string, sharesConnection: boolean) => {
    const tries = Array.from({ length: 20 }, () => budget.take({ name, rank: 'client', sharesConnection }));
    return tries.flatMap((one) => (one.type === 'ok' ? [one.value] : []));
  };
  const [own, shared] = [takeAll('a', false), takeAll('b', true)];
  expect([own.length, shared.length]).toEqual([3, 7]);
  for (const share of shared) budget.giveBack(share);
  expect(takeAll('c', false)).toEqual([]);
  for (const share of own) budget.giveBack(share);
  expect(takeAll('c', false)).toHaveLength(3);
});
