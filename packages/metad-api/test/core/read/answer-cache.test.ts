import { type ContentCommand, version, writeOf } from '@metad/kv-store';
import { MIN_FEATURE_LEVEL } from '@metad/kv-store/internal';
import * as fc from 'fast-check';
import { expect, onTestFinished, test, vi } from 'vitest';
import { isLong } from '../../../../../test/runner/effort.ts';
import type { Form } from '../../../src/core/http/negotiate.ts';
import { cachedAnswerKey, fragmentHash } from '../../../src/core/read/answer-cache.ts';
import { answerKey } from '../../../src/core/read/answer-keys.ts';
import { renderProblem } from '../../../src/core/render/render.ts';
import { DEFAULT_METAD_SETTINGS } from '../../../src/core/settings.ts';
import { Client } from '../../../src/core/view/client.ts';
import { bootAt, isSourcePath } from '../../../src/core/view/cloud-init.ts';
import { compileEntitlement, EntitlementReader } from '../../../src/core/view/entitlements.ts';
import { createMetadApps } from '../../../src/metad-apps.ts';
import { BootFileReader } from '../../../src/vm/boot-files/requests/boot-file-reader.ts';
import { HOST_GRANTS } from '../../../src/vm/grants/host-grants.ts';
import { InProcessReplica } from '../../support/in-process-replica.ts';
import { naiveView } from '../../support/naive-view.ts';
import { withNetworks } from '../../support/network-clients.ts';
import { askMetadata, JSON_TYPE, ManualClock, TestNode, versionOf } from '../../support/test-node.ts';
import { WORLDS, type World } from '../../support/wait-worlds.ts';
import { readWhole, renderWhole } from '../../support/whole-reads.ts';

const FORMS: readonly (Form & { accept: string })[] = [
  { format: 'json', pretty: false, accept: 'application/json' },
  { format: 'json', pretty: true, accept: 'application/json' },
  { format: 'yaml', pretty: false, accept: 'application/yaml' },
  { format: 'text', pretty: false, accept: 'text/plain' },
];

const pick = (words: string) => fc.constantFrom(...words.split(' '));
const PAIR = ['10.1.0.1', '10.1.0.2'];
const leaf = pick('/a /a/x /a/x/y /a/z /b /b/é /c/x /c/y');

/** Names whose order depends on the format and the data, values that are cached as bytes, and rules that clients share. */
const FIELDS: World = {
  name: 'fields of /self',
  clients: PAIR,
  queries: ['/self', '/self/g', '/self/k', '/a'],
  start: fc.constant([
    { type: 'merge', tree: 'mapping', leaves: PAIR.map((client) => [`/${client}/k`, '/a']) },
    { type: 'merge', tree: 'data', leaves: [['/a/x', '1']] },
  ]),
  command: fc.oneof(
    fc
      .tuple(leaf, fc.constantFrom('', '1', '"ü"\n', '€'.repeat(6000)))
      .map((one): ContentCommand => ({ type: 'merge', tree: 'data', leaves: [one] })),
    leaf.map((path): ContentCommand => ({ type: 'delete', tree: 'data', paths: [path] })),
    fc.tuple(pick('/k /k-1 /k0 /g/m /g/m.n /g/n/o /😀 /\uffff'), pick('/a /b /c /a/x ["/a","/c"]')).map(
      ([key, target]): ContentCommand => ({
        type: 'merge',
        tree: 'mapping',
        leaves: PAIR.map((client) => [`/${client}${key}`, target]),
      }),
    ),
    fc.tuple(fc.subarray(PAIR), pick('/a/x /*/x /a/* /c/y')).map(
      ([clients, path]): ContentCommand => ({
        type: 'setRules',
        rules: clients.map((client) => [
          client,
          [
            { path: '/', mode: 1 },
            { path, mode: 0 },
          ],
        ]),
      }),
    ),
  ),
};

function uncached(replica: InProcessReplica, host: string, path: string, form: Form) {
  return replica.state.read((view) => {
    const entitlement = new EntitlementReader(HOST_GRANTS).read(view, host);
    if (bootAt(entitlement, path) !== null) return [200, view.version(), naiveView(view, host).at(path)];
    const found = readWhole(view, entitlement, path);
    return found.type === 'missing'
      ? [404, view.version(), renderProblem({ reason: 'notFound', message: 'Not found' }, form)]
      : [200, view.version(), renderWhole(found, form)];
  });
}

