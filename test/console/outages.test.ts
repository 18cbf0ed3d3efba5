import { generateKeyPairSync } from 'node:crypto';
import { describe, expect, onTestFinished, test } from 'vitest';
import { REPORT_HEADER } from '../../packages/metad-api/src/vm/records/gateway-protocol.ts';
import { guideVm, HEALTHY, VM_UUID } from '../../packages/metad-api/test/support/test-gateway.ts';
import { TestGateway, writeManageCertificate } from '../harness/test-gateway.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { NEEDS_CHROMIUM } from './chromium.ts';
import { TOKEN, useStage } from './stage.ts';
import { PATIENT } from './tab.ts';

// These flows have a cluster of their own: a restarted node has lost its requests, and other flows would see that.

describe('the console in an outage', NEEDS_CHROMIUM, () => {
  const stage = useStage();
  const { cluster, proxy } = stage;

  /** The proxy moves to a survivor first, as a load balancer would. */
  async function killLeader(): Promise<number> {
    const leader = await waitUntil(
      async () => (await stage.client.cluster.status()).current_leader,
      'a leader',
    );
    proxy.target = cluster.node(cluster.runningIds.find((id) => id !== leader) ?? 0).ports.manage;
    await cluster.kill9(leader);
    return leader;
  }

  test('loses no text when the connection breaks, and saves it while the leader is killed', async () => {
    const { client, tab } = stage;
    const { version: start } = await client.data.merge('/clusters/shop/name', 'store');
    await tab.go('#/data/clusters/shop/name');
    await tab.shows(tab.region('Stored value'), ['store']);
    await tab.button('Edit').click();
    await tab.field('Value').fill('boutique');
    proxy.fault = 'cut';
    await tab.sees('This node does not respond');
    const other = `http://127.0.0.1:${cluster.node(2).ports.manage}/console/#/data/clusters/shop/name`;
    expect(await tab.link('Node 2').getAttribute('href')).toBe(other);
    expect(await tab.field('Value').inputValue()).toBe('boutique');
    proxy.fault = null;
    await tab.button('Review changes').click();
    const killed = Promise.withResolvers<number>();
    proxy.beforeWrite = () => killLeader().then(killed.resolve, killed.reject);
    await tab.submit('Save');
    await tab.shows(tab.region('Stored value'), ['boutique']);
    const { changes } = await client.history('/clusters/shop/name');
    expect(changes.filter(({ version }) => version > start)).toHaveLength(1);
    await tab.go('#/cluster');
    await tab.sees(`can't reach node ${await killed.promise}`);
    await tab.sees(`To repair it, start node ${await killed.promise}`);
    await tab.page
      .getByRole('img', { name: /leader/ })
      .and(tab.page.getByRole('img', { name: `node ${await killed.promise}: no response` }))
      .waitFor();
  });

  test('says what to do without a quorum, and still shows what a host sees', async () => {
    const { client, tab } = stage;
    await client.mapping.merge('/10.0.7.8', { role: '/roles/db' });
    await stage.catchUp();
    await cluster.kill9(2, 3);
    await tab.go('#/cluster');
    await tab.sees('To repair it, start node 2, node 3. If those nodes are running');
    await tab.expectAccessible();
    await tab.sees('This node has no quorum');
    await tab.go('#/guests');
    await tab.sees(/^Node 2: /);
    await tab.sees('may have sent requests to an unreachable node');
    await tab.sees('the expiry dates of certificates and credentials on node 2, node 3 are not known');
    await tab.go('#/hosts/db-1');
    await tab.page.reload();
    await tab.sees('db-1.shop.internal');

    // A form starts from the node's local copy, but a review shows no gains and losses that may be outdated.
    await tab.go('#/add-host?address=10.0.7.8&name=mapped');
    await expect.poll(() => tab.field('More keys in /self').inputValue(), PATIENT).toBe('role=/roles/db\n');
    await tab.button('Review changes').click();
    await tab.dialog.getByText('this node has no quorum').waitFor();
    expect(await tab.button('Add the host').isDisabled()).toBe(true);
  });

  test('sends no deletion after Cancel, and refuses changes at once without a quorum', async () => {
    const { tab } = stage;
    await tab.go('#/data/sites/fra');
    await tab.button('Delete').click();
    // The proxy holds the request until the browser has canceled it, and then drops it.
    const [arrived, canceled] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    proxy.beforeWrite = () => {
      arrived.resolve();
      return new Promise(() => undefined);
    };
    tab.page.on('requestfailed', (request) => request.url().endsWith('/v1/batch') && canceled.resolve());
    await tab.button('Delete 3 values').click();
    await arrived.promise;
    await tab.button('Cancel').click();
    await tab.sees('The change is not sent again, but it may have been applied.');
    await canceled.promise;
    const sent = tab.urls.length;

    await cluster.kill9(2, 3);
    await tab.sees('This node has no quorum');
    const refusal = tab.page.getByText('Nothing was saved, because this node has no quorum.');
    await tab.button('Delete').click();
    await refusal.waitFor();
    await tab.button('Cancel').click();
    await tab.button('Edit').click();
    await tab.field('YAML').fill('dns: 10.0.0.3');
    await tab.button('Review changes').click();
    await tab.button('Save').click();
    await refusal.waitFor();
    await tab.go('#/cluster');
    await tab.button('Invite a learner').click();
    await tab.button('Create the invitation').click();
    await refusal.waitFor();
    await tab.button('Cancel').click();
    expect(tab.urls.slice(sent).filter((url) => url.endsWith('/v1/batch'))).toEqual([]);
  });

  test('says that a deletion is too large to be undone', async () => {
    const { ports } = await cluster.add(7, '--max_undo_size', '1MiB');
    await cluster.start(7);
    const values = Array.from({ length: 2000 }, (_, i) => [`key-${i}`, 'x'.repeat(1000)]);
    await cluster.client([7]).data.merge('/big', Object.fromEntries(values));
    const direct = await stage.openTab(`http://127.0.0.1:${ports.manage}`);
    await direct.go('#/data/big');
    await direct.button('Delete').click();
    await direct.dialog.getByText('This change cannot be undone').waitFor();
    await direct.button('Delete the whole branch').click();
    await direct.sees("It can't be undone.");
    await direct.sees('the History tab shows whether you can undo');
    await cluster.kill9(7);
  });

  test('needs no token on an open port, warns of that, says how to fill an empty cluster, and shows no health of a dead node', async () => {
    const { ports } = await cluster.add(9, '--cluster_token', TOKEN);
    await cluster.start(9);
    await waitUntil(() => cluster.client([9]).hosts.page(), 'the feature level');
    const direct = await stage.openTab(`http://127.0.0.1:${ports.manage}`);
    await direct.go('#/cluster');
    await direct.sees('To repair it, set manage_token_file.');
    await direct.go('#/guests');
    await direct.link('Add the first host').click();
    await direct.field('Addresses').waitFor();
    await direct.go('#/data');
    await direct.sees('There are no data yet');
    await direct.button('dark').click();
    await direct.page.reload();
    await expect
      .poll(() => direct.page.evaluate('getComputedStyle(document.body).colorScheme'), PATIENT)
      .toBe('dark');
    await direct.button('New').click();
    await direct.field('Name').fill('first/value');
    await direct.button('Continue').click();
    await direct.field('Value').fill('1');
    await direct.button('Review changes').click();
    await direct.submit('Save');
    expect(await cluster.client([9]).data.get('/')).toMatchObject({ value: { first: { value: '1' } } });

    await direct.go('#/cluster');
    await direct.sees('all tests pass');
    await cluster.kill9(9);
    await direct.sees('This node does not respond');
    expect(await direct.page.getByText(/all tests pass|1 of 1|^leader$|Invite a learner/).count()).toBe(0);
  });

  test('makes a host of a NIC that has asked through a gateway', async () => {
    const tls = await writeManageCertificate(cluster.scratch('tls'));
    const { ports } = await cluster.add(8, ...tls.flags);
    await cluster.start(8);
    const client = cluster.client([8]);
    const { publicKey, privateKey } = generateKeyPairSync('ed25519');
    const key = { networks: ['lan'], publicKey: String(publicKey.export({ type: 'spki', format: 'pem' })) };
    await waitUntil(() => client.gateways.add('hv1', key), 'the feature level');
    await client.data.merge('/nodes/b-web-2/role', 'web');
    const gateway = await TestGateway.withKey(privateKey);
    onTestFinished(() => gateway.hangUp());
    await client.networks.put('lan', { holdUnregistered: true });
    const headers = {
      'X-Metad-Gateway-Vm': encodeURIComponent('<b>web (2)'),
      'X-Metad-Gateway-Uuid': VM_UUID,
    };
    const ask = () =>
      gateway.ask(ports.manage, { nic: '52:54:00:00:00:13@lan', path: '/self/node/role', headers });
    expect(await ask()).toMatchObject({ status: 404 });

    const direct = await stage.openTab(`http://127.0.0.1:${ports.manage}`);
    await direct.go('#/guests');
    await direct.sees('<b>web (2) on hv1');
    await direct.link('Make it a host: 52:54:00:00:00:13@lan').click();
    await direct.button('Review changes').click();
    const warning = direct.page.getByText('b-web-2 has no boot files, so a VM that was waiting');
    await direct.shows(warning, [expect.stringMatching(/^b-web-2/)]);
    await direct.submit('Add the host');
    expect(await client.hosts.get('b-web-2')).toMatchObject({ value: { instanceId: VM_UUID } });
    expect(await ask()).toMatchObject({ status: 200, text: 'web', host: 'b-web-2' });
    await direct.go('#/hosts?state=served&network=lan');
    await direct.shows(direct.rows('Hosts').locator('th'), ['b-web-2']);

    await client.hosts.patch('b-web-2', { cloudInit: { 'user-data': '#!/bin/sh' } });
    const smbios = { product: '<i>PC', noCloud: true };
    await gateway.ask(ports.manage, {
      method: 'POST',
      headers: { 'X-Metad-Gateway-Query': 'vms', [REPORT_HEADER]: 'a' },
      body: JSON.stringify({ ...HEALTHY, vms: [guideVm('52:54:00:00:00:13@lan', { smbios })] }),
    });
    await direct.go('#/hosts/b-web-2');
    await direct.sees("This VM's reboots depend on the cluster");
    await direct.sees('To protect the VM, remove ds=nocloud from the VM');
    await direct.sees('<i>PC');
  });
});
