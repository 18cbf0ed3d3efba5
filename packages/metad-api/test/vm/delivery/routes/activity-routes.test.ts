import { expect, test } from 'vitest';
import type { HistoryPage } from '../../../../src/client/documents.ts';
import type { FleetActivity, FleetCounts } from '../../../../src/client/vm/delivery-activity.ts';
import type { ManagedHost } from '../../../../src/client/vm/managed-hosts.ts';
import { ObservedNode } from '../../../support/observed-nodes.ts';

function addHosts(node: ObservedNode, hosts: Readonly<Record<string, readonly string[]>>): Promise<number> {
  const puts = Object.entries(hosts).map(([name, addresses]) => ({
    put: `/v1/hosts/${name}`,
    value: { addresses },
  }));
  return node.write('POST', '/v1/batch', { do: puts });
}

/** Follows the cursors. */
async function found(node: ObservedNode, query: string): Promise<string[]> {
  const names: string[] = [];
  for (let cursor: string | null = ''; cursor !== null;) {
    const page: { hosts: ManagedHost[]; cursor: string | null } = await node.get(
      `/v1/hosts?${query}&cursor=${cursor}`,
    );
    names.push(...page.hosts.map(({ name }) => name));
    cursor = page.cursor;
  }
  return names;
}

test('a search finds any part of a name or an address, and nothing else of a host', async () => {
  const node = new ObservedNode();
  await addHosts(node, {
    'prod-Web-0': ['10.0.0.5'],
    red: ['10.0.0.5@red', 'fd00::11@red'],
    blue: ['10.0.0.5@blue'],
    other: ['10.1.0.1'],
    parked: [],
  });
  for (const [query, names] of Object.entries({
    'search=web': ['prod-Web-0'],
    'search=PROD': ['prod-Web-0'],
    'search=10.0.0.&limit=1': ['blue', 'prod-Web-0', 'red'],
    'search=10.0.0.5': ['blue', 'prod-Web-0', 'red'],
    'search=FD00:0::11': ['red'],
    'search=5@bl': ['blue'],
    'search=10.&network=red': ['red'],
    'search=10.&prefix=o': ['other'],
    'search=e&address=10.1.0.1': ['other'],
    'search=nodes': [],
    'search=%25': [],
    'search=%22': [],
  }))
    expect(await found(node, query), query).toEqual(names);
  expect((await node.manage('GET', `/v1/hosts?search=${'x'.repeat(1025)}`)).status).toBe(400);
});

test('a search and the counts cover more hosts than one step', async () => {
  const node = new ObservedNode();
  const numbers = Array.from({ length: 4200 }, (_, i) => i);
  for (const part of Map.groupBy(numbers, (i) => Math.floor(i / 200)).values())
    await addHosts(
      node,
      Object.fromEntries(part.map((i) => [`vm-${i}`, [`10.0.${i >> 8}.${i & 255}${i % 100 ? '' : '@a'}`]])),
    );
  await addHosts(node, { both: ['10.9.0.1@a', '10.9.0.1@a-b'] });
  await node.write('PUT', '/v1/ranges/10.8.0.0/24@ranged', { mapping: { a: '/a' } });
  await node.write('PUT', '/v1/networks/bare', {});
  const namesOf = (some: number[]) => some.map((i) => `vm-${i}`).sort();
  expect(await found(node, 'search=99&limit=30')).toEqual(
    namesOf(numbers.filter((i) => `${i} ${i & 255}`.includes('99'))),
  );
  expect(await found(node, 'search=vm&network=a&limit=30')).toEqual(
    namesOf(numbers.filter((i) => i % 100 === 0)),
  );
  expect(await node.get<FleetCounts>('/v1/fleet')).toEqual({
    hosts: 4201,
    ranges: 1,
    networks: [
      { name: 'a', hosts: 43, ranges: 0 },
      { name: 'a-b', hosts: 1, ranges: 0 },
      { name: 'bare', hosts: 0, ranges: 0 },
      { name: 'default', hosts: 4158, ranges: 0 },
      { name: 'ranged', hosts: 0, ranges: 1 },
    ],
    truncated: false,
  });
});

test("the activity has each host's last request at any node, but none of an earlier owner", async () => {
  const node = new ObservedNode();
  node.start(2);
  await node.addWeb('web', '10.0.0.1');
  await node.read('10.0.0.2', '/self');
  await node.addWeb('late', '10.0.0.2');
  await node.read('10.0.0.1', '/self');
  node.clock.advance(1000);
  await node.read('10.0.0.1', '/missing', { at: 2 });
  const { hosts } = await node.get<{ hosts: ManagedHost[] }>('/v1/hosts');
  const activity = () => node.get<FleetActivity>(`/v1/activity?ids=${hosts.map(({ id }) => id)},h-none`);
  expect(await activity()).toMatchObject({
    hosts: [
      { name: 'late', asked: null, status: null, reported: null, mayReport: false },
      { name: 'web', asked: expect.any(String), status: 404, waiting: false },
    ],
    complete: true,
  });
  node.unreachable.add(2);
  expect(await activity()).toMatchObject({
    hosts: [{ asked: null }, { status: 200 }],
    complete: false,
    silent: [{ node: 2 }],
  });
  expect((await node.manage('GET', `/v1/activity?ids=${'a,'.repeat(100)}a`)).status).toBe(400);
});

test('a host keeps its last request when its address changes', async () => {
  const node = new ObservedNode();
  node.start(2);
  await node.addWeb('web', '10.0.0.1');
  await node.read('10.0.0.1', '/self', { at: 2 });
  const { id } = await node.get<ManagedHost>('/v1/hosts/web');
  for (const [address, host] of [
    ['10.0.0.2', 'web'],
    ['10.0.0.1', null],
  ]) {
    await node.write('PATCH', '/v1/hosts/web', { addresses: [address] });
    const { hosts } = await node.get<FleetActivity>(`/v1/activity?ids=${id}`);
    expect(hosts).toMatchObject([{ asked: expect.any(String), status: 200 }]);
    expect((await node.requests('host=web')).requests).toMatchObject([{ address: '10.0.0.1', host }]);
  }
});

test('the history of one author has the values that this author wrote', async () => {
  const node = new ObservedNode();
  for (const [author, value] of [
    ['Deploy', '1'],
    ['cron', '2'],
    ['Deploy', '3'],
    ['cron', '4'],
  ] as const)
    await node.manage('PUT', '/v1/data/a', value, { headers: { 'x-metad-author': author } });
  const first = await node.get<HistoryPage>('/v1/history?author=dePL&limit=1');
  expect(first.changes).toMatchObject([{ changed: [{ before: '2', after: '3' }] }]);
  const second = await node.get<HistoryPage>(`/v1/history?author=dePL&before=${first.next}`);
  expect(second).toMatchObject({ changes: [{ changed: [{ before: null, after: '1' }] }], next: null });
});
