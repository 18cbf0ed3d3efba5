import { expect, test } from 'vitest';
import type { WritePreview } from '../../../src/client/dry-runs.ts';
import { ObservedNode, sentBy } from '../../support/observed-nodes.ts';

const [WEB, FILE] = ['/v1/profiles/web', '/nocloud/user-data'];
const [PLAIN, OWN, RULED, OTHER] = ['10.0.0.1', '10.0.0.2', '10.0.0.3', '10.0.0.4'];
const NO_SECRET = { path: '/profiles/*/secret', mode: 0 };
const userData = (text: string) => ({ cloudInit: { 'user-data': `#!/bin/sh\n${text}` } });

/** All hosts but `other` have the profile. */
async function fleet() {
  const node = new ObservedNode();
  await node.write('PUT', WEB, { ...userData('one'), data: { port: '80', secret: 's' } });
  for (const [name, host] of Object.entries({
    plain: { addresses: [PLAIN] },
    own: { addresses: [OWN], ...userData('own') },
    ruled: { addresses: [RULED], rules: [NO_SECRET] },
    parked: { addresses: [] },
    other: { addresses: [OTHER], profiles: [] },
  }))
    await node.write('PUT', `/v1/hosts/${name}`, { profiles: ['web'], ...host });
  const preview = async (operation: object) => {
    const response = await node.manage('POST', '/v1/batch-preview?reach=true', { do: [operation] });
    return (await response.json()) as WritePreview;
  };
  return { node, preview };
}

test.for([
  ['/profiles/web/port', ['plain', 'own', 'ruled', 'parked'], []],
  ['/profiles/web/secret', ['plain', 'own', 'parked'], []],
  ['/profiles/web/cloud-init', [], ['plain', 'ruled', 'parked']],
  ['/profiles', ['plain', 'own', 'ruled', 'parked'], ['plain', 'ruled', 'parked']],
  ['/nodes', [], ['own']],
  ['', ['plain', 'own', 'ruled', 'parked'], ['plain', 'own', 'ruled', 'parked']],
] as const)('at "%s", %j read values and %j boot files', async ([path, ofValues, ofFiles]) => {
  const readers = await (await fleet()).node.readers(path);
  expect(readers.flatMap(({ host, value }) => (value === null ? [] : host))).toEqual(ofValues);
  expect(readers.flatMap(({ host, bootFiles }) => (bootFiles.length === 0 ? [] : host))).toEqual(ofFiles);
  expect(readers.filter(({ rule }) => rule !== null)).toEqual([]);
});

test('a dry run says whom a profile reaches, and what another list gains and loses', async () => {
  const { node, preview } = await fleet();
  await node.read(PLAIN, FILE);
  const reachOf = async (operation: object) => (await preview(operation)).reach;
  expect(await reachOf({ put: WEB, value: userData('one') })).toMatchObject({ hosts: 0 });
  expect(await reachOf({ put: WEB, value: userData('two') })).toMatchObject({ hosts: 3, refused: 0 });
  expect(await reachOf({ put: WEB, value: { cloudInit: {} } })).toMatchObject({ hosts: 3, refused: 1 });
  expect(await reachOf({ put: '/v1/data/profiles/web/secret', value: 't' })).toMatchObject({ hosts: 3 });
  expect(await preview({ patch: '/v1/hosts/ruled', value: { profiles: [] } })).toMatchObject({
    reach: { hosts: 1 },
    effects: [{ host: 'ruled', gains: { count: 0 }, losses: { paths: ['/profiles/web/port'] } }],
  });
  const registration = { put: '/v1/hosts/new', value: { addresses: ['10.0.0.5'], profiles: ['web'] } };
  expect((await preview(registration)).effects).toMatchObject([{ host: 'new', gains: { count: 2 } }]);
});

test('a write warns if it drops the rule that hides a part of a profile', async () => {
  const { preview } = await fleet();
  for (const rules of [[], null])
    expect((await preview({ patch: '/v1/hosts/ruled', value: { rules } })).warnings).toContainEqual(
      expect.stringMatching(/read "\/profiles\/\*\/secret", which was forbidden/),
    );
});

test('the rollout of a boot file concerns the hosts that get it', async () => {
  const { node } = await fleet();
  for (const client of [PLAIN, OWN, OTHER]) await node.read(client, FILE);
  const version = await node.write('PUT', WEB, userData('two'));
  expect(await node.states(version)).toEqual({ plain: 'behind', ruled: 'idle', parked: 'idle' });
  await node.read(PLAIN, FILE);
  await node.write('PUT', WEB, userData('three'));
  await node.write('PATCH', '/v1/hosts/plain', { profiles: [] });
  expect(await node.states(version)).toMatchObject({ plain: 'delivered' });
});

test('the request log stops saying that a host has no boot files once its profile has some', async () => {
  const { node } = await fleet();
  const reasonAfter = async (profile: object) => {
    await node.write('PUT', WEB, profile);
    await node.read(PLAIN, '/latest/meta-data/none');
    return JSON.stringify(await node.requests('host=plain'));
  };
  expect(await reasonAfter({ cloudInit: {} })).toContain('has no boot files');
  expect(await reasonAfter(userData('two'))).not.toContain('has no boot files');
});

test('new boot files of a profile are no handover for the guests behind a proxy', async () => {
  const { node } = await fleet();
  await node.write('PUT', '/v1/networks/red', { proxies: ['192.0.2.1'] });
  const version = await node.addWeb('red', '10.0.0.1@red');
  await node.write('PUT', WEB, userData('two'));
  const sent = sentBy('10.0.0.1@red');
  const headers = { ...sent.headers, 'if-none-match': `"${version}"` };
  expect((await node.metadata('/self', { ...sent, headers })).status).toBe(304);
});
