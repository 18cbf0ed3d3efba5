import * as fc from 'fast-check';
import { describe, expect, onTestFinished, test } from 'vitest';
import { waitFor } from '../../../../test/harness/wait-for.ts';
import { isLong } from '../../../../test/runner/effort.ts';
import { DEFAULT_METAD_SETTINGS } from '../../src/core/settings.ts';
import { createMetadApps, type MetadApps } from '../../src/metad-apps.ts';
import { clientOf } from '../support/client-stub.ts';
import { Followers, KINDS } from '../support/followers.ts';
import { listening } from '../support/listening.ts';
import { ADDRESS, NEUTRON_SECRET, PROXY, TenantNode, viaNeutron, viaProxy } from '../support/tenant-node.ts';
import { type Sent, settle, versionOf } from '../support/test-node.ts';

// A client that follows versions ends with what a plain read gives.

type Call = readonly [method: string, path: string, body?: unknown];

const GUEST: Sent = { client: ADDRESS };
const RED = `${ADDRESS}@red`;
const NODE = { mapping: { node: '/nodes/a' } };
const RANGE: Call = ['PUT', '/v1/ranges/10.0.0.0/24', { mapping: { node: '/unknown' } }];
const HOST: Call = ['PUT', '/v1/hosts/a', { addresses: [ADDRESS] }];
const RED_HOST: Call = ['PUT', '/v1/hosts/a', { addresses: [RED], instanceId: 'i' }];
const RELEASE: Call = ['DELETE', `/v1/hosts/a/addresses/${ADDRESS}`];
const MAP: Call = ['PUT', `/v1/mapping/${ADDRESS}`, { node: '/nodes/b' }];
const UNMAP: Call = ['DELETE', `/v1/mapping/${ADDRESS}`];
const PROXIED: Call = ['PUT', '/v1/networks/red', { proxies: [PROXY] }];
const NEUTRON: Call = ['PUT', '/v1/networks/red', { neutron: true }];
const NO_NETWORK: Call = ['DELETE', '/v1/networks/red'];

/** Operators write to `node`. The followers use other apps on its state, which can restart. */
class Scene {
  readonly node = new TenantNode();
  readonly followers = new Followers(this);
  apps = this.#start();

  static async open(calls: readonly Call[]): Promise<Scene> {
    const scene = new Scene();
    onTestFinished(() => scene.stop());
    await scene.node.write('PUT', '/v1/data', {
      nodes: { a: { v: 'a' }, b: { v: 'b' } },
      unknown: { v: '?' },
    });
    await scene.write(calls);
    return scene;
  }

  async write(calls: readonly Call[]): Promise<void> {
    for (const call of calls) await this.node.write(...call);
  }

  restart(): void {
    this.apps.stop();
    this.apps = this.#start();
  }

  async stop(): Promise<void> {
    await this.followers.stop();
    this.apps.stop();
    await settle();
  }

  #start(): MetadApps {
    const { replica, clock } = this.node;
    const settings = { ...DEFAULT_METAD_SETTINGS, neutronSecrets: [NEUTRON_SECRET] };
    return createMetadApps({ barrierSpacingMs: 0, replica, clock, settings });
  }
}

interface Story {
  readonly start: readonly Call[];
  readonly calls: readonly Call[];
  readonly sent?: Sent;
  /** What a client sees, if it sends its next request only after the last call. */
  readonly seen: readonly (string | null)[];
}

