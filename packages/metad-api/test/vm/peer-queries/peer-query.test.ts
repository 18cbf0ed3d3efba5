import { expect, test } from 'vitest';
import { type PeerQuery, readQuery, writeQuery } from '../../../src/vm/peer-queries/peer-query.ts';
import { ObservedNode } from '../../support/observed-nodes.ts';

const WEB = '10.0.0.5';

test.for<PeerQuery>([
  { kind: 'clients', clients: [WEB], machines: ['h-1'], from: 1 },
  { kind: 'unregistered', from: 7 },
  { kind: 'latest', limit: 100, ofNobody: true },
  { kind: 'guests', guestsFrom: Number.MAX_SAFE_INTEGER },
])('%j is read as it was written, and in the form of release 0.11.0', (query) => {
  expect(readQuery(writeQuery(query))).toEqual(query);
  expect(readQuery(JSON.stringify({ ...query, type: 'clients', detailed: true }))).toEqual(query);
});

test('a page has what release 0.11.0 needs', async () => {
  const node = new ObservedNode();
  await node.addWeb('web', WEB);
  await node.read(WEB, '/self');
  const ask = async (query: PeerQuery) => JSON.parse(await node.apps.observations.answer(writeQuery(query)));
  const page = await ask({ kind: 'clients', clients: [WEB], from: 0 });
  expect(page).toMatchObject({ records: [{ client: WEB }], next: null });
  expect(page.records[0].requests[0]).toHaveLength(12);
  expect(await ask({ kind: 'guests', guestsFrom: 0 })).toEqual({
    guests: [[WEB, expect.any(Number), null]],
    next: null,
  });
});

test.for([
  '',
  '{',
  'null',
  '[]',
  '{}',
  '{"kind":"other","from":0}',
  '{"kind":"guests"}',
  '{"kind":"guests","guestsFrom":-1}',
  '{"kind":"latest","limit":501,"ofNobody":false}',
])('the response to %j is empty', async (text) => {
  expect(await new ObservedNode().apps.observations.answer(text)).toBe('');
});
