import pino from 'pino';
import { afterEach, expect, test, vi } from 'vitest';
import { auditLog } from '../../src/process/audit-log.ts';

afterEach(() => {
  vi.useRealTimers();
});

const entry = (status: number, name: string | null) =>
  ({ app: 'manage', method: 'GET', path: '/v1/data', address: null, requestId: 'r', status, name }) as const;

test('refusals are limited for each name, and administrative actions are not', () => {
  vi.useFakeTimers();
  const lines: string[] = [];
  const log = auditLog(pino({}, { write: (line: string) => lines.push(line) }));
  for (let count = 0; count < 50; count += 1) {
    log(entry(401, null));
    log(entry(403, 'ci'));
    log(entry(200, 'ci'));
  }
  const count = (status: number) => lines.filter((line) => line.includes(`"status":${status}`)).length;
  expect([count(401), count(403), count(200)]).toEqual([10, 10, 50]);
  vi.advanceTimersByTime(60_000);
  expect(
    lines.filter((line) => line.includes('40 similar log lines were suppressed by the rate limit')),
  ).toHaveLength(2);
  log(entry(401, null));
  expect(count(401)).toBe(11);
});

test('writes that are refused because of overload are logged as warnings with their sender, within a limit', () => {
  vi.useFakeTimers();
  const lines: string[] = [];
  const log = auditLog(pino({}, { write: (line: string) => lines.push(line) }));
  for (let count = 0; count < 50; count += 1) log({ ...entry(503, 'ci'), isShed: true });
  expect(lines.map((line) => JSON.parse(line))).toMatchObject(
    Array(10).fill({ level: 40, request: entry(503, 'ci') }),
  );
});
