import { expect, onTestFinished, test } from 'vitest';
import { waitUntil } from '../../harness/wait-until.ts';
import type { Stage } from '../stage.ts';

/** The page of a healthy cluster. */
export function clusterFlows(stage: Stage): void {
  const { cluster } = stage;

  test('shows the members, open waits, and the command for a change', async () => {
    const { tab } = stage;
    await tab.go('#/cluster');
    await tab.sees('the cluster can lose 1 more voter');
    await tab.page
      .getByRole('img', { name: /^node 1: \w+, node 2: \w+, node 3: \w+$/ })
      .and(tab.page.getByRole('img', { name: /leader/ }))
      .waitFor();
    await tab.sees('all tests pass');
    await tab.field('Change of the members').selectOption('Replace');
    await tab.field('Member').selectOption('node 2');
    await tab.sees('metadctl cluster replace 2 [ADDRESS]');
    await tab.field('Change of the members').selectOption('Replace, without packages');
    await tab.sees('metadctl member replace 2 NEW_ID HOST:PORT');

    const headers = { 'X-Forwarded-For': '10.0.0.11', Accept: 'text/event-stream' };
    const stream = await fetch(`http://127.0.0.1:${cluster.node(1).ports.metadata}/self`, { headers });
    await tab.expectAccessible();
    await tab.shows(tab.page.locator('figcaption'), [
      expect.stringMatching(/^Reads\/s · node 1 [\d.]+$/),
      expect.stringMatching(/^Writes\/s · cluster [\d.]+$/),
      'Watches · node 1 1',
    ]);
    await stream.body?.cancel();
  });

  test('shows which node is slow, and why', async () => {
    const { tab } = stage;
    onTestFinished(() => tab.page.unrouteAll({ behavior: 'ignoreErrors' }));
    await tab.page.route(/\/v1\/cluster\/members/, async (route) => {
      const response = await route.fetch();
      const slow = { cause: 'disk', delay_ms: 800, fastest_ms: 2 };
      const json = JSON.parse(await response.text(), (_, value) =>
        value?.id === 2 && 'slow' in value ? { ...value, slow } : value,
      );
      await route.fulfill({ response, json });
    });
    await tab.go('#/cluster');
    await tab.sees('slow disk (800 ms)');
    await tab.sees('node 2 has a slow disk: an fsync takes 800 ms');
    await tab.page.getByRole('img', { name: /node 2: slow disk/ }).waitFor();
    await tab.expectAccessible();
  });

  test('has room in the side bar for the version after a restore', async () => {
    const { tab } = stage;
    await tab.go('#/cluster');
    const overflow = await tab.page.locator('.contact.live').evaluate((line) => {
      line.lastElementChild?.append('179915000000000');
      const pixels = line.scrollWidth - line.clientWidth;
      line.lastElementChild?.lastChild?.remove();
      return pixels;
    });
    expect(overflow).toBe(0);
  });

  test('shows the last comparison', async () => {
    const { client, tab } = stage;
    // A node that has just started may be absent at first.
    await waitUntil(async () => {
      const { nodes } = await client.cluster.compare();
      return Object.values(nodes).every(({ verdict }) => verdict === 'agrees');
    }, 'a comparison of all nodes');
    await tab.go('#/cluster');
    await tab.sees('3 nodes agree');
  });

  test('shows the last backup, and warns when it is overdue', async () => {
    const { client, tab } = stage;
    await tab.go('#/cluster');
    await tab.sees('none is recorded');
    const { cluster: id } = await client.cluster.lastBackup();
    const backup = {
      cluster: id ?? '',
      location: 's3://b/<i>',
      version: 7,
      checksum: 'a'.repeat(64),
      bytes: 1,
      encrypted: true,
    };
    await client.cluster.recordBackup({ ...backup, every_seconds: 1 });
    await tab.sees('overdue, version 7, encrypted');
    await tab.sees('one is expected every 1s: s3://b/<i>');
    await client.cluster.recordBackup({ ...backup, encrypted: false, every_seconds: 3600 });
    await tab.sees('version 7, not encrypted');
    await tab.go('#/guests');
    await tab.sees(/^the last backup was made \d+s ago, version 7, not encrypted/);
    const place = { name: '<b>far</b>', scheduled: true, checked: true };
    await client.cluster.recordBackup({ ...backup, every_seconds: 3600, place });
    await tab.sees(/^in <b>far<\/b>: \d+s ago, version 7/);
  });

  test('makes an invitation, shows it once, and revokes it', async () => {
    const { client, tab } = stage;
    await tab.go('#/cluster');
    await tab.button('Invite a learner').click();
    await tab.field('Learners').fill('3');
    await tab.field('Expires').fill('soon');
    await tab.button('Create the invitation').click();
    await tab.dialog.getByRole('alert').waitFor();
    await tab.field('Expires').fill('never');
    await tab.button('Create the invitation').click();
    const secret = await tab.region('Invitation').innerText();
    expect(secret).toMatch(/^metad_invitation_\S+$/);
    await tab.expectAccessible();
    const made = (await client.cluster.invitations()).at(-1);
    await tab.dialog.getByText(`use its id ${made?.id}`).waitFor();
    await tab.button('Close').click();
    expect(made).toMatchObject({
      state: 'valid',
      uses: 3,
      expires: null,
      removeAfterSeconds: 86_400,
      tokens: false,
    });
    expect(await tab.page.content()).not.toContain(secret);
    await tab.button(`Revoke ${made?.id}`).click();
    await tab.sees('There are no valid invitations.');
    expect((await client.cluster.invitations()).at(-1)).toMatchObject({ state: 'revoked' });
  });
}
