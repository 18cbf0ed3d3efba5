import { expect, test } from 'vitest';
import type { Stage } from '../stage.ts';

/** Networks and ranges. */
export function networkFlows(stage: Stage): void {
  test('lists a network without settings, and changes only the settings that the user has changed', async () => {
    const { client, tab } = stage;
    await client.hosts.put('in-plum', { addresses: ['10.50.0.1@plum'] });
    await tab.go('#/networks');
    await tab.button('Edit plum').click();
    await tab.field('Proxies').fill('nonsense');
    await tab.field('Its hosts may report their boot and password').check();
    await tab.expectAccessible();
    await tab.button('Review changes').click();
    await tab.sees('expected an IP address');
    await tab.button('Cancel').click();
    await tab.field('Proxies').fill('10.50.9.1');
    await client.networks.put('plum', { maxLag: 30, proxies: ['10.50.9.2'] });
    await tab.button('Review changes').click();
    await tab.sees('Somebody else has changed the same settings');
    await tab.submit('Save');
    await tab.shows(tab.rows('Networks').filter({ hasText: 'plum' }), [
      'plum 1 host 0 10.50.9.1 default on off 30 s EditReset',
    ]);
    await tab.button('Add a network').click();
    await tab.field('Name').fill('plum');
    await tab.button('Review changes').click();
    await tab.sees('This network has settings already.');
    await tab.button('Cancel').click();
    await tab.button('Reset plum').click();
    await tab.dialog.getByText('maximum lag of network plum').waitFor();
    await tab.submit('Remove the settings');
    expect(await client.networks.get('plum')).toMatchObject({ found: false });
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
    await tab.submit('Save');
    expect(await self()).toMatchObject({ value: '16' });
    await tab.button('Remove 10.51.0.0/24').click();
    await tab.submit('Remove the range');
    expect(await self()).toMatchObject({ found: false });
  });
}
