import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Duplex } from 'node:stream';
import type { Cluster } from '../../harness/cluster.ts';
import { metadctlOk } from '../../harness/metadctl.ts';
import { METADCTL, testEnvironment } from '../../harness/script-process.ts';
import { waitUntil } from '../../harness/wait-until.ts';

const IDS = [1, 2, 3];

/**
 * An operator with three voters that have TLS and the files of `metadctl init`. The nodes are real, but run on loopback:
 * shell functions translate the addresses and paths of the guide, and stand in for ssh, scp and systemctl. The system test
 * `first-year` has real servers.
 */
export class Operator {
  readonly home: string;
  readonly #cluster: Cluster;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.home = cluster.scratch('operator');
  }

  async formCluster(): Promise<void> {
    const pki = join(this.home, 'pki');
    await metadctlOk('cert', 'ca', '--dir', pki);
    for (const name of ['cluster-token', 'manage-token'])
      writeFileSync(join(pki, name), randomBytes(32).toString('hex'), { mode: 0o600 });
    for (const id of IDS) {
      await metadctlOk('cert', 'node', '--dir', pki, '--id', `${id}`, '--address', '127.0.0.1');
      const etc = join(this.#rootOf(id), 'etc/metad');
      cpSync(pki, etc, { recursive: true });
      mkdirSync(join(this.#rootOf(id), 'tmp'));
      await this.#cluster.add(
        id,
        ...[
          '--tls_ca',
          `${etc}/ca.crt`,
          '--tls_cert',
          `${etc}/node-${id}.crt`,
          '--tls_key',
          `${etc}/node-${id}.key`,
        ],
        ...['--cluster_token_file', `${etc}/cluster-token`, '--manage_token_file', `${etc}/manage-token`],
      );
    }
    await Promise.all(IDS.map((id) => this.#start(id, '--found')));
    await waitUntil(async () => (await this.run('metadctl status --wait')).code === 0, 'the cluster');
  }

  /** Runs shell commands. Their output has the addresses and paths of the guide. */
  async run(commands: string): Promise<{ code: number | null; output: string }> {
    const endpoints = IDS.map((id) => `https://127.0.0.1:${this.#cluster.node(id).ports.manage}`);
    const shell = spawn('bash', ['-c', `${this.#functions()}\n${commands}`], {
      cwd: this.home,
      stdio: ['ignore', 'pipe', 'inherit', 'pipe'],
      env: testEnvironment({
        METADCTL_ENDPOINTS: endpoints.join(),
        METADCTL_CA: 'pki/ca.crt',
        METADCTL_TOKEN_FILE: 'pki/manage-token',
      }),
    });
    let output = '';
    shell.stdout?.setEncoding('utf8').on('data', (text: string) => {
      output += text;
    });
    const closed = once(shell, 'close');
    await this.#serveSystemctl(shell.stdio[3] as Duplex);
    await closed;
    for (const [shown, real] of IDS.flatMap((id) => this.#translations(id)))
      output = output.replaceAll(real, shown);
    return { code: shell.exitCode, output };
  }

  /** Each line of the shell has a verb and a node. The shell waits for an empty line. */
  async #serveSystemctl(channel: Duplex): Promise<void> {
    for await (const line of createInterface(channel)) {
      const [verb, id] = line.split(' ');
      if (verb === 'start') await this.#start(Number(id));
      else if (this.#cluster.runningIds.includes(Number(id))) await this.#cluster.stop(Number(id));
      channel.write('\n');
    }
  }

  async #start(id: number, ...flags: string[]): Promise<void> {
    const founders = IDS.map((one) => `${one}=${this.#cluster.node(one).addr}`).join();
    const node = this.#cluster.launch(id, '--initial_cluster', founders, ...flags);
    await waitUntil(() => node.log.includes('metad is up'), `the start of node ${id}`);
  }

  #rootOf(id: number): string {
    return join(this.home, `machine-${id}`);
  }

  /** Pairs of what the guide says and what it is here. */
  #translations(id: number): (readonly [string, string])[] {
    const { addr, ports, dataDir } = this.#cluster.node(id);
    return [
      [`10.0.0.${id}:21001`, addr],
      [`10.0.0.${id}:9611`, `127.0.0.1:${ports.manage}`],
      ['/var/lib/metad', dataDir],
      ['/tmp/metad.backup', `${this.#rootOf(id)}/tmp/metad.backup`],
    ];
  }

  #functions(): string {
    const replace = (pairs: readonly (readonly [string, string])[]): string =>
      pairs.map(([shown, real]) => `set -- "\${@//'${shown}'/${real}}"`).join('; ');
    const addresses = IDS.flatMap((id) => [
      ...this.#translations(id).slice(0, 2),
      [`10.0.0.${id}`, '127.0.0.1'] as const,
    ]);
    const paths = IDS.map((id) => `${id}) ${replace(this.#translations(id).slice(2))};;`);
    return `exec 2>&1; set -e
      metadctl() { ${replace(addresses)}; '${process.execPath}' '${METADCTL}' "$@"; }
      scp() { ${replace(IDS.map((id) => [`root@10.0.0.${id}:`, this.#rootOf(id)]))}; cp "$@"; }
      ssh() { machine=\${1##*.}; shift; case $machine in ${paths.join(' ')} esac; eval "$*"; }
      systemctl() { echo "$1 $machine" >&3; read -r <&3; }`;
  }
}
