import { MAX_FEATURE_LEVEL } from '@metad/kv-store/internal';
import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import { isLong } from '../../../../../../test/runner/effort.ts';
import { WARNING_HEADER } from '../../../../src/core/http/headers.ts';
import { TenantNode } from '../../../support/tenant-node.ts';

const AS_JSON = { headers: { accept: 'application/json' } };
/** It changes nothing, but a batch with it is no registration. */
const FULL_WAY = { delete: '/v1/rule', hosts: ['10.9.9.9'] };

const name = fc.nat(7).map((n) => `h${n}`);
const path = fc.oneof(
  name.map((one) => `/nodes/${one}`),
  fc.constantFrom('/nodes', '/shared'),
);
const address = fc.tuple(fc.nat(20), fc.constantFrom('', '@red')).map(([n, at]) => `10.0.0.${n}${at}`);
const host = fc.record(
  {
    addresses: fc.uniqueArray(address, { maxLength: 2 }),
    mapping: fc.dictionary(fc.constantFrom('node', 'b', 'a'), fc.oneof(path, fc.tuple(path, path))),
    rules: fc.array(fc.record({ path, mode: fc.constantFrom(0, 1) }), { maxLength: 2 }),
    tenant: fc.constantFrom('shop', 'bank'),
    session: fc.constant('required'),
    data: fc.constant({ secret: 's' }),
  },
  { requiredKeys: ['addresses'] },
);
const HOLE = [
  { path: '/shared', mode: 1 },
  { path: '/shared/secret', mode: 0 },
];

async function open(hasRange: boolean): Promise<TenantNode> {
  const node = new TenantNode();
  node.replica.applyAll([{ type: 'setFeatureLevel', level: MAX_FEATURE_LEVEL }]);
  if (hasRange) await node.write('PUT', '/v1/ranges/10.0.0.0/29', { mapping: {}, rules: HOLE });
  return node;
}

const withoutIds = (text: string) => text.replace(/\b[hi]-[0-9a-f]{17,}/g, 'id');

test.for([true, false])(
  'a registration gets the refusals, warnings and response of the full way (range: %s)',
  async (hasRange) => {
    const [quick, full] = [await open(hasRange), await open(hasRange)];
    const seen = { warned: 0, refused: 0, planned: 0 };
    const steps = await fc.sample(fc.tuple(name, host, name), { numRuns: isLong ? 2000 : 70 });
    for (const [name, value, removed] of steps) {
      const put = { put: `/v1/hosts/${name}`, value };
      const previewAt = async (node: TenantNode, ...more: object[]) =>
        withoutIds(
          await (await node.manage('POST', '/v1/batch-preview', { do: [put, ...more] }, AS_JSON)).text(),
        );
      const preview = await previewAt(full, FULL_WAY);
      expect(await previewAt(quick)).toBe(preview);
      const brief = await (
        await quick.manage('POST', '/v1/batch-preview?brief=true', { do: [put] }, AS_JSON)
      ).text();
      if (withoutIds(brief) !== preview) {
        const { records: _, ...rest } = JSON.parse(preview);
        expect(JSON.parse(brief)).toEqual({ ...rest, changes: [] });
        expect(preview).not.toMatch(/"before":(?!null)/);
        seen.planned += 1;
      }

      const written = await quick.manage('PUT', put.put, value, AS_JSON);
      const expected = await full.manage('POST', '/v1/batch', { do: [put, FULL_WAY] }, AS_JSON);
      const warnings = written.headers.get(WARNING_HEADER);
      expect([written.status, warnings]).toEqual([expected.status, expected.headers.get(WARNING_HEADER)]);
      seen.warned += Number(warnings !== null);
      seen.refused += Number(!written.ok);
      // Without changes, a write ends at the version of the one before, which may have stated more.
      const { addresses, mapping, rules } = value;
      const repeat = () => quick.manage('PUT', put.put, { addresses, mapping, rules }, AS_JSON);
      for (const response of written.ok ? [written, await repeat()] : []) {
        const read = await quick.manage('GET', put.put, undefined, AS_JSON);
        expect([await response.text(), response.headers.get('etag')]).toEqual([
          await read.text(),
          read.headers.get('etag'),
        ]);
      }
      for (const node of [quick, full]) await node.write('DELETE', `/v1/hosts/${removed}`);
    }
    for (const count of Object.values(seen)) expect(count).toBeGreaterThan(3);
  },
);

test('a plain registration gets the warning about a range that was added since the last one', async () => {
  const node = await open(false);
  const register = async (n: number) => {
    const body = { addresses: [`10.0.0.${n}`], mapping: {}, rules: [{ path: '/shared', mode: 1 }] };
    return (await node.manage('PUT', `/v1/hosts/h${n}`, body)).headers.get(WARNING_HEADER);
  };
  expect(await register(1)).toBeNull();
  await node.write('PUT', '/v1/ranges/10.0.0.0/29', { mapping: {}, rules: HOLE });
  expect(await register(2)).toContain('unlike its range');
});

test('a write that only looks like a registration to a lagging node gets its warnings and the real host', async () => {
  const node = await open(false);
  const { replica } = node;
  const propose = replica.propose.bind(replica);
  vi.spyOn(replica, 'propose').mockImplementationOnce(async (write) => {
    await node.write('PUT', '/v1/hosts/h', {
      addresses: ['10.0.0.1'],
      mapping: { a: '/shared' },
      rules: HOLE,
    });
    return await propose(write);
  });
  const body = { addresses: ['10.0.0.1'], rules: HOLE.slice(0, 1) };
  const written = await node.manage('PUT', '/v1/hosts/h', body, AS_JSON);
  expect(written.headers.get(WARNING_HEADER)).toContain('which was forbidden');
  expect(await written.json()).toMatchObject({ mapping: { a: '/shared' }, rules: body.rules });
});
