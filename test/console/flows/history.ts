import { expect, test } from 'vitest';
import type { Stage } from '../stage.ts';

/** The history, and undo. */
export function historyFlows(stage: Stage): void {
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
    await tab.page.getByText('nightly added /logged/a').click();
    await tab.button('Show whole lines…').waitFor();
    expect((await tab.page.locator('.history').innerText()).length).toBeLessThan(500);
    await tab.button('Show whole lines…').click();
    await tab.sees('long end');
    expect(await tab.page.getByText('No newline').count()).toBe(0);
    await tab.link('/logged/a').click();
    await tab.region('Stored value').waitFor();
  });

  test('tells the life of a host in sentences, with the text of a boot file folded below', async () => {
    const { client, tab } = stage;
    const by = { author: 'alice' };
    const files = (port: number) => ({ cloudInit: { 'user-data': `#cloud-config\nport: ${port}\n` } });
    await client.hosts.put('told', { addresses: ['10.42.0.1'], ...files(1) }, by);
    await client.hosts.patch('told', files(2), by);
    await client.hosts.patch('told', { rules: [] }, by);
    await client.hosts.patch('told', { addresses: ['10.42.0.2'] }, by);
    await client.hosts.delete('told', by);
    await tab.go('#/history');
    await tab.shows(tab.page.locator('.history > :nth-child(-n + 5) summary'), [
      'alice removed told',
      'alice changed told (addresses)',
      // The address has left the host since.
      'alice changed the rules of 10.42.0.1',
      'alice changed user-data of told',
      'alice added told',
    ]);
    expect(await tab.page.locator('.differences').count()).toBe(0);
    await tab.page.getByText('alice changed user-data of told').click();
    await tab.shows(tab.page.locator('.lines div'), ['#cloud-config', '- port: 1', '+ port: 2']);
  });

  test('names hosts instead of their addresses, and calls no change an undo', async () => {
    const { client, tab } = stage;
    const by = { author: 'alice' };
    await client.hosts.put('named', { addresses: ['10.42.1.1', 'fd42::1'] }, by);
    for (const rules of [[], null]) await client.hosts.patch('named', { rules }, by);
    await tab.go('#/history');
    await tab.shows(tab.page.locator('.history > :nth-child(-n + 2) summary'), [
      'alice changed the rules of named',
      'alice changed the rules of named',
    ]);
  });

  test('returns with Back to the same page of the history', async () => {
    const { client, tab } = stage;
    const { version } = await client.data.merge('/paged', '0');
    for (let count = 1; count <= 20; count += 1) await client.data.merge('/paged', String(count));
    await tab.go('#/history?kind=data&name=/paged');
    await tab.button('Older').click();
    await tab.link(`Version ${version}`).click();
    await tab.region('Rollout').waitFor();
    await tab.page.goBack();
    await tab.shows(tab.page.locator('main').getByRole('link', { name: /^Version/ }), [`Version ${version}`]);
  });

  test('deletes a branch, and brings it back from the history', async () => {
    const { client, tab } = stage;
    const before = await stage.valueAt('/sites/fra');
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
    expect(await stage.valueAt('/sites/fra')).toEqual(before);
  });

  test('undoes over a later change only when the user says so, and previews the real change', async () => {
    const { client, tab } = stage;
    await client.data.merge('/undone', '1');
    const { version } = await client.data.merge('/undone', '2');
    await client.data.merge('/undone', '3');
    await tab.go(`#/history/${version}`);
    await tab.button(`Undo version ${version}`).click();
    await tab.sees('A later change conflicts with this undo');
    await tab.sees(
      '/undone has changed after this version; choose below whether to overwrite the later change.',
    );
    expect(await tab.button('Undo').isDisabled()).toBe(true);
    await tab.page.getByLabel('Overwrite later changes').check();
    await tab.shows(tab.dialog.getByRole('listitem'), ['~ /undone 3 → 1']);
    await client.data.merge('/undone', '3 ');
    await tab.button('Undo').click();
    await tab.sees('The undo would now overwrite other changes');
    await tab.shows(tab.dialog.getByRole('listitem'), ['~ /undone 3\\u{20} → 1']);
    expect(await stage.valueAt('/undone')).toBe('3 ');
    await tab.submit('Undo');
    expect(await client.data.get('/undone')).toMatchObject({ value: '1' });
    await tab.go('#/history?kind=data&name=/undone');
    await tab.sees(`undid version ${version}, and thereby changed /undone`);
  });

  test("warns that an undo from one path's history reverses the whole version", async () => {
    const { client, tab } = stage;
    const { version } = await client.data.merge('/roles', { web: { port: '1' }, db: { port: '2' } });
    await tab.go('#/history?kind=data&name=/roles/web');
    await tab.button(`Undo version ${version}`).click();
    await tab.sees('This version changed more than the list shows.');
    await tab.dialog.getByText('/roles/db/port').waitFor();
  });

  test('lists a large deletion only for the paths that it changed', async () => {
    const { client, tab } = stage;
    const values = Array.from({ length: 6000 }, (_, i) => [`key-${i}`, 'x'.repeat(200)]);
    await client.data.merge('/big', Object.fromEntries(values));
    const { version } = await client.data.delete('/big');
    const later = await client.data.merge('/roles/db/port', '1');
    await tab.go('#/history?kind=data&name=/big');
    await tab.button(`Undo version ${version}`).waitFor();
    await tab.sees('made too many changes to list');
    await tab.go('#/history?kind=data&name=/roles');
    await tab.button(`Undo version ${later.version}`).waitFor();
    expect(await tab.link(`Version ${version}`).count()).toBe(0);
  });

  test("undoes the removal of a host from the host's page, without a warning of other changes", async () => {
    const { client, tab } = stage;
    const { version } = await client.hosts.delete('web-1');
    await tab.go('#/history?kind=host&name=web-1');
    await tab.button(`Undo version ${version}`).click();
    await tab.sees('This reverts the following change');
    expect(await tab.page.getByText('changed more than the list shows').count()).toBe(0);
    await tab.submit('Undo');
    expect(await client.hosts.get('web-1')).toMatchObject({ found: true });
  });
}
