import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { connectGateway, guideVm, VM_UUID } from '../../packages/metad-api/test/support/test-gateway.ts';
import { InProcessSite, warningsIn } from './site.ts';

const NIC = '52:54:00:00:00:13@red';
const NOVA = 'OpenStack Nova';

async function open() {
  const site = await InProcessSite.open();
  site.addGateway('red', 'blue');
  const file = (script: string) => join(site.folderWith('user-data', `#!/bin/${script}`), 'user-data');
  const warningsOf = async (line: string) => warningsIn(await site.must(line));
  return { site, file, warningsOf, gateway: await connectGateway(site.node.apps) };
}

describe('host show and host list', () => {
  test.each([
    ['the guide', {}, VM_UUID, 'safe', ''],
    ['an instance id in capitals', {}, VM_UUID.toUpperCase(), 'safe', ''],
    ["RDO's product", { smbios: { product: 'OpenStack Compute', noCloud: false } }, VM_UUID, 'safe', ''],
    ['the asset tag', { smbios: { product: '', assetTag: NOVA } }, VM_UUID, 'safe', ''],
    ['another instance id', {}, 'i-1', 'at-risk', `; then give the host the instance id ${VM_UUID}\n`],
    ['no UUID', { uuid: '' }, VM_UUID, 'at-risk', 'give the VM a UUID'],
    [
      'no product',
      { smbios: { product: '', noCloud: false } },
      VM_UUID,
      'at-risk',
      `keys; set the VM's SMBIOS product to ${NOVA}; `,
    ],
    [
      'NoCloud beside OpenStack',
      { smbios: { product: NOVA, noCloud: true } },
      VM_UUID,
      'at-risk',
      "remove ds=nocloud from the VM's SMBIOS serial number or kernel options; see docs/",
    ],
    ['no SMBIOS data', { smbios: undefined }, VM_UUID, 'unknown', ''],
    ['another NIC', { nic: '52:54:00:00:00:13@blue' }, VM_UUID, 'unknown', ''],
  ])('a VM with %s', async (_, vm, instanceId, state, remedy) => {
    const { site, file, gateway } = await open();
    await site.must(`host add web ${NIC} --instance-id ${instanceId} --cloud-init ${file('sh')}`);
    await gateway.report([guideVm(NIC, vm)]);
    const shown = await site.must('host show web');
    expect(shown).toMatch(new RegExp(`^ +reboot: +${state.replace('-', ' ')}: `, 'm'));
    expect(shown.match(/^warning: .*\n?/gm) ?? []).toEqual(remedy ? [expect.stringContaining(remedy)] : []);
    for (const filter of ['safe', 'at-risk', 'unknown'])
      expect((await site.must(`host list --reboot ${filter}`)).includes(NIC), filter).toBe(filter === state);
  });

  test('the list has the UUID and the cause, and counts the hosts that it knows nothing of', async () => {
    const { site, file, gateway } = await open();
    await site.must(
      `host add web ${NIC} --cloud-init ${file('sh')}`,
      'host add a 10.0.0.1',
      'host add b 10.0.0.2',
    );
    await gateway.report([guideVm(NIC)]);
    const listed = await site.must('host list --reboot at-risk');
    expect(listed).toMatch(
      new RegExp(`^web +${NIC} +vm on hv +${VM_UUID} +at risk: the host's instance id`, 'm'),
    );
    expect(warningsIn(listed)).toEqual([
      'it is unknown whether 2 more hosts can reboot without the cluster; list them with --reboot unknown',
    ]);
    expect(await site.must('host list --reboot at-risk -o json')).toContain(VM_UUID);
    await site.must('profile set base', 'host edit a --profile base');
    for (const filter of ['--profile base', '--prefix b'])
      expect(warningsIn(await site.must(`host list --reboot at-risk ${filter}`)), filter).toEqual([
        'it is unknown whether 1 more host can reboot without the cluster; list them with --reboot unknown',
      ]);
  });

  test.each(['version: v1alpha1\nmachine: {}', '{"ignition": {"version": "3.0.0"}}', '#ps1\ndir'])(
    'a guest with the user-data %j gets no advice for cloud-init',
    async (userData) => {
      const { site, gateway, warningsOf } = await open();
      await gateway.report([guideVm(NIC, { smbios: { product: '', noCloud: true } })]);
      const added = await warningsOf(
        `host add web ${NIC} --cloud-init ${site.folderWith('user-data', userData)}`,
      );
      expect(added).toEqual([expect.stringContaining('already running')]);
      expect(await site.must('host show web')).toMatch(
        /reboot: +unknown: the user-data is not for cloud-init/,
      );
    },
  );

  test('two VMs of one host are not told to take the UUID of either', async () => {
    const { site, file, gateway } = await open();
    const second = '52:54:00:00:00:14@red';
    await site.must(`host add web ${NIC} ${second} --instance-id ${VM_UUID} --cloud-init ${file('sh')}`);
    await gateway.report([guideVm(NIC), guideVm(second)]);
    expect(await site.must('host show web')).toMatch(/reboot: +safe/);
    await gateway.report([guideVm(NIC), guideVm(second, { uuid: VM_UUID.replace('7', '8') })]);
    expect(await site.must('host show web')).toContain('; then give each VM a host of its own\n');
  });

  test('a host without boot files is at risk only if its VM asks for them', async () => {
    const { site, gateway } = await open();
    await site.must(`host add web ${NIC} --instance-id ${VM_UUID}`);
    await gateway.report([guideVm(NIC)]);
    expect(await site.must('host show web')).toContain('at risk: the host has no boot files');
    await gateway.report([guideVm(NIC, { name: '\u001b[2J', smbios: { product: '\n', noCloud: false } })]);
    expect(await site.must('host show web')).toMatch(/\\u\{1b\}\[2J on hv\n.*\n.*\\n\n +reboot: +safe/);
  });
});

describe('a VM that runs before its registration', () => {
  const ask = (site: InProcessSite, client: string) =>
    site.node.metadata('/openstack', {
      client,
      headers: { 'x-metad-gateway-vm': 'web', 'x-metad-gateway-uuid': VM_UUID },
    });

  test('is suggested with its UUID, unless that or its name belongs to a host', async () => {
    const { site } = await open();
    await ask(site, NIC);
    expect(await site.must('requests --unknown')).toContain(
      `  metadctl host add web ${NIC} --instance-id ${VM_UUID} --cloud-init FILE\nThen reboot`,
    );
    await site.must(`host add other 10.0.0.1 --instance-id ${VM_UUID}`);
    expect(await site.must('requests --unknown')).toMatch(
      /an existing host has the VM's UUID.* metadctl host show other\./,
    );
    await site.must('host remove other --yes', 'host add web 10.0.0.1');
    expect(await site.must('requests --unknown')).toContain(`existing host: metadctl host add web ${NIC}\n`);
  });

  test('is counted with the others of its write', async () => {
    const { site, warningsOf, gateway } = await open();
    const nics = [1, 2, 3, 4, 5, 6].map((n) => `52:54:00:00:00:0${n}@red`);
    await gateway.report(nics.map((nic, n) => guideVm(nic, { uuid: VM_UUID.replace('7', String(n)) })));
    const hosts = nics.map((nic, n) => [`h${n}`, { macs: [nic], cloudInit: { 'user-data': '#!/bin/sh' } }]);
    expect(await warningsOf(`apply ${site.fileWith({ hosts: Object.fromEntries(hosts) })} --yes`)).toEqual([
      expect.stringMatching(/^"h0" and 5 more: the VM is already running/),
      expect.stringMatching(
        /^"h0" and 5 more: cloud-init needs the cluster at every reboot.* host list --reboot at-risk/,
      ),
    ]);
  });

  test('is to be rebooted, and needs its UUID as instance id', async () => {
    const { site, file, warningsOf, gateway } = await open();
    const add = `host add web ${NIC} --cloud-init ${file('sh')}`;
    expect(await warningsOf(`${add} --dry-run`)).toEqual([]);
    await gateway.report([guideVm(NIC)]);
    const reboot = expect.stringMatching(/^"web": the VM is already running.*reboot it/);
    expect(await warningsOf(`${add} --dry-run`)).toEqual([reboot, expect.stringContaining(VM_UUID)]);
    expect(await warningsOf(`${add} --instance-id ${VM_UUID}`)).toEqual([reboot]);
    await site.must('host remove web --yes', `host add web 10.0.0.1@red --cloud-init ${file('sh')}`);
    expect(await warningsOf(`host add web ${NIC}`)).toEqual([]);
  });
});

describe('a change of boot files', () => {
  const IGNORED = expect.stringMatching(/does not apply this change.*cloud-init clean --reboot/);

  test('says so once a guest has fetched them', async () => {
    const { site, file, warningsOf } = await open();
    await site.must(`host add web 10.0.0.1@red --cloud-init ${file('sh')}`);
    expect(await warningsOf(`host edit web --cloud-init ${file('bash')}`)).toEqual([]);
    await site.read('10.0.0.1@red', '/nocloud/user-data');
    expect(await warningsOf(`host edit web --cloud-init ${file('bash')} --tenant red`)).toEqual([]);
    expect(await warningsOf(`host edit web --cloud-init ${file('dash')}`)).toEqual([IGNORED]);
    const fleet = site.fileWith({ hosts: { web: { cloudInit: { 'user-data': '#!/bin/zsh' } } } });
    expect(await warningsOf(`apply ${fleet} --yes`)).toEqual([IGNORED]);
    await site.must('host remove web --yes', `host add web 10.0.0.1@red --cloud-init ${file('sh')}`);
    expect(await warningsOf(`host edit web --cloud-init ${file('bash')}`)).toEqual([]);
  });

  test('says so once for many running VMs that have never asked this node', async () => {
    const { site, file, warningsOf, gateway } = await open();
    const nics = [1, 2, 3].map((n) => `52:54:00:00:00:0${n}@red`);
    for (const [n, nic] of nics.entries())
      await site.must(`host add web-${n} ${nic} --cloud-init ${file('sh')}`);
    await gateway.report(nics.slice(1).map((nic) => guideVm(nic)));
    expect(await warningsOf(`host edit --prefix web- --yes --cloud-init ${file('bash')}`)).toEqual([
      expect.stringMatching(/^"web-1" and 1 more: a guest that has booted does not apply/),
    ]);
  });

  test('tells a guest that will follow a new instance id from one that never asks', async () => {
    const { site, file, warningsOf, gateway } = await open();
    await site.must(`host add web ${NIC} --cloud-init ${file('sh')}`);
    await gateway.report([guideVm(NIC)]);
    expect(await warningsOf(`host edit web --instance-id ${VM_UUID}`)).toEqual([
      expect.stringContaining('is provisioned again at its next boot'),
    ]);
    expect(await warningsOf('host edit web --instance-id i-2')).toEqual([
      IGNORED,
      expect.stringContaining(VM_UUID),
    ]);
  });
});