test.for([...WORLDS, FIELDS])('$name: a cached response equals a new read of its version', async (world) => {
  const bootPaths = world.queries.filter(isSourcePath);
  const step = fc.record({
    commands: fc.array(world.command, { minLength: 1, maxLength: 2 }),
    publication: fc.constantFrom('now', 'now', 'late', 'reset'),
    // Some clients miss several writes.
    clients: fc.shuffledSubarray([...world.clients], { minLength: 1 }),
    // Any other path than `/self` or a boot file makes a node keep the client's whole entitlement.
    paths: fc.constantFrom(['/self'], world.queries, ...(bootPaths.length > 0 ? [bootPaths] : [])),
    sweeps: fc.constantFrom(0, 0, 1, 3),
  });
  const counts = { hit: 0, miss: 0 };
  const property = fc.property(
    world.start,
    fc.array(step, { minLength: 8, maxLength: 12 }),
    fc.subarray([...FORMS], { minLength: 1, maxLength: 2 }),
    fc.constantFrom(4000, 1e8, 1e8),
    fc.constantFrom(2, 1000),
    async (start, steps, forms, maxAnswerCacheBytes, maxCachedClients) => {
      const replica = new InProcessReplica();
      const settings = { ...DEFAULT_METAD_SETTINGS, maxAnswerCacheBytes, maxCachedClients };
      const apps = withNetworks(
        createMetadApps({ barrierSpacingMs: 0, replica, settings, clock: new ManualClock() }),
      );
      try {
        replica.applyAll([{ type: 'setFeatureLevel', level: MIN_FEATURE_LEVEL }]);
        replica.applyAll(start.map((command) => writeOf([command])));
        for (const { commands, publication, clients, paths, sweeps } of steps) {
          if (publication === 'late') replica.holdBack();
          else replica.publishHeldBack();
          const batch = replica.applyAll(commands.map((command) => writeOf([command])));
          if (publication === 'reset')
            replica.publish({ ...batch, changes: [{ type: 'reset', version: batch.version }] });
          for (let sweep = 0; sweep < sweeps; sweep += 1) apps.maintain();
          // The first client asks again, so that some answers come from the cache however much the writes change.
          for (const client of [...clients, ...clients.slice(0, 1)])
            for (const path of paths)
              for (const form of forms) {
                const target = form.pretty ? `${path}?pretty=true` : path;
                const response = await askMetadata(apps, target, {
                  client,
                  headers: { accept: form.accept },
                });
                const body = Buffer.from(await response.arrayBuffer());
                expect([response.status, versionOf(response), body.toString()], `${client} ${path}`).toEqual(
                  uncached(replica, client, path, form),
                );
                expect(response.headers.get('content-length')).toBe(String(body.length));
              }
          expect(apps.cache().bytes).toBeLessThanOrEqual(maxAnswerCacheBytes);
        }
        counts.hit += apps.cache().hits;
        counts.miss += apps.cache().misses;
      } finally {
        apps.stop();
        replica.close();
      }
    },
  );
  await fc.assert(property, { numRuns: isLong ? 200 : 15 });
  expect(counts.hit).toBeGreaterThan(counts.miss / 10);
});

async function fleet(hosts: number, settings = {}) {
  const node = new TestNode(settings);
  const numbers = Array.from({ length: hosts }, (_, n) => n + 1);
  const by = (name: (n: number) => string, value: (n: number) => unknown) =>
    Object.fromEntries(numbers.map((n) => [name(n), value(n)]));
  const client = (n: number) => `10.1.${n >> 8}.${n & 255}`;
  const nodes = by(String, (n) => ({ name: `web-${n}` }));
  await node.write('PUT', '/v1/data', { shop: { release: '1', key: 'secret' }, nodes });
  const mappings = by(client, (n) => ({ node: `/nodes/${n}`, shop: '/shop' }));
  await node.write('PUT', '/v1/mapping', mappings);
  const rules = (n: number) =>
    [`/nodes/${n}`, '/shop', '/shop/key'].map((path, i) => ({ path, mode: +(i < 2) }));
  await node.write('PUT', '/v1/rule', by(client, rules));
  const pages = node.replica.state.read((view) => vi.spyOn(view, 'leavesPage'));
  const readAll = () => Promise.all(numbers.map((n) => node.json('/self', client(n))));
  return {
    node,
    clients: numbers.map(client),
    readAll,
    /** A response is cached when it is requested again. */
    fillCache: () => readAll().then(readAll),
    /** The branches that were read from the state since the last call. */
    takeReads: () => pages.mock.calls.splice(0).flatMap(([tree, path]) => (tree === 'data' ? path : [])),
  };
}

