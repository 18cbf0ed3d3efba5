import { expect, test } from 'vitest';
import { type Stage, TOKEN } from '../stage.ts';
import { PATIENT, RED } from '../tab.ts';

/** The life of a host. */
export function hostFlows(stage: Stage): void {
  const fileOf = async (host: string, file: 'user-data' | 'vendor-data') => {
    const state = await stage.client.hosts.file(host, file);
    return state.found ? Buffer.from(state.value) : null;
  };

  test('adds a host, but not over another one', async () => {
    const { client, tab } = stage;
    await tab.go('#/hosts');
    await tab.page.getByRole('link', { name: 'Add a host' }).click();
    await tab.field('Name').fill('db-1');
    await tab.field('Addresses').fill('10.0.0.13');
    await tab.field('More keys in /self').fill('config=/sites/fra,/roles/web');
    await tab.field('user-data').fill('#cloud-config\n');
    await tab.button('Review changes').click();
    await tab.sees('A host with this name exists');
    await tab.button('Cancel').click();
    await tab.expectAccessible();
    await tab.field('Name').fill('web-3');
    await tab.button('Review changes').click();
    await tab.submit('Add the host');
    await tab.page.getByRole('heading', { name: 'web-3' }).waitFor();
    expect(await client.preview({ ip: '10.0.0.13', path: '/self/config/workers' })).toMatchObject({
      value: '16',
    });
    expect(await client.hosts.get('web-3')).toMatchObject({ value: { files: ['user-data'] } });
  });

  test('makes a host like another, which is then refused what its sibling is', async () => {
    const { client, cluster, tab } = stage;
    await client.hosts.patch('web-1', { tenant: 'acme' });
    await tab.go('#/hosts/web-1');
    await tab.link('Add one like this').click();
    await tab.field('Name').fill('web-9');
    await tab.field('Addresses').fill('10.0.0.19');
    await tab.field('More keys in /self').fill('typo=/rolse\ndb=/roles/d');
    await tab.button('/roles/db').click();
    await tab.sees(/^No data at \/rolse$/);
    await tab.field('Forbidden paths').fill('/roles/db/se');
    await tab.button('/roles/db/secret').waitFor();
    await tab.expectAccessible();
    await tab.page.keyboard.press('Tab');
    await tab.page.keyboard.press('Enter');
    await tab.button('Review changes').click();
    await tab.dialog.getByText('Adds 1 host').waitFor();
    expect((await tab.lookOf('Add the host')).colour).not.toBe(RED);
    await tab.submit('Add the host');
    await tab.shows(tab.region('Mapping').locator('dd').filter({ hasText: 'no data' }), [
      '/nodes/web-9 no data',
      '/rolse no data',
    ]);
    const { version, ...host } = await client.hosts.get('web-9');
    expect(host).toMatchObject({ value: { tenant: 'acme', files: [] } });
    expect(host).not.toHaveProperty('value.identity');
    const paths = [
      '/self/config/port',
      '/self/db/port',
      '/self/config/secret',
      '/self/db/secret',
      '/nodes/web-1',
    ];
    const answers = await Promise.all(
      paths.map((path) => cluster.metadata(2, `${path}?min_version=${version}`, '10.0.0.19')),
    );
    expect(answers.map(({ status }) => status)).toEqual([200, 200, 404, 404, 404]);
  });

  test('cuts no pasted user-data, and asks before it discards a form', async () => {
    const { client, tab } = stage;
    await tab.go('#/add-host');
    await tab.field('Name').fill('too-long');
    await tab.field('Addresses').fill('10.30.0.1');
    await tab.paste(tab.field('user-data'), `${'x'.repeat(99)} `.repeat(11_000));
    await tab.sees('This text has 1,100,000 characters, but the console accepts at most 1,048,576.');
    await tab.button('Review changes').click();
    tab.agrees = false;
    await tab.button('Discard').click();
    expect(tab.questions.at(-1)).toBe('Discard your unsaved changes?');
    expect(await tab.field('user-data').inputValue()).toHaveLength(1_100_000);
    tab.agrees = true;
    await tab.button('Discard').click();
    await tab.field('Search hosts').waitFor();
    expect(await client.hosts.get('too-long')).toMatchObject({ found: false });
  });

  test("edits addresses and keys with the cluster's warnings, and keeps a colleague's change", async () => {
    const { client, tab } = stage;
    await client.hosts.put('owner', { addresses: ['10.31.0.9'] });
    await client.hosts.put('edited', {
      addresses: ['10.31.0.1', 'fd00::31'],
      mapping: { node: '/nodes/edited', old: '/sites/fra' },
      rules: [
        { path: '/nodes/edited', mode: 1 },
        { path: '/sites/fra', mode: 1 },
      ],
      data: { key: 'own' },
    });
    await tab.go('#/hosts/edited');
    await tab.button('Edit host').click();
    await tab.field('Addresses').fill('10.31.0.9 FD00:0::31 10.31.0.2@rde');
    await tab.field('Keys in /self').fill('node=/nodes/edited\nrole=/roles/web');
    await tab.button('Review changes').click();
    await tab.sees('10.31.0.9 belongs to the host owner');
    await tab.button('Cancel').click();
    await tab.field('Take addresses from their present owners').check();
    await tab.button('Review changes').click();
    await tab.sees('This creates the new network rde');
    await tab.sees('this lets the network rde read its data');
    await tab.dialog.getByText('host of 10.31.0.9').waitFor();
    await tab.expectAccessible();
    await client.mapping.merge('/fd00::31', { theirs: '/clusters/shop' });
    await tab.button('Save').click();
    await tab.button('Review again').click();
    await tab.submit('Save');
    const state = await client.hosts.get('edited');
    expect(state.found && state.value.addresses.toSorted()).toEqual([
      '10.31.0.2@rde',
      '10.31.0.9',
      'fd00::31',
    ]);
    expect(await client.mapping.get('/fd00::31')).toEqual(
      expect.objectContaining({
        value: { node: '/nodes/edited', role: '/roles/web', theirs: '/clusters/shop' },
      }),
    );
    expect(await client.preview({ ip: '10.31.0.9', path: '/self/role/port' })).toMatchObject({
      value: '8443',
    });
    expect(await client.preview({ ip: 'fd00::31', path: '/sites/fra' })).toMatchObject({ found: false });
  });

  test("edits one boot file, merges a colleague's lines, and leaves the other files alone", async () => {
    const { client, tab } = stage;
    const binary = Buffer.from([0x1f, 0x8b, 0xff, 0]);
    const filesWith = (text: string) => ({ cloudInit: { 'user-data': text, 'vendor-data': binary } });
    await client.hosts.put('booted', {
      addresses: ['10.32.0.1'],
      ...filesWith('#cloud-config\na: 1\nb: 1\n'),
    });
    await tab.go('#/hosts/booted');
    await tab.button('Edit user-data').click();
    await tab.field('user-data').fill('#cloud-conifg\na: 1\nb: 1\n');
    await client.hosts.patch('booted', filesWith('#cloud-config\na: 1\nb: 2\n'));
    await tab.button('Review changes').click();
    await tab.sees('Both changes are merged.');
    await tab.dialog.getByText(/^user-data: /).waitFor();
    await tab.submit('Save');
    expect(String(await fileOf('booted', 'user-data'))).toBe('#cloud-conifg\na: 1\nb: 2\n');
    await tab.button('Remove user-data').click();
    await tab.submit('Remove the file');
    expect([await fileOf('booted', 'user-data'), await fileOf('booted', 'vendor-data')]).toEqual([
      null,
      binary,
    ]);
    await tab.button('Add a file').click();
    await tab.paste(tab.field('user-data'), '#!/bin/sh\r\n');
    await tab.button('Use line feeds only').click();
    await tab.button('Review changes').click();
    await tab.submit('Save');
    expect(String(await fileOf('booted', 'user-data'))).toBe('#!/bin/sh\n');
  });

  test('removes a host with its data, and brings it back from its own history', async () => {
    const { client, tab } = stage;
    const added = await client.hosts.put('ended', { addresses: ['10.33.0.1'], data: { key: 'kept' } });
    const ruled = await client.hosts.patch('ended', { rules: [{ path: '/nodes/ended', mode: 1 }] });
    await client.data.merge('/unrelated', 'x');
    await tab.go('#/hosts/ended');
    const versions = tab.region('History').getByRole('link', { name: /^Version/ });
    await tab.shows(versions, [`Version ${ruled.version}`, `Version ${added.version}`]);
    await tab.button('Remove host').click();
    await tab.field('Remove its data at /nodes/ended, too').check();
    await tab.dialog.locator('.differences').getByText('/nodes/ended/key').waitFor();
    await tab.submit('Remove the host');
    expect(await client.data.get('/nodes/ended')).toMatchObject({ found: false });
    await tab.go('#/hosts/ended');
    await tab.sees('There is no such host');
    await tab.page
      .getByRole('button', { name: /^Undo version/ })
      .first()
      .click();
    await tab.submit('Undo');
    expect(await client.preview({ ip: '10.33.0.1', path: '/self/node/key' })).toMatchObject({
      value: 'kept',
    });
  });

  test('tells the second of two operators where the first has changed the same host', async () => {
    const { client, tab } = stage;
    const colleague = await stage.openTab();
    await colleague.go('#/hosts/db-1');
    await colleague.signIn(TOKEN);
    await tab.go('#/hosts/db-1');
    for (const [operator, address, keys] of [
      [colleague, '10.0.0.22', 'cluster=/clusters/theirs\nsite=/sites/fra'],
      [tab, '10.0.0.23', 'cluster=/clusters/mine'],
    ] as const) {
      await operator.button('Edit host').click();
      await operator.field('Addresses').fill(address);
      await operator.field('Keys in /self').fill(`node=/nodes/db-1\n${keys}`);
    }
    await colleague.page.keyboard.press('Control+Enter');
    await colleague.submit('Save');
    await tab.button('Review changes').click();
    await tab.shows(tab.dialog.getByText(/^Somebody else/), [
      'Somebody else has changed the addresses meanwhile. After their change and yours, the host has 10.0.0.22, 10.0.0.23.',
      'Somebody else has changed the key cluster meanwhile. Your change replaces theirs.',
    ]);
    expect(await tab.dialog.getByRole('button', { name: 'Save' }).isDisabled()).toBe(true);
    await tab.field("Replace the other person's change").check();
    await tab.submit('Save');
    const state = await client.hosts.get('db-1');
    expect(state.found && [state.value.addresses, state.value.mapping]).toEqual([
      ['10.0.0.22', '10.0.0.23'],
      { node: '/nodes/db-1', cluster: '/clusters/mine', site: '/sites/fra' },
    ]);
  });

  test('makes a host of an address in a range, which then sees no less and no more', async () => {
    const { client, tab } = stage;
    const rules = [
      { path: '/roles/web', mode: 1 },
      { path: '/roles/web/secret', mode: 0 },
    ] as const;
    await client.ranges.put('10.0.9.0/24', { mapping: { role: '/roles/web' }, rules });
    await tab.go('#/clients/10.0.9.5');
    await tab.link('Make it a host').click();
    await expect.poll(() => tab.field('More keys in /self').inputValue(), PATIENT).toBe('role=/roles/web\n');
    await tab.field('Name').fill('ranged');
    await tab.field('Addresses').fill('10.0.9.5 10.0.8.5');
    await tab.button('Review changes').click();
    // The first address reads the same as before. The second one leaves another range.
    await tab.shows(tab.dialog.locator('.effects'), [
      expect.stringMatching(/ranged at 10\.0\.8\.5 .* Gains 2 values .* Loses 3 values \/clusters/),
    ]);
    await tab.submit('Add the host');
    const self = await client.preview({ ip: '10.0.9.5', path: '/self' });
    expect(self).toEqual(expect.objectContaining({ value: { role: { port: '8443', workers: '16' } } }));

    await client.ranges.put('10.0.9.0/24', { mapping: { role: '/roles/web' } });
    await tab.button('Remove host').click();
    await tab.shows(tab.region('address 10.0.9.5').getByRole('listitem'), ['/roles/web/secret']);
    await tab.region('address 10.0.9.5').getByText('Gains 1 value').waitFor();
  });

  test('compares a new host with what its address reads now, and follows a change of that address', async () => {
    const { client, tab } = stage;
    const keys = tab.field('More keys in /self');
    const showsKeys = (text: string) => expect.poll(() => keys.inputValue(), PATIENT).toBe(text);
    const review = async (effects: RegExp) => {
      await tab.button('Review changes').click();
      await tab.shows(tab.dialog.locator('.effects'), [expect.stringMatching(effects)]);
    };
    await tab.go('#/add-host?address=10.0.8.7&name=moved');
    await showsKeys('cluster=/clusters/shop\n');
    await keys.fill('');
    await review(/Gains nothing Loses 3 values \/clusters\/shop\/name/);
    await tab.button('Cancel').click();
    await keys.fill('cluster=/clusters/shop\ndns=/sites/fra/dns');
    await tab.field('Addresses').fill('10.0.7.7');
    await showsKeys('dns=/sites/fra/dns\n');
    await review(/Gains 1 value \/sites\/fra\/dns Loses nothing/);
    await tab.submit('Add the host');

    const rules = [
      { path: '/roles/db', mode: 1 },
      { path: '/roles/db/secret', mode: 0 },
    ] as const;
    await client.batch({
      do: [
        { put: '/v1/mapping/10.0.7.8', value: { role: '/roles/db' } },
        { put: '/v1/rule', value: { '10.0.7.8': rules } },
      ],
    });
    await tab.go('#/clients/10.0.7.8');
    await tab.link('Make it a host').click();
    await showsKeys('role=/roles/db\n');
    await tab.field('Name').fill('mapped');
    await tab.button('Review changes').click();
    await tab.submit('Add the host');
    expect(await client.preview({ ip: '10.0.7.8', path: '/self' })).toEqual(
      expect.objectContaining({ value: { role: { max_connections: '400', port: '5432' } } }),
    );
  });

  test("gives a host another tenant's data only after the user agrees", async () => {
    const { client, tab } = stage;
    const consent = tab.field('Allow this access to the data of another tenant');
    await client.hosts.put('ruby', { addresses: [], tenant: 'ruby', data: { key: 'of ruby' } });
    for (const number of [1, 2])
      await client.hosts.put(`jade-${number}`, { addresses: [`10.34.0.${number}`], tenant: 'jade' });
    await tab.go('#/hosts/jade-1');
    await tab.button('Edit host').click();
    await tab.field('Keys in /self').fill('node=/nodes/jade-1\nother=/nodes/ruby');
    await tab.button('Review changes').click();
    await tab.sees('choose below whether to allow that');
    expect(await tab.button('Save').isDisabled()).toBe(true);
    await consent.check();
    await tab.shows(tab.page.getByRole('list', { name: 'Gains' }), ['/nodes/ruby/key']);
    await tab.submit('Save');
    await tab.go('#/hosts/jade-2');
    await tab.button('Edit rules').click();
    await tab.field('Path of a new rule').fill('/nodes/ruby');
    await tab.button('Allow').click();
    await consent.check();
    await tab.submit('Save rules');
    for (const ip of ['10.34.0.1', '10.34.0.2'])
      expect(await client.preview({ ip, path: '/nodes/ruby/key' })).toMatchObject({ value: 'of ruby' });
  });

  test('withdraws an exposure, and keeps the grant', async () => {
    const { client, tab } = stage;
    const read = () => client.preview({ ip: '10.35.0.1', path: '/nodes/opal/key' });
    await client.hosts.put('opal', { addresses: [], tenant: 'opal', data: { key: 'of opal' } });
    const host = { addresses: ['10.35.0.1'], tenant: 'onyx', mapping: { other: '/nodes/opal' } };
    await client.batch({ do: [{ put: '/v1/hosts/onyx', value: host }], expose: true });
    expect(await read()).toMatchObject({ value: 'of opal' });
    await tab.go('#/hosts/onyx');
    await tab.sees('/nodes/opal of opal');
    await tab.button('Withdraw').click();
    await tab.dialog.getByRole('button', { name: 'Withdraw' }).click();
    await tab.page.getByText('The client may see data of other tenants').waitFor({ state: 'detached' });
    expect(await read()).not.toMatchObject({ value: 'of opal' });
    expect(await client.hosts.get('onyx')).toMatchObject({ value: { mapping: host.mapping } });
  });
}
