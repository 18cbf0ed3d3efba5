import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { APT_INSTALL, debianRoot, install } from './debian.ts';
import { sh } from './shell.ts';

/** Makes a small server of a minimal Debian. */
const SERVER = `
  ${APT_INSTALL} systemd-sysv dbus openssh-server ca-certificates curl openssl
  # The machines can't download packages. But apt finds these in its cache.
  ${APT_INSTALL} --download-only adduser libatomic1 prometheus
  mkdir -p -m 700 /root/.ssh && cd /root/.ssh
  ssh-keygen -q -t ed25519 -N '' -f id_ed25519
  cp id_ed25519.pub authorized_keys
  echo "* $(cat /etc/ssh/ssh_host_ed25519_key.pub)" > known_hosts
`;

/**
 * Debian machines on this one. Each is a container with its own root file system, its own address in a network without a
 * way out, and its own systemd if it was started. Root can log in from each machine to all others.
 */
export class Machines {
  readonly #folder = mkdtempSync(join(tmpdir(), 'metad-machines-'));
  readonly #name = `metad-${process.pid}`;
  readonly #debian: string;
  readonly #addresses: string[] = [];
  readonly #destroyed = new Set<string>();
  /** Each machine has a control group below this one. */
  #group = '';

  private constructor(debian: string) {
    this.#debian = debian;
  }

  /** Makes the network, without machines. The script `setup` prepares the system that all of them begin with. */
  static async connect(setup = ''): Promise<Machines> {
    await install('systemd-container', 'iproute2');
    const machines = new Machines(await debianRoot('bookworm', SERVER + setup));
    const network = machines.#name;
    machines.#group = join((await sh('findmnt -nfo TARGET -t cgroup2')).trim(), network);
    await sh(`
      mkdir ${machines.#group}
      ip netns add ${network}
      ip -n ${network} link add switch type bridge
      ip -n ${network} link set switch up
    `);
    return machines;
  }

  /** Adds a machine that is switched off. */
  async add(address: string): Promise<void> {
    const { folder, root } = this.#partsOf(address);
    if (!this.#addresses.includes(address)) this.#addresses.push(address);
    this.#destroyed.delete(address);
    await sh(`
      mkdir -p ${folder}/changes ${folder}/work ${root}
      mount -t overlay -o lowerdir=${this.#debian},upperdir=${folder}/changes,workdir=${folder}/work overlay ${root}
    `);
    await this.#plugIn(address);
  }

  /** Starts systemd on a machine, and with it the SSH server. */
  start(address: string): void {
    spawn('bash', ['-c', this.#enter(address, '--boot --console=read-only')], { stdio: 'ignore' });
  }

  /** Cuts the power of a machine and starts it again. It keeps its files, and nothing of its network settings. */
  async powerCycle(address: string): Promise<void> {
    const { group, network } = this.#partsOf(address);
    await killGroup(group);
    await sh(`ip -n ${network} link delete eth0 && ip netns delete ${network}`);
    await this.#plugIn(address);
    this.start(address);
  }

  /** Destroys a machine with its disk. */
  async destroy(address: string): Promise<void> {
    const { folder, group, network, root } = this.#partsOf(address);
    await killGroup(group);
    await sh(
      `ip -n ${network} link delete eth0 && ip netns delete ${network} && umount ${root} && rm -r ${folder}`,
    );
    this.#destroyed.add(address);
  }

  /** Destroys a machine, and starts a new one at its address. */
  async replace(address: string): Promise<void> {
    await this.destroy(address);
    await this.add(address);
    this.start(address);
  }

  /** The name of a machine's network namespace. */
  networkOf(address: string): string {
    return this.#partsOf(address).network;
  }

  /** Runs a script on a machine that is switched off, as root in its home directory. Returns the output. */
  run(address: string, script: string): Promise<string> {
    return sh(this.#enter(address, '--pipe --as-pid2 --chdir=/root bash -eo pipefail -c "$1"'), script);
  }

  /** The root file system of a machine. */
  rootOf(address: string): string {
    return this.#partsOf(address).root;
  }

  /** Kills and removes all machines. */
  async stop(): Promise<void> {
    await killGroup(this.#group);
    for (const address of this.#addresses.filter((one) => !this.#destroyed.has(one))) {
      const { network, root } = this.#partsOf(address);
      await sh(`ip netns delete ${network} && umount ${root}`);
    }
    await sh(`ip netns delete ${this.#name}`);
    rmSync(this.#folder, { recursive: true });
  }

  async #plugIn(address: string): Promise<void> {
    const { network } = this.#partsOf(address);
    const port = `port${this.#addresses.indexOf(address) + 1}`;
    await sh(`
      ip netns add ${network}
      ip -n ${network} link add eth0 type veth peer name ${port} netns ${this.#name}
      ip -n ${this.#name} link set ${port} master switch up
      ip -n ${network} address add ${address}/24 dev eth0
      ip -n ${network} link set eth0 up
      ip -n ${network} link set lo up
    `);
  }

  #partsOf(address: string): Record<'folder' | 'group' | 'network' | 'root', string> {
    const folder = join(this.#folder, address);
    const group = join(this.#group, address);
    return { folder, group, network: `${this.#name}-${address}`, root: join(folder, 'root') };
  }

  /**
   * The command that enters a machine. Without a group of its own, each systemd would end the processes of the others. When
   * the test process dies, the machine shuts down. A machine may change the settings of its own network.
   */
  #enter(address: string, options: string): string {
    const { group, network, root } = this.#partsOf(address);
    return `
      mkdir -p ${group} && echo $$ > ${group}/cgroup.procs
      export SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1 SYSTEMD_NSPAWN_API_VFS_WRITABLE=network
      exec setpriv --pdeathsig TERM systemd-nspawn --quiet --register=no --keep-unit --capability=CAP_NET_ADMIN \
        --system-call-filter='landlock_create_ruleset landlock_add_rule landlock_restrict_self' \
        --machine=${network} --directory=${root} --network-namespace-path=/run/netns/${network} ${options} < /dev/null
    `;
  }
}

/** Kills the processes of a control group, and removes it. */
export async function killGroup(group: string): Promise<void> {
  await sh(`
    echo 1 > ${group}/cgroup.kill
    until grep -q 'populated 0' ${group}/cgroup.events; do sleep 0.1; done
    find ${group} -depth -type d -exec rmdir {} +
  `);
}
