import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { nodeId } from '@metad/raft-core';
import { afterEach, beforeAll, describe, expect, test } from 'vitest';
import { issueAuthority, issueNode } from '../../integrations/metadctl/src/certificates/issue.ts';
import { GO_LIMIT_MS } from '../harness/go.ts';
import { FILE, Hypervisor, whyNoHypervisor } from '../harness/hypervisor.ts';
import { metadctl, metadctlOk } from '../harness/metadctl.ts';
import { writeManageCertificate } from '../harness/test-gateway.ts';
import { skipFor } from '../runner/skips.ts';
import { CHROMIUM, LAUNCH_LIMIT_MS, launchChromium } from './chromium.ts';
import { PATIENT, Tab } from './tab.ts';

// A real gateway gets into each condition, and out of it. metadctl and the console must both tell within a minute.

const MAC = '52:54:00:00:00:13';

let folder: string;
let hypervisor: Hypervisor;
let tab: Tab;
let endpoint: string;

const ctl = (line: string) => metadctlOk(...line.split(' '), '--endpoints', endpoint);
const checkCa = (file: string) => metadctl('check', 'ca', join(folder, file), '--endpoints', endpoint);

/** Makes the manage port reachable from outside the hypervisor, through a socket in the shared folder. */
async function openTunnel(): Promise<() => void> {
  const path = join(folder, 'manage.sock');
  writeFileSync(
    join(folder, 'tunnel.cjs'),
    `const net = require('net');
    net.createServer((a) => require('stream').pipeline(a, net.connect(9611, '127.0.0.1'), a, () => {})).listen('${path}');`,
  );
  await hypervisor.run(`${process.execPath} ${folder}/tunnel.cjs &> /dev/null &
    until test -S ${path}; do sleep 0.05; done`);
  const server = createServer((socket) => pipeline(socket, connect(path), socket, () => undefined));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return () => server.close();
}

/** Waits until `check health` and the console's card have this finding about gateways, and no other. */
async function untilHealth(text: RegExp): Promise<void> {
  const inTerminal = async () => (await ctl('check health')).match(/(?<=^\w+ +gateways: ).*/gm);
  const inConsole = tab
    .region('Health')
    .getByRole('listitem')
    .filter({ hasText: /^gateways/i });
  await tab.go('#/cluster');
  await Promise.all([
    expect.poll(inTerminal, { ...PATIENT, interval: 500 }).toEqual([expect.stringMatching(text)]),
    tab.shows(inConsole, [expect.stringMatching(text)]),
  ]);
}

const untilHealthy = () => untilHealth(/1 up$/);

