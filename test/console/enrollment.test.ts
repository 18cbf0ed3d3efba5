import { join } from 'node:path';
import { afterEach, beforeAll, describe, expect, test } from 'vitest';
import { guideVm } from '../../packages/metad-api/test/support/test-gateway.ts';
import { useCluster } from '../harness/cluster.ts';
import { metadctlOk } from '../harness/metadctl.ts';
import { TestGateway, writeManageCertificate } from '../harness/test-gateway.ts';
import { LAUNCH_LIMIT_MS, launchChromium, NEEDS_CHROMIUM } from './chromium.ts';
import { Tab } from './tab.ts';

// A gateway needs a manage port with TLS, which the stage of the other flows lacks. The tests build on each other.

const vmOf = (number: number, name: string) => ({
  nic: `52:54:00:00:00:0${number}@lan`,
  uuid: `7c9e6679-7425-40de-944b-e07fc1f90ae${number}`,
  name,
});
const WEB = vmOf(1, 'Web server');
const ODD = vmOf(2, '<img src=x>\u202e"db');

describe('enrollment in the console', NEEDS_CHROMIUM, () => {
  const cluster = useCluster();
  const port = () => cluster.node(1).ports.manage;
  let gateway: TestGateway;
  let tab: Tab;

  function boot({ nic, uuid, name }: typeof WEB) {
    const headers = { 'X-Metad-Gateway-Uuid': uuid, 'X-Metad-Gateway-Vm': encodeURIComponent(name) };
    return gateway.ask(port(), { nic, path: '/openstack/latest/meta_data.json', headers });
  }

  async function save(): Promise<void> {
    await tab.button('Review changes').click();
    await tab.submit('Save');
  }

  beforeAll(async () => {
    const folder = cluster.scratch('files');
    const { flags, ca } = await writeManageCertificate(folder);
    const [browser] = await Promise.all([launchChromium(), cluster.form(1, ...flags)]);
    const file = join(folder, 'hv1.yaml');
    const ctl = (...args: string[]) =>
      metadctlOk(...args, '--endpoints', `https://127.0.0.1:${port()}`, '--ca', ca);
    await ctl('gateway', 'add', 'hv1', '--network', 'lan=br0', '--out', file);
    for (const name of ['base', 'web']) await cluster.client([1]).profiles.put(name, {});
    gateway = await TestGateway.fromFile(file);
    tab = await Tab.open(browser, `http://127.0.0.1:${port()}`);
    return async () => {
      gateway.hangUp();
      await browser.close();
    };
  }, LAUNCH_LIMIT_MS);

  afterEach(() => expect(tab.incidents.splice(0)).toEqual([]));

  test("is turned on in the network's form", async () => {
    await tab.go('#/networks');
    await tab.button('Edit lan').click();
    await tab.field('Enrollment').fill('base');
    await tab.field('Profiles by tag').fill('web');
    await tab.field('Enrollment limit').fill('0');
    await tab.sees('Enter a whole number from 1');
    await tab.field('Enrollment limit').fill('2');
    await tab.field('Tenant').fill('red');
    await save();
    await tab.shows(tab.rows('Networks'), [
      expect.stringContaining(' base by tag: web at most 2 hosts tenant: red '),
    ]);
  });

  test("shows and finds a host by its VM's name, which stays text and survives an edit", async () => {
    const [{ host = '' }, odd] = [await boot(WEB), await boot(ODD)];
    await gateway.report(port(), { vms: [WEB, ODD] });
    await tab.go('#/hosts');
    await tab.sees(/^<img src=x>[^\u202e]+"db$/);
    await tab.sees('Web server');
    await tab.field('Search hosts').fill('web SERV');
    await tab.shows(tab.rows('Hosts').locator('th'), [`${host} enrolled: Web server`]);
    await tab.link(host).click();
    await tab.region('Details').getByText(`only for the VM with the UUID ${WEB.uuid}`).waitFor();
    await tab.button('Edit host').click();
    await tab.field('Profiles').fill('base web');
    await save();
    expect(await cluster.client([1]).hosts.get(host)).toMatchObject({
      value: { profiles: ['base', 'web'], instanceId: WEB.uuid, enrolled: { vm: WEB.name, uuid: WEB.uuid } },
    });
    await tab.sees(`changed ${host} "Web server" (profiles)`);
    await tab.go('#/history');
    await tab.sees(`the gateway hv1 enrolled ${host} "Web server"`);
    await tab.sees(new RegExp(`enrolled ${odd.host} "<img src=x>[^\u202e]+\\\\"db"$`));
  });

  test('says why a VM is not enrolled, and what to do', async () => {
    const refused = [{ ...vmOf(3, 'clone'), nic: WEB.nic }, vmOf(4, 'surplus')];
    for (const vm of refused) await boot(vm);
    await gateway.report(port(), { vms: refused.map((vm) => guideVm(vm.nic, vm)) });
    const reasons = [
      expect.stringMatching(
        /clone .*not enrolled: the VM's MAC address is enrolled .* metadctl host show vm-\w+$/,
      ),
      expect.stringMatching(/surplus .*not enrolled: the network has reached its limit .* --enroll-limit N$/),
    ];
    await tab.go('#/');
    await tab.shows(tab.rows('Unknown addresses'), reasons.toReversed());
    expect(await tab.page.getByText('Make it a host').count()).toBe(0);
    await tab.expectAccessible();
    await tab.go('#/gateways/hv1');
    await tab.shows(tab.rows('NICs by VM'), reasons);
    await tab.shows(tab.rows('NICs by VM').locator('.badge'), ['refused', 'refused']);
  });

  test("filters hosts by profile, and shows a VM's present name and its remedy", async () => {
    await gateway.report(port(), {
      vms: [
        { ...WEB, name: 'shop' },
        { ...ODD, nic: vmOf(9, '').nic },
      ],
    });
    await tab.go('#/hosts');
    await tab.page.getByLabel('Profile', { exact: true }).selectOption('web');
    await tab.shows(tab.rows('Hosts').locator('th'), [expect.stringContaining('enrolled: shop (renamed)')]);
    const { items } = await cluster.client([1]).hosts.page({ instanceId: ODD.uuid });
    await tab.go(`#/hosts/${items[0]?.name}`);
    await tab.sees(/"<img src=x>[^\u202e]+ the NIC 52:54:00:00:00:09@lan; nothing proves/);
    await tab.sees(/metadctl host reattach HOST UUID NIC/);
    await tab.expectAccessible();
  });

  test("a profile's page has its values and its networks", async () => {
    await cluster.manage(1, 'PUT', '/v1/data/profiles/web', { workers: '<b>4' });
    await tab.go('#/profiles/web');
    await tab.region('Values').getByText('<b>4').waitFor();
    await tab.region('Details').getByText('lan (by tag)').waitFor();
    await tab.expectAccessible();
  });
});
