import { writeOf } from '@metad/kv-store';
import { MIN_FEATURE_LEVEL } from '@metad/kv-store/internal';
import { expect, onTestFinished, test, vi } from 'vitest';
import { METADATA_LIMITS } from '../../../src/core/view/leaf-reader.ts';
import { JSON_TYPE, requestOf, settle, TestNode } from '../../support/test-node.ts';

// What the members of an application cluster cost. branch-renderer.model.test.ts checks what they get.

const MEMBERS = 40;
const VALUES = 60;
/** The number of values that all members see. Reading them takes several turns of the event loop. */
const SHARED = MEMBERS * VALUES;
const NUMBERS = Array.from({ length: MEMBERS }, (_, n) => n);

const clientOf = (n: number) => `10.1.0.${n + 1}`;
const allow = (path: string) => ({ path, mode: 1 });
const forbid = (path: string) => ({ path, mode: 0 });
const times = <T>(count: number, make: (i: number) => T) => Array.from({ length: count }, (_, i) => make(i));

interface Case {
  readonly path?: string;
  readonly accept?: string;
  readonly entryOf?: (n: number) => string;
  readonly mapping?: (n: number) => object;
  readonly rules?: (n: number) => object[];
  readonly settings?: object;
  /** How often the response shows the shared values. */
  readonly copies?: number;
}

const privateKeys = (n: number) => [allow('/cl'), forbid('/cl/hosts/*/token'), allow(`/cl/hosts/i-${n}`)];
const roleEntry = (n: number) => `role-${n % 2}/i-${n}`;
const ownLayer = (n: number) => ({ hosts: ['/cl/hosts', `/cl/own/i-${n}`] });

const CASES: Record<string, Case> = {
  'nested targets': {},
  text: { accept: 'text/plain', rules: privateKeys },
  YAML: { accept: 'application/yaml', rules: privateKeys },
  'private keys': { rules: privateKeys },
  'a path below /self': { path: '/self/hosts', rules: privateKeys },
  'the root': { path: '/', rules: privateKeys, copies: 2 },
  'all members but oneself': { rules: (n) => [allow('/cl'), forbid(`/cl/hosts/i-${n}`)] },
  roles: {
    entryOf: roleEntry,
    rules: (n) => [allow('/cl'), forbid('/cl/hosts/*/*/token'), allow(`/cl/hosts/${roleEntry(n)}`)],
  },
  'a wildcard for the role': {
    entryOf: roleEntry,
    rules: (n) => [allow('/cl'), forbid('/cl/hosts/*/*/token'), allow(`/cl/hosts/*/i-${n}`)],
  },
  'a layer of its own': { mapping: ownLayer, rules: privateKeys },
  'a layer of its own below the shared one': { mapping: (n) => ({ hosts: ownLayer(n).hosts.reverse() }) },
  'a group of keys': { mapping: (n) => ({ hosts: '/none', g: { all: '/cl/hosts', me: `/cl/own/i-${n}` } }) },
  'keys whose order depends on the data': { accept: 'text/plain', mapping: () => ({ 'hosts-1': '/cl/own' }) },
  'many keys': { mapping: (n) => Object.fromEntries(times(100, (i) => [`k${i}`, `/cl/own/i-${n}/${i}`])) },
  'many rules': {
    rules: (n) => [...privateKeys(n), ...times(100, (i) => forbid(`/cl/hosts/*/secret-${i}`))],
  },
  'a cache that is too small': { settings: { maxAnswerCacheBytes: 20_000 } },
};

