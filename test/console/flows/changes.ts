import { expect, test } from 'vitest';
import { waitUntil } from '../../harness/wait-until.ts';
import { LONG_ONLY } from '../../runner/skips.ts';
import type { Stage } from '../stage.ts';
import { PATIENT, RED } from '../tab.ts';

/** Changes of the data: their exact text, their conflicts and their reach. */
export function changeFlows(stage: Stage): void {
  const { cluster, proxy } = stage;

  test("shows the differences first, and merges with somebody else's change", async () => {
    const { client, tab } = stage;
    await tab.go('#/data/roles/db');
    await tab.button('Edit').click();
    await tab.field('YAML').fill('port: 1\nport: 2');
    await tab.button('Review changes').click();
    await tab.sees(/^Line 2: /);
    await tab.field('YAML').fill('port: 6432\nmax_connections: 400\nversion: 1.10');
    await tab.page.keyboard.press('Control+Enter');
    await tab.shows(tab.page.locator('.differences li'), [
      '~ /roles/db/port 5432 → 6432',
      '+ /roles/db/version 1.10',
      '- /roles/db/secret db-password',
    ]);
    await tab.shows(tab.region('Size of the change').locator('strong'), [
      'Adds 1 value',
      'Changes 1 value',
      'Removes 1 value',
    ]);
    await expect.poll(() => tab.lookOf('Save'), PATIENT).toEqual({ colour: RED, isInView: true });
    proxy.beforeWrite = () => client.data.merge('/roles/db/max_connections', '800');
    await tab.button('Save').click();
    await tab.button('Apply my changes on top').waitFor();
    expect(await stage.valueAt('/roles/db/port')).toBe('5432');
    await tab.expectAccessible();
    await tab.button('Apply my changes on top').click();
    await tab.submit('Save');
    await tab.focuses(tab.region('Selected path'));
    expect(await stage.valueAt('/roles/db')).toEqual({
      port: '6432',
      max_connections: '800',
      version: '1.10',
    });
  });

  test("keeps a colleague's lines of a value, and pasted carriage returns", async () => {
    const { client, tab } = stage;
    await client.data.merge('/texts/shared', 'one\ntwo\nthree\n');
    await tab.go('#/data/texts/shared');
    await tab.button('Edit').click();
    await tab.field('Value').fill('one\ntwo\nmine\n');
    await tab.paste(tab.field('Value'), 'a\r\nb\r\n');
    await tab.page.keyboard.type('c');
    await tab.sees('The text has 2 carriage returns');
    await client.data.merge('/texts/shared', 'theirs\ntwo\nthree\n');
    await tab.button('Apply my changes on top').click();
    await tab.submit('Save');
    expect(await client.data.get('/texts/shared')).toMatchObject({ value: 'theirs\ntwo\nmine\na\r\nb\r\nc' });
  });

  test('learns that a write was applied, although its answer was lost', LONG_ONLY, async () => {
    const { tab } = stage;
    await tab.go('#/data/clusters/shop/release');
    await tab.button('Edit').click();
    await tab.field('Value').fill('3.0.0');
    await tab.button('Review changes').click();
    proxy.fault = 'mute';
    await tab.submit('Save');
    await tab.shows(tab.region('Stored value'), ['3.0.0']);
  });

  test('says who reads a path before a save and a deletion, and then follows the rollout', async () => {
    const { client, tab } = stage;
    await client.data.merge('/rolled/release', '1');
    for (const n of [1, 2, 3])
      await client.hosts.put(`roll-${n}`, { addresses: [`10.40.0.${n}`], mapping: { app: '/rolled' } });
    const reads = (n: number, text: string) =>
      waitUntil(
        async () => (await cluster.metadata(n, '/self/app/release', `10.40.0.${n}`)).text.includes(text),
        'the value',
      );
    await Promise.all([reads(1, '"1"'), reads(2, '"1"')]);
    await tab.go('#/data/rolled/release');
    await tab.button('Readers').click();
    await tab.shows(tab.rows('Readers').locator('th'), ['roll-1', 'roll-2', 'roll-3']);
    await tab.button('Content').click();
    await tab.button('Delete').click();
    await tab.dialog.getByText('This change affects 3 hosts.').waitFor();
    await tab.button('Cancel').click();
    await tab.button('Edit').click();
    await tab.field('Value').fill('2');
    await tab.button('Review changes').click();
    await tab.sees('Current readers of /rolled/release: roll-1, roll-2, roll-3.');
    await tab.submit('Save');
    const states = tab.page.getByRole('list', { name: 'Hosts by state' });
    await tab.shows(states, ['0 delivered 2 behind 1 idle']);
    await reads(2, '"2"');
    await tab.shows(states, ['1 delivered 1 behind 1 idle']);
    await tab.expectAccessible();
    await tab
      .region('Rollout')
      .getByRole('link', { name: /^version/ })
      .click();
    await tab.region('Changes').waitFor();
    await tab.shows(tab.rows('Hosts without the change').locator('th'), ['roll-1']);
    await tab.expectAccessible();

    const { version } = await client.data.get('/rolled/release');
    const claims = (n: number, claim: string) =>
      cluster.metadata(n, `/self/app/release?min_version=${version}&${claim}`, `10.40.0.${n}`);
    await tab.field('Show whether the hosts have applied it').check();
    await tab.shows(states, ['0 applied 0 failed 1 delivered 1 behind 1 idle']);
    await Promise.all([claims(1, `failed=${version}&step=reload`), claims(2, `applied=${version}`)]);
    await tab.shows(states, ['1 applied 1 failed 0 delivered 0 behind 1 idle']);
    await tab.sees('it has failed at the step reload');
    await tab.expectAccessible();

    // With claims, the next version shows them by itself.
    const next = (await client.data.merge('/rolled/release', '3')).version;
    const failure = `min_version=${next}&failed=${next}&step=reload`;
    await Promise.all([1, 2].map((n) => cluster.metadata(n, `/self/app/release?${failure}`, `10.40.0.${n}`)));
    await tab.go('#/data/rolled/release');
    await tab.go(`#/history/${next}`);
    await tab.shows(states, ['0 applied 2 failed 0 delivered 0 behind 1 idle']);
    await tab.sees("1 host was failing before this version. Undoing this version won't fix those failures.");
  });

  test('says that a write may have been applied if it is refused after a lost response', async () => {
    const { tab } = stage;
    await tab.go('#/profiles');
    await tab.button('Add a profile').click();
    await tab.field('Name').fill('uncertain');
    await tab.button('Review changes').click();
    await tab.page.route('**/v1/batch', (route) => route.fulfill({ status: 409, body: 'a conflict' }), {
      times: 1,
    });
    await tab.page.route('**/v1/batch', (route) => route.abort(), { times: 1 });
    await tab.button('Add the profile').click();
    await tab.sees('An earlier attempt got no response, so the change may have been applied.');
    await tab.button('Cancel').click();
  });
}
