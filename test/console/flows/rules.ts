import { expect, test } from 'vitest';
import { json } from '../../harness/http.ts';
import { LONG_ONLY } from '../../runner/skips.ts';
import { USER_DATA } from '../shop.ts';
import type { Stage } from '../stage.ts';

/** What a host sees, and the rules that decide it. */
export function ruleFlows(stage: Stage): void {
  const { cluster, proxy } = stage;

  test('explains each value that a host sees, and shows its boot files', async () => {
    const { tab } = stage;
    await tab.go('#/hosts/web-1');
    await tab.shows(tab.rows('Values and reasons').filter({ hasText: /config\/(secret|workers)/ }), [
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
    const { client, tab } = stage;
    await tab.go('#/hosts/web-2');
    await tab.button('Edit rules').click();
    await tab.field('Path of a new rule').fill('/roles/db/port');
    await tab.button('Allow').click();
    await tab.field('Path of a new rule').fill('/self/config/secret');
    await tab.sees('Rules apply to the data, not to /self.');
    expect(await tab.button('Allow').isDisabled()).toBe(true);
    await tab.field('Path of a new rule').fill(' /roles/web/secret ');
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
    // It would show the loss of their rules, which no save can cause.
    expect(await tab.page.getByRole('list', { name: 'Gains' }).count()).toBe(0);
    expect(await client.hosts.get('web-2')).toMatchObject({ value: { rules } });
    await tab.button('Apply my changes on top').click();
    await tab.submit('Save rules');
    await tab.focuses(tab.button('Edit rules'));
    expect(await client.preview({ ip: '10.0.0.12', path: '/roles' })).toEqual(
      expect.objectContaining({ value: { db: { port: '5432' }, web: { port: '8443' } } }),
    );
  });

  test('does not take a reversed edit for a saved one', LONG_ONLY, async () => {
    const { client, tab } = stage;
    await client.hosts.patch('web-2', { rules: [{ path: '/roles/web', mode: 1 }] });
    await tab.go('#/hosts/web-2');
    await tab.button('Edit rules').click();
    await tab.field('Path of a new rule').fill('/sites');
    await tab.button('Allow').click();
    proxy.fault = 'cut';
    await tab.button('Save rules').click();
    await tab.sees('No response arrived');
    proxy.fault = null;
    await tab.button('Remove allow /sites').click();
    await tab.button('Close').click();
    expect(await tab.page.getByText('Your change was applied despite').count()).toBe(0);
  });
}
