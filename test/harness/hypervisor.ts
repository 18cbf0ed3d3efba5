import { type ChildProcess, execFile, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { dirname, join } from 'node:path';
import { pipeline } from 'node:stream';
import { promisify } from 'node:util';
import { buildGateway, missingGo } from './agent.ts';
import { ALL_FRAMES, HARMLESS, namesIn } from './frames.ts';
import { METAD, METADCTL, testEnvironment } from './script-process.ts';
import { writeManageCertificate } from './test-gateway.ts';
import { waitUntil } from './wait-until.ts';

const FUNCTIONS = readFileSync(join(import.meta.dirname, 'machines.sh'), 'utf8');
const PATH = `${process.env.PATH}:/usr/sbin`;
const UNSHARE = ['--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc'];
/** Without --norc, bash can read the user's .bashrc, because Node.js gives it a socket as standard input. */
const BASH = ['bash', '--norc', '-ec'];
const NEEDS = `
  mount -t tmpfs none /run; ip link add br0 type bridge; ip link add tap0 type veth; ip tuntap add tap1 mode tap
  nft 'table bridge b { chain c { type filter hook forward priority 0; }; }
    table netdev n { flags owner; chain c { type filter hook ingress device tap0 priority 0; fwd to br0; }; }'
  test -e /proc/sys/net/ipv6; test -e /proc/sys/net/bridge; test -c /dev/fuse
  command -v curl perl`;

/** The gateway's file, the node's manage port, and its metadata port. All are inside the hypervisor. */
export const FILE = '/run/hv1.gateway.yaml';
export const MANAGE = 'http://127.0.0.1:9611';
export const METADATA_PORT = 8080;

/** A reason for `skipFor`, or null if a hypervisor can be made here. */
export function whyNoHypervisor(): string | null {
  const { status } = spawnSync('unshare', [...UNSHARE, ...BASH, NEEDS], { env: { PATH } });
  const reason =
    'the gateway needs root, ip, nft, curl, and a kernel with bridges, taps, IPv6, FUSE and nftables';
  return missingGo ?? (status === 0 ? null : reason);
}

/** One NIC of `metad-gateway status -o json`. */
export interface Port {
  readonly tap?: string;
  readonly vm?: string;
  readonly mac?: string;
  readonly network?: string;
  readonly pinnedNetwork?: string;
  readonly newNetwork?: string;
  readonly state: 'served' | 'unserved' | 'ignored';
  readonly reason?: string;
  readonly host?: string;
  readonly lastAnswer?: { readonly status: number };
}

/**
 * A machine with a node and with `metad-gateway` on its PATH. It has its own network without a way out, its own /run, and
 * its own processes, which all end with it or with the test's process.
 */
export class Hypervisor {
  readonly #init: ChildProcess;
  readonly #path: string;
  #nodeFlags = '';

  private constructor(init: ChildProcess, gateway: string) {
    this.#init = init;
    this.#path = `${dirname(gateway)}:${PATH}`;
  }

  /** Starts a machine on which nothing runs yet. */
  static async startEmpty(): Promise<Hypervisor> {
    const gateway = await buildGateway();
    const script = 'mount -t tmpfs none /run; ip link set lo up; echo ready; read';
    const init = spawn('unshare', [...UNSHARE, ...BASH, script], { env: { PATH } });
    await once(init.stdout, 'data');
    return new Hypervisor(init, gateway);
  }

  /** Starts the node in `folder`, and writes FILE for networks such as `lan=br0`. Makes no bridge, and starts no gateway. */
  static async start(folder: string, networks: readonly string[], addFlags = ''): Promise<Hypervisor> {
    const hypervisor = await Hypervisor.startEmpty();
    const { flags, ca } = await writeManageCertificate(folder);
    const ports = `--listen 127.0.0.1:${METADATA_PORT} --listen_manage 127.0.0.1:9611 --listen_cluster 127.0.0.1:9613`;
    hypervisor.#nodeFlags = `--id 1 --xff ${ports} ${flags.join(' ')}`;
    await hypervisor.startNode(join(folder, 'data'));
    await hypervisor.run(
      `${process.execPath} ${METADCTL} gateway add hv1 ${networks.map((one) => `--network ${one}`).join(' ')} \
        --out ${FILE} --endpoints https://127.0.0.1:9611 --ca ${ca} ${addFlags}`,
    );
    return hypervisor;
  }

  /** Makes ports of the test's 127.0.0.1 reachable at that of the hypervisor, through sockets in an empty folder. */
  async reach(ports: readonly number[], folder: string): Promise<void> {
    for (const port of ports) {
      const server = createServer((near) =>
        pipeline(near, connect(port, '127.0.0.1'), near, () => undefined),
      );
      await once(server.listen(join(folder, `${port}`)), 'listening');
      this.#init.once('close', () => server.close());
    }
    await this.run(`${process.execPath} -e "
      for (const port of [${ports}])
        net.createServer((near) => stream.pipeline(near, net.connect('${folder}/' + port), near, () => {})).listen(port, '127.0.0.1');
      " &> /run/tunnel.log &`);
    await waitUntil(() => this.run(`: < /dev/tcp/127.0.0.1/${ports.at(-1)}`), 'the tunnel');
  }

  /** Gives the machine an /etc of its own, with the empty folder /etc/pve/nodes/pve/qemu-server. */
  async imitateProxmox(): Promise<void> {
    await this.run(`cp -a /etc /run; rm -rf /run/etc/{pve,libvirt}
      mkdir -p /run/etc/pve/nodes/pve/qemu-server; mount --bind /run/etc /etc`);
  }

  /** The arguments of `nsenter` that run a program on the hypervisor. */
  enter(...command: readonly string[]): string[] {
    const folder = `/proc/${this.#init.pid}/ns`;
    return [`--net=${folder}/net`, `--mount=${folder}/mnt`, `--pid=${folder}/pid_for_children`, ...command];
  }

  /** Runs a script with the functions of machines.sh. Rejects with all output at the first command that fails. */
  async run(script: string): Promise<string> {
    const env = testEnvironment({ PATH: this.#path, no_proxy: '*', STATE_DIRECTORY: '/run/state' });
    const args = this.enter(...BASH, FUNCTIONS + script);
    const { stdout } = await promisify(execFile)('nsenter', args, { env }).catch(
      ({ code, stdout, stderr }) => {
        throw new Error(`exit code ${code}\n${script}\n${stdout}${stderr}`);
      },
    );
    return stdout;
  }

  async put(path: string, body: unknown): Promise<void> {
    await this.run(`curl -sS --fail-with-body -X PUT -d '${JSON.stringify(body)}' ${MANAGE}/v1/${path}`);
  }

  /** Starts the node, and waits until it can serve gateways. `stopService('node')` stops it. */
  async startNode(dataDir: string, ...flags: readonly string[]): Promise<void> {
    await this.run(
      `${process.execPath} ${METAD} ${this.#nodeFlags} --data_dir ${dataDir} ${flags.join(' ')} &>> /run/node.log & echo $! > /run/node.pid`,
    );
    const hasGateways = `curl -sf ${MANAGE}/metrics | grep -E '^metad_feature_level ([6-9]|[0-9]{2})'`;
    await waitUntil(() => this.run(`${hasGateways} || { cat /run/node.log; false; }`), 'the node');
  }

  /** Starts a service, and waits until it is ready. Its process id is then in /run/COMMAND.pid. */
  async startService(command: 'run' | 'guard', program = 'metad-gateway'): Promise<void> {
    await this.run(`
      rm -f /run/${command}.log
      ${program} ${command} --config ${FILE} &> /run/${command}.log & echo $! > /run/${command}.pid`);
    const isReady = `grep 'is ready' /run/${command}.log || { cat /run/${command}.log; false; }`;
    await waitUntil(() => this.run(isReady), `metad-gateway ${command}`);
  }

  async stopService(command: 'run' | 'guard' | 'node', signal: 'TERM' | 'KILL' = 'TERM'): Promise<void> {
    await this.run(`kill -${signal} $(< /run/${command}.pid)`);
    await waitUntil(() => this.run(`test ! -e /proc/$(< /run/${command}.pid)`), `the end of ${command}`);
  }

  async ports(): Promise<Port[]> {
    return JSON.parse(await this.run('metad-gateway status -o json')).ports;
  }

  /** Waits until a tap has these members in the status. */
  untilPort(tap: string, wanted: Partial<Port>): Promise<Port> {
    return waitUntil(
      async () => {
        const port = (await this.ports()).find((one) => one.tap === tap);
        if (Object.entries(wanted).every(([key, value]) => port?.[key as keyof Port] === value)) return port;
        throw new Error(JSON.stringify(port));
      },
      `${tap} to have ${JSON.stringify(wanted)}`,
    );
  }

  /** Sends every kind of frame, and returns those that arrive. A new port of a bridge forwards nothing for a moment. */
  passing(from: string, to: string): Promise<string[]> {
    return waitUntil(async () => {
      const names = namesIn(await this.run(`listen ${to}; send ${from} ${ALL_FRAMES}; heard ${to}`));
      if (HARMLESS.every((name) => names.includes(name))) return names;
      throw new Error(`only ${names}`);
    }, `the harmless frames from ${from} at ${to}`);
  }

  async stop(): Promise<void> {
    const closed = once(this.#init, 'close');
    this.#init.stdin?.end();
    await closed;
  }
}
