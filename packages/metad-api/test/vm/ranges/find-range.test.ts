import { writeOf } from '@metad/kv-store';
import * as fc from 'fast-check';
import ipaddr from 'ipaddr.js';
import { expect, test, vi } from 'vitest';
import { isLong } from '../../../../../test/runner/effort.ts';
import { EntitlementReader } from '../../../src/core/view/entitlements.ts';
import { findRange } from '../../../src/vm/ranges/find-range.ts';
import { ManagePort } from '../../support/manage-port.ts';
import { naiveRange } from '../../support/naive-view.ts';
import { withNetworks } from '../../support/network-clients.ts';
import { askMetadata, Held, NOT_FOUND, settle } from '../../support/test-node.ts';

const address = fc.oneof(
  fc
    .array(fc.constantFrom(0, 1, 10, 255), { minLength: 4, maxLength: 4 })
    .map((parts) => new ipaddr.IPv4(parts)),
  fc
    .array(fc.constantFrom(0, 0, 1, 0xfd01), { minLength: 8, maxLength: 8 })
    .map((parts) => new ipaddr.IPv6(parts)),
);
const network = fc.constantFrom('', '@red');

test('a client gets the longest range of its own network', async () => {
  const { replica } = ManagePort.open().node;
  const set = (names: string[], grant: { mapping: []; rules: [] } | null) =>
    replica.applyAll([writeOf(names.map((name) => ({ type: 'setRange', name, grant })))]);
  await fc.assert(
    fc.property(
      address,
      network,
      fc.array(fc.tuple(fc.option(address, { freq: 2 }), fc.nat(128), network)),
      (own, at, ranges) => {
        const names = ranges.map(([other, length, itsNetwork]) => {
          const around = other ?? own;
          const [family, bits] =
            around.kind() === 'ipv4' ? [ipaddr.IPv4, length % 33] : [ipaddr.IPv6, length];
          return `${family.networkAddressFromCIDR(`${around}/${bits}`)}/${bits}${itsNetwork}`;
        });
        set(names, { mapping: [], rules: [] });
        const client = `${own}${at}`;
        const [found, expected] = replica.state.read((view) => [
          findRange(view.registry(), client)?.name ?? null,
          naiveRange(view, client),
        ]);
        set(names, null);
        expect(found).toBe(expected);
      },
    ),
    { numRuns: isLong ? 3000 : 100 },
  );
});

test('a range concerns only the unregistered clients of its network', async ({ onTestFinished }) => {
  const port = ManagePort.open();
  await port.must('PUT /v1/data/zone', 'a');
  await port.must('PUT /v1/rule', { '10.1.0.2@red': [] });
  const apps = withNetworks(port.node.apps);
  const waits = ['10.1.0.1@red', '10.1.0.2@red', '10.1.0.1@blue', '10.1.0.1'].map(
    (client) => new Held(askMetadata(apps, '/self/zone?wait=true', { client })),
  );
  await settle();
  const load = vi.spyOn(EntitlementReader.prototype, 'read');
  onTestFinished(() => load.mockRestore());
  await port.must('PUT /v1/ranges/10.1.0.0/24@red', { mapping: { zone: '/zone' } });
  expect(await Promise.all(waits.map((wait) => wait.isAnswered()))).toEqual([true, false, false, false]);
  expect(load.mock.calls.map(([, client]) => client)).toEqual(['10.1.0.1@red']);
  expect(await port.get('/v1/preview/self?ip=10.1.0.1@red')).toEqual({ zone: 'a' });
  expect(await port.get('/v1/explain?ip=10.1.0.1@red')).toMatchObject({
    host: null,
    network: 'red',
    range: '10.1.0.0/24@red',
    mapping: 1,
  });
  expect(await port.refusal('GET /v1/explain?ip=10.1.0.1@RED')).toContain('ADDRESS@NETWORK');
});

test('a range serves no seed, although a client with the same mapping gets it', async () => {
  const port = ManagePort.open();
  const mapping = { 'cloud-init': '/seed' };
  await port.must('PUT /v1/data/seed/meta-data/instance-id', 'i-1');
  await port.must('PUT /v1/ranges/10.1.0.0/24', { mapping });
  await port.must('PUT /v1/mapping/10.1.0.2', mapping);
  expect(await port.node.json('/latest/meta-data/instance-id', '10.1.0.2')).toBe('i-1');
  expect(await port.node.json('/latest/meta-data/instance-id', '10.1.0.1')).toEqual(NOT_FOUND);
});
