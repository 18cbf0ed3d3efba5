import { expect, test } from 'vitest';
import { findViolations, type Sighting } from './oracle.ts';

const handovers = [
  { secret: 'old', version: 1, sentAt: 0, ackedAt: 1 },
  { secret: 'new', version: 5, sentAt: 10, ackedAt: 20 },
];
const OLD: Sighting = {
  kind: 'read',
  node: 1,
  secret: 'old',
  version: 4,
  isMarked: false,
  sentAt: 15,
  grants: [],
};
const NEW = { ...OLD, secret: 'new', version: 5 };
const grants = [{ heldAt: Number.POSITIVE_INFINITY }];

test.each<[name: string, violations: number, isStrict: boolean, sightings: Sighting[]]>([
  ['either owner during a handover', 0, true, [OLD, NEW]],
  ['the owner of another version', 1, false, [{ ...OLD, version: 5, isMarked: true }]],
  ['a lag within the bound', 0, false, [{ ...OLD, sentAt: 120 }]],
  ['a longer lag', 1, false, [{ ...OLD, sentAt: 121 }]],
  ['a longer lag with the mark', 1, false, [{ ...OLD, sentAt: 121, isMarked: true }]],
  ['any lag with maxLag 0', 1, true, [{ ...OLD, sentAt: 21, isMarked: true }]],
  ['two owners in one stream', 1, false, [OLD, NEW].map((one) => ({ ...one, grants }))],
  ['an owner who is newer than the token', 1, false, [{ ...NEW, grants: [{ heldAt: 9 }] }]],
])('%s: %i violations', (_, violations, isStrict, sightings) => {
  const address = { ip: '10.0.0.5', network: 'red', isStrict, needsToken: false, handovers, sightings };
  expect(findViolations(address, 100)).toHaveLength(violations);
});
