import { expect, test } from 'vitest';
import { findViolations, type History, type Route, type Sighting } from './checker.ts';

const WRITES = [
  { text: 'owner 1, write 1', version: 3, ackedAt: 1 },
  { text: 'owner 2, write 2', version: 5, ackedAt: 2 },
  { text: 'owner 2, write 3', version: 7, ackedAt: 3 },
];
const at = (version: number, more: Partial<Sighting> = {}): Sighting => {
  const text = WRITES.findLast((write) => write.version <= version)?.text ?? '';
  const status = text === '' ? 404 : 200;
  return { kind: 'read', named: 0, sentAt: 10, endedAt: 11, status, version, text, isStale: false, ...more };
};
const EARLIER = at(7, { sentAt: 4, endedAt: 5 });
const STALE = { isStale: true };
const LOSS = { losses: [{ from: 9, until: 12 }] };
const OUTAGE = { outages: [{ from: 9, until: 12, newest: 7 }] };

test.each<[string, Route, Sighting[], Partial<History>]>([
  ['', 'direct', [EARLIER, at(3), at(5, { kind: 'boot', ...STALE }), at(1, STALE)], {}],
  ['', 'gateway', [EARLIER, at(5, STALE)], LOSS],
  ['', 'nginx', [at(7, { named: 7, status: 502, version: null })], {}],
  ['content', 'direct', [at(5, { version: 7 })], {}],
  ['named', 'direct', [at(5, { named: 7, ...STALE })], LOSS],
  ['error', 'direct', [at(5, { named: 7, status: 503 })], {}],
  ['error', 'gateway', [at(5, { named: 7, status: 503, version: null })], {}],
  ['boot', 'direct', [at(5, { kind: 'boot' })], {}],
  ['', 'gateway', [at(5, { kind: 'boot', bootBeganAt: 2.5 })], {}],
  ['boot', 'gateway', [at(3, { kind: 'boot', bootBeganAt: 2.5 })], {}],
  ['unknown', 'direct', [at(1)], {}],
  ['floor', 'gateway', [EARLIER, at(5, STALE)], {}],
  ['floor', 'gateway', [EARLIER, at(5)], LOSS],
  ['host', 'gateway', [EARLIER, at(3, STALE)], LOSS],
  ['outage', 'haproxy', [at(7, { status: 503 })], OUTAGE],
  ['newest', 'gateway', [at(5, STALE)], OUTAGE],
])('history %#: the checker finds "%s"', (rule, route, sightings, faults) => {
  const addresses = [{ name: 'a', route, writes: WRITES, sightings }];
  expect(Object.keys(findViolations({ addresses, outages: [], losses: [], ...faults })).join()).toBe(rule);
});
