import { expect, test } from 'vitest';
import { settle, TestNode } from '../../support/test-node.ts';

// The exact answers to every request of cloud-init's data sources. test/system has the real cloud-init.

const CLIENT = '10.1.0.1';
const USER_DATA = '#cloud-config\nwrite_files:\n- {path: /etc/shop.env, content: "GREETING=Grüße"}\n';
const SEED = {
  'meta-data': {
    'instance-id': 'i-web-3',
    'local-hostname': 'web-3.example.com',
    placement: { 'availability-zone': 'b' },
    'public-keys': { alice: 'ssh-ed25519 AAAA alice', bob: 'ssh-ed25519 BBBB bob' },
  },
  'user-data': USER_DATA,
};

async function nodeWith(seed: unknown): Promise<TestNode> {
  const node = new TestNode();
  await node.write('PUT', '/v1/data', {
    nodes: { 'web-3': { 'cloud-init': seed } },
    latest: { 'user-data': 'data' },
  });
  await node.write('PUT', '/v1/mapping', { [CLIENT]: { 'cloud-init': '/nodes/web-3/cloud-init' } });
  return node;
}

/** Python's `requests` sends this header. */
const HEADERS = { headers: { Accept: '*/*' } };

async function answersOf(node: TestNode, paths: readonly string[]): Promise<Record<string, string | number>> {
  const answers: Record<string, string | number> = {};
  for (const path of paths) {
    const response = await node.metadata(path, HEADERS);
    expect(response.headers.get('content-type')).toBe('text/plain; charset=utf-8');
    const body = await response.text();
    answers[path] = response.status === 200 ? body : response.status;
  }
  return answers;
}

async function expectAnswers(node: TestNode, answers: Record<string, string | number>): Promise<void> {
  expect(await answersOf(node, Object.keys(answers))).toEqual(answers);
}

test('the EC2 data source', async () => {
  await expectAnswers(await nodeWith(SEED), {
    '/2009-04-04/meta-data/instance-id': 'i-web-3',
    '/2021-03-23/meta-data/instance-id': 'i-web-3',
    '/2021-03-23/user-data': USER_DATA,
    '/2021-03-23/meta-data/': 'instance-id\nlocal-hostname\nplacement/\npublic-keys/',
    '/2021-03-23/meta-data/local-hostname': 'web-3.example.com',
    '/2021-03-23/meta-data/placement/': 'availability-zone',
    '/2021-03-23/meta-data/placement/availability-zone': 'b',
    '/2021-03-23/meta-data/public-keys/': '0=alice\n1=bob',
    '/2021-03-23/meta-data/public-keys/0/openssh-key': 'ssh-ed25519 AAAA alice',
    '/2021-03-23/meta-data/public-keys/1/openssh-key': 'ssh-ed25519 BBBB bob',
    '/2021-03-23/dynamic/instance-identity': 'document',
    '/2021-03-23/dynamic/instance-identity/document': '{"availabilityZone":"b","instanceId":"i-web-3"}',
    // The OpenStack data source reads it as well.
    '/latest/meta-data/': 'instance-id\nlocal-hostname\nplacement/\npublic-keys/',
    '/latest/meta-data/none': 404,
  });
});

test('the NoCloud data source', async () => {
  await expectAnswers(await nodeWith(SEED), {
    '/nocloud/meta-data': JSON.stringify(SEED['meta-data']),
    '/nocloud/user-data': USER_DATA,
    '/nocloud/vendor-data': '',
    '/nocloud/network-config': '',
  });
});

test('the OpenStack data source', async () => {
  const metaData = {
    uuid: 'i-web-3',
    hostname: 'web-3.example.com',
    name: 'web-3.example.com',
    placement: SEED['meta-data'].placement,
    public_keys: SEED['meta-data']['public-keys'],
  };
  await expectAnswers(await nodeWith(SEED), {
    '/openstack': 'latest/',
    '/openstack/latest/meta_data.json': JSON.stringify(metaData),
    '/openstack/latest/user_data': USER_DATA,
    '/openstack/latest/vendor_data.json': '{}',
    '/openstack/latest/vendor_data2.json': '{}',
    // It does not ask again for a missing file, and then uses DHCP.
    '/openstack/latest/network_data.json': 404,
  });
  const more = {
    'vendor-data': '#cloud-config\n',
    'network_data.json': '{"links":[]}',
    'network-config': 'version: 2\n',
  };
  await expectAnswers(await nodeWith({ ...SEED, ...more }), {
    '/openstack/latest/vendor_data.json': '{"cloud-init":"#cloud-config\\n"}',
    '/openstack/latest/network_data.json': '{"links":[]}',
    '/nocloud/vendor-data': '#cloud-config\n',
    '/nocloud/network-config': 'version: 2\n',
  });
});

test('a client that asks a branch for JSON gets each file as a string', async () => {
  const node = await nodeWith({ 'meta-data': { 'instance-id': 'i-1' } });
  const headers = { Accept: 'application/json' };
  const response = await node.metadata('/openstack/latest/meta_data.json', { headers });
  expect(await response.json()).toBe('{"uuid":"i-1","public_keys":{}}');
});

test('a branch with lists of keys gives single keys in each view', async () => {
  const node = await nodeWith({ 'meta-data': { 'instance-id': 'i-1', 'public-keys': { ann: ['A', 'B'] } } });
  await expectAnswers(node, {
    '/latest/meta-data/public-keys/1/openssh-key': 'B',
    '/nocloud/meta-data': '{"instance-id":"i-1","public-keys":{"ann":"A","ann-1":"B"}}',
    '/openstack/2013-04-04/meta_data.json': '{"uuid":"i-1","public_keys":{"ann":"A","ann-1":"B"}}',
  });
});

test('only clients with the key cloud-init get these answers, and only with an instance ID', async () => {
  const node = await nodeWith(SEED);
  await node.allow('10.1.0.2', '/');
  const other = await node.metadata('/latest/user-data', { client: '10.1.0.2' });
  expect(await other.text()).toBe('data');
  const incomplete = await nodeWith({ 'user-data': USER_DATA });
  await expectAnswers(incomplete, { '/latest/user-data': 404, '/nocloud/meta-data': 404, '/openstack': 404 });
});

test('a wait ends when the document changes, and when the client gets the key', async () => {
  const node = await nodeWith(SEED);
  const waits = (): Promise<Response> => node.metadata('/latest/user-data?wait=true');
  const changed = waits();
  await settle();
  await node.write('PUT', '/v1/data/nodes/web-3/cloud-init/user-data', 'new');
  expect(await (await changed).text()).toBe('new');

  await node.allow(CLIENT, '/');
  await node.write('DELETE', `/v1/mapping/${CLIENT}`);
  expect(await answersOf(node, ['/latest/user-data'])).toEqual({ '/latest/user-data': 'data' });
  const mapped = waits();
  await settle();
  await node.write('PUT', '/v1/mapping', { [CLIENT]: { 'cloud-init': '/nodes/web-3/cloud-init' } });
  expect(await (await mapped).text()).toBe('new');
});
