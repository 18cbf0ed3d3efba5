import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { isLong } from '../../../../../../test/runner/effort.ts';
import type { WritePreview } from '../../../../src/client/dry-runs.ts';
import { DEFAULT_METAD_SETTINGS } from '../../../../src/core/settings.ts';
import { envelopeOf } from '../../../support/followers.ts';
import { ObservedNode } from '../../../support/observed-nodes.ts';
import { NEUTRON_SECRET, viaNeutron, viaProxy } from '../../../support/tenant-node.ts';
import { JSON_TYPE, type Sent } from '../../../support/test-node.ts';

// The previews of random writes, against what guests really get before and after each write.

const RUNS = isLong ? { numRuns: 300 } : { numRuns: 12, seed: 55 };
const PROXIES = ['192.0.2.1', '192.0.2.2'] as const;
const BRANCHES = ['/a', '/b', '/c'];
const PROFILES = ['p', 'q'];
const PROFILE_DATA = PROFILES.map((name) => `/profiles/${name}`);
/** Each branch keeps its value `v`. So only a refusal turns one of these answers into an error. */
const PATHS = ['/self', '/self/k/v', '/self/l/v', '/a/v', '/b/v', '/self/profile/v', '/latest/user-data'];
const HOSTS = { h1: '10.0.0.1', h2: '10.0.0.2', r1: '10.0.0.1@red', r2: '10.0.0.2@red', n1: '10.0.0.1@nova' };
const UNNAMED = '10.0.0.9';
const RANGES = ['10.0.8.0/24', '10.0.0.0/16', '10.0.0.0/16@red'];
const CLIENTS = [...Object.values(HOSTS), UNNAMED, '10.0.8.1', '10.0.9.1', '10.0.8.1@red'];

interface Guest {
  readonly client: string;
  readonly usesToken: boolean;
  readonly proxy: string;
  /** The first is `/`. A node keeps four requests of an address in a range, and one is for the token. */
  readonly paths: readonly string[];
}

interface Write {
  readonly method: string;
  readonly route: 'batch' | 'networks' | 'sessions' | 'undo';
  readonly name?: string;
  readonly body: object | undefined;
}

const some = fc.constantFrom;
const branch = some(...BRANCHES);
const mode = some('off', 'reported', 'required', 'required');
const host = some(...Object.keys(HOSTS));
const target = fc.oneof(branch, fc.shuffledSubarray(BRANCHES, { minLength: 2 }));
const mapping = fc.record({ k: target, l: target }, { requiredKeys: ['k'] });
const rule = fc.record({
  path: some('/', '/*/v', ...BRANCHES, '/a/v', '/a/w/x', '/profiles', '/*/p'),
  mode: some(0, 1, 1),
});
const grant = fc.record({ mapping, rules: fc.option(fc.array(rule, { maxLength: 3 }), { freq: 2 }) });
const dataPath = fc
  .tuple(some(...BRANCHES, ...PROFILE_DATA), some('/w', '/w/x', '/w/x/y'))
  .map((parts) => `/v1/data${parts.join('')}`);
const address = some(...CLIENTS.filter((client) => !client.includes('@')));

const cloudInit = some({}, {}, { 'user-data': 'one' }, { 'user-data': 'two' }, { 'vendor-data': 'one' });
const profile = some(...PROFILES).map((name) => `/v1/profiles/${name}`);

