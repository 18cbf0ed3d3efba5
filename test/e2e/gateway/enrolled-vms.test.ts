import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { GO_LIMIT_MS } from '../../harness/go.ts';
import { METADCTL } from '../../harness/script-process.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { skipFor } from '../../skips.ts';
import { Hypervisor, whyNoHypervisor } from './hypervisor.ts';

// The real gateway enrolls the VMs in libvirt's and Proxmox's files, and lists them for pruning. The tests build on each other.

const NODES = '/etc/pve/nodes';
const TAGS = '<metadata><m:tags xmlns:m="urn:metad">web</m:tags></metadata>';
const macOf = (n: number) => `52:54:00:00:00:0${n}`;
const uuidOf = (n: number) => `5e1f0000-0000-4000-8000-00000000000${n}`;

let folder: string;
let hypervisor: Hypervisor;
const run = (script: string) => hypervisor.run(script);
const ctl = (args: string) => run(`${process.execPath} ${METADCTL} ${args} --endpoints 127.0.0.1:9611`);
const read = (vm: string, file: string) =>
  run(`on ${vm} curl -s -m 20 http://169.254.169.254/nocloud/${file}`);
const orphans = async () => (await ctl('host prune --dry-run')).match(/gone: (\d+ of \d+)/)?.[1];

/** The network holds the requests of a VM without a host, so curl runs out of time. */
const expectHeld = (vm: string) =>
  expect(run(`on ${vm} curl -s -m 2 http://169.254.169.254/nocloud/user-data`)).rejects.toThrow(
    'exit code 28',
  );

/** Starts the VM `10N` of Proxmox, which is named `twin`. */
async function startProxmoxVm(n: number, { mac = n, uuid = n, tags = '' }): Promise<void> {
  await run(`
    printf '%s\\n' 'name: twin' 'tags: ${tags}' 'smbios1: uuid=${uuidOf(uuid)}' 'net0: virtio=${macOf(mac)},bridge=br0' \
      > ${NODES}/a/qemu-server/10${n}.conf
    plug vm${n} br0 tap10${n}i0 ${macOf(mac)} 10.0.0.${n}`);
  await hypervisor.untilPort(`tap10${n}i0`, { state: 'served' });
}

describe('enrollment on a hypervisor', { ...skipFor(whyNoHypervisor()), timeout: 120_000 }, () => {
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'metad-gateway-'));
    hypervisor = await Hypervisor.start(folder, ['lan=br0']);
    for (const name of ['base', 'web', 'unlisted'])
      await waitUntil(
        () =>
          hypervisor.put(`profiles/${name}`, { cloudInit: { 'user-data': `#!${name}` } }).then(() => true),
        'profiles',
      );
    await ctl('network set lan --enroll base --enroll-choices web');
    await run(`
      mount -t tmpfs none /mnt; cp -a /etc /mnt; mount --bind /mnt/etc /etc; rm -rf /mnt/etc/{pve,libvirt}
      mkdir -p ${NODES}/{a,b}/qemu-server /etc/libvirt/qemu; ip link add br0 up type bridge`);
    await hypervisor.startService('run');
  }, GO_LIMIT_MS);

  afterAll(async () => {
    await hypervisor?.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  test('a tag chooses a profile only if the network lists it', async () => {
    await run(`
      plug vm1 br0 vnet1 ${macOf(1)} 10.0.0.1; define vm1 vnet1 ${macOf(1)} '<uuid>${uuidOf(1)}</uuid>${TAGS}'`);
    await hypervisor.untilPort('vnet1', { state: 'served' });
    await startProxmoxVm(2, { tags: 'other;web' });
    await startProxmoxVm(3, { tags: 'unlisted' });
    for (const [at, profile] of ['web', 'web', 'base'].entries()) {
      expect(await read(`vm${at + 1}`, 'user-data')).toBe(`#!${profile}`);
      expect(await read(`vm${at + 1}`, 'meta-data')).toContain(uuidOf(at + 1));
    }
  });

  test("a VM with another's name and UUID gets nothing", async () => {
    await startProxmoxVm(4, { uuid: 2 });
    await expectHeld('vm4');
    expect(await ctl('requests --unknown')).toContain('not enrolled: a host has its UUID');
  });

  test('a stopped VM and a migrated one survive pruning', async () => {
    await run(`destroy vm3 tap103i0; mv ${NODES}/{a,b}/qemu-server/102.conf`);
    expect(await orphans()).toBe('0 of 3');
  });

  test('a reused MAC address gets nothing until the old host is pruned', async () => {
    await run(`rm ${NODES}/a/qemu-server/103.conf`);
    await startProxmoxVm(5, { mac: 3 });
    await expectHeld('vm5');
    const reason = 'its MAC address is enrolled for another VM';
    expect(await ctl('requests --unknown')).toContain(reason);
    await waitUntil(async () => (await run('metad-gateway status || true')).includes(reason), 'the status');
    await waitUntil(async () => (await ctl('gateway show hv1')).includes(reason), "the gateway's report");

    expect(await ctl('host prune --yes')).toContain('gone: 1 of 3');
    expect(await read('vm5', 'meta-data')).toContain(uuidOf(5));
  });

  test('pruning refuses while /etc/pve is unavailable', async () => {
    await run('mount -t tmpfs none /etc/pve');
    await expect(orphans()).rejects.toThrow('check that pve-cluster runs');
  });
});
