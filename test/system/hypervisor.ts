import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { waitUntil } from '../harness/wait-until.ts';
import { commandsIn } from './document.ts';
import type { Machines } from './machines.ts';
import { RELEASE, ROOT, sh } from './shell.ts';

export const PAGE = 'docs/operations/libvirt.md';
export const HYPERVISOR = '10.0.0.21';
/** It only answers ARP. */
export const ROUTER = '10.0.0.254';
/** An emulated machine takes minutes to boot. */
export const BOOT_LIMIT_MS = 10 * 60_000;

const NODES = ['10.0.0.1', '10.0.0.2', '10.0.0.3'];
const OPERATOR = '10.0.0.9';
const STAND_INS = readFileSync(join(ROOT, 'test/system/stand-ins.sh'), 'utf8');

/** The LAN of the page on hypervisors: the nodes, a router, a hypervisor, and the machine of an operator. */
export class Lan {
  readonly #machines: Machines;

  constructor(machines: Machines) {
    this.#machines = machines;
  }

  /** Adds the machines. The hypervisor stays switched off, and has its address on `bridge` when it starts. */
  async build(bridge: string): Promise<void> {
    const machines = this.#machines;
    for (const address of [...NODES, OPERATOR, HYPERVISOR, ROUTER]) await machines.add(address);
    for (const node of NODES) {
      await machines.run(node, 'systemctl mask libvirtd');
      machines.start(node);
    }
    await sh(`cp ${RELEASE}/*_amd64.deb ${machines.rootOf(OPERATOR)}/root`);
    await machines.run(
      HYPERVISOR,
      `cat > /etc/network/interfaces.d/${bridge} << END
auto ${bridge}
iface ${bridge} inet static
  address ${HYPERVISOR}/24
  bridge_ports eth0
  bridge_fd 0
  pre-up ip address flush eth0
END`,
    );
  }

  /** Starts the hypervisor and the cluster. */
  async start(): Promise<void> {
    this.#machines.start(HYPERVISOR);
    await this.untilHypervisorIsUp();
    for (const commands of commandsIn('docs/operations/start-a-cluster.md')) await this.operate(commands);
  }

  async untilHypervisorIsUp(): Promise<void> {
    const state = (): Promise<string> => this.onHypervisor('systemctl is-system-running --wait || true');
    await waitUntil(async () => /running|degraded/.test(await state()), 'the hypervisor', BOOT_LIMIT_MS);
  }

  operate(commands: string): Promise<string> {
    return this.#machines.run(OPERATOR, commands);
  }

  /** Runs the blocks of a section of the page, and returns the output of the last. */
  async follow(heading: string, adapt = (commands: string): string => commands): Promise<string> {
    let output = '';
    for (const commands of commandsIn(PAGE, heading)) output = await this.operate(adapt(commands));
    return output;
  }

  /** The script can use the functions of stand-ins.sh. */
  onHypervisor(script: string): Promise<string> {
    return this.remotely(`root@${HYPERVISOR}`, 'bash', STAND_INS + script);
  }

  remotely(ssh: string, shell: string, script: string): Promise<string> {
    return this.operate(
      `ssh -o ConnectTimeout=20 ${ssh} '${shell} -ec "$(cat)"' << 'SCRIPT'\n${script}\nSCRIPT`,
    );
  }
}