const STORIES: Record<string, Story> = {
  'a release within a range': { start: [RANGE, HOST], calls: [RELEASE], seen: ['a', null, '?'] },
  'a removal within a range': {
    start: [RANGE, HOST],
    calls: [['DELETE', '/v1/hosts/a']],
    seen: ['a', null, '?'],
  },
  'a takeover': {
    start: [HOST],
    calls: [['PUT', '/v1/hosts/b', { addresses: [ADDRESS], takeOver: true }]],
    seen: ['a', null, 'b'],
  },
  'a takeover that shows the same data': {
    start: [HOST],
    calls: [['PUT', '/v1/hosts/b', { addresses: [ADDRESS], takeOver: true, ...NODE }]],
    seen: ['a', null, 'a'],
  },
  'a release, and a new lease of the same host': {
    start: [HOST],
    calls: [RELEASE, ['PUT', `/v1/hosts/a/addresses/${ADDRESS}`, {}]],
    seen: ['a', null, 'a'],
  },
  'the end of a host that a mapping made': { start: [RANGE, MAP], calls: [UNMAP], seen: ['b', null, '?'] },
  'a mapping that is removed and comes back': { start: [MAP], calls: [UNMAP, MAP], seen: ['b', null, 'b'] },
  'a proxy that is removed and comes back': {
    start: [PROXIED, RED_HOST],
    calls: [NO_NETWORK, PROXIED],
    sent: viaProxy('red'),
    seen: ['a', null, 'a'],
  },
  'a new proxy': { start: [RED_HOST], calls: [PROXIED], sent: viaProxy('red'), seen: [null, 'a'] },
  'the registration of an instance': {
    start: [NEUTRON],
    calls: [RED_HOST],
    sent: viaNeutron('i'),
    seen: [null, 'a'],
  },
  'the removal of an instance': {
    start: [NEUTRON, RED_HOST],
    calls: [['DELETE', '/v1/hosts/a']],
    sent: viaNeutron('i'),
    seen: ['a', null],
  },
  'a second host with its instance id': {
    // Only an undo can create such a host.
    start: [
      ['PUT', '/v1/hosts/b', { addresses: [], instanceId: 'i' }],
      ['DELETE', '/v1/hosts/b'],
      NEUTRON,
      RED_HOST,
    ],
    calls: [['POST', '/v1/undo', { version: 3 }]],
    sent: viaNeutron('i'),
    seen: ['a', null],
  },
  'a new session key together with new data': {
    start: [HOST, ['PUT', '/v1/sessions', { default: 'required' }]],
    calls: [
      ['PUT', '/v1/sessions', { newKey: true }],
      ['PUT', '/v1/data/nodes/a/v', 'new'],
    ],
    seen: ['a', 'new'],
  },
};

describe.each(KINDS.filter((kind) => kind !== 'ETag'))('a %s', (kind) => {
  test.each(Object.entries(STORIES))('follows %s', async (_, { start, calls, sent = GUEST, seen }) => {
    const scene = await Scene.open(start);
    const shown = scene.followers.add(kind, '/self/node/v', sent);
    await scene.followers.check();
    scene.followers.delay();
    await scene.write(calls);
    await scene.followers.check();
    expect(shown.filter((content, i) => i === 0 || content !== shown[i - 1])).toEqual(seen);
  });
});

test('a watch since a version reports the end of its host', async () => {
  const { node } = await Scene.open([['PUT', '/v1/hosts/a', { addresses: ['127.0.0.1'] }]]);
  const { port } = await listening(node.apps.metadataListener);
  const next = clientOf([`http://127.0.0.1:${port}`])
    .watch('/self', { since: node.replica.version() })
    .next();
  await waitFor(() => expect(node.apps.waiters()).toBe(1), { interval: 2 });
  const version = await node.write('DELETE', '/v1/hosts/a');
  expect((await next).value).toEqual({ found: false, version });
});

test('a refused long poll returns the version that it was given', async () => {
  const { node } = await Scene.open([HOST]);
  const since = node.replica.version();
  await node.write('PUT', '/v1/data/nodes/a/v', 'new');
  await node.write('PUT', '/v1/sessions', { default: 'required' });
  const refused = await node.metadata(`/self?wait=true&prev_version=${since}`, GUEST);
  expect([refused.status, versionOf(refused)]).toEqual([401, since]);
});

const GUESTS = [GUEST, { client: '10.0.0.6' }, viaProxy('red'), viaNeutron('i')];
const PATHS = [
  '/',
  '/self',
  '/self/node/v',
  '/unknown',
  '/latest/user-data',
  '/openstack/latest/meta_data.json',
];