async function cluster({ entryOf = (n) => `i-${n}`, mapping, rules, settings }: Case) {
  const node = new TestNode(settings);
  node.replica.applyAll([{ type: 'setFeatureLevel', level: MIN_FEATURE_LEVEL }]);
  const leaves = NUMBERS.flatMap((n) => [
    ...times(VALUES - 1, (i) => [`/cl/hosts/${entryOf(n)}/v${i}`, `value ${i} of the member ${n}`] as const),
    [`/cl/hosts/${entryOf(n)}/token`, `token-${n}`] as const,
    [`/cl/own/i-${n}/i-${n}/is-self`, 'true'] as const,
  ]);
  node.replica.applyAll([writeOf([{ type: 'merge', tree: 'data', leaves }])]);
  const byClient = (make: (n: number) => unknown) =>
    Object.fromEntries(NUMBERS.map((n) => [clientOf(n), make(n)]));
  const keys = (n: number) => ({
    hosts: '/cl/hosts',
    host: `/cl/own/i-${n}`,
    zone: `/cl/hosts/${entryOf(n)}/v1`,
  });
  await node.write(
    'PUT',
    '/v1/mapping',
    byClient((n) => ({ ...keys(n), ...mapping?.(n) })),
  );
  if (rules) await node.write('PUT', '/v1/rule', byClient(rules));
  const pages = node.replica.state.read((view) => vi.spyOn(Object.getPrototypeOf(view), 'leavesPage'));
  onTestFinished(() => pages.mockRestore());
  return {
    node,
    change: (value: string) => node.write('PUT', `/v1/data/cl/hosts/${entryOf(3)}/v0`, value),
    /** The number of values that were read from the state since the last call. */
    takeReads: () => pages.mock.results.splice(0).reduce((sum, { value }) => sum + value.length, 0),
  };
}

test.for(Object.entries(CASES))('one change is read once for all members: %s', async ([, one]) => {
  const { path = '/self', accept = 'application/json', copies = 1 } = one;
  const { node, change, takeReads } = await cluster(one);
  const sent = (n: number) => ({ client: clientOf(n), headers: { accept } });
  await Promise.all(NUMBERS.map((n) => node.metadata(path, sent(n))));
  const held = [];
  for (const n of NUMBERS.filter((n) => n !== 3)) held.push(await node.hold(`${path}?wait=true`, sent(n)));
  takeReads();

  await change('changed');

  for (const { response } of held) expect(await (await response).text()).toContain('changed');
  // The first attempt at a read is abandoned when it turns out to be large.
  expect(takeReads()).toBeLessThan(2.5 * copies * SHARED);
});

test.for([{}, { rules: privateKeys }])(
  'once a branch has changed, a change reads only its child',
  async (one) => {
    const { node, change, takeReads } = await cluster(one);
    const readAll = () => Promise.all(NUMBERS.map((n) => node.json('/self', clientOf(n))));
    for (const value of ['first', 'second', 'third']) {
      await change(value);
      node.apps.maintain();
      takeReads();
      for (const body of await readAll()) expect(body).toHaveProperty('hosts.i-3.v0', value);
    }
    expect(takeReads()).toBeLessThan(4 * VALUES);
  },
);

test('a member that updates the listing of another member does not add its own secret', async () => {
  const { node, change } = await cluster({ rules: privateKeys });
  await node.json('/self', clientOf(0));
  await change('changed');
  expect(await node.json('/self', clientOf(3))).toHaveProperty('hosts.i-3.token');
  const seen = await node.json('/self', clientOf(1));
  expect(seen).toHaveProperty('hosts.i-3.v0', 'changed');
  expect(JSON.stringify(seen).match(/token-\d+/g)).toEqual(['token-1']);
});

test.for(['published', 'not yet published'])(
  'a listing shows all values of a write that is %s',
  async (state) => {
    const { node } = await cluster({ rules: privateKeys });
    await node.json('/self', clientOf(0));
    if (state !== 'published') node.replica.holdBack();
    const leaves = [5, 6].map((n) => [`/cl/hosts/i-${n}/v0`, 'changed'] as const);
    node.replica.applyAll([writeOf([{ type: 'merge', tree: 'data', leaves }])]);
    const changed = { v0: 'changed' };
    expect(await node.json('/self', clientOf(1))).toMatchObject({
      hosts: { 'i-5': changed, 'i-6': changed },
    });
  },
);

