import { expect, test } from 'vitest';
import { z } from 'zod';
import { parseJson, SentNumber } from '../../../src/core/routing/json-body.ts';
import { parseTyped } from '../../../src/core/routing/typed-numbers.ts';
import { ObservedNode } from '../../support/observed-nodes.ts';

const SCHEMA = z.union([
  z.int(),
  z.tuple([z.int(), z.string()]),
  z.object({ count: z.int(), data: z.unknown() }),
]);

test.for([
  ['5.0', 5],
  ['-0.0', 0],
  ['[1e3, "a"]', [1000, 'a']],
  ['{"count": 2.00, "data": 1.10}', { count: 2, data: new SentNumber('1.10') }],
  ['2.50', undefined],
  ['1e999', undefined],
  ['9007199254740993', undefined],
  ['[1, 1.0]', undefined],
] as const)('%s is read as %j', ([text, expected]) => {
  expect(parseTyped(SCHEMA, Object(parseJson(text)).value).data).toEqual(expected);
});

test("routes take Python's floats, and data keep their digits", async () => {
  const node = new ObservedNode();
  const send = async (method: string, path: string, rawBody: string) => {
    const response = await node.manage(method, path, undefined, { rawBody });
    expect(response.status, await response.text()).toBe(200);
  };
  await send('PUT', '/v1/networks/red', '{"maxLag": 5.0}');
  expect(await node.get('/v1/networks?limit=1.0')).toMatchObject({ networks: [{ maxLag: 5 }] });
  const version = await node.write('PUT', '/v1/data/a', 'b');
  const host =
    '{"addresses": ["10.0.0.1"], "rules": [{"path": "/a", "mode": 1.0}], "data": {"release": 2.0}}';
  await send(
    'POST',
    '/v1/batch',
    `{"if": [{"path": "/a", "version": ${version}.0}], "do": [{"put": "/v1/hosts/web", "value": ${host}}]}`,
  );
  expect(await node.get('/v1/hosts/web')).toMatchObject({ rules: [{ mode: 1 }] });
  expect(await (await node.manage('GET', '/v1/data/nodes/web/release')).text()).toBe('2.0');
  await send('POST', '/v1/undo', `{"version": ${version + 1}.0}`);
});