function sweepAll(node: TestNode) {
  for (let round = 0; round < 4; round += 1) node.apps.maintain();
}

test.each(['true', 'false'])('the responses of removed hosts leave the cache, with data=%s', async (data) => {
  const { node, readAll, fillCache } = await fleet(3);
  node.replica.applyAll([{ type: 'setFeatureLevel', level: MIN_FEATURE_LEVEL }]);
  await fillCache();
  const { bytes } = node.apps.cache();
  for (let n = 1; n <= 20; n += 1) {
    const client = `10.2.0.${n}`;
    const read = async (path: string) => (await node.metadata(path, { client })).status;
    const statuses = () => Promise.all(['/self', '/self/node/a', '/nocloud/user-data'].map(read));
    const host = { addresses: [client], data: { a: '1' }, cloudInit: { 'user-data': '#cloud-config\n' } };
    await node.write('PUT', `/v1/hosts/vm-${n}`, host);
    await statuses();
    expect(await statuses()).toEqual([200, 200, 200]);
    await node.write('DELETE', `/v1/hosts/vm-${n}?data=${data}`);
    if (n % 2 === 0) expect(await statuses()).toEqual([404, 404, 404]);
  }
  const { misses } = node.apps.cache();
  sweepAll(node);
  await readAll();
  expect(node.apps.cache()).toMatchObject({ bytes, misses });
});

test('the responses for removed keys of a live host leave the cache', async () => {
  const { node } = await fleet(1);
  await node.write('PUT', '/v1/data/shop/job', 'x');
  for (const _ of ['first', 'cached']) expect(await node.json('/self/shop/job', '10.1.0.1')).toBe('x');
  expect(node.apps.cache().bytes).toBeGreaterThan(0);
  await node.write('DELETE', '/v1/data/shop/job');
  sweepAll(node);
  expect(node.apps.cache().bytes).toBe(0);
});

test('a sweep between a shared write and its first reader costs the other readers nothing', async () => {
  const { node, readAll, fillCache } = await fleet(3);
  await fillCache();
  sweepAll(node);
  await node.write('PUT', '/v1/data/shop/release', '2');
  node.apps.maintain();
  const { misses } = node.apps.cache();
  await readAll();
  expect(node.apps.cache().misses).toBe(misses + 1);
});

test('a write costs readers only the branch that it changed', async () => {
  const { node, readAll, takeReads } = await fleet(3);
  await readAll();
  expect(takeReads()).toEqual(['/nodes/1', '/shop', '/nodes/2', '/nodes/2', '/shop', '/nodes/3']);
  await readAll();
  expect(takeReads()).toEqual(['/nodes/1', '/nodes/3']);
  await node.write('PUT', '/v1/data/nodes/9/name', 'web-9');
  await node.write('PUT', '/v1/mapping/10.1.0.9/node', '/nodes/9');
  await readAll();
  expect(takeReads()).toEqual([]);
  await node.write('PUT', '/v1/data/nodes/2/name', 'db');
  await readAll();
  expect(takeReads()).toEqual(['/nodes/2']);
  const load = vi.spyOn(Client.prototype, 'entitlementForSelf');
  await node.write('PUT', '/v1/data/shop/release', '2');
  expect((await readAll())[1]).toEqual({ node: { name: 'db' }, shop: { release: '2' } });
  expect(takeReads()).toEqual(['/shop']);
  expect(new Set(load.mock.contexts).size).toBe(1);
  load.mockRestore();
});

test('one change of a shared branch answers all waiting hosts with one read', async () => {
  const { node, clients, takeReads } = await fleet(5);
  const held = [];
  for (const client of clients) held.push(await node.hold('/self?wait=true', { client, headers: JSON_TYPE }));
  takeReads();
  await node.write('PUT', '/v1/data/shop/release', '2');
  expect(await Promise.all(held.map((one) => one.json()))).toEqual(
    clients.map((_, i) => ({ node: { name: `web-${i + 1}` }, shop: { release: '2' } })),
  );
  expect(takeReads()).toEqual(['/shop']);
});

