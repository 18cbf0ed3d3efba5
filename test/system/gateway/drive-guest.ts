import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Hypervisor } from '../../harness/hypervisor.ts';
import { CLOUD_IMAGE, debianRoot } from '../debian.ts';
import { driveFiles } from '../proxmox-drive.ts';
import { ROOT } from '../shell.ts';

const FUNCTIONS = readFileSync(join(import.meta.dirname, 'drive-guest.sh'), 'utf8');
export const SNIPPET = readFileSync(join(ROOT, 'release/gateway/metad.py'), 'utf8');
export const KEY_OF_TAB = 'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5 tab';
/** Proxmox's drive has an old form of `user`, and phone_home misses the slow types of host keys. */
const UNRELATED = /'user' of type string|(rsa|dsa)_key\.pub|pub_key_(rsa|dsa|ecdsa)/;

/** Each tenant has a network, a bridge and a profile of its name. */
const SYSTEMS = { red: { suite: 'bookworm', firstId: 100 }, blue: { suite: 'trixie', firstId: 200 } };
export type Tenant = keyof typeof SYSTEMS;

/** A VM of Proxmox with a drive, in which only cloud-init runs. Guests with one number have the same MAC and IP address. */
export class DriveGuest {
  readonly tenant: Tenant;
  readonly name: string;
  mac: string;
  readonly #number: number;
  readonly #hypervisor: Hypervisor;

  constructor(hypervisor: Hypervisor, tenant: Tenant, number: number) {
    this.tenant = tenant;
    this.name = `${tenant}-${number}`;
    this.mac = `52:54:00:00:00:${String(number).padStart(2, '0')}`;
    this.#number = number;
    this.#hypervisor = hypervisor;
  }

  /** `folder` must be empty. */
  async create(folder: string, snippet: string): Promise<void> {
    const { name, mac, tenant } = this;
    const { suite, firstId } = SYSTEMS[tenant];
    const [id, address] = [firstId + this.#number, `10.0.0.${this.#number}`];
    const drive = driveFiles({ name, mac, address, key: KEY_OF_TAB, router: '10.0.0.254' });
    for (const [file, text] of Object.entries({ ...drive, 'vendor-data': snippet }))
      writeFileSync(join(folder, file), text);
    await this.#hypervisor.run(`${FUNCTIONS}
      printf '%s\\n' 'name: ${name}' 'smbios1: uuid=5e1f0000-0000-4000-8000-000000000${id}' 'net0: virtio=${mac},bridge=${tenant}' \
        'ide2: local:vm-${id}-cloudinit,media=cdrom' 'cicustom: vendor=local:snippets/metad.py' > /etc/pve/nodes/pve/qemu-server/${id}.conf
      plug ${name} ${tenant} tap${id}i0 ${mac} ${address}
      make_disk ${name} ${await debianRoot(suite, CLOUD_IMAGE)} ${folder}`);
  }

  /** As on Proxmox, the drive also gets a new instance id. */
  async changeMac(): Promise<void> {
    const { name, tenant, mac: oldMac } = this;
    const id = SYSTEMS[tenant].firstId + this.#number;
    this.mac = oldMac.replace('52:54:00', '52:54:01');
    await this.#hypervisor.run(`ip link delete tap${id}i0; ip netns delete ${name}
      sed -i s/${oldMac}/${this.mac}/ /etc/pve/nodes/pve/qemu-server/${id}.conf
      plug ${name} ${tenant} tap${id}i0 ${this.mac} 10.0.0.${this.#number}`);
    await this.run(`sed -i 's/: /: new-/' /var/lib/cloud/seed/nocloud/meta-data`);
  }

  async run(command: string): Promise<string> {
    return (await this.#hypervisor.run(`${FUNCTIONS}inside ${this.name} ${command}`)).trim();
  }

  /** A missing file is empty. */
  read(path: string): Promise<string> {
    return this.run(`cat ${path} || true`);
  }

  async boot() {
    const output = await this.#hypervisor.run(`${FUNCTIONS}run_cloud_init ${this.name} 2>&1`);
    const result = await this.read('/run/cloud-init/result.json');
    if (result === '') throw new Error(`cloud-init did not finish:\n${output}`);
    const warnings = (await this.read('/var/log/cloud-init.log')).match(/(?<=\[WARNING\]: ).*/g) ?? [];
    return {
      hasFailed: JSON.parse(result).v1.errors.length > 0,
      warnings: warnings.filter((line) => !UNRELATED.test(line)),
      /** The profiles append to this file. */
      applied: await this.read('/etc/applied'),
      userKey: await this.read('/home/ann/.ssh/authorized_keys'),
      hostKey: (await this.read('/etc/ssh/ssh_host_ed25519_key.pub')).split(' ', 2).join(' '),
    };
  }
}
