import { expect, test } from 'vitest';
import { waitUntil } from '../../harness/wait-until.ts';
import type { Stage } from '../stage.ts';
import { RED } from '../tab.ts';

/** Networks and ranges. */
export function networkFlows(stage: Stage): void {
  test('lists a network without settings, and changes only the settings that the user has changed', async () => {
    const { client, tab } = stage;
    await client.hosts.put('in-plum', { addresses: ['10.50.0.1@plum'] });
    await tab.go('#/networks');
    await tab.button('Edit plum').click();
    await tab.field('Proxies').fill('nonsense');
    await tab.field('Guests may report their boot, SSH host keys and password').check();
    await tab.field('An unregistered guest waits for its boot files').check();
    await tab.expectAccessible();
    await tab.button('Review changes').click();
    await tab.sees(/^Proxies, item \d: expected an IP address/);
    await tab.button('Cancel').click();
    await tab.field('Proxies').fill('10.50.9.1');
    await client.networks.put('plum', { maxLag: 30, proxies: ['10.50.9.2'] });
    await tab.button('Review changes').click();
    await tab.sees('Somebody else has changed the same settings');
    await tab.field("Replace the other person's change").check();
    await tab.submit('Save');
    await tab.shows(tab.rows('Networks').filter({ hasText: 'plum' }), [
      'plum 1 host 0 10.50.9.1 default on off 30 s wait EditRemove',
    ]);
    await tab.button('Add a network').click();
    await tab.field('Name').fill('plum');
    await tab.button('Review changes').click();
    await tab.sees('This network has settings already.');
    await tab.button('Cancel').click();
    await tab.button('Remove plum').click();
    await tab.dialog.getByText('maximum lag of network plum').waitFor();
    await tab.submit('Remove the settings');
    expect(await client.networks.get('plum')).toMatchObject({ found: false });
  });

  test('warns before a setting locks out guests', async () => {
    const { client, cluster, tab } = stage;
    const port = cluster.node(2).ports.metadata;
    await client.networks.put('lime', { proxies: ['127.0.0.1'] });
    const { version } = await client.hosts.put('in-lime', { addresses: ['10.52.0.1@lime'] });
    const headers = { 'x-metad-network': 'lime', 'x-forwarded-for': '10.52.0.1' };
    await waitUntil(
      async () => (await fetch(`http://127.0.0.1:${port}/self?min_version=${version}`, { headers })).ok,
      'the read of the guest',
    );
    await tab.go('#/networks');
    await tab.button('Edit lime').click();
    await tab.page.getByText('required', { exact: true }).click();
    await tab.button('Review changes').click();
    await tab.dialog.getByText(/1 guest seen .* would be refused: a session token is required/i).waitFor();
    await tab.shows(tab.region('Size of the change'), [
      'Changes 1 network This change affects 1 host. 1 guest would be refused.',
    ]);
    expect(await tab.lookOf('Save')).toEqual({ colour: RED, isInView: true });
    await tab.button('Cancel').click();
  });

  test('shows what a range gains and loses, and warns of a layer without data', async () => {
    const { tab } = stage;
    await tab.go('#/networks');
    await tab.button('Edit 10.0.8.0/24').click();
    await tab.field('Keys in /self').fill('all=/roles/db,/rolse');
    await tab.button('Review changes').click();
    await tab.shows(tab.region('range 10.0.8.0/24').getByRole('heading'), [
      'Gains 3 values',
      'Loses 3 values',
    ]);
    await tab.dialog.getByRole('list', { name: 'Gains' }).getByText('/roles/db/secret').waitFor();
    await tab.dialog.getByText('mapping target "/rolse" has no data').waitFor();
    await tab.expectAccessible();
    await tab.button('Cancel').click();
  });

  test('adds, edits and removes a range', async () => {
    const { client, tab } = stage;
    const self = () => client.preview({ ip: '10.51.0.7', path: '/self/site/workers' });
    await tab.go('#/networks');
    await tab.button('Add a range').click();
    await tab.field('Range').fill('10.51.0.0/24');
    await tab.field('Keys in /self').fill('site /sites/fra');
    await tab.sees('“site /sites/fra” is not KEY=PATH');
    await tab.field('Keys in /self').fill('site=/sites/fra');
    await tab.button('Review changes').click();
    await tab.submit('Save');
    expect(await self()).toMatchObject({ value: '4' });
    await tab.button('Edit 10.51.0.0/24').click();
    await tab.field('Keys in /self').fill('site=/sites/fra,/roles/web');
    await client.ranges.put('10.51.0.0/24', { mapping: { site: '/roles/db' } });
    await tab.button('Review changes').click();
    await tab.sees('Somebody else has changed the key site');
    await tab.field("Replace the other person's change").check();
    await tab.submit('Save');
    expect(await self()).toMatchObject({ value: '16' });
    await tab.button('Remove 10.51.0.0/24').click();
    await tab.submit('Remove the range');
    expect(await self()).toMatchObject({ found: false });
  });

  test('adds a range and a host to the network whose list is shown', async () => {
    const { client, tab } = stage;
    await client.networks.put('teal', { maxLag: 30 });
    await tab.go('#/networks');
    await tab.field('Search networks').fill('teal');
    await tab.region('Ranges in teal').getByRole('button', { name: 'Add a range' }).click();
    await tab.field('Range').fill('10.53.0.0/24');
    await tab.field('Keys in /self').fill('site=/sites/fra');
    await tab.button('Review changes').click();
    await tab.submit('Save');
    expect(await client.ranges.get('10.53.0.0/24')).toMatchObject({ found: false });
    expect(await client.ranges.get('10.53.0.0/24@teal')).toMatchObject({ found: true });

    await tab.go('#/hosts?network=teal');
    await tab.link('Add a host').click();
    await tab.field('Name').fill('in-teal');
    await tab.field('Addresses').fill('10.53.1.1 10.53.1.2@default');
    await tab.button('Review changes').click();
    await tab.submit('Add the host');
    expect(await client.hosts.get('in-teal')).toMatchObject({
      value: { addresses: ['10.53.1.1@teal', '10.53.1.2'] },
    });
  });
}