test('a full cache keeps the shared branch and the hosts that ask often', async () => {
  const { node, clients, readAll, takeReads } = await fleet(200, { maxAnswerCacheBytes: 10_000 });
  await readAll();
  takeReads();
  for (const client of clients) for (const asker of [client, '10.1.0.1']) await node.json('/self', asker);
  expect(takeReads()).toEqual(clients.map((_, i) => `/nodes/${i + 1}`).toSpliced(1, 1));
  expect(node.apps.cache().bytes).toBeLessThanOrEqual(10_000);
});

test('only repeated reads of /self keep an entitlement, and they fill only half of the cache', async () => {
  const { readAll } = await fleet(400, { maxCachedClients: 128 });
  const load = vi.spyOn(EntitlementReader.prototype, 'read');
  expect((await readAll())[9]).toEqual({ node: { name: 'web-10' }, shop: { release: '1' } });
  expect(load).not.toHaveBeenCalled();
  await readAll();
  expect(load).toHaveBeenCalledTimes(Math.ceil((512 - 400) / 7));
  load.mockRestore();
});

test.for(['now', 'late', 'reset'])(
  'an entitlement that is not kept ends with its rules, published: %s',
  async (publication) => {
    const { node, readAll } = await fleet(3, { maxCachedClients: 2 });
    await readAll();
    node.replica.holdBack();
    node.replica.applyAll([writeOf([{ type: 'setRules', rules: [['10.1.0.3', []]] }])]);
    if (publication === 'now') node.replica.publishHeldBack();
    if (publication === 'reset') node.replica.installSnapshot();
    expect((await readAll())[2]).toEqual({});
  },
);

test.for(['now', 'late'])('reads look for profiles only once a host has one, published: %s', async (when) => {
  const { node, readAll } = await fleet(3, { maxCachedClients: 2 });
  node.replica.applyAll([{ type: 'setFeatureLevel', level: MIN_FEATURE_LEVEL }]);
  await node.write('PUT', '/v1/profiles/web', {});
  await node.write('PUT', '/v1/data/profiles/web/port', '80');
  const lookUp = node.replica.state.read((view) => vi.spyOn(view.registry(), 'profilesOf'));
  await readAll();
  expect(lookUp).not.toHaveBeenCalled();
  if (when === 'late') node.replica.holdBack();
  await node.write('PUT', '/v1/hosts/web-9', { addresses: ['10.1.0.9'], profiles: ['web'] });
  expect(await node.json('/self/profile', '10.1.0.9')).toEqual({ port: '80' });
  expect(lookUp).toHaveBeenCalledWith('10.1.0.9');
});

test('a boot compiles no rules, and the next boot comes from the cache', async () => {
  const node = new TestNode();
  node.replica.applyAll([{ type: 'setFeatureLevel', level: MIN_FEATURE_LEVEL }]);
  const client = '10.1.0.9';
  await node.write('PUT', '/v1/hosts/web-9', {
    addresses: [client],
    cloudInit: { 'user-data': '#!/bin/sh' },
  });
  const compile = vi.spyOn(EntitlementReader.prototype, 'read');
  onTestFinished(() => compile.mockRestore());
  const boot = async () => {
    const statuses = [];
    for (const file of ['meta_data.json', 'user_data', 'network_data.json'])
      statuses.push((await node.metadata(`/openstack/2018-08-27/${file}`, { client })).status);
    return statuses;
  };
  expect(await boot()).toEqual([200, 200, 404]);
  expect(compile).not.toHaveBeenCalled();
  const read = vi.spyOn(BootFileReader.prototype, 'read');
  onTestFinished(() => read.mockRestore());
  expect(await boot()).toEqual([200, 200, 404]);
  expect(read).not.toHaveBeenCalled();

  // The sweeps release the idle 404, but keep the client's record.
  for (let sweep = 0; sweep < 3; sweep += 1) node.apps.maintain();
  const load = vi.spyOn(HOST_GRANTS, 'ofHost');
  onTestFinished(() => load.mockRestore());
  expect(await boot()).toEqual([200, 200, 404]);
  expect(read).toHaveBeenCalledOnce();
  expect(load).not.toHaveBeenCalled();
});