describe('the condition of a gateway', skipFor(CHROMIUM ? whyNoHypervisor() : 'chromium is missing'), () => {
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'metad-gateway-'));
    hypervisor = await Hypervisor.start(folder, ['lan=br0']);
    const [closeTunnel, browser] = [await openTunnel(), await launchChromium()];
    tab = await Tab.open(browser, endpoint);
    await hypervisor.run(`
      for bridge in br0 br1; do ip link add $bridge up type bridge; done
      boot web br0 tap0 ${MAC} 10.0.0.13
      boot other br1 tap1 52:54:00:00:00:14 10.0.0.14
      sed -i 's/>other</>\\&lt;img src=x\\&gt;</' /run/libvirt/qemu/other.xml`);
    await ctl(`host add web-1 ${MAC}@lan`);
    await ctl('put /nodes/web-1/name web-1');
    return async () => {
      await browser.close();
      closeTunnel();
      await hypervisor.stop();
      rmSync(folder, { recursive: true });
    };
  }, GO_LIMIT_MS + LAUNCH_LIMIT_MS);

  afterEach(() => expect(tab.incidents.splice(0)).toEqual([]));

  test('never installed, then up, with its NICs and their hosts', async () => {
    await untilHealth(/1 never installed: hv1$/);
    await hypervisor.startService('run');
    await untilHealthy();
    await hypervisor.untilPort('tap0', { state: 'served' });
    expect(await hypervisor.run('ask web')).toBe('web-1');
    await tab.link('Gateways').click();
    await tab.shows(tab.rows('Gateways'), [
      expect.stringMatching(/^hv1 up \ds ago .* in place 1 served, 1 ignored$/),
    ]);
    await tab.expectAccessible();
    await tab.link('hv1').click();
    await tab.shows(tab.rows('NICs by VM'), [
      `web ${MAC} lan web-1 served –`,
      expect.stringMatching(/^<img src=x> .* ignored tap1 .+/),
    ]);
    await tab.expectAccessible();
    await tab.link('web-1').click();
    await tab.region('Details').getByRole('link', { name: 'hv1' }).waitFor();
    await tab.rows('Requests').getByText('web on hv1').waitFor();
    expect(await ctl('host show web-1')).toMatch(/vm: +web on hv1/);
    expect(await ctl('gateway show hv1')).toMatch(/guard: +in place.*\nweb +\S+ +lan +web-1 +served/s);
  });

  test('the read of a restored copy is not shown as that of the original', async () => {
    await hypervisor.run(`destroy web tap0; boot restored br0 tap2 ${MAC} 10.0.0.13`);
    await hypervisor.untilPort('tap2', { state: 'served', vm: 'restored' });
    await hypervisor.run('ask restored');
    expect(await ctl('requests web-1')).toMatch(/restored on hv1 +GET .* 1\n.*web on hv1 +GET .* 1\n/);
    await tab.shows(tab.rows('Requests').locator('div'), ['restored on hv1', 'web on hv1']);
    await hypervisor.run(`destroy restored tap2; boot web br0 tap0 ${MAC} 10.0.0.13`);
    await expect.poll(() => ctl('gateway show hv1'), PATIENT).toMatch(/^web .* served/m);
  });

  test("a forbidden request is a refusal, which stays the last request after a change of the host's NIC", async () => {
    const [nic, next] = ['52:54:00:00:00:15', '52:54:00:00:00:16'];
    await ctl(`host add db-1 ${nic}@lan --forbid /nodes/db-1/name`);
    await ctl('put /nodes/db-1/role db');
    await hypervisor.run(`boot db br0 tap3 ${nic} 10.0.0.15`);
    await hypervisor.untilPort('tap3', { state: 'served' });
    expect(await hypervisor.run('ask db 2>&1 || true')).toContain('404');
    await tab.go('#/hosts?q=db-1');
    await tab.shows(tab.rows('Hosts'), [expect.stringMatching(/^db-1 refused .* ago 404 /)]);
    await hypervisor.run('destroy db tap3');
    await tab.link('db-1').click();
    await tab.button('Edit host').click();
    await tab.field('Addresses').fill(`${next}@lan`);
    await tab.button('Review changes').click();
    await tab.shows(tab.dialog.locator('.effects'), [
      expect.stringMatching(/host db-1 .* Gains 1 value \/nodes\/db-1\/role Loses nothing/),
      expect.stringMatching(/address 52:54:00:00:00:15@lan .* Gains nothing Loses 1 value/),
    ]);
    await tab.submit('Save');
    await tab.go('#/hosts?q=db-1');
    await tab.shows(tab.rows('Hosts'), [expect.stringMatching(/ ago 404 52:54:00:00:00:16@lan /)]);
    await ctl('host remove db-1 --yes');
  });

  test('silent, off on purpose, and back', async () => {
    await hypervisor.stopService('run');
    await untilHealth(/gateway hv1 .*\bweb\b/);
    expect(await checkCa('ca')).toMatchObject({ code: 1 });
    await tab.go('#/guests');
    await tab.sees(/gateway hv1 .*\bweb\b/);
    await tab.sees('the nodes work, but gateways need attention');
    await ctl('gateway mute hv1');
    await untilHealth(/1 off: hv1$/);
    expect(await checkCa('ca')).toMatchObject({ code: 0, output: expect.stringContaining('hv1: it is off') });
    await ctl('gateway unmute hv1');
    await untilHealth(/gateway hv1 /);
    await hypervisor.startService('run');
    await untilHealthy();
  });

  test('without a guard, while another program owns its table', async () => {
    await hypervisor.stopService('run');
    await hypervisor.run(`
      nft delete table bridge metad-gateway
      mkfifo /run/nft.in
      nft -i <> /run/nft.in &> /dev/null & echo $! > /run/nft.pid
      echo 'add table bridge metad-gateway { flags owner; }' > /run/nft.in
      until nft list table bridge metad-gateway; do sleep 0.05; done`);
    await hypervisor.startService('run');
    await untilHealth(/gateway hv1 has no guard/);
    await hypervisor.run('kill $(< /run/nft.pid)');
    await untilHealthy();
  });

  test('forgotten in a rotation of the CA, and so without a new connection', async () => {
    const authority = await issueAuthority({ name: 'new', days: 1 });
    writeFileSync(join(folder, 'new-ca'), authority.certificate.toString());
    expect(await checkCa('ca')).toMatchObject({ code: 0 });
    expect(await checkCa('new-ca')).toMatchObject({
      code: 1,
      output: expect.stringContaining('hv1: it does not trust'),
    });
    const { certificate, key } = await issueNode(authority, { id: nodeId(1), addresses: [], days: 1 });
    writeFileSync(join(folder, 'key'), key.export({ type: 'pkcs8', format: 'pem' }));
    writeFileSync(join(folder, 'cert'), certificate.toString());
    await untilHealth(/gateway hv1 .*new connection/);
    await tab.go('#/gateways/hv1');
    await tab.sees(/cannot open a new connection to https:.*certificate/);
    await writeManageCertificate(folder);
    await untilHealthy();
  });

  test('with an assignment that it has not applied', async () => {
    await ctl(`gateway add hv2 --managed_bridges br* --nodes https://127.0.0.1:9611 --out ${folder}/hv2`);
    await ctl('gateway assign hv2 --network red=br2:20');
    await tab.go('#/gateways/hv2');
    await tab.shows(tab.rows('Networks by bridge'), ['red br2 20']);
    await tab.sees('assignment pending');
    await tab.expectAccessible();
    await ctl('gateway remove hv2');
  });

  test('with a revoked key, until it has the new file', async () => {
    const file = join(folder, 'new.yaml');
    await ctl(
      `gateway add hv1 --network lan=br0 --nodes https://127.0.0.1:9611 --ca ${folder}/ca --out ${file}`,
    );
    expect(await ctl('gateway remove hv1 --keep_newest')).toContain('which is now revoked');
    await untilHealth(/gateway hv1 .*revoked/);
    await hypervisor.stopService('run');
    await hypervisor.run(`cp ${file} ${FILE}`);
    await hypervisor.startService('run');
    await untilHealthy();
  });
});
