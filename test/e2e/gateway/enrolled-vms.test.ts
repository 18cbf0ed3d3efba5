import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Random } from '@metad/raft-core/simulation';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { GO_LIMIT_MS } from '../../harness/go.ts';
import { Hypervisor, MANAGE, whyNoHypervisor } from '../../harness/hypervisor.ts';
import { METADCTL } from '../../harness/script-process.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { SEED } from '../../runner/effort.ts';
import { skipFor } from '../../runner/skips.ts';

// The real gateway enrolls the VMs in libvirt's and Proxmox's files, and lists them for pruning. The tests build on each other.

const NODES = '/etc/pve/nodes';
const TAGS = '<metadata><m:tags xmlns:m="urn:metad">web</m:tags></metadata>';
const macOf = (n: number) => `52:54:00:00:00:0${n}`;
const uuidOf = (n: number) => `5e1f0000-0000-4000-8000-${String(n).padStart(12, '0')}`;
/** The profile of each network of the seeded test. Its bridge has the network's name. */
const PROFILES = { red: 'base', blue: 'web' };

let folder: string;
let hypervisor: Hypervisor;
const run = (script: string) => hypervisor.run(script);
const ctl = (args: string) => run(`${process.execPath} ${METADCTL} ${args} --endpoints 127.0.0.1:9611`);
const read = (vm: string, file: string) =>
  run(`on ${vm} curl -s -m 20 http://169.254.169.254/nocloud/${file}`);
const orphans = async () => (await ctl('host prune --dry-run')).match(/gone: (\d+ of \d+)/)?.[1];

const untilShown = (args: string, text: string) =>
  waitUntil(async () => {
    const output = await ctl(args);
    expect(output).toContain(text);
    return output;
  }, text);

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

interface Vm {
  /** Its id in Proxmox, and its name. Its UUID follows from it. */
  readonly id: number;
  readonly network: keyof typeof PROFILES;
  readonly mac: string;
}

const nicOf = ({ mac, network }: Vm) => `${mac}@${network}`;
/** Both networks have the same few MAC addresses, so that new VMs reuse them. */
const NICS = (['red', 'blue'] as const).flatMap((network) => [1, 2].map((n) => ({ network, mac: macOf(n) })));

/** Each step acts on the hypervisor or the node, and notes what should follow from it. */
class Model {
  readonly #random: Random;
  /** The Proxmox node that has the file of each VM. */
  readonly #vms = new Map<Vm, 'a' | 'b'>();
  readonly #running = new Set<Vm>();
  /** The VMs that have a host, even if they are gone. */
  #hosts: Vm[] = [];
  #backedUp: Vm[] = [];
  #lastPruning: { readonly version: string; readonly hosts: Vm[] } | undefined;
  #nextId = 200;

  constructor(random: Random) {
    this.#random = random;
  }