const operation = fc.oneof(
  { weight: 2, arbitrary: fc.record({ put: profile, value: fc.record({ cloudInit }) }) },
  fc.record({ delete: profile }),
  {
    weight: 3,
    arbitrary: fc
      .tuple(host, fc.oneof(fc.record({ profiles: fc.shuffledSubarray(PROFILES) }), fc.record({ cloudInit })))
      .map(([name, value]) => ({ patch: `/v1/hosts/${name}`, value })),
  },
  fc.record({ put: dataPath, value: fc.nat().map(String) }),
  fc.record({ delete: dataPath }),
  fc.tuple(host, grant).map(([name, value]) => ({ patch: `/v1/hosts/${name}`, value })),
  fc
    .tuple(host, fc.option(mode))
    .map(([name, session]) => ({ patch: `/v1/hosts/${name}`, value: { session } })),
  some({ instanceId: 'other' }, { instanceId: 'n1' }, { tenant: 'other' }, { tenant: 'shop' }).map(
    (value) => ({
      patch: '/v1/hosts/n1',
      value,
    }),
  ),
  host.map((name) => ({ delete: `/v1/hosts/${name}` })),
  some(...Object.entries(HOSTS)).map(([name, own]) => ({ delete: `/v1/hosts/${name}/addresses/${own}` })),
  fc.tuple(some('h1', 'h2'), address).map(([name, one]) => ({
    put: `/v1/hosts/${name}/addresses/${one}`,
    value: { takeOver: true },
  })),
  fc.tuple(some(...RANGES), grant).map(([range, value]) => ({ put: `/v1/ranges/${range}`, value })),
  some(...RANGES).map((range) => ({ delete: `/v1/ranges/${range}` })),
  some({ delete: `/v1/mapping/${UNNAMED}` }, { delete: `/v1/mapping/${UNNAMED}/l` }),
);
const network = fc.record({
  proxies: fc.subarray([...PROXIES]),
  session: fc.option(mode, { freq: 2 }),
  neutron: fc.boolean(),
});
const write: fc.Arbitrary<Write> = fc.oneof(
  {
    weight: 6,
    arbitrary: fc
      .array(operation, { minLength: 1, maxLength: 2 })
      .map((list): Write => ({ method: 'POST', route: 'batch', body: { do: list } })),
  },
  {
    weight: 2,
    arbitrary: fc.tuple(some('red', 'nova'), fc.option(network)).map(
      ([name, body]): Write => ({
        method: body ? 'PUT' : 'DELETE',
        route: 'networks',
        name,
        body: body ?? undefined,
      }),
    ),
  },
  fc
    .record(
      { default: mode, clients: fc.dictionary(address, fc.option(mode), { maxKeys: 2 }) },
      { requiredKeys: [] },
    )
    .map((body): Write => ({ method: 'PUT', route: 'sessions', body })),
  fc.constant<Write>({ method: 'POST', route: 'undo', body: undefined }),
);
const paths = fc.subarray(PATHS, { maxLength: 2 }).map((more) => ['/', ...more]);
const guests = fc.tuple(
  ...CLIENTS.map((client) =>
    fc.record({ client: fc.constant(client), usesToken: fc.boolean(), proxy: some(...PROXIES), paths }),
  ),
);

async function fleet(): Promise<ObservedNode> {
  const settings = { ...DEFAULT_METAD_SETTINGS, neutronSecrets: [NEUTRON_SECRET] };
  const node = new ObservedNode(settings);
  node.start(2, { settings });
  await node.write('PUT', '/v1/sessions', {});
  await node.write('PUT', '/v1/networks/red', { proxies: PROXIES });
  await node.write('PUT', '/v1/networks/nova', { neutron: true, session: 'off' });
  for (const path of BRANCHES) await node.write('PUT', `/v1/data${path}`, { v: '1', w: '1' });
  for (const name of PROFILES)
    await node.write('PUT', `/v1/profiles/${name}`, { data: { v: name }, cloudInit: { 'user-data': name } });
  const keys = { k: '/a', l: '/b' };
  for (const [name, own] of Object.entries(HOSTS))
    await node.write('PUT', `/v1/hosts/${name}`, {
      addresses: [own],
      mapping: keys,
      instanceId: name,
      tenant: 'shop',
      profiles: name.endsWith('1') ? ['p'] : [],
    });
  await node.write('PUT', `/v1/mapping/${UNNAMED}`, keys);
  for (const range of RANGES.slice(1)) await node.write('PUT', `/v1/ranges/${range}`, { mapping: keys });
  return node;
}

/** A guest with this answer reads nothing, but a node still knows and admits it. */
const LOCKED_OUT = 'locked out';

/** The answer to each path; null for a refusal. */
async function answersOf(node: ObservedNode, { client, usesToken, proxy, paths }: Guest, at: number) {
  const [own = '', name] = client.split('@');
  const sent: Sent = name === 'nova' ? viaNeutron('n1') : name ? viaProxy(name, own, proxy) : { client };
  const ask = (path: string, method: string, headers: object) =>
    node.read(sent.client ?? '', path, {
      at,
      method,
      headers: { ...sent.headers, ...JSON_TYPE, ...headers },
    });
  const issued = usesToken
    ? await ask('/latest/api/token', 'PUT', { 'x-metad-token-ttl-seconds': '60' })
    : null;
  const headers = issued?.ok ? { 'x-metad-token': await issued.text() } : {};
  const answers: (string | null)[] = [];
  for (const path of paths) {
    const response = await ask(`${path}?envelope=true`, 'GET', headers);
    const { access, value = null } = response.ok ? await envelopeOf(response) : {};
    // These two paths are answered even if the guest may read nothing of its mapping.
    const isLockedOut = access === 'forbidden' && ['/', '/self'].includes(path);
    answers.push(isLockedOut ? LOCKED_OUT : value === null ? null : JSON.stringify(value));
  }
  return answers;
}

