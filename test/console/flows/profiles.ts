import { expect, test } from 'vitest';
import type { Stage } from '../stage.ts';

const HAND_OVER = 'Hand over the data and boot files of the previous tenant';

/** The life of a profile. */
export function profileFlows(stage: Stage): void {
  const save = async (action: string, ...texts: string[]) => {
    const { tab } = stage;
    await tab.button('Review changes').click();
    for (const text of texts) await tab.dialog.getByText(text).first().waitFor();
    await tab.submit(action);
  };

  test('lets a profile and a host add to earlier files, and shows the parts', async () => {
    const { client, tab } = stage;
    const having = (word: string) => ({ cloudInit: { 'user-data': `#cloud-config\nruncmd: [${word}]\n` } });
    const profiles = ['lower', 'upper'];
    for (const name of profiles) await client.profiles.put(name, having(name));
    await client.hosts.put('stacked', { addresses: ['10.42.0.1'], profiles, ...having('own') });
    for (const [noun, name] of [
      ['profile', 'upper'],
      ['host', 'stacked'],
    ]) {
      await tab.go(`#/${noun}s/${name}`);
      await tab.button(`Edit ${noun}`).click();
      await tab.page.getByLabel(/^Merge:/).check();
      await save('Save', `merge of ${noun} ${name}`);
    }
    for (const word of [...profiles, 'own'])
      await tab.region('Boot files').getByText(`runcmd: [${word}]`).waitFor();
    await tab.expectAccessible();
  });

  test('pages through all hosts of a profile', async () => {
    const { client, tab } = stage;
    await client.profiles.put('many', {});
    const names = Array.from({ length: 21 }, (_, i) => `many-${10 + i}`);
    for (const [i, name] of names.entries())
      await client.hosts.put(name, { addresses: [`10.41.0.${i + 1}`], profiles: ['many'] });
    await tab.go('#/profiles/many');
    const details = tab.region('Details');
    await details.getByText('21 hosts').waitFor();
    await details.getByText('many-29').waitFor();
    await tab.button('Next').click();
    await details.getByText('many-30').waitFor();
  });

  test('adds a profile, gives it to hosts, undoes a change of its file, and removes it', async () => {
    const { client, tab } = stage;
    const cloudInit = { 'vendor-data': 'packages: []' };
    await client.profiles.put('base', { cloudInit, data: { ntp: 'one' }, tenant: '<b>acme</b>' });
    await tab.link('Profiles').click();
    await tab.button('Add a profile').click();
    await tab.field('Name').fill('web');
    await save('Add the profile', 'Adds 1 profile');
    await tab.button('Add a file').click();
    await tab.field('user-data').fill('#cloud-config\nruncmd: [first]\n');
    await save('Save', 'Save user-data of the profile web?', 'Adds 1 boot file');

    await client.hosts.put('app-1', { addresses: ['10.40.0.1'] });
    await tab.go('#/hosts/app-1');
    await tab.button('Edit host').click();
    await tab.field('Profiles').fill('base, web');
    await save('Save', 'profiles of host app-1', '/profiles/base/ntp');
    await tab.region('Boot files').getByText('It comes from the profile web.').waitFor();
    await tab.region('Mapping').getByText('/self/profile').first().waitFor();
    await tab.expectAccessible();
    await tab.button('Edit rules').click();
    await tab.field('Path of a new rule').fill('/profiles');
    await tab.button('Forbid').click();
    await tab.region('Edit the rules').locator('.effect').getByText('/profiles/base/ntp').waitFor();
    await tab.button('Discard').click();

    await tab.link('Add one like this').click();
    await tab.field('Name').fill('app-2');
    await tab.field('Addresses').fill('10.40.0.2');
    await save('Add the host', 'profiles of host app-2');
    expect(await client.hosts.get('app-2')).toMatchObject({
      value: { profiles: ['base', 'web'], files: [] },
    });

    await tab.link('Profiles').click();
    await tab.shows(tab.rows('Profiles'), ['base <b>acme</b> vendor-data 2', 'web user-data 2']);
    await tab.expectAccessible();
    await tab.link('web').click();
    await tab.link('app-2').waitFor();
    await tab.button('Edit user-data').click();
    await tab.field('user-data').fill('#cloud-config\nruncmd: [second]\n');
    await save('Save', "apply only at a VM's first boot");
    const history = tab.region('History');
    await history.getByText('changed user-data of the profile web').click();
    await history.getByText('runcmd: [second]').waitFor();
    await tab.expectAccessible();
    await history.getByRole('button', { name: /^Undo/ }).first().click();
    await tab.dialog.getByRole('button', { name: /^Undo/ }).click();
    await tab.region('Boot files').getByText('runcmd: [first]').waitFor();

    await tab.go('#/profiles/base');
    await tab.sees('Guests may ignore a part of the boot files');
    await tab.button('Edit profile').click();
    await tab.field('Tenant').fill('');
    await tab.button('Review changes').click();
    await tab.field(HAND_OVER).check();
    await tab.dialog.getByText('Changes 1 profile').waitFor();
    await tab.submit('Save');
    await tab.button('Remove profile').click();
    await tab.dialog.getByText('has the profile "base"').waitFor();
    await tab.button('Cancel').click();
    for (const host of ['app-1', 'app-2']) await client.hosts.patch(host, { profiles: ['web'] });
    await tab.button('Remove profile').click();
    await tab.field('Remove its data at /profiles/base, too').check();
    await tab.dialog.getByText('Removes 1 profile and 1 value').waitFor();
    await tab.submit('Remove the profile');
    await tab.shows(tab.rows('Profiles'), ['web user-data 2']);

    await stage.signInAs('operator', { read: true, write: true, rules: true }, '#/profiles/web');
    await tab.region('Boot files').getByText('runcmd: [first]').waitFor();
    await history.getByText('added the profile web').waitFor();
    const forAdmins = /^(Undo|Edit user-data|Add a file|Remove)/;
    expect(await tab.page.getByRole('button', { name: forAdmins }).count()).toBe(0);
  });

  test('keeps the tenant that somebody else sets while the form is open', async () => {
    const { client, tab } = stage;
    await client.profiles.put('shared', {});
    await tab.go('#/profiles/shared');
    await tab.button('Edit profile').click();
    await client.profiles.put('shared', { tenant: 'acme' });
    await tab.page.getByLabel(/^Merge:/).check();
    await save('Save');
    expect(await client.profiles.get('shared')).toMatchObject({ value: { tenant: 'acme', merge: true } });
    await tab.button('Edit profile').click();
    await tab.field('Tenant').fill('mine');
    await client.profiles.put('shared', { tenant: 'theirs', takeData: true });
    await tab.button('Review changes').click();
    await tab.field(HAND_OVER).check();
    await tab.sees('Somebody else has changed the tenant');
    await tab.field("Replace the other person's change").check();
    await tab.submit('Save');
    expect(await client.profiles.get('shared')).toMatchObject({ value: { tenant: 'mine' } });
  });

  test('passes a profile to another tenant only after the user agrees to hand over its data', async () => {
    const { client, tab } = stage;
    await client.profiles.put('owned', { tenant: 'ruby', data: { password: 'of ruby' } });
    await tab.go('#/profiles/owned');
    await tab.button('Edit profile').click();
    await tab.field('Tenant').fill('jade');
    await tab.button('Review changes').click();
    await tab.sees('belongs to the tenant "ruby", so another tenant would get its data and boot files');
    expect(await tab.button('Save').isDisabled()).toBe(true);
    await tab.field(HAND_OVER).check();
    await tab.dialog.getByText('Changes 1 profile').waitFor();
    await tab.field(HAND_OVER).uncheck();
    await tab.sees('choose below whether to hand the data over');
    expect(await tab.button('Save').isDisabled()).toBe(true);
    await tab.field(HAND_OVER).check();
    await tab.submit('Save');
    expect(await client.profiles.get('owned')).toMatchObject({ value: { tenant: 'jade' } });
  });

  test("gives a new host the data of another tenant's removed host only after the user agrees", async () => {
    const { client, tab } = stage;
    await client.hosts.put('heir', {
      addresses: ['10.43.0.1'],
      tenant: 'ruby',
      data: { password: 'of ruby' },
    });
    await client.hosts.delete('heir');
    await tab.go('#/add-host?name=heir&address=10.43.0.2');
    await tab.field('Tenant').fill('jade');
    await tab.button('Review changes').click();
    await tab.sees('still has the data of a removed host of the tenant "ruby"');
    await tab.field(HAND_OVER).check();
    await tab.submit('Add the host');
    expect(await client.hosts.get('heir')).toMatchObject({ value: { tenant: 'jade' } });
  });
}
