import { StoreError } from '@metad/kv-store';
import { pino } from 'pino';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { Suspicion, type SuspicionOptions } from '../../../src/node/integrity/suspicion.ts';
import { TaskGroup } from '../../../src/process/task-group.ts';
import { FAKEABLE_RUNTIME } from '../../support/fakeable-runtime.ts';

const STATE = '/data/state.db';
const ERROR = new SyntaxError('not JSON');
const MINUTE = 60_000;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** `verdict` is that of each comparison about this node; null if none comes about. */
function suspect(verdict: string | null, { canRepair = true } = {}) {
  const store = { canRepair, stateFile: STATE };
  const seen = { comparisons: 0, faults: [] as unknown[] };
  const confirm = async () => {
    seen.comparisons += 1;
    return verdict === null ? null : { verdict: { nodes: new Map([[1, verdict]]) } };
  };
  const halt = (error: unknown) => seen.faults.push(error);
  const suspicion = new Suspicion({
    runtime: FAKEABLE_RUNTIME,
    tasks: new TaskGroup(FAKEABLE_RUNTIME),
    node: { id: 1, isStopped: false, state: { damage: null, quarantine: null }, halt },
    store,
    comparisons: { confirm },
    logger: pino({ level: 'silent' }),
  } as unknown as SuspicionOptions);
  return { suspicion, store, seen };
}

test.for([
  ['agrees', { comparisons: 1, faults: [ERROR] }],
  ['outvoted', { comparisons: 1, faults: [] }],
  ['disputed', { comparisons: 3, faults: [] }],
] as const)('repeated errors share a comparison, whose verdict "%s" decides', async ([verdict, expected]) => {
  const { suspicion, seen } = suspect(verdict);
  expect([suspicion.take(ERROR), suspicion.take(ERROR)]).toEqual([true, true]);
  await vi.advanceTimersByTimeAsync(11 * MINUTE);
  expect(seen).toEqual(expected);
});

test.for([null, 'unconfirmed'])('with the verdict %s, the process ends after a minute', async (verdict) => {
  const { suspicion, seen } = suspect(verdict);
  suspicion.take(ERROR);
  await vi.advanceTimersByTimeAsync(MINUTE - 1);
  expect(seen.faults).toEqual([]);
  await vi.advanceTimersByTimeAsync(1);
  expect(seen.faults).toEqual([ERROR]);
});

test('an error of a state that was replaced ends no process', async () => {
  const { suspicion, store, seen } = suspect('agrees');
  suspicion.take(ERROR);
  store.stateFile = '/data/state-2.db';
  expect(suspicion.take(ERROR, STATE)).toBe(true);
  await vi.advanceTimersByTimeAsync(2 * MINUTE);
  expect(seen).toEqual({ comparisons: 1, faults: [] });
});

test('the process ends at once if the state is not the cause, or cannot be repaired', () => {
  const others = [
    new StoreError('io', 'an I/O error'),
    new StoreError('damaged', 'a page of the log', { damagedFile: '/data/log.db' }),
    Object.assign(new Error('EMFILE'), { syscall: 'open' }),
  ];
  expect(others.map((error) => suspect('agrees').suspicion.take(error))).toEqual([false, false, false]);
  expect(suspect('agrees', { canRepair: false }).suspicion.take(ERROR)).toBe(false);
});

test('a corrupt page that is whole again at the comparison ends the process only the second time', async () => {
  const corrupt = new StoreError('damaged', 'malformed (SQLITE_CORRUPT)', { damagedFile: STATE });
  const { suspicion, seen } = suspect('agrees');
  for (const faults of [[], [corrupt]]) {
    suspicion.take(corrupt);
    await vi.advanceTimersByTimeAsync(MINUTE);
    expect(seen.faults).toEqual(faults);
  }
});