const name = fc.constantFrom('a', 'b');
const address = fc.constantFrom(ADDRESS, '10.0.0.6', RED);
const range = fc.constantFrom('10.0.0.0/24', '10.0.0.4/31', '10.0.0.0/24@red');
const mapping = fc.constantFrom<object>(
  { node: '/nodes/a' },
  { node: '/nodes/b' },
  { node: '/unknown' },
  { node: ['/unknown', '/nodes/a'] },
);
const rules = fc.constantFrom<object>([], [{ path: '/', mode: 1 }], [{ path: '/unknown', mode: 1 }]);
const session = fc.constantFrom(null, 'off', 'required');
const cloudInit = fc.constantFrom<object>({}, { 'user-data': 'one' }, { 'user-data': 'two' });
const host = fc.record(
  {
    addresses: fc.uniqueArray(address, { maxLength: 2 }),
    takeOver: fc.constant(true),
    instanceId: fc.constantFrom('i', 'i', 'other'),
    mapping,
    cloudInit,
    session,
  },
  { requiredKeys: ['addresses', 'takeOver'] },
);
const network = fc.record({ proxies: fc.subarray([PROXY]), neutron: fc.boolean(), session });

const call = fc
  .record({
    name,
    address,
    range,
    mapping,
    rules,
    host,
    network,
    on: fc.constantFrom('red', 'red', 'default'),
  })
  .chain(({ name, address, range, mapping, rules, host, network, on }) =>
    fc.constantFrom<Call>(
      ['PUT', `/v1/hosts/${name}`, host],
      ['PUT', `/v1/hosts/${name}`, { ...host, rules }],
      ['DELETE', `/v1/hosts/${name}`],
      ['PUT', `/v1/hosts/${name}/addresses/${address}?take_over=true`],
      ['DELETE', `/v1/hosts/${name}/addresses/${address}`],
      ['PUT', `/v1/mapping/${address}`, mapping],
      ['DELETE', `/v1/mapping/${address}`],
      ['PUT', '/v1/rule', { [address]: rules }],
      ['DELETE', `/v1/rule?hosts=${address}`],
      ['PUT', `/v1/ranges/${range}`, { mapping }],
      ['DELETE', `/v1/ranges/${range}`],
      ['PUT', `/v1/networks/${on}`, network],
      ['DELETE', `/v1/networks/${on}`],
      ['PUT', '/v1/sessions', { newKey: true }],
      ['PUT', `/v1/data/nodes/${name}/v`, address],
      ['DELETE', `/v1/data/nodes/${name}`],
    ),
  );

/** The path, the status and the reason of each refusal that these calls can get. */
const REFUSAL =
  /^\/v1\/undo (?:409 .*(?:undo|after this version)|410 .*no longer kept)|\/addresses\/\S+ 404 .*no host is called| 409 .*Neutron's proxy/;

/** Several writes, and what happens to the node and the followers meanwhile. A number undoes a recent version. */
const round = fc.record({
  writes: fc.array(fc.oneof({ weight: 5, arbitrary: call }, fc.nat(2)), { minLength: 1, maxLength: 3 }),
  isDelayed: fc.boolean(),
  node: fc.constantFrom('well', 'well', 'well', 'delivers late', 'installs a snapshot', 'restarts'),
});

test('followers of each kind agree with a plain read after any calls', async () => {
  const rounds = fc.array(round, { minLength: 1, maxLength: 15, size: 'max' });
  const property = fc.property(fc.constantFrom(...PATHS), rounds, async (path, all) => {
    const both = { proxies: [PROXY], neutron: true };
    const scene = await Scene.open([RANGE, ['PUT', '/v1/networks/red', both], RED_HOST, MAP]);
    const { node, followers } = scene;
    try {
      for (const sent of GUESTS) for (const kind of KINDS) followers.add(kind, path, sent);
      await followers.check();
      for (const { writes, isDelayed, node: state } of all) {
        if (isDelayed || state === 'restarts') followers.delay();
        if (state !== 'well') node.replica.holdBack();
        for (const write of writes) {
          const undo = (back: number): Call => [
            'POST',
            '/v1/undo',
            { version: node.replica.version() - back, overwrite: true, expose: true },
          ];
          const sent = typeof write === 'number' ? undo(write) : write;
          const reply = await node.manage(...sent);
          if (reply.status !== 200)
            expect(`${sent[1]} ${reply.status} ${await reply.text()}`).toMatch(REFUSAL);
        }
        if (state === 'restarts') scene.restart();
        if (state === 'installs a snapshot') node.replica.installSnapshot();
        else node.replica.publishHeldBack();
        await followers.check();
      }
    } finally {
      await scene.stop();
    }
  });
  await fc.assert(property, { numRuns: isLong ? 200 : 8 });
});
