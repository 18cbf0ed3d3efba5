import { readFile } from 'node:fs/promises';
import { expect, onTestFinished, test } from 'vitest';
import { send } from '../../harness/http.ts';
import { LONG_IN_FIREFOX, launchFirefox } from '../firefox.ts';
import { type Stage, TOKEN } from '../stage.ts';
import { PATIENT, RED, Tab } from '../tab.ts';

const ASKING = [1, 2, 3, 4, 5];

/** The first page, and the list of hosts behind its numbers. */
export function guestFlows(stage: Stage): void {
  const { cluster } = stage;

  /** Six hosts without session tokens, of which the last never asks. Returns a function that lets the others ask, at all nodes. */
  async function addGuests(network: string) {
    await stage.client.networks.put(network, { proxies: ['127.0.0.1'] });
    await stage.client.batch({
      do: [...ASKING, 6].map((n) => ({
        put: `/v1/hosts/${network}-${n}`,
        value: { addresses: [`10.60.0.${n}@${network}`], mapping: { role: '/roles/web' } },
      })),
    });
    return async (queryOf = (_n: number, _version: number) => '') => {
      // A node asks for the session token before it waits for `min_version`.
      await stage.catchUp();
      const { version } = await stage.client.data.get('/roles/web');
      const ask = (n: number) =>
        cluster.metadata(
          1 + (n % 3),
          `/self/role?min_version=${version}${queryOf(n, version)}`,
          `10.60.0.${n}`,
          { 'X-Metad-Network': network },
        );
      return (await Promise.all(ASKING.map(ask))).map(({ status }) => status);
    };
  }

  /** Waits until the first page says of the network what its guests got. */
  function agrees(tab: Tab, network: string, statuses: readonly number[], failed = 0): Promise<void> {
    const served = statuses.filter((status) => status === 200).length;
    const cells = tab.rows('Hosts by network').filter({ hasText: network }).locator('td[data-head]');
    return tab.shows(cells, [6, served, statuses.length - served, 1, failed].map(String));
  }

  async function lockOutAndUndo(tab: Tab, network: string, look: () => Promise<void>): Promise<void> {
    const askAll = await addGuests(network);
    await tab.go('');
    await agrees(tab, network, await askAll());
    await stage.client.hosts.patch(`${network}-5`, { session: 'off' });
    const { version } = await stage.client.networks.put(
      network,
      { proxies: ['127.0.0.1'], session: 'required' },
      { author: 'alice' },
    );
    const statuses = await askAll();
    expect(statuses).toEqual([401, 401, 401, 401, 200]);
    await agrees(tab, network, statuses);
    await look();

    await tab.link(`4 refused in ${network}`).click();
    await tab.shows(
      tab.rows('Hosts').locator('th'),
      ASKING.filter((_, i) => statuses[i] === 401).map((n) => `${network}-${n}`),
    );
    await tab.shows(tab.rows('Hosts').locator('.state').first(), [
      'refused a session token is required, but the guest sent none',
    ]);
    await tab.sees(`alice changed the network ${network} (session tokens)`);
    await look();
    await tab.button(`Undo version ${version}`).click();
    await tab.dialog.getByText('This change affects 5 hosts.').waitFor();
    await tab.submit('Undo');

    const after = await askAll();
    expect(after).toEqual([200, 200, 200, 200, 200]);
    await tab.link('Guests').click();
    await agrees(tab, network, after);
  }

  test('shows the members of a group, and who holds its reload slot', async () => {
    const { tab, client } = stage;
    for (const n of [1, 2]) await client.hosts.put(`pear-${n}`, { addresses: [`10.61.0.${n}`] });
    await client.data.merge('/_metad/groups/pear', {
      hosts: ['pear-1', 'pear-2'],
      presence: '/pear',
      ttl: 600,
      slots: 1,
    });
    onTestFinished(async () => {
      await client.data.delete('/_metad');
      for (const n of [1, 2]) await client.hosts.delete(`pear-${n}`);
      await client.data.delete('/pear');
    });
    await stage.catchUp();
    const request = {
      port: cluster.node(1).ports.metadata,
      method: 'PUT',
      headers: { 'X-Forwarded-For': '10.61.0.1' },
    };
    for (const path of ['/group/up', '/group/take'])
      await expect.poll(async () => (await send({ ...request, path })).status, PATIENT).toBe(200);
    await expect.poll(async () => (await client.data.get('/pear')).found, PATIENT).toBe(true);
    await stage.catchUp();
    await tab.go('');
    await tab.shows(tab.rows('Members').locator('td:first-of-type'), ['present', 'absent']);
    await tab.sees('1 of 1 reload slot taken');
    await tab.expectAccessible();
  });

  test('shows a lock-out on the first page as the guests met it, and undoes it from the second click', () =>
    lockOutAndUndo(stage.tab, 'ruby', () => stage.tab.expectAccessible()));

  test(
    'does the same in Firefox, where Ctrl+Enter opens a review and fast typing logs no error',
    LONG_IN_FIREFOX,
    async () => {
      const browser = await launchFirefox();
      onTestFinished(() => browser.close());
      const tab = await Tab.open(browser, stage.tab.base);
      await tab.go('');
      await tab.signIn(TOKEN);
      await lockOutAndUndo(tab, 'opal', async () => undefined);
      await tab.go('#/hosts');
      await tab.field('Search hosts').pressSequentially('10.60.0.3@opal', { delay: 10 });
      await tab.shows(tab.rows('Hosts').locator('th'), ['opal-3']);
      await tab.link('opal-3').click();
      await tab.button('Edit host').click();
      await tab.field('Addresses').fill('10.60.0.33@opal');
      await tab.page.keyboard.press('Control+Enter');
      await tab.submit('Save');
      expect(await stage.client.hosts.get('opal-3')).toMatchObject({
        value: { addresses: ['10.60.0.33@opal'] },
      });
      expect(tab.incidents).toEqual([]);
    },
  );

  test('offers from the red tile the undo of the changes that refuse hosts, and of no others', async () => {
    const { client, tab } = stage;
    const askAll = await addGuests('topaz');
    await askAll();
    const settings = { proxies: ['127.0.0.1'], reports: true };
    const own = await client.hosts.patch('topaz-1', { session: 'required' });
    await client.networks.put('topaz', settings);
    const rules = await client.hosts.patch('topaz-2', { rules: [{ path: '/other', mode: 1 }] });
    await client.data.merge('/nodes/topaz-2/note', 'x');
    expect(await askAll()).toEqual([401, 404, 200, 200, 200]);
    const offered = tab.page.getByRole('button', { name: /^Undo version/ });
    const offers = (...changes: { version: number }[]) =>
      expect
        .poll(() => offered.evaluateAll((all) => all.map((one) => one.ariaLabel)), PATIENT)
        .toEqual(changes.map(({ version }) => `Undo version ${version}`));
    await tab.go('#/hosts?state=refused&q=topaz');
    await offers(rules, own);
    await tab.sees('2 matching hosts');

    const required = await client.networks.put('topaz', { ...settings, session: 'required' });
    await client.networks.put('topaz', { ...settings, session: 'required', reports: false });
    expect(await askAll()).toEqual([401, 401, 401, 401, 401]);
    await tab.go('#/guests');
    await tab.page
      .getByRole('list', { name: 'All hosts by state' })
      .getByText('refused', { exact: true })
      .click();
    await offers(required, own);
    for (const { version } of [own, rules]) await client.undo(version);
    await client.networks.put('topaz', settings);
    expect(await askAll()).toEqual([200, 200, 200, 200, 200]);
  });

  test('leads to the hosts that have failed or are silent, and names what expires', async () => {
    const { client, tab } = stage;
    const askAll = await addGuests('jade');
    const statuses = await askAll((n, version) =>
      n === 2 ? `&failed=${version}&step=reload` : `&applied=${version}`,
    );
    const { id } = await client.cluster.invite({ uses: null, expires: '3s' });
    await tab.go('#/guests');
    await agrees(tab, 'jade', statuses, 1);
    await tab.link('1 failed in jade').click();
    await tab.shows(tab.rows('Hosts'), [
      expect.stringMatching(/^jade-2 served failed version \d+ of \/self\/role failed at the step reload/),
    ]);
    await tab.link('jade-2').click();
    await tab.sees("This host's guest could not apply a change");
    const failing = tab.rows('Requests').filter({ hasText: 'failed at the step reload' });
    await tab.shows(failing.locator('.badge.warn'), ['200']);
    await tab.page.goBack();
    await tab.page.goBack();
    await tab.region('Maintenance').getByText(`the invitation ${id} expire`).waitFor();
    await tab.link('1 silent in jade').click();
    await tab.shows(tab.rows('Hosts').locator('th'), ['jade-6']);
  });

  test('shows a lock-out of guests that have only a mapping', async () => {
    const { client, tab } = stage;
    const ask = async () => {
      await stage.catchUp();
      return (await cluster.metadata(2, '/self/role', '10.63.0.1', { 'X-Metad-Network': 'flint' })).status;
    };
    await client.networks.put('flint', { proxies: ['127.0.0.1'] });
    await client.batch({ do: [{ put: '/v1/mapping/10.63.0.1@flint', value: { role: '/roles/web' } }] });
    expect(await ask()).toBe(200);
    await client.networks.put('flint', { proxies: ['127.0.0.1'], session: 'required' });
    expect(await ask()).toBe(401);
    await tab.go('#/guests');
    await tab.sees('1 in flint.');
    await tab.sees('Guests that have no host and are served through an address range are not counted here.');
    await tab.link('the changes of flint').click();
    await tab.sees('changed the network flint (session tokens)');
  });

  test('does not call the host list empty for a link whose page is cut off', async () => {
    await stage.tab.go('#/hosts?after=WyIiLCJ3');
    await stage.tab.sees('expected the cursor of a page');
    await stage.tab.button('Previous').click();
    await stage.tab.link('web-1').waitFor();
  });

  test('opens on the cluster for a token that has only the scope metrics', async () => {
    const tab = await stage.signInAs('monitor', { metrics: true }, '');
    await tab.shows(tab.page.getByRole('heading', { level: 1 }), ['Cluster']);
  });

  test('filters and sorts the hosts by its link, finds instance ids, and exports all pages without formulas', async () => {
    const { client, tab } = stage;
    const tenant = '=1+1;@SUM(1)';
    const numbers = Array.from({ length: 52 }, (_, i) => i + 1);
    await client.batch({
      do: numbers.map((n) => ({
        put: `/v1/hosts/t-${n}`,
        value: {
          addresses: [`10.61.0.${n}@onyx`],
          instanceId: `-cmd-${n}x`,
          tenant: n === 1 ? 'other' : tenant,
        },
      })),
    });
    const names = tab.rows('Hosts').locator('th');
    await tab.go('#/hosts');
    await tab.field('Search hosts').fill('CMD-17X');
    await tab.shows(names, ['t-17']);
    await tab.link('Clear').click();
    await tab.field('Network').selectOption('onyx');
    await tab.field('Tenant').selectOption(tenant);
    await tab.field('State').selectOption('silent');
    await tab.sees('51 matching hosts');
    await tab.shows(
      names,
      numbers.slice(1, 51).map((n) => `t-${n}`),
    );
    await tab.link('Addresses').click();
    await tab.shows(names.first(), ['t-2']);
    await tab.link('Addresses').click();
    await tab.page.reload();
    const expected = numbers
      .slice(1)
      .map((n) => `t-${n}`)
      .reverse();
    await tab.shows(names, expected.slice(0, 50));
    await tab.button('Next').click();
    await tab.shows(names, ['t-2']);
    await tab.button('Previous').click();
    await tab.shows(names.first(), ['t-52']);

    const [download] = await Promise.all([
      tab.page.waitForEvent('download'),
      tab.button('Export CSV').click(),
    ]);
    const [, ...lines] = (await readFile(await download.path(), 'utf8')).trimEnd().split('\r\n');
    expect(lines.map((line) => line.split('"')[1])).toEqual(expected);
    expect(lines[0]).toBe(
      `"t-52","silent","no","","","10.61.0.52@onyx","onyx","'=1+1;'@SUM(1)","'-cmd-52x","","","",""`,
    );
  });

  test('begins the undo of an import with its size, and keeps the red button in view', async () => {
    const { client, tab } = stage;
    const { version } = await client.batch(
      {
        do: Array.from({ length: 60 }, (_, i) => ({
          put: `/v1/hosts/imported-${i}`,
          value: {
            addresses: [`10.62.0.${i}`],
            rules: [{ path: '/roles', mode: 1 }],
            data: { n: String(i) },
          },
        })),
      },
      { author: 'alice' },
    );
    await tab.go('#/hosts/imported-7');
    await tab.button(`Undo version ${version}`).click();
    await tab.shows(tab.dialog.locator('.body > :first-child'), [
      expect.stringMatching(/^Removes 60 hosts and 60 values This change affects 60 hosts\./),
    ]);
    await tab.sees('This reverts the following change: alice added 60 hosts and 60 values in /nodes.');
    await tab.expectAccessible();
    await tab.page.setViewportSize({ width: 360, height: 600 });
    await expect.poll(() => tab.lookOf('Undo'), PATIENT).toEqual({ colour: RED, isInView: true });
  });
}
