import type { MetadManageClient } from '@metad/metad-api/client';
import type { Browser } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { useCluster } from '../harness/cluster.ts';
import { json, send } from '../harness/http.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { LONG_ONLY, skipFor } from '../skips.ts';
import { CHROMIUM, launchChromium } from './chromium.ts';
import { changeFlows } from './flows/changes.ts';
import { fleetFlows } from './flows/fleet.ts';
import { hostFlows } from './flows/hosts.ts';
import { networkFlows } from './flows/networks.ts';
import { PathProxy, PREFIX } from './proxy.ts';
import { USER_DATA, writeShop } from './shop.ts';
import type { Stage } from './stage.ts';
import { PATIENT, Tab } from './tab.ts';

// All flows share one browser and one cluster, and those that kill nodes come last. The browser reaches a single node, below the path of a proxy.

const TOKEN = '0f8fad5bd9cb469fa16570867728950e';
const MARKUP = '<img src=x onerror=alert(1)>';

describe('the console', skipFor(CHROMIUM === undefined ? 'chromium is missing' : null), () => {
  const cluster = useCluster();
  const proxy = new PathProxy();
  const tabs: Tab[] = [];
  let browser: Browser;
  let base: string;
  let client: MetadManageClient;
  let tab: Tab;

  async function openTab(at = base): Promise<Tab> {
    const opened = await Tab.open(browser, at);
    tabs.push(opened);
    return opened;
  }

  const valueAt = async (path: string) => {
    const state = await client.data.get(path);
    return state.found ? state.value : null;
  };
  const rowsOf = (table: string, of = tab) => of.region(table).locator('tbody tr');
  const differences = () => tab.page.locator('.differences li');

  /** Returns a new token when every node knows it. */
  async function makeToken(name: string, scopes: object): Promise<string> {
    const { token = '' } = await client.credentials.make(name, { scopes });
    for (const id of cluster.runningIds) await cluster.client([id], { token: TOKEN }).credentials.list();
    return token;
  }

  /** The proxy moves to a survivor first, as a load balancer would. */
  async function killLeader(): Promise<number> {
    const leader = await waitUntil(async () => (await client.cluster.status()).current_leader, 'a leader');
    proxy.target = cluster.node(cluster.runningIds.find((id) => id !== leader) ?? 0).ports.manage;
    await cluster.kill9(leader);
    return leader;
  }

  const stage: Stage = {
    cluster,
    proxy,
    get client() {
      return client;
    },
    get tab() {
      return tab;
    },
    async tabWith(name, scopes, fragment) {
      const scoped = await openTab();
      onTestFinished(() => scoped.page.close());
      await scoped.go(fragment);
      await scoped.signIn(await makeToken(name, scopes));
      return scoped;
    },
  };

  beforeAll(async () => {
    const [port = 0] = await cluster.ports(1);
    [browser] = await Promise.all([
      launchChromium(),
      cluster.form(3, '--manage_token', TOKEN, '--cluster_token', `${TOKEN}1`),
      proxy.listen(port),
    ]);
    client = cluster.client(cluster.ids, { token: TOKEN, author: 'deploy' });
    await writeShop(client);
    proxy.target = cluster.node(1).ports.manage;
    base = `http://127.0.0.1:${port}${PREFIX}`;
    tab = await openTab();
    await tab.go('');
    await tab.signIn(TOKEN);
    await tab.button('Sign out').waitFor();
  });

  afterEach(() => {
    proxy.fault = null;
    proxy.beforeWrite = null;
    tab.agrees = true;
    expect(tabs.flatMap(({ incidents }) => incidents.splice(0))).toEqual([]);
    expect(
      tabs.flatMap(({ urls }) => urls).filter((url) => url.includes(TOKEN) || url.includes('metad_')),
    ).toEqual([]);
  });

  afterAll(async () => {
    await browser?.close();
    proxy.close();
  });

  test('refuses a wrong token, and keeps the right one across a reload', async () => {
    await tab.button('Sign out').click();
    await tab.page.goto(`${base}/console`);
    await tab.signIn('wrong');
    await tab.sees('The token is wrong, expired or revoked');
    await tab.expectAccessible();
    await tab.signIn(TOKEN);
    await tab.button('Sign out').waitFor();
    await tab.page.reload();
    await tab.shows(tab.page.getByRole('navigation').getByRole('link'), [
      'Cluster',
      'Hosts',
      'Networks',
      'Data',
      'History',
    ]);
    expect(tab.page.url()).toBe(`${base}/console/`);
    expect(await tab.page.evaluate('localStorage.length + document.cookie')).toBe('0');
  });

  test('shows the members, open waits, and the command for a change', async () => {
    await tab.go('#/cluster');
    await tab.sees('the cluster can lose 1 more voter');
    await tab.page
      .getByRole('img', { name: /^node 1: \w+, node 2: \w+, node 3: \w+$/ })
      .and(tab.page.getByRole('img', { name: /leader/ }))
      .waitFor();
    await tab.sees('all tests pass');
    await tab.field('Change of the members').selectOption('Replace');
    await tab.field('Member').selectOption('node 2');
    await tab.sees('metadctl member replace 2 NEW_ID HOST:PORT');

    const headers = { 'X-Forwarded-For': '10.0.0.11', Accept: 'text/event-stream' };
    const stream = await fetch(`http://127.0.0.1:${cluster.node(1).ports.metadata}/self`, { headers });
    await tab.expectAccessible();
    await tab.shows(tab.page.locator('figcaption'), [
      expect.stringMatching(/^Reads\/s · node 1 [\d.]+$/),
      expect.stringMatching(/^Writes\/s · cluster [\d.]+$/),
      'Waits · node 1 1',
    ]);
    await stream.body?.cancel();
  });

  test('finds hosts by name, address and network', async () => {
    await tab.go('#/hosts');
    const names = rowsOf('Hosts').locator('th');
    await tab.link('canary-1').waitFor();
    await tab.page.keyboard.press('/');
    await tab.page.keyboard.type('web-2');
    await tab.shows(names, ['web-2']);
    for (const [query, name] of [
      ['10.0.0.21', 'db-1'],
      ['@staging', 'canary-1'],
      ['FD00:0::11', 'web-1'],
      ['10.0.0.31', 'canary-1'],
    ] as const) {
      await tab.field('Search hosts').fill(query);
      await tab.shows(names, [name]);
    }
    await tab.field('Search hosts').fill('10.0.8.7');
    await tab.page.keyboard.press('Enter');
    await tab.sees('The range 10.0.8.0/24 serves this address.');
    await tab.sees('It sees 3 of 3 values here.');
  });

  test('explains each value that a host sees, and shows its boot files', async () => {
    await tab.go('#/hosts/web-1');
    await tab.shows(rowsOf('Values and reasons').filter({ hasText: /config\/(secret|workers)/ }), [
      'config/secret hidden /roles/web/secret layer 2 rule 5: forbid /roles/web/secret',
      'config/workers 16 /roles/web/workers layer 2 rule 4: allow /roles/web',
      'config/workers shadowed /sites/fra/workers layer 1 /roles/web wins',
    ]);
    await tab.sees('has not reported');
    await tab.shows(tab.region('Details').locator('dl > div').last(), ['Audiences vault']);
    expect(await tab.region('user-data').locator('pre').textContent()).toBe(USER_DATA);
    await tab.expectAccessible();
    await tab.button('meta-data').click();
    const served = await cluster.metadata(1, '/nocloud/meta-data', '10.0.0.11');
    expect(await tab.region('meta-data').locator('pre').textContent()).toBe(served.text);
    await tab.button('Response').click();
    expect(JSON.parse(await tab.region('Response').innerText())).toEqual(
      json(await cluster.metadata(1, '/self', '10.0.0.11')),
    );
  });

  test("previews a change of rules, and does not overwrite somebody else's", async () => {
    await tab.go('#/hosts/web-2');
    await tab.button('Edit rules').click();
    await tab.field('Path of a new rule').fill('/roles/db/port');
    await tab.button('Allow').click();
    await tab.field('Path of a new rule').fill('/roles/web/secret');
    await tab.button('Forbid').click();
    await tab.shows(tab.page.getByRole('list', { name: 'Gains' }), ['/roles/db/port']);
    await tab.shows(tab.page.getByRole('list', { name: 'Loses' }), ['/roles/web/secret']);
    await tab.expectAccessible();
    const rules = [
      { path: '/roles/web', mode: 1 },
      { path: '/roles/web/workers', mode: 0 },
    ] as const;
    proxy.beforeWrite = () => client.hosts.patch('web-2', { rules });
    await tab.button('Save rules').click();
    await tab.button('Apply my changes on top').waitFor();
    expect(await client.hosts.get('web-2')).toMatchObject({ value: { rules } });
    await tab.button('Apply my changes on top').click();
    await tab.submit('Save rules');
    await tab.focuses(tab.button('Edit rules'));
    expect(await client.preview({ ip: '10.0.0.12', path: '/roles' })).toEqual(
      expect.objectContaining({ value: { db: { port: '5432' }, web: { port: '8443' } } }),
    );
  });

  test('adds a host, but not over another one', async () => {
    await tab.go('#/hosts');
    await tab.page.getByRole('link', { name: 'Add a host' }).click();
    await tab.field('Name').fill('db-1');
    await tab.field('Addresses').fill('10.0.0.13');
    await tab.field('More keys in /self').fill('config=/sites/fra,/roles/web');
    await tab.field('user-data').fill('#cloud-config\n');
    await tab.button('Review changes').click();
    await tab.sees('A host with this name exists');
    await tab.button('Cancel').click();
    await tab.expectAccessible();
    await tab.field('Name').fill('web-3');
    await tab.button('Review changes').click();
    await tab.submit('Add the host');
    await tab.page.getByRole('heading', { name: 'web-3' }).waitFor();
    expect(await client.preview({ ip: '10.0.0.13', path: '/self/config/workers' })).toMatchObject({
      value: '16',
    });
    expect(await client.hosts.get('web-3')).toMatchObject({ value: { files: ['user-data'] } });
  });

  test('walks the tree by keyboard, follows changes, and searches values', async () => {
    await tab.go('#/data/clusters');
    const items = tab.page.getByRole('treeitem');
    await tab.shows(items.filter({ hasText: /^(\/|clusters|shop|nodes|roles|sites|fra)$/ }), [
      '/',
      'clusters',
      'shop',
      'nodes',
      'roles',
      'sites',
    ]);
    await tab.page.getByRole('tree').focus();
    for (const key of ['ArrowDown', 'ArrowRight']) await tab.page.keyboard.press(key);
    await items.filter({ hasText: 'release' }).waitFor();
    for (const key of ['ArrowRight', 'ArrowDown', 'ArrowDown']) await tab.page.keyboard.press(key);
    await tab.shows(tab.region('Stored value'), ['2.4.1']);
    expect(tab.page.url()).toBe(`${base}/console/#/data/clusters/shop/release`);
    await client.data.merge('/clusters/shop', { release: '2.5.0', tier: 'gold' });
    await tab.expectAccessible();
    await tab.shows(tab.region('Stored value'), ['2.5.0']);
    await items.filter({ hasText: 'tier' }).waitFor();
    await tab.field('Search data').fill('NTP.fra');
    await tab.page.keyboard.press('Enter');
    await tab.shows(tab.region('Stored value'), ['ntp.fra.shop.internal']);
    await tab.field('Search data').fill('');
  });

  test('reads a large branch in pages, draws only a part, and follows a link beyond it', async () => {
    await client.data.merge(
      '/large',
      Object.fromEntries(Array.from({ length: 1500 }, (_, i) => [`key-${1000 + i}`, `v${i}`])),
    );
    await tab.go('#/data/large/key-2400');
    await tab.shows(tab.region('Stored value'), ['v1400']);
    await tab.shows(tab.page.getByRole('treeitem', { selected: true }), ['key-2400']);
    expect(await tab.page.getByRole('treeitem').count()).toBeLessThan(100);
    await tab.page.getByRole('treeitem', { name: 'Show more' }).click();
    await tab.page.getByRole('treeitem', { name: 'key-2001' }).waitFor();
    await tab.go('#/data/large');
    await tab.sees('The first 200 values.');
    // A save would delete the values that were not read.
    expect(await tab.button('Edit').count()).toBe(0);
  });

  test("shows the differences first, and merges with somebody else's change", async () => {
    await tab.go('#/data/roles/db');
    await tab.button('Edit').click();
    await tab.field('YAML').fill('port: 1\nport: 2');
    await tab.button('Review changes').click();
    await tab.sees(/^Line 2: /);
    await tab.field('YAML').fill('port: 6432\nmax_connections: 400\nversion: 1.10');
    await tab.page.keyboard.press('Control+Enter');
    await tab.shows(differences(), [
      '~ /roles/db/port 5432 → 6432',
      '+ /roles/db/version 1.10',
      '- /roles/db/secret db-password',
    ]);
    proxy.beforeWrite = () => client.data.merge('/roles/db/max_connections', '800');
    await tab.button('Save').click();
    await tab.button('Apply my changes on top').waitFor();
    expect(await valueAt('/roles/db/port')).toBe('5432');
    await tab.expectAccessible();
    await tab.button('Apply my changes on top').click();
    await tab.submit('Save');
    await tab.focuses(tab.region('Selected path'));
    expect(await valueAt('/roles/db')).toEqual({ port: '6432', max_connections: '800', version: '1.10' });
  });

  test('deletes a branch, and brings it back from the history', async () => {
    const before = await valueAt('/sites/fra');
    await tab.go('#/data/sites/fra');
    await tab.button('Delete').click();
    await tab.submit('Delete 3 values');
    await tab.sees('There is nothing at this path');
    const [deletion] = (await client.history('/sites/fra')).changes;
    expect(deletion?.author).toMatch(/^console/);
    await tab.go('#/history');
    await tab.button(`Undo version ${deletion?.version}`).waitFor();
    await tab.expectAccessible();
    await tab.button(`Undo version ${deletion?.version}`).click();
    await tab.shows(tab.page.getByRole('dialog').getByRole('listitem').filter({ hasText: 'dns' }), [
      '+ /sites/fra/dns 10.0.0.2',
    ]);
    await tab.expectAccessible();
    await tab.submit('Undo');
    expect(await valueAt('/sites/fra')).toEqual(before);
  });

  test('finds a hidden value, and deletes it with the last value below it', async () => {
    await client.data.merge('/vault', { key: 'old-secret', stays: '1' });
    await client.data.merge('/vault/key/path', 'x');
    await tab.go('#/data/vault/key/path');
    await tab.field('Search data').fill('old-secret');
    await tab.sees('Hidden by the values below it');
    await tab.field('Search data').fill('');
    await tab.button('Delete').click();
    await tab.sees('This also deletes 1 hidden value');
    await tab.submit('Delete 1 value');
    expect(await valueAt('/vault')).toEqual({ stays: '1' });
    await client.data.delete('/vault');
  });

  test('keeps names, values and reports as text, in links and through an edit', async () => {
    const names = ['__proto__', 'a%2Fb #?&=+', MARKUP, 'gnp\u202e.exe'];
    const value = `${MARKUP}\u202e\u001b[31m\r\n`;
    const odd = Object.fromEntries(names.map((name) => [name, value]));
    await client.data.merge('/odd', odd, { author: MARKUP });
    for (const name of names) {
      await tab.go('#/data/odd');
      const shown = name.replace('\u202e', '\\u{202e}');
      await tab.region('Values').getByRole('link', { name: shown, exact: true }).click();
      await tab.shows(tab.page.getByRole('heading', { level: 2 }), [`/odd/${shown}`]);
      await tab.shows(tab.region('Stored value'), [`${MARKUP}\\u{202e}\\u{1b}[31m\\u{d}`]);
    }
    await tab.go('#/data/odd');
    await tab.button('Edit').click();
    await tab.field('YAML').fill(`${await tab.field('YAML').inputValue()}added: x\n`);
    await tab.button('Review changes').click();
    await tab.submit('Save');
    expect(Object.entries((await valueAt('/odd')) ?? {}).sort()).toEqual(
      [...Object.entries(odd), ['added', 'x']].sort(),
    );
    await tab.button('History').click();
    await tab.sees(`${MARKUP} (127.0.0.1)`);

    const name = '__proto__';
    await client.hosts.put(name, { addresses: ['10.0.0.66'], instanceId: 'i-66', mapping: { odd: '/odd' } });
    const body = String(new URLSearchParams({ instance_id: 'i-66', hostname: `${MARKUP}\u202e` }));
    const report = { port: cluster.node(1).ports.metadata, method: 'POST', path: '/phone-home', body };
    await waitUntil(
      async () => (await send({ ...report, headers: { 'X-Forwarded-For': '10.0.0.66' } })).status === 200,
      'the report',
    );
    await tab.go('#/hosts');
    await tab.page.getByRole('link', { name, exact: true }).click();
    await tab.sees('has reported');
    await tab.region('Report of the guest').getByText(`${MARKUP}\\u{202e}`, { exact: true }).waitFor();
    await tab.shows(rowsOf('Values and reasons').filter({ hasText: '__proto__' }).locator('td').first(), [
      `${MARKUP}\\u{202e}\\u{1b}[31m\\u{d}\\n`,
    ]);
    expect(await tab.page.locator('main img').count()).toBe(0);
    await tab.go(`#/hosts/${encodeURIComponent(`${MARKUP}%#?`)}`);
    await tab.page.getByRole('heading', { name: `${MARKUP}%#?` }).waitFor();
    await tab.go('#/data/100%');
    await tab.sees('This link leads nowhere');
  });

  test('offers only what a token may do, and keeps a draft only for a token of the same name', async () => {
    const scopes = { read: ['/roles', '/sites'], write: ['/roles/web'] };
    const scoped = await openTab();
    await scoped.go('');
    await scoped.signIn(await makeToken('web-team', scopes));
    await scoped.shows(scoped.page.getByRole('navigation').getByRole('link'), ['Data', 'History']);
    await scoped.shows(scoped.page.getByRole('treeitem'), ['/roles', 'db', 'web', '/sites', 'fra']);
    await scoped.go('#/hosts');
    await scoped.sees('Your token may not see this');
    await scoped.go('#/data/roles/db');
    await rowsOf('Values', scoped).first().waitFor();
    await scoped.shows(scoped.region('Selected path').getByRole('button'), ['Content', 'History']);
    await scoped.button('History').click();
    await scoped.sees('/roles/db/max_connections');
    expect(await scoped.page.getByRole('button', { name: /^Undo/ }).count()).toBe(0);

    await scoped.go('#/data/roles/web');
    await scoped.button('New').click();
    await scoped.field('Name').fill('motd');
    await scoped.page.keyboard.press('Enter');
    await scoped.field('Value').fill('typed before');
    // A retry after a lost answer finds nothing to revoke.
    await client.credentials.revoke('web-team').catch((error) => expect(error.kind).toBe('notFound'));
    await scoped.sees('Your unsaved changes are kept');
    await scoped.page.reload();
    await scoped.signIn(await makeToken('web-team', scopes));
    await scoped.button('Review changes').click();
    await scoped.submit('Save');
    expect(await valueAt('/roles/web/motd')).toBe('typed before');

    await scoped.button('Edit').click();
    await client.credentials.revoke('web-team').catch((error) => expect(error.kind).toBe('notFound'));
    await scoped.signIn(await makeToken('others', scopes));
    await scoped.shows(scoped.region('Stored value'), ['typed before']);
    await scoped.button('Sign out').click();
    await scoped.field('Token').waitFor();
    expect(await scoped.page.evaluate('sessionStorage.length')).toBe(0);
    await scoped.page.close();
  });

  test('lets the scope rules edit hosts, except those with an identity', LONG_ONLY, async () => {
    const scoped = await openTab();
    await scoped.go('#/hosts/db-1');
    await scoped.signIn(await makeToken('platform', { rules: true }));
    await scoped.button('Edit rules').click();
    await scoped.field('Path of a new rule').fill('/nodes/*/zone');
    await scoped.button('Allow').click();
    await scoped.shows(scoped.page.getByRole('list', { name: 'Gains' }), [
      '/nodes/canary-1/zone /nodes/web-1/zone /nodes/web-2/zone',
    ]);
    await scoped.field('Path of a new rule').fill('/large');
    await scoped.button('Allow').click();
    await scoped.sees('It is incomplete for /large.');
    await scoped.go('#/hosts/web-1');
    await scoped.region('user-data').waitFor();
    expect(await scoped.button('Edit rules').count()).toBe(0);

    const guarded = await client.hosts.patch('web-1', { rules: [] });
    const free = await client.hosts.patch('canary-1', { rules: [] });
    await scoped.go('#/history');
    await scoped.button(`Undo version ${free.version}`).waitFor();
    expect(await scoped.button(`Undo version ${guarded.version}`).count()).toBe(0);
    await scoped.page.close();
  });

  test('lists the addresses that have no host', LONG_ONLY, async () => {
    await client.mapping.merge('/10.9.9.9', { cluster: '/clusters/shop' });
    await tab.go('#/hosts');
    await tab.region('Addresses').getByRole('link', { name: '10.9.9.9' }).click();
    await tab.sees('This address has a mapping or rules of its own');
  });

  test('draws only the start of a value with very many lines', LONG_ONLY, async () => {
    await client.data.merge('/lines', 'x\n'.repeat(400_000));
    await tab.go('#/data/lines');
    await tab.sees('790,001 more characters');
    await tab.sees('too large to edit here');
  });

  test('does not take a reversed edit for a saved one', LONG_ONLY, async () => {
    await tab.go('#/hosts/web-2');
    await tab.button('Edit rules').click();
    await tab.field('Path of a new rule').fill('/sites');
    await tab.button('Allow').click();
    proxy.fault = 'cut';
    await tab.button('Save rules').click();
    await tab.sees('No answer arrived');
    proxy.fault = null;
    await tab.button('Remove allow /sites').click();
    await tab.button('Close').click();
    expect(await tab.page.getByText('The node has your change').count()).toBe(0);
  });

  fleetFlows(stage);
  hostFlows(stage);
  changeFlows(stage);
  networkFlows(stage);

  test('loses no text when the connection breaks, and saves it while the leader is killed', async () => {
    await tab.go('#/data/clusters/shop/name');
    await tab.button('Edit').click();
    await tab.field('Value').fill('boutique');
    proxy.fault = 'cut';
    await tab.sees('This node does not answer');
    expect(await tab.field('Value').inputValue()).toBe('boutique');
    proxy.fault = null;
    await tab.button('Review changes').click();
    const killed = Promise.withResolvers<number>();
    proxy.beforeWrite = () => killLeader().then(killed.resolve, killed.reject);
    await tab.submit('Save');
    await tab.shows(tab.region('Stored value'), ['boutique']);
    const { changes } = await client.history('/clusters/shop/name');
    expect(changes.filter(({ author }) => author.startsWith('console'))).toHaveLength(1);
    await tab.go('#/cluster');
    await tab.sees(`can't reach node ${await killed.promise}`);
    await tab.sees(`To repair it, start node ${await killed.promise}`);
    await tab.page
      .getByRole('img', { name: /leader/ })
      .and(tab.page.getByRole('img', { name: `node ${await killed.promise}: no answer` }))
      .waitFor();
  });

  test('learns that a write was applied, although its answer was lost', LONG_ONLY, async () => {
    await tab.go('#/data/clusters/shop/release');
    await tab.button('Edit').click();
    await tab.field('Value').fill('3.0.0');
    await tab.button('Review changes').click();
    proxy.fault = 'mute';
    await tab.submit('Save');
    await tab.shows(tab.region('Stored value'), ['3.0.0']);
  });

  test('says what to do without a quorum, and still shows what a host sees', async () => {
    await cluster.kill9(...cluster.runningIds.filter((id) => cluster.node(id).ports.manage !== proxy.target));
    await tab.go('#/cluster');
    const dead = cluster.ids.filter((id) => !cluster.runningIds.includes(id)).map((id) => `node ${id}`);
    await tab.sees(`To repair it, start ${dead.join(', ')}. If they run`);
    await tab.expectAccessible();
    await tab.sees('This node has no quorum');
    await tab.go('#/hosts/db-1');
    await tab.page.reload();
    await tab.sees('db-1.shop.internal');
  });

  test('needs no token on an open port, warns of that, says how to fill an empty cluster, and shows no health of a dead node', async () => {
    const { ports } = await cluster.add(9, '--cluster_token', TOKEN);
    await cluster.start(9);
    await waitUntil(() => cluster.client([9]).hosts.page(), 'the feature level');
    const direct = await openTab(`http://127.0.0.1:${ports.manage}`);
    await direct.go('');
    await direct.sees('To repair it, set manage_token_file.');
    await direct.go('#/hosts');
    await direct.sees('There are no hosts yet');
    await direct.go('#/data');
    await direct.sees('There are no data yet');
    await direct.button('dark').click();
    await direct.page.reload();
    await expect
      .poll(() => direct.page.evaluate('getComputedStyle(document.body).colorScheme'), PATIENT)
      .toBe('dark');
    await direct.button('New').click();
    await direct.field('Name').fill('first/value');
    await direct.button('Continue').click();
    await direct.field('Value').fill('1');
    await direct.button('Review changes').click();
    await direct.submit('Save');
    expect(await cluster.client([9]).data.get('/')).toMatchObject({ value: { first: { value: '1' } } });

    await direct.go('#/cluster');
    await direct.sees('all tests pass');
    await cluster.kill9(9);
    await direct.sees('This node does not answer');
    expect(await direct.page.getByText(/all tests pass|1 of 1|^leader$/).count()).toBe(0);
  });
});
