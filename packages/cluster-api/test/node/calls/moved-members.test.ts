import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Membership, nodeId } from '@metad/raft-core';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { NewAddresses } from '../../../src/node/calls/moved-members.ts';

let dir: string;

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'metad-new-addresses-'));
});

afterEach(() => rmSync(dir, { recursive: true }));

function membershipAt(...addresses: string[]): Membership {
  const nodes = new Map(addresses.map((addr, i) => [nodeId(i + 1), { addr }]));
  return { configs: [[...nodes.keys()]], nodes };
}

const before = membershipAt('a:1', 'b:1', 'c:1');
const moves = (pairs: Record<number, string>) =>
  new Map(Object.entries(pairs).map(([node, addr]) => [nodeId(Number(node)), addr]));

test('a member is dialled at its new address, also after a restart', () => {
  new NewAddresses(dir).add(moves({ 1: 'b:1', 2: 'a:1' }), before);
  const later = new NewAddresses(dir);
  expect([1, 2, 3].map((node, i) => later.locate(nodeId(node), ['a:1', 'b:1', 'c:1'][i] ?? ''))).toEqual([
    'b:1',
    'a:1',
    'c:1',
  ]);
  expect(later.pending).toEqual(moves({ 1: 'b:1', 2: 'a:1' }));
});

test('a later address of a member replaces the earlier one', () => {
  const addresses = new NewAddresses(dir);
  addresses.add(moves({ 1: 'x:1', 2: 'y:1' }), before);
  addresses.add(moves({ 1: 'z:1' }), before);
  expect(addresses.pending).toEqual(moves({ 1: 'z:1', 2: 'y:1' }));
  addresses.add(moves({ 1: 'a:1', 2: 'b:1' }), before);
  expect(addresses.pending.size).toBe(0);
});

test('a new record in the membership replaces the saved address', () => {
  const addresses = new NewAddresses(dir);
  addresses.add(moves({ 1: 'x:1', 2: 'y:1' }), before);
  expect(addresses.locate(nodeId(1), 'elsewhere:1')).toBe('elsewhere:1');
  addresses.removeRecorded(membershipAt('elsewhere:1', 'b:1', 'c:1'));
  expect(addresses.pending).toEqual(moves({ 2: 'y:1' }));
  addresses.removeRecorded(membershipAt('a:1', 'y:1', 'c:1'));
  expect(readdirSync(dir), 'the file is deleted').toEqual([]);
  expect(addresses.locate(nodeId(1), 'a:1'), 'back at its old address').toBe('a:1');
});

test('the error for a damaged file names it and says what to do', () => {
  writeFileSync(join(dir, 'new-addresses.json'), '{"format":1');
  expect(() => new NewAddresses(dir)).toThrow(
    /new-addresses\.json can't be read: remove the file, and give .* \(metadctl member move\)/,
  );
});