test('a new member in a layer is read once for all members', async () => {
  const { node, takeReads } = await cluster({ mapping: ownLayer });
  await Promise.all(NUMBERS.map((n) => node.json('/self', clientOf(n))));
  const held = [];
  for (const n of NUMBERS) held.push(await node.hold('/self?wait=true', { client: clientOf(n) }));
  takeReads();
  await node.write('PUT', '/v1/data/cl/hosts/i-new', { ip: '10.0.0.1' });
  for (const one of held) expect(await one.json()).toHaveProperty('hosts.i-new.ip');
  expect(takeReads()).toBeLessThan(2.5 * SHARED);
});

test('members that arrive at different versions share two reads, however often the data change', async () => {
  const { node, change, takeReads } = await cluster({});
  const responses = [];
  for (const n of NUMBERS.slice(0, 5)) {
    await change(`version ${n}`);
    responses.push(node.json('/self', clientOf(n)));
  }
  const shown = (await Promise.all(responses)).map((body) => JSON.stringify(body).match(/version \d/)?.[0]);
  expect(shown).toEqual(['version 0', 'version 4', 'version 4', 'version 4', 'version 4']);
  // The first request is abandoned once, when it turns out to be large.
  expect(takeReads()).toBeLessThan(3.1 * SHARED);
});

test('the read for all members continues when the member that began it leaves', async () => {
  const { node, takeReads } = await cluster({});
  const gone = new AbortController();
  const leaving = node.metadata('/self', { client: clientOf(0), headers: JSON_TYPE, signal: gone.signal });
  const staying = node.json('/self', clientOf(1));
  await settle();
  takeReads();
  gone.abort();
  expect((await leaving).status).toBe(499);
  expect(await staying).toHaveProperty('hosts.i-39.token');
  expect(takeReads()).toBeLessThan(SHARED / 2);
});

test('a large branch that is forbidden is not read for the listing of its parent', async () => {
  const { node, takeReads } = await cluster({ rules: () => [allow('/cl'), forbid('/cl/hosts')] });
  await node.write('PUT', '/v1/data/cl', Object.fromEntries(times(200, (i) => [`a${i}`, 'x'])));
  expect(await node.json('/cl', clientOf(0))).not.toHaveProperty('hosts');
  expect(takeReads()).toBeLessThan(SHARED / 3);
});

test('shared bytes are cached once, and are charged once while they are sent', async () => {
  const { node } = await cluster({ rules: privateKeys });
  // A small piece is charged with its whole pool. Earlier tests would decide whether the pieces span one pool or two.
  const { poolSize } = Buffer;
  Buffer.poolSize = 0;
  onTestFinished(() => {
    Buffer.poolSize = poolSize;
  });
  const lengths = await Promise.all(
    NUMBERS.map((n) => {
      const { promise, resolve, reject } = Promise.withResolvers<number>();
      // These clients never finish reading.
      const request = requestOf(
        '/self',
        { client: clientOf(n) },
        { whenAnswered: new Promise(() => undefined) },
      );
      node.apps.metadata(request, { answer: ({ length }) => resolve(length), open: reject as never });
      return promise;
    }),
  );
  const [length = 0] = lengths;
  expect(length).toBeGreaterThan(64 * 1024);
  // Each member's own entry is as large as a fortieth of the response.
  expect(node.apps.budgets().transfers.sent.used).toBeGreaterThan(length);
  expect(node.apps.budgets().transfers.sent.used).toBeLessThan(3.3 * length);
  expect(node.apps.cache().bytes).toBeLessThan(7 * length);
});

test('fields that are too large only together give 413, also after other clients have refreshed them', async () => {
  const maxLeaves = vi.spyOn(METADATA_LIMITS, 'maxLeaves', 'get').mockReturnValue(10);
  onTestFinished(() => maxLeaves.mockRestore());
  const node = new TestNode();
  await node.write('PUT', '/v1/data', { a: times(5, String), b: times(5, String) });
  await node.write('PUT', '/v1/mapping', { [clientOf(0)]: { a: '/a', b: '/b' }, [clientOf(1)]: { b: '/b' } });
  const statusOf = async (n: number) => (await node.metadata('/self', { client: clientOf(n) })).status;
  expect(await statusOf(0)).toBe(200);
  await node.write('PUT', '/v1/data/b/5', '5');
  expect([await statusOf(1), await statusOf(0)]).toEqual([200, 413]);
});
