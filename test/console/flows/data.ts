import { expect, test } from 'vitest';
import { send } from '../../harness/http.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { LONG_ONLY } from '../../runner/skips.ts';
import { CLUSTER_TOKEN, type Stage } from '../stage.ts';

const MARKUP = '<img src=x onerror=alert(1)>';

/** The tree, its search and its values. */
export function dataFlows(stage: Stage): void {
  const { cluster } = stage;

  test('walks the tree by keyboard, follows changes, and searches values', async () => {
    const { client, tab } = stage;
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
    expect(tab.page.url()).toBe(`${tab.base}/console/#/data/clusters/shop/release`);
    await client.data.merge('/clusters/shop', { release: '2.5.0', tier: 'gold' });
    await tab.expectAccessible();
    await tab.shows(tab.region('Stored value'), ['2.5.0']);
    await items.filter({ hasText: 'tier' }).waitFor();
    await tab.field('Search data').fill('NTP.fra');
    await tab.page.keyboard.press('Enter');
    await tab.shows(tab.region('Stored value'), ['ntp.fra.shop.internal']);
    await client.data.merge('/sites/fra/default', '/roles/web');
    await tab.field('Search data').fill('/roles ');
    await tab.shows(tab.page.getByRole('list', { name: 'Results' }).getByRole('listitem'), [
      '/roles/',
      '/sites/fra/default /roles/web',
    ]);
    await tab.go('#/data/sites');
    await tab.button('New').click();
    await tab.field('Name').fill('..');
    await tab.sees('The path has "." or ".." as a name');
  });

  test('reads a large branch in pages, draws only a part, and follows a link beyond it', async () => {
    const { client, tab } = stage;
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
    await tab.sees('Showing only the first 200 values.');
    // A save would delete the values that were not read.
    expect(await tab.button('Edit').count()).toBe(0);
  });

  test('draws only the start of a value with very many lines', LONG_ONLY, async () => {
    const { client, tab } = stage;
    await client.data.merge('/lines', 'x\n'.repeat(400_000));
    await tab.go('#/data/lines');
    await tab.sees('790,001 more characters');
    await tab.sees('too large to edit here');
  });

  test('finds a hidden value, and deletes it with the last value below it', async () => {
    const { client, tab } = stage;
    await client.data.merge('/vault', { key: 'old-secret', stays: '1' });
    await send({
      port: cluster.node(1).ports.cluster,
      method: 'POST',
      path: '/write',
      headers: { Authorization: `Bearer ${CLUSTER_TOKEN}` },
      body: JSON.stringify({ Put: { key: '/vault/key/path', value: 'x' } }),
    });
    await tab.go('#/data/vault/key/path');
    await tab.field('Search data').fill('old-secret');
    await tab.sees('Hidden by the values below it');
    await tab.field('Search data').fill('');
    await tab.button('Delete').click();
    await tab.sees('This also deletes 1 hidden value');
    await tab.submit('Delete 1 value');
    expect(await stage.valueAt('/vault')).toEqual({ stays: '1' });
  });

  test('keeps names, values and reports as text, in links and through an edit', async () => {
    const { client, tab } = stage;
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
    expect(Object.entries((await stage.valueAt('/odd')) ?? {}).sort()).toEqual(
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
    await tab.shows(tab.rows('Values and reasons').filter({ hasText: '__proto__' }).locator('td').first(), [
      `${MARKUP}\\u{202e}\\u{1b}[31m\\u{d}\\n`,
    ]);
    expect(await tab.page.locator('main img').count()).toBe(0);
    await tab.go(`#/hosts/${encodeURIComponent(`${MARKUP}%#?`)}`);
    await tab.page.getByRole('heading', { name: `${MARKUP}%#?` }).waitFor();
    await tab.go('#/data/100%');
    await tab.sees('This link leads nowhere');
  });

  test('refuses a new name that exists, and updates search results after an edit', async () => {
    const { tab } = stage;
    await tab.go('#/data/roles/db');
    await tab.button('New').click();
    await tab.field('Name').fill('port ');
    await tab.button('Continue').click();
    await tab.sees('This name exists.');
    await tab.button('Cancel').click();
    await tab.field('Search data').fill('max_conn');
    const results = tab.page.getByRole('list', { name: 'Results' }).getByRole('link');
    await results.filter({ hasText: '400' }).click();
    await tab.region('Stored value').waitFor();
    await tab.button('Edit').click();
    await tab.field('Value').fill('800');
    await tab.button('Review changes').click();
    await tab.submit('Save');
    await results.filter({ hasText: '800' }).waitFor();
  });

  test('reviews a deletion again after a conflict', async () => {
    const { client, proxy, tab } = stage;
    await tab.go('#/data/sites/fra');
    await tab.button('Delete').click();
    proxy.beforeWrite = () => client.data.merge('/sites/fra/added', 'later');
    await tab.button('Delete 3 values').click();
    await tab.button('Review again').click();
    await tab.dialog.getByText('/sites/fra/added').waitFor();
    await tab.submit('Delete 4 values');
    await tab.sees('There is nothing at this path');
  });

  test('marks the values of a lease, and says what an edit, a deletion and an undo do to them', async () => {
    const { client, tab } = stage;
    const lease = await client.leases.acquire('/locks/members', { ttlMs: 600_000 });
    await client.data.merge('/members/static', '0');
    await client.data.merge('/members', { deleted: '1', edited: '2', ending: '3' }, { lease });
    await tab.go('#/data/members');
    await tab.shows(tab.rows('Values').locator('th'), [
      ...['deleted', 'edited', 'ending'].map((name) => `${name} Ends with the lease /locks/members`),
      'static',
    ]);
    await tab.expectAccessible();

    await tab.go('#/data/members/edited');
    await tab.sees('This value belongs to the lease /locks/members');
    await tab.button('Edit').click();
    await tab.field('Value').fill('permanent');
    await tab.button('Review changes').click();
    await tab.sees('This makes 1 leased value (/members/edited) permanent.');
    await tab.submit('Save');
    await tab.shows(tab.region('Stored value'), ['permanent']);
    expect(await tab.page.getByText('This value belongs to').count()).toBe(0);
    const edit = (await client.history('/members/edited')).changes[0]?.version;

    await tab.go('#/data/members/deleted');
    await tab.sees('This value belongs to the lease /locks/members');
    await tab.button('Delete').click();
    await tab.sees('This deletes 1 leased value (/members/deleted). An undo cannot restore a leased value.');
    await tab.submit('Delete 1 value');

    await lease.release();
    const end = (await client.history('/members/ending')).changes[0]?.version;
    await tab.go('#/history');
    await tab.button(`Undo version ${end}`).click();
    await tab.sees('This undo does not restore /members/ending, because the old value belonged to a lease');
    await tab.submit('Undo');
    await tab.sees('Nothing was changed.');
    expect(await tab.page.getByText(`Undid version ${end}`).count()).toBe(0);
    expect(await stage.valueAt('/members')).toEqual({ edited: 'permanent', static: '0' });
    await tab.button(`Undo version ${edit}`).click();
    await tab.sees('This undo does not restore /members/edited');
    await tab.submit('Undo');
    expect(await stage.valueAt('/members')).toEqual({ static: '0' });
  });
}