/** The values that each client reads, whatever its session token and its proxy. */
function valuesByClient(node: ObservedNode): Promise<string[][]> {
  return Promise.all(
    CLIENTS.map(async (client) => {
      const response = await node.manage('GET', `/v1/preview?ip=${client}`);
      return (await response.text()).match(/^\/(?!self\/)\S+(?=\t)/gm) ?? [];
    }),
  );
}

test('a preview counts exactly the guests that are then refused, and reaches all whose answers change', async () => {
  const seen = { refused: 0, effects: 0, newOwners: 0 };
  const writes = fc.array(write, { minLength: 10, maxLength: 10 });
  const property = fc.property(guests, writes, async (all, list) => {
    const node = await fleet();
    let round = 0;
    const readAll = () => {
      node.clock.advance(60_000);
      round += 1;
      return Promise.all(all.map((guest, i) => answersOf(node, guest, 1 + ((round + i) % 2))));
    };
    const hostsOf = () =>
      node.replica.state.read((view) => all.map(({ client }) => view.registry().binding(client)?.host));
    let before = await readAll();
    for (const { method, route, name, body: given } of list) {
      const [hosts, below] = [hostsOf(), name === undefined ? '' : `/${name}`];
      const body = route === 'undo' ? { version: node.replica.version() } : given;
      const tried = await node.manage(method, `/v1/${route}-preview${below}?reach=true`, body);
      if (!tried.ok) continue;
      const { reach, effects = [] } = (await tried.json()) as WritePreview;
      const valuesBefore = await valuesByClient(node);
      await node.write(method, `/v1/${route}${below}`, body);
      const after = await readAll();
      const story = `${method} ${route}${below} ${JSON.stringify(body)}`;
      const whoHas = (test: (old: string | null, next: string | null) => boolean) =>
        all.flatMap(({ client, paths }, i) =>
          paths.some((_, at) => test(before[i]?.[at] ?? null, after[i]?.[at] ?? null)) ? { client, i } : [],
        );
      const refused = whoHas(
        (old, next) => old !== null && old !== next && [null, LOCKED_OUT].includes(next),
      );
      const count = new Set(refused.map(({ client, i }) => hosts[i] ?? client)).size;
      expect(reach, story).toMatchObject({ refusedExact: true, exact: true });
      // The refusal of an unknown instance names no client, so the log still has the instance's last served request.
      const isInstanceLost = before[CLIENTS.indexOf(HOSTS.n1)]?.[0] === null;
      expect(isInstanceLost ? [count, count + 1] : [count], story).toContain(reach?.refused);
      seen.refused += count;

      const newHosts = hostsOf();
      const changed = whoHas((old, next) => old !== next).map(({ i }) => hosts[i] ?? newHosts[i]);
      expect(reach?.hosts, story).toBeGreaterThanOrEqual(new Set(changed.filter(Boolean)).size);
      if (changed.includes(undefined))
        expect(Number(reach?.addresses) + Number(reach?.ranges), story).toBeGreaterThan(0);

      // Gains and losses are about the present values.
      const isOfAccess = route !== 'undo' && !story.includes('/v1/data');
      const valuesAfter = await valuesByClient(node);
      for (const [i, client] of CLIENTS.entries()) {
        const [had = [], has = []] = [valuesBefore[i], valuesAfter[i]];
        const effect = effects.find(({ host, address }) =>
          address ? address === client : host === newHosts[i],
        );
        // The effect of a range stands for the addresses that it serves.
        const mayFollowRange = (hosts[i] ?? newHosts[i]) === undefined && story.includes('/v1/ranges');
        if (!isOfAccess || mayFollowRange) continue;
        seen.newOwners += Number(effect !== undefined && hosts[i] !== newHosts[i]);
        expect([effect?.gains.paths ?? [], effect?.losses.paths ?? []], `${client}: ${story}`).toEqual([
          has.filter((path) => !had.includes(path)).sort(),
          had.filter((path) => !has.includes(path)).sort(),
        ]);
        seen.effects += Number(effect !== undefined);
      }
      before = after;
    }
  });
  await fc.assert(property, RUNS);
  expect(seen.refused).toBeGreaterThan(RUNS.numRuns);
  expect(seen.effects).toBeGreaterThan(RUNS.numRuns / 5);
  expect(seen.newOwners).toBeGreaterThan(RUNS.numRuns / 5);
});