  async create(): Promise<void> {
    const used = [...this.#vms.keys()].map(nicOf);
    const free = NICS.map((nic) => ({ ...nic, id: this.#nextId })).filter((vm) => !used.includes(nicOf(vm)));
    const vm = this.#random.pick(free);
    if (vm === undefined) return;
    this.#nextId += 1;
    this.#vms.set(vm, 'a');
    await run(`
      printf '%s\\n' 'name: s${vm.id}' 'smbios1: uuid=${uuidOf(vm.id)}' 'net0: virtio=${vm.mac},bridge=${vm.network}' \
        > ${this.#fileOf(vm)}`);
    await this.start(vm);
  }

  async start(
    vm = this.#random.pick([...this.#vms.keys()].filter((one) => !this.#running.has(one))),
  ): Promise<void> {
    if (vm === undefined) return;
    await run(`plug s${vm.id} ${vm.network} tap${vm.id}i0 ${vm.mac} 10.0.0.${vm.id}`);
    await hypervisor.untilPort(`tap${vm.id}i0`, { state: 'served' });
    this.#running.add(vm);
  }

  async stop(vm = this.#random.pick([...this.#running])): Promise<void> {
    if (vm !== undefined && this.#running.delete(vm)) await run(`destroy s${vm.id} tap${vm.id}i0`);
  }

  async delete(vm = this.#random.pick([...this.#vms.keys()])): Promise<void> {
    if (vm === undefined) return;
    await this.stop(vm);
    await run(`rm ${this.#fileOf(vm)}`);
    this.#vms.delete(vm);
  }

  async move(vm = this.#random.pick([...this.#vms.keys()])): Promise<void> {
    if (vm === undefined) return;
    const from = this.#fileOf(vm);
    this.#vms.set(vm, this.#vms.get(vm) === 'a' ? 'b' : 'a');
    await run(`mv ${from} ${this.#fileOf(vm)}`);
  }

  async prune(): Promise<void> {
    const hosts = this.#hosts.filter((vm) => !this.#vms.has(vm));
    let output = await ctl('host prune --yes');
    // A host whose MAC address a new VM has is doubtful, and the operator knows better.
    const doubtful = [...output.matchAll(/^(vm-\w+): other UUID/gm)].map(([, name]) => name);
    for (const name of doubtful)
      await ctl(`host release ${name} ${(await ctl(`host show ${name} -o value`)).trim()}`);
    if (doubtful.length > 0) output += await ctl('host prune --yes');
    const listed = [...output.matchAll(/^vm-\w+ +\w+ +(\S+)/gm)].map(([, uuid]) => uuid);
    expect(listed.sort(), output).toEqual(hosts.map(({ id }) => uuidOf(id)).sort());
    this.#hosts = this.#hosts.filter((vm) => this.#vms.has(vm));
    if (doubtful.length > 0) this.#lastPruning = undefined;
    else if (hosts.length > 0) this.#lastPruning = { version: output.match(/undo (\d+)/)?.[1] ?? '', hosts };
  }

  /** The undo is refused if a newer host has one of the MAC addresses. */
  async undo(): Promise<void> {
    if (this.#lastPruning === undefined) return;
    const { version, hosts } = this.#lastPruning;
    this.#lastPruning = undefined;
    const undone = ctl(`undo ${version} --yes`);
    if (hosts.some((vm) => this.#isTaken(vm))) return await expect(undone).rejects.toThrow('new owner');
    await undone;
    this.#hosts.push(...hosts);
  }

  /** One VM goes and another comes while the node is down. */
  async outage(): Promise<void> {
    await hypervisor.stopService('node', 'KILL');
    await this.delete();
    await this.create();
    await hypervisor.startNode(`${folder}/data`);
  }

  async backup(): Promise<void> {
    await ctl(`backup ${folder}/metad.backup`);
    this.#backedUp = [...this.#hosts];
  }

  async restore(): Promise<void> {
    await hypervisor.stopService('node', 'KILL');
    await run(`rm -r ${folder}/data`);
    await hypervisor.startNode(`${folder}/data`, '--trust_backup', '--restore', `${folder}/metad.backup`);
    this.#hosts = [...this.#backedUp];
    this.#lastPruning = undefined;
  }

  /** Each running VM asks for its boot files. It may retry only if the node has just started. */
  async check(step: string, mayRetry: boolean): Promise<void> {
    const curl = `curl -sf -m 20 --retry ${mayRetry ? 40 : 0} --retry-delay 1 -w ' %{http_code} '`;
    for (const vm of this.#running) {
      if (!this.#isTaken(vm)) this.#hosts.push(vm);
      const got = await run(`on s${vm.id} ${curl} http://169.254.169.254/nocloud/{meta,user}-data || true`);
      const own = new RegExp(`${uuidOf(vm.id)}.* 200 #!${PROFILES[vm.network]} 200 $`, 's');
      expect(got, `VM ${vm.id} after ${step}`).toMatch(this.#hosts.includes(vm) ? own : /^ 404 +404 $/);
    }
    const listed = (await ctl('host list --format csv')).match(/[\w:]+@(red|blue),.*/g) ?? [];
    expect(listed.sort(), `after ${step}`).toEqual(this.#hosts.map((vm) => `${nicOf(vm)},s${vm.id}`).sort());
  }

  #isTaken(vm: Vm): boolean {
    return this.#hosts.some((one) => nicOf(one) === nicOf(vm));
  }

  #fileOf(vm: Vm): string {
    return `${NODES}/${this.#vms.get(vm)}/qemu-server/${vm.id}.conf`;
  }
}

describe('enrollment on a hypervisor', { ...skipFor(whyNoHypervisor()), timeout: 120_000 }, () => {
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'metad-gateway-'));
    hypervisor = await Hypervisor.start(folder, ['lan=br0', 'red=red', 'blue=blue']);
    for (const name of ['base', 'web', 'unlisted'])
      await waitUntil(
        () =>
          hypervisor.put(`profiles/${name}`, { cloudInit: { 'user-data': `#!${name}` } }).then(() => true),
        'profiles',
      );
    await ctl('network set lan --enroll base --enroll-choices web');
    for (const [network, profile] of Object.entries(PROFILES))
      await hypervisor.put(`networks/${network}`, { enroll: [profile], holdUnregistered: false });
    await run(`
      mount -t tmpfs none /mnt; cp -a /etc /mnt; mount --bind /mnt/etc /etc; rm -rf /mnt/etc/{pve,libvirt}
      mkdir -p ${NODES}/{a,b}/qemu-server /etc/libvirt/qemu
      for bridge in br0 red blue; do ip link add $bridge up type bridge; done`);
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
    expect(await ctl('requests --unknown')).toContain("not enrolled: an existing host has the VM's UUID");
  });

  test('a stopped VM and a migrated one survive pruning', async () => {
    await run(`destroy vm3 tap103i0; mv ${NODES}/{a,b}/qemu-server/102.conf`);
    expect(await orphans()).toBe('0 of 3');
  });

  test('a reused MAC address gets nothing until it is released', async () => {
    await run(`rm ${NODES}/a/qemu-server/103.conf`);
    await startProxmoxVm(5, { mac: 3 });
    await expectHeld('vm5');
    const reason = "the VM's MAC address is enrolled for another VM";
    expect(await ctl('requests --unknown')).toContain(reason);
    await waitUntil(async () => (await run('metad-gateway status || true')).includes(reason), 'the status');
    await waitUntil(async () => (await ctl('gateway show hv1')).includes(reason), "the gateway's report");

    const [, doubtful] = /gone: 0 of 3.*^(vm-\w+): other UUID/ms.exec(await ctl('host prune --yes')) ?? [];
    await ctl(`host release ${doubtful} ${macOf(3)}@lan`);
    expect(await ctl('host prune --yes')).toContain('gone: 1 of 3');
    expect(await read('vm5', 'meta-data')).toContain(uuidOf(5));
  });

  test('the host of a VM has all its NICs in the network that it asks first, and no other', async () => {
    const nics = ['br0', 'br0', 'red'].map((bridge, at) => ({ bridge, at, mac: macOf(6 + at) }));
    const lines = nics.map(({ bridge, at, mac }) => `net${at}: virtio=${mac},bridge=${bridge}`);
    await run(`echo 'smbios1: uuid=${uuidOf(6)}\n${lines.join('\n')}' > ${NODES}/a/qemu-server/106.conf`);
    for (const { bridge, at, mac } of nics) {
      await run(`plug nic${at} ${bridge} tap106i${at} ${mac} 10.0.0.${6 + at}`);
      await hypervisor.untilPort(`tap106i${at}`, { state: 'served' });
    }
    expect(await read('nic1', 'meta-data')).toContain(uuidOf(6));
    const { hosts } = JSON.parse(
      await run(`curl -sf -H 'Accept: application/json' ${MANAGE}/v1/hosts?instance_id=${uuidOf(6)}`),
    );
    expect(hosts).toMatchObject([{ macs: [`${macOf(7)}@lan`, `${macOf(6)}@lan`] }]);
    expect(await read('nic0', 'meta-data')).toContain(uuidOf(6));
    expect(await read('nic2', 'meta-data')).not.toContain(uuidOf(6));
    await untilShown('requests --unknown', `host bind ${hosts[0].name} ${macOf(8)}@red`);
  });

  test('a running transient domain is found by its name, even without a served NIC', async () => {
    expect(await ctl('host show vm1')).toMatch(/condition: +running/);
    await run('ip link set vnet1 nomaster');
    await waitUntil(async () => !(await ctl('host list --search vm1')).includes('running'), 'the report');
    expect(await ctl('host show vm1')).toContain('has no served NIC');
  });

  test('a stopped domain of libvirt survives pruning while it is transient or defined', async () => {
    const definition = '/etc/libvirt/qemu/vm1.xml';
    await run('destroy vm1 vnet1');
    await hypervisor.stopService('run');
    await hypervisor.startService('run');
    expect(await ctl('host prune --yes')).toMatch(/gone: 0 of 4.*: transient: the VM "vm1"/s);
    await run(`echo "<domain type='kvm'><name>vm1</name><uuid>${uuidOf(1)}</uuid></domain>" > ${definition}`);
    expect(await orphans()).toBe('0 of 4');
    await run(`rm ${definition}`);
    expect(await ctl('host prune --yes')).toMatch(new RegExp(`gone: 1 of 4.*${uuidOf(1)}`, 's'));
  });

  test(`hosts and guests follow a model, seed ${SEED}`, { timeout: 300_000 }, async () => {
    const random = new Random(SEED);
    const model = new Model(random);
    // No MAC address has been reused at the first undo, so it succeeds.
    const steps = [
      ...(['create', 'create', 'create', 'backup', 'delete', 'prune', 'undo', 'stop'] as const),
      ...random.shuffled(['create', 'create', 'start', 'delete', 'move', 'outage', 'prune'] as const),
      ...random.shuffled(['create', 'stop', 'start', 'move', 'undo', 'restore'] as const),
      'prune' as const,
    ];
    for (const [at, step] of steps.entries()) {
      await model[step]();
      await model.check(steps.slice(0, at + 1).join(), step === 'outage' || step === 'restore');
    }
  });

  test('a VM keeps its host through a new NIC, a new UUID, a new name and a lost UUID', async () => {
    const file = `${NODES}/a/qemu-server/107.conf`;
    const start = async (mac: string, uuid: number) => {
      await run(`
        printf '%s\\n' 'name: sql' 'tags: web' 'vmgenid: ${uuidOf(70)}' 'smbios1: uuid=${uuidOf(uuid)}' \
          'net0: virtio=${mac},bridge=br0' > ${file}
        plug vm7 br0 tap107i0 ${mac} 10.0.0.17`);
      await hypervisor.untilPort('tap107i0', { state: 'served' });
    };
    await start('52:54:00:00:07:01', 71);
    const enrolled = await untilShown('host enroll 52:54:00:00:07:01@lan', 'profiles: base, web');
    await ctl(`host remove ${enrolled.match(/vm-\w+/)} --yes`);
    expect(await read('vm7', 'user-data')).toBe('#!web');
    for (const [uuid, condition] of [
      [71, 'other NIC'],
      [72, 'other UUID'],
    ] as const) {
      await run('destroy vm7 tap107i0');
      await start('52:54:00:00:07:02', uuid);
      const shown = await untilShown('host show sql', `${uuidOf(uuid)} 52:54:00:00:07:02@lan`);
      expect(shown).toContain(condition);
      await ctl(/^ {2}metadctl (host reattach .*)/m.exec(shown)?.[1] ?? '');
      expect(await read('vm7', 'meta-data')).toContain(uuidOf(71));
    }
    await run(`sed -i '/smbios1/d; s/sql/retired/' ${file}; destroy vm7 tap107i0`);
    await untilShown('host show retired', 'no UUID');
    expect(await ctl('host prune --yes')).toMatch(/gone: 0 of .*: no UUID: the VM "retired"/s);
  });

  test('pruning refuses while /etc/pve is unavailable', async () => {
    await run('mount -t tmpfs none /etc/pve');
    await expect(orphans()).rejects.toThrow('check that pve-cluster runs');
  });
});
