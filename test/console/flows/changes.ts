import { expect, onTestFinished, test } from 'vitest';
import { waitUntil } from '../../harness/wait-until.ts';
import type { Stage } from '../stage.ts';

/** Changes of the data: their exact text, their reach and their history. */
export function changeFlows(stage: Stage): void {
  const { cluster } = stage;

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
    await tab.dialog.getByText('This reaches 3 hosts.').waitFor();
    await tab.button('Cancel').click();
    await tab.button('Edit').click();
    await tab.field('Value').fill('2');
    await tab.button('Review changes').click();
    await tab.sees('Present readers of /rolled/release: roll-1, roll-2, roll-3.');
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
    await tab.shows(tab.rows('Hosts that lack the change').locator('th'), ['roll-1']);
    await tab.expectAccessible();
  });

  test('shows a token for one path neither readers nor rollouts, and lets it save', async () => {
    await stage.client.data.merge('/team/key', '1');
    const scoped = await stage.tabWith('team', { read: ['/team'], write: ['/team'] }, '#/data/team/key');
    await scoped.button('Edit').click();
    await scoped.field('Value').fill('2');
    await scoped.button('Review changes').click();
    await scoped.sees('Your token may not see whom this reaches.');
    await scoped.submit('Save');
    await scoped.shows(scoped.region('Stored value'), ['2']);
    expect(await scoped.page.getByText(/rollout|Readers/i).count()).toBe(0);
    await scoped.go('#/history');
    await scoped.shows(scoped.field('Kind of change').locator('option'), ['all', 'data']);
  });

  test('filters the history, shortens long values there, and links to their paths', async () => {
    const { client, tab } = stage;
    const first = await client.data.merge('/logged/a', `${'long '.repeat(2000)}end`, { author: 'nightly' });
    await client.data.merge('/logged/b', '1', { author: 'other' });
    const last = await client.data.merge('/unlogged', '1', { author: 'nightly' });
    await tab.go('#/history');
    const versions = tab.page.locator('main').getByRole('link', { name: /^Version/ });
    await tab.field('Author').fill('Nightly');
    await tab.button('Filter').click();
    await tab.shows(versions, [`Version ${last.version}`, `Version ${first.version}`]);
    await tab.field('Path').fill('/logged');
    await tab.button('Filter').click();
    await tab.shows(versions, [`Version ${first.version}`]);
    expect((await tab.page.locator('.history').innerText()).length).toBeLessThan(500);
    await tab.button('Show whole lines…').click();
    await tab.sees('long end');
    await tab.link('/logged/a').click();
    await tab.region('Stored value').waitFor();
  });

  test('undoes over a later change only when the user says so, and previews the real change', async () => {
    const { client, tab } = stage;
    await client.data.merge('/undone', '1');
    const { version } = await client.data.merge('/undone', '2');
    await client.data.merge('/undone', '3');
    await tab.go(`#/history/${version}`);
    await tab.button(`Undo version ${version}`).click();
    await tab.sees('/undone has changed after this version; choose below whether to overwrite that.');
    expect(await tab.button('Undo').isDisabled()).toBe(true);
    await tab.page.getByLabel('Overwrite later changes').check();
    await tab.shows(tab.dialog.getByRole('listitem'), ['~ /undone 3 → 1']);
    await tab.submit('Undo');
    expect(await client.data.get('/undone')).toMatchObject({ value: '1' });
  });

  test('keeps masked values and boot files out of the page until they are clicked', async () => {
    const { client, tab } = stage;
    const secret = { data: { password: 'hunter-1' }, cloudInit: { 'user-data': '#!/bin/hunter-2' } };
    await client.hosts.put('masked', { addresses: ['10.41.0.1'], ...secret });
    await tab.go('#/hosts/masked');
    await tab.sees('hunter-2');
    await tab.field('Mask values').check();
    onTestFinished(() => tab.field('Mask values').uncheck());
    await tab.page.reload();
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
  });
}
