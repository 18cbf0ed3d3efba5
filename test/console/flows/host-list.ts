import { expect, test } from 'vitest';
import { send } from '../../harness/http.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { LONG_ONLY } from '../../runner/skips.ts';
import type { Stage } from '../stage.ts';

/** The list of hosts. */
export function hostListFlows(stage: Stage): void {
  test('adds, finds and edits a host by its MAC address', async () => {
    const { client, tab } = stage;
    await tab.go('#/add-host?name=nic-1');
    await tab.field('Addresses').fill('52-54-00-AA-00-01');
    await tab.button('Review changes').click();
    await tab.submit('Add the host');
    expect(await client.hosts.get('nic-1')).toMatchObject({
      value: { addresses: [], macs: ['52:54:00:aa:00:01'] },
    });
    for (const query of ['52:54:00:AA:00:01', '5254.00aa.0001']) {
      await tab.go('#/hosts?q=52-54-00-AA-00-02@lan');
      await tab.link('see what 52:54:00:aa:00:02@lan sees').waitFor();
      await tab.go(`#/hosts?q=${query}`);
      await tab.shows(tab.rows('Hosts').locator('th'), ['nic-1']);
    }
    await tab.link('nic-1').click();
    await tab.button('Edit host').click();
    await tab.field('Addresses').fill('52:54:00:aa:00:01 10.23.0.1');
    await tab.button('Review changes').click();
    await tab.submit('Save');
    expect(await client.hosts.get('nic-1')).toMatchObject({
      value: { addresses: ['10.23.0.1'], macs: ['52:54:00:aa:00:01'] },
    });
  });

  const { cluster } = stage;

  test('finds hosts by name, address and network', async () => {
    const { tab } = stage;
    await tab.go('#/hosts');
    const names = tab.rows('Hosts').locator('th');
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
    await tab.sees('The client sees 3 of 3 values here.');
  });

  test('follows a link, and focuses a new form, before the next key press can arrive', async () => {
    const { tab } = stage;
    // Only microtasks run between the click and the result, so no event can come between them.
    const afterClick = (text: string, result: string) =>
      tab.page.evaluate(`(async () => {
        const controls = [...document.querySelectorAll('a, button')];
        controls.find((one) => one.textContent.trim() === '${text}').click();
        for (let turn = 0; turn < 10; turn += 1) await null;
        return ${result};
      })()`);
    await tab.go('#/hosts?q=web');
    await tab.link('Clear').waitFor();
    expect(await afterClick('Clear', `document.querySelector('input[type=search]').value`)).toBe('');
    await tab.link('web-1').click();
    await tab.button('Edit host').waitFor();
    expect(await afterClick('Edit host', `document.activeElement.matches('form input, form textarea')`)).toBe(
      true,
    );
  });

  test('counts hosts by network, and finds any part of a name or an address', async () => {
    const { client, tab } = stage;
    const hosts = {
      'prod-shop-0': '10.20.0.5',
      'a-neighbour': '10.20.0.50',
      'of-lime': '10.20.0.5@lime',
      'of-teal': '10.20.0.5@teal',
      'more-teal': '10.21.0.1@teal',
    };
    await client.batch({
      do: Object.entries(hosts).map(([name, address]) => ({
        put: `/v1/hosts/${name}`,
        value: { addresses: [address] },
      })),
    });
    await tab.go('#/guests');
    const names = tab.rows('Hosts').locator('th');
    await tab.link('2 hosts in teal').click();
    await tab.shows(names, ['more-teal', 'of-teal']);
    await tab.link('Clear').click();
    for (const [query, found] of Object.entries({
      '10.20.0.5': ['prod-shop-0', 'of-lime', 'of-teal', 'a-neighbour'],
      shop: ['prod-shop-0'],
      '10.20.0.': ['a-neighbour', 'of-lime', 'of-teal', 'prod-shop-0'],
      PROD: ['prod-shop-0'],
      '.20.@teal': ['of-teal'],
    })) {
      await tab.field('Search hosts').fill(query);
      await tab.shows(names, found);
    }
    await tab.field('Search hosts').fill('0.20.0.5');
    await tab.link('see what 0.20.0.5 sees').waitFor();
    expect(await names.count()).toBe(4);
  });

  test('says when a host last asked and has reported, and makes a host of an unknown client', async () => {
    const { client, tab } = stage;
    await client.hosts.put('seen-1', { addresses: ['10.22.0.1'], instanceId: 'i-22', data: { a: '1' } });
    await cluster.metadata(2, '/<b>self', '10.22.0.2');
    await tab.go('#/hosts?q=seen-');
    const cells = tab.rows('Hosts').locator('.asked, .reported');
    await tab.shows(cells, ['never', 'not yet']);
    const headers = { 'X-Forwarded-For': '10.22.0.1' };
    const report = {
      port: cluster.node(3).ports.metadata,
      method: 'POST',
      path: '/phone-home',
      body: 'instance_id=i-22',
    };
    await waitUntil(async () => (await send({ ...report, headers })).status === 200, 'the report');
    await tab.shows(cells, [expect.stringMatching(/^\d+s ago$/), expect.stringMatching(/^\d+s ago$/)]);

    await tab.go('#/guests');
    const unknownClient = tab.rows('Unknown addresses').filter({ hasText: '10.22.0.2' });
    await unknownClient.getByText('/<b>self').waitFor();
    await tab.expectAccessible();
    await unknownClient.getByRole('link', { name: 'Make it a host' }).click();
    await tab.field('Name').fill('seen-2');
    await tab.button('Review changes').click();
    await tab.submit('Add the host');
    await tab.shows(tab.rows('Requests'), [
      expect.stringMatching(/GET \/<b>self 404 2 1 .*before the host had this address/),
    ]);
    expect(await client.hosts.get('seen-2')).toMatchObject({ value: { addresses: ['10.22.0.2'] } });
  });

  test('lists the addresses that have no host', LONG_ONLY, async () => {
    const { client, tab } = stage;
    await client.mapping.merge('/10.9.9.9', { cluster: '/clusters/shop' });
    await tab.go('#/hosts');
    await tab.region('Addresses').getByRole('link', { name: '10.9.9.9' }).click();
    await tab.sees('This address has a mapping or rules of its own');
  });

  test('returns from a host to its page of the list, and keeps the explained path across a reload', async () => {
    const { client, tab } = stage;
    const many = Array.from({ length: 51 }, (_, i) => ({
      put: `/v1/hosts/vm-${100 + i}`,
      value: { addresses: [`10.1.0.${i}`] },
    }));
    await client.batch({ do: many });
    await tab.go('#/hosts?q=vm-');
    await tab.button('Next').click();
    await expect.poll(() => tab.page.evaluate('document.querySelector("main").scrollTop')).toBeLessThan(100);
    await tab.link('vm-150').click();
    await tab.field('Path that it reads').fill('/nodes/vm-150/missing');
    await tab.button('Explain').click();
    await tab.page.reload();
    await tab.shows(tab.rows('Values and reasons'), [
      '/nodes/vm-150/missing empty /nodes/vm-150/missing there is no value',
    ]);
    await tab.page.goBack();
    await tab.shows(tab.rows('Hosts').locator('th'), ['vm-150']);
    await tab.button('Previous').click();
    await tab.shows(tab.rows('Hosts').locator('th').last(), ['vm-149']);
  });
}
