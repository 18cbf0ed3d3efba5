import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import { type PeerQuery, readQuery, writeQuery } from '../../../src/features/peer-queries/peer-query.ts';
import { ObservedNode } from '../../support/observed-nodes.ts';

const WEB = '10.0.0.5';
const LARGEST_CURSOR = Number.MAX_SAFE_INTEGER;

/** The texts that older releases send, with their meaning. */
const SENT_BY_0_4_0: [string, PeerQuery][] = [
  ['{"type":"clients","clients":["10.0.0.5"],"from":0}', { kind: 'clients', clients: [WEB], from: 0 }],
  ['{"type":"unregistered","from":7}', { kind: 'unregistered', from: 7 }],
  ['{"type":"latest","limit":100,"ofNobody":false}', { kind: 'latest', limit: 100, ofNobody: false }],
];
const SENT_BY_0_5_0: [string, PeerQuery][] = [
  [
    '{"type":"clients","clients":["10.0.0.5"],"machines":["h-1"],"from":1,"detailed":true}',
    { kind: 'clients', clients: [WEB], machines: ['h-1'], from: 1, detailed: true },
  ],
  [
    '{"type":"clients","clients":[],"machines":[],"from":0,"detailed":true}',
    { kind: 'clients', clients: [], machines: [], from: 0, detailed: true },
  ],
  ['{"type":"unregistered","from":7,"detailed":true}', { kind: 'unregistered', from: 7, detailed: true }],
  [
    '{"type":"latest","limit":100,"ofNobody":true,"detailed":true}',
    { kind: 'latest', limit: 100, ofNobody: true, detailed: true },
  ],
  ['{"type":"clients","clients":[],"from":0,"guestsFrom":0}', { kind: 'guests', guestsFrom: 0 }],
  [
    '{"type":"clients","clients":[],"from":0,"guestsFrom":9007199254740991}',
    { kind: 'guests', guestsFrom: LARGEST_CURSOR },
  ],
];

const COUNT = z.int().min(0);

/** The request queries that an older release accepts. It drops all fields that it does not know. */
function requestQueries(ofAll: z.ZodRawShape, ofClients: z.ZodRawShape): z.ZodType {
  const clients = z.array(z.string().max(128)).max(1000);
  return z.discriminatedUnion('type', [
    z.object({ ...ofAll, ...ofClients, type: z.literal('clients'), clients, from: COUNT }),
    z.object({ ...ofAll, type: z.literal('unregistered'), from: COUNT }),
    z.object({ ...ofAll, type: z.literal('latest'), limit: COUNT.max(500), ofNobody: z.boolean() }),
  ]);
}

function readAs040(text: string): unknown {
  return requestQueries({}, {}).parse(JSON.parse(text));
}

function readAs050(text: string): unknown {
  const guests =
    text.length > 100 ? undefined : z.object({ guestsFrom: COUNT }).safeParse(JSON.parse(text)).data;
  const machines = z.array(z.string().max(512)).max(1000).optional();
  return guests ?? requestQueries({ detailed: z.boolean().optional() }, { machines }).parse(JSON.parse(text));
}

describe('this release', () => {
  test.for([...SENT_BY_0_4_0, ...SENT_BY_0_5_0])('understands %s', ([text, query]) => {
    expect(readQuery(text)).toEqual(query);
  });

  test.for(SENT_BY_0_5_0)('sends and reads the kind in its form of %s', ([, query]) => {
    expect(JSON.parse(writeQuery(query))).toMatchObject(query);
    expect(readQuery(writeQuery(query))).toEqual(query);
  });

  test('answers each query of an older release with the page that it expects', async () => {
    const node = new ObservedNode();
    await node.addWeb('web', WEB);
    await node.read(WEB, '/self');
    const ask = async (text: string) => JSON.parse(await node.apps.observations.answer(text));
    const [ofRequests, ofGuests] = [
      await ask('{"type":"clients","clients":["10.0.0.5"],"from":0}'),
      await ask('{"type":"clients","clients":[],"from":0,"guestsFrom":0}'),
    ];
    expect(ofRequests).toMatchObject({ records: [{ client: WEB }], next: null });
    // Release 0.4.0 would refuse a twelfth item, the details.
    expect(ofRequests.records[0].requests[0]).toHaveLength(11);
    expect(ofGuests).toEqual({ guests: [[WEB, expect.any(Number), null]], next: null });
  });

  test.for([
    '',
    '{',
    'null',
    '[]',
    '{}',
    '{"type":"other","from":0}',
    '{"kind":"other","type":"unregistered","from":0}',
    '{"kind":"guests"}',
    '{"kind":"guests","guestsFrom":-1}',
    '{"kind":"latest","limit":501,"ofNobody":false}',
  ])('gives an empty answer to %j', async (text) => {
    expect(await new ObservedNode().apps.observations.answer(text)).toBe('');
  });
});

describe('release 0.5.0', () => {
  test.for(SENT_BY_0_5_0)('reads our query like its own %s', ([text, query]) => {
    expect(readAs050(writeQuery(query))).toEqual(readAs050(text));
  });

  test('recognises the guest query with the largest cursor', () => {
    const text = writeQuery({ kind: 'guests', guestsFrom: LARGEST_CURSOR });
    expect(text.length).toBeLessThanOrEqual(100);
    expect(readAs050(text)).toEqual({ guestsFrom: LARGEST_CURSOR });
  });
});

describe('release 0.4.0', () => {
  test.for(SENT_BY_0_4_0)('reads our query as %s', ([text, query]) => {
    const detailed = { ...query, detailed: true };
    expect(readAs040(writeQuery(detailed))).toEqual(JSON.parse(text));
  });

  test('takes the guest query for one about no clients', () => {
    const text = writeQuery({ kind: 'guests', guestsFrom: 1500 });
    expect(readAs040(text)).toEqual({ type: 'clients', clients: [], from: 0 });
  });
});