test('a guest that has read only boot files gets the new files of its profile', async () => {
  const node = new TestNode();
  node.replica.applyAll([{ type: 'setFeatureLevel', level: MIN_FEATURE_LEVEL }]);
  const client = '10.1.0.9';
  const userData = async () => (await node.metadata('/latest/user-data', { client })).text();
  await node.write('PUT', '/v1/profiles/web', { cloudInit: { 'user-data': '#!/bin/sh' } });
  await node.write('PUT', '/v1/hosts/web-9', { addresses: [client], profiles: ['web'] });
  expect(await userData()).toBe('#!/bin/sh');
  await node.write('PUT', '/v1/profiles/web', { cloudInit: { 'user-data': '#!/bin/bash' } });
  expect(await userData()).toBe('#!/bin/bash');
});

test('two clients whose cached answers have the same key get their own responses', async () => {
  const asked = { path: '/self', form: { format: 'json', pretty: false } } as const;
  const byKey = new Map<number, string>();
  const pair: string[] = [];
  for (let n = 0; pair.length === 0; n += 1) {
    const client = [10, 2 ** 16, 2 ** 8, 1]
      .map((unit, i) => (i === 0 ? unit : ((n * 7919) / unit) & 255))
      .join('.');
    const other = byKey.get(cachedAnswerKey(client, asked));
    if (other === undefined) byKey.set(cachedAnswerKey(client, asked), client);
    else pair.push(other, client);
  }
  const node = new TestNode();
  for (const client of pair) {
    await node.write('PUT', `/v1/data/${client}`, client);
    await node.write('PUT', `/v1/mapping/${client}/ip`, `/${client}`);
  }
  for (const client of [...pair, ...pair, ...pair])
    expect(await node.json('/self', client)).toEqual({ ip: client });
});

test('two values whose keys have the same hash are both cached, and not confused', async () => {
  const rules = [{ path: '/', mode: 1 }] as const;
  const entitlement = compileEntitlement(1, { rules, mapping: null });
  const byHash = new Map<number, string>();
  const pair: string[] = [];
  for (let n = 0; pair.length === 0; n += 1) {
    const path = `/${Math.imul(n, 0x9e37_79b1).toString(36)}`;
    const hash = fragmentHash(answerKey(entitlement, { path, form: { format: 'json', pretty: false } }));
    const other = byHash.get(hash);
    if (other === undefined) byHash.set(hash, path);
    else pair.push(other, path);
  }
  const { node, takeReads } = await fleet(2);
  await node.write('PUT', '/v1/rule', { '10.1.0.1': rules, '10.1.0.2': rules });
  for (const path of pair) await node.write('PUT', `/v1/data${path}`, { path });
  takeReads();
  for (const client of ['10.1.0.1', '10.1.0.2', '10.1.0.1'])
    for (const path of pair) expect(await node.json(path, client)).toEqual({ path });
  expect(takeReads()).toEqual([...pair, ...pair]);
});

test('a cached envelope needs no entitlement, and follows a change of access', async () => {
  const { node, clients } = await fleet(3, { maxCachedClients: 2 });
  const readAll = () => Promise.all(clients.map((client) => node.json('/self?envelope=true', client)));
  await readAll();
  await readAll();
  const load = vi.spyOn(Client.prototype, 'entitlementForSelf');
  expect(await readAll()).toMatchObject([{ access: 'own' }, { access: 'own' }, { access: 'own' }]);
  expect(load).not.toHaveBeenCalled();
  load.mockRestore();
  await node.allow('10.1.0.2', '/other');
  await readAll();
  expect(await readAll()).toMatchObject([{ access: 'own' }, { access: 'forbidden' }, { access: 'own' }]);
});

test('a replaced state empties the cache, even at the same version', async () => {
  const { node, readAll, fillCache, takeReads } = await fleet(1);
  await fillCache();
  takeReads();
  const batch = node.replica.applyAll([]);
  node.replica.publish({ ...batch, changes: [{ type: 'reset', version: version(batch.version) }] });
  await readAll();
  expect(takeReads()).toEqual(['/nodes/1', '/shop']);
});

test("a host's new connections need no entitlement, until it loses its access", async () => {
  const { node, clients } = await fleet(8, { maxCachedClients: 2 });
  const ranks = () => clients.map((client) => node.apps.claimants.ofConnection(client).rank);
  expect(new Set(ranks())).toEqual(new Set(['client']));
  const load = vi.spyOn(Client.prototype, 'entitlementForSelf');
  ranks();
  expect(load).not.toHaveBeenCalled();
  load.mockRestore();
  await node.allow('10.1.0.1');
  expect(ranks().slice(0, 2)).toEqual(['stranger', 'client']);
});
