import { expect, test } from 'vitest';
import { LONG_ONLY } from '../../runner/skips.ts';
import { type Stage, TOKEN } from '../stage.ts';

/** Signing in, what each token is offered, and masking. */
export function accessFlows(stage: Stage): void {
  test('refuses a wrong token, and keeps the right one across a reload', async () => {
    const { tab } = stage;
    await tab.button('Sign out').click();
    await tab.page.goto(`${tab.base}/console`);
    await tab.signIn('wrong');
    await tab.sees('The token is wrong, expired or revoked');
    await tab.expectAccessible();
    await tab.signIn(TOKEN);
    await tab.button('Sign out').waitFor();
    await tab.page.reload();
    await tab.shows(tab.page.getByRole('navigation').getByRole('link'), [
      'Guests',
      'Cluster',
      'Hosts',
      'Profiles',
      'Networks',
      'Gateways',
      'Data',
      'History',
    ]);
    expect(tab.page.url()).toBe(`${tab.base}/console/`);
    expect(await tab.page.evaluate('localStorage.length + document.cookie')).toBe('0');
  });

  test('offers only what a token may do, and keeps a draft only for a token of the same name', async () => {
    const { client } = stage;
    const scopes = { read: ['/roles', '/sites'], write: ['/roles/web'] };
    const scoped = await stage.signInAs('web-team', scopes, '');
    await scoped.shows(scoped.page.getByRole('navigation').getByRole('link'), ['Data', 'History']);
    await scoped.shows(scoped.page.getByRole('treeitem'), ['/roles', 'db', 'web', '/sites', 'fra']);
    await scoped.go('#/hosts');
    await scoped.sees('Your token is not allowed to see this');
    await scoped.go('#/data/roles/db');
    await scoped.rows('Values').first().waitFor();
    await scoped.shows(scoped.region('Selected path').getByRole('button'), ['Content', 'History']);
    await scoped.button('History').click();
    await scoped.page.locator('.history summary').first().click();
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
    await scoped.signIn(await stage.makeToken('web-team', scopes));
    await scoped.button('Review changes').click();
    await scoped.submit('Save');
    expect(await stage.valueAt('/roles/web/motd')).toBe('typed before');

    await scoped.button('Edit').click();
    await client.credentials.revoke('web-team').catch((error) => expect(error.kind).toBe('notFound'));
    await scoped.signIn(await stage.makeToken('others', scopes));
    await scoped.shows(scoped.region('Stored value'), ['typed before']);
    await scoped.button('Sign out').click();
    await scoped.field('Token').waitFor();
    expect(await scoped.page.evaluate('sessionStorage.length')).toBe(0);
  });

  test('shows a token for one path neither readers nor rollouts, and lets it save', async () => {
    await stage.client.data.merge('/team/key', '1');
    const scoped = await stage.signInAs('team', { read: ['/team'], write: ['/team'] }, '#/data/team/key');
    await scoped.button('Edit').click();
    await scoped.field('Value').fill('2');
    await scoped.button('Review changes').click();
    await scoped.sees('Your token is not allowed to see which hosts this change affects.');
    await scoped.submit('Save');
    await scoped.shows(scoped.region('Stored value'), ['2']);
    expect(await scoped.page.getByText(/rollout|Readers/i).count()).toBe(0);
    await scoped.go('#/history');
    await scoped.shows(scoped.field('Kind of change').locator('option'), ['all', 'data']);
    await scoped.sees('write /team');
    await scoped.field('Path').fill('/sites');
    await scoped.button('Filter').click();
    await scoped.sees('This needs the scope "read" for /sites.');
  });

  test('offers a read-only token no change on any page', async () => {
    await stage.cluster.metadata(1, '/self', '10.34.0.1');
    const reader = await stage.signInAs('auditor', { read: true, metrics: true }, '#/hosts');
    const changes = reader.page
      .locator('main')
      .locator('button, a')
      .filter({ hasText: /^(Add|Edit|Remove|Make|New|Delete|Undo|Invite|Revoke)\b/ });
    for (const [fragment, last] of [
      ['#/guests', reader.rows('Unknown addresses')],
      ['#/hosts', reader.rows('Hosts')],
      ['#/hosts/web-1', reader.region('History').getByRole('listitem')],
      ['#/networks', reader.rows('All ranges')],
      ['#/data/roles/web', reader.rows('Values')],
      ['#/cluster', reader.rows('All members')],
    ] as const) {
      await reader.go(fragment);
      await last.first().waitFor();
      expect(await changes.allInnerTexts(), fragment).toEqual([]);
    }
  });

  test('lets the scope rules edit hosts, except those with an identity', LONG_ONLY, async () => {
    const { client } = stage;
    await client.data.merge(
      '/large',
      Object.fromEntries(Array.from({ length: 1001 }, (_, i) => [`key-${i}`, 'v'])),
    );
    const scoped = await stage.signInAs('platform', { rules: true }, '#/hosts/db-1');
    await scoped.button('Edit rules').click();
    await scoped.field('Path of a new rule').fill('/nodes/*/zone');
    await scoped.button('Allow').click();
    await scoped.shows(scoped.page.getByRole('list', { name: 'Gains' }), [
      '/nodes/canary-1/zone /nodes/web-1/zone /nodes/web-2/zone',
    ]);
    await scoped.field('Path of a new rule').fill('/large');
    await scoped.button('Allow').click();
    await scoped.sees('Gains 1,004 values');
    await scoped.go('#/hosts/web-1');
    await scoped.region('user-data').waitFor();
    expect(await scoped.button('Edit rules').count()).toBe(0);
    await client.hosts.put('parked', { addresses: [], cloudInit: { 'user-data': '#cloud-config\n' } });
    await scoped.go('#/hosts/parked');
    await scoped.sees('your token is not allowed to read the stored file');

    const guarded = await client.hosts.patch('web-1', { rules: [] });
    const free = await client.hosts.patch('canary-1', { rules: [] });
    await scoped.go('#/history');
    await scoped.button(`Undo version ${free.version}`).waitFor();
    expect(await scoped.button(`Undo version ${guarded.version}`).count()).toBe(0);
  });

  test('keeps masked values and boot files out of the page until they are clicked', async () => {
    const { client, tab } = stage;
    const secret = { data: { password: 'hunter-1' }, cloudInit: { 'user-data': '#!/bin/hunter-2' } };
    await client.hosts.put('masked', { addresses: ['10.41.0.1'], ...secret });
    await tab.go('#/hosts/masked');
    await tab.sees('hunter-2');
    await tab.field('Mask values').check();
    await tab.page.reload();
    await tab.region('History').locator('summary').first().click();
    for (const region of ['Values and reasons', 'user-data', 'History'])
      await tab.region(region).getByRole('button', { name: 'Show the value' }).first().waitFor();
    expect(await tab.page.content()).not.toContain('hunter');
    await tab.expectAccessible();
    await tab.region('user-data').getByRole('button').click();
    await tab.shows(tab.page.getByText('hunter'), ['#!/bin/hunter-2']);
    await tab.go('#/data/nodes/masked');
    await tab.field('Search data').fill('password');
    await tab.page.getByRole('list', { name: 'Results' }).getByText('/nodes/masked/password').waitFor();
    await tab.region('Values').getByRole('button').waitFor();
    expect(await tab.page.content()).not.toContain('hunter');
    await tab.button('Edit').click();
    await tab.button('Review changes').waitFor();
    expect(await tab.field('YAML').count()).toBe(0);
    await tab.button('Show the value').click();
    expect(await tab.field('YAML').inputValue()).toContain('hunter-1');
    await client.profiles.put('masked', secret);
    await tab.go('#/profiles/masked');
    await tab.region('user-data').getByRole('button', { name: 'Show the value' }).waitFor();
    await tab.region('Values').getByText('password').waitFor();
    expect(await tab.page.content()).not.toContain('hunter');
    await tab.button('Edit user-data').click();
    await tab.page.getByRole('form').getByRole('button', { name: 'Show the value' }).waitFor();
    expect(await tab.field('user-data').count()).toBe(0);
    await client.profiles.delete('masked');
  });
}
