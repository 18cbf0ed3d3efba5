import { createPrivateKey } from 'node:crypto';
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buildAgent } from '../harness/agent.ts';
import { addGateways, macOf } from '../harness/guest-fleet.ts';
import { send } from '../harness/http.ts';
import { FILE, Hypervisor } from '../harness/hypervisor.ts';
import { NodeSet } from '../harness/node-set.ts';
import { METADCTL } from '../harness/script-process.ts';
import { TestGateway, writeManageCertificate } from '../harness/test-gateway.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { Churn } from './churn.ts';

const MIB = 1024 ** 2;
const IDS = [1, 2, 3];
/** The VMs on the hypervisor have MAC addresses above those of `Churn`. */
const FIRST_VM_MAC = 0xf0_0000;

const residentMib = (status: string): number => Number(/^VmRSS:\s*(\d+)/m.exec(status)?.[1]) / 1024;

/** Three voters, and a hypervisor with the real gateway and real agents in network namespaces without a route out. */
export class SoakSite implements AsyncDisposable {
  readonly nodes = new NodeSet();
  churn!: Churn;
  #hypervisor!: Hypervisor;

  async open(metad: string, flags: readonly string[]): Promise<void> {
    const { nodes } = this;
    const tls = await writeManageCertificate(nodes.scratch('tls'));
    // The script keeps the harness's settings and V8 flags away from the nodes.
    const script = join(nodes.scratch('launcher'), 'metad.sh');
    writeFileSync(script, 'unset METAD_DRAIN_TIME METAD_DISK_RESERVE; exec "$SOAK_NODE" "$SOAK_METAD" "$@"');
    for (const id of IDS) {
      nodes.install(id, script);
      nodes.setEnvironment(id, { SOAK_NODE: process.execPath, SOAK_METAD: metad });
    }
    await buildAgent();
    this.#hypervisor = await Hypervisor.startEmpty();
    await nodes.form(IDS.length, ...tls.flags, ...flags);
    await waitUntil(async () => (await this.metrics(1))('metad_feature_level') >= 8, 'the feature level');
    const ports = IDS.map((id) => nodes.node(id).ports);
    const [key = ''] = await addGateways(nodes.node(1).ports.manage, 1);
    this.churn = new Churn(ports, await TestGateway.withKey(createPrivateKey(key)));
    await this.#hypervisor.reach(
      ports.map(({ manage }) => manage),
      nodes.scratch('tunnel'),
    );
    const urls = ports.map(({ manage }) => `https://127.0.0.1:${manage}`);
    await this.#hypervisor.run(`
      ip link add br0 up type bridge
      ${process.execPath} ${METADCTL} gateway add soak --network lan=br0 --out ${FILE} --endpoints ${urls} --ca ${tls.ca}`);
    await this.#hypervisor.startService('run');
  }

  /** Registers and starts VM `n`, whose agent copies the shared release to a file. */
  async startVm(n: number): Promise<void> {
    const [name, mac] = [`real-${n}`, macOf(FIRST_VM_MAC + n)];
    await this.churn.write(n, 'PUT', `/v1/hosts/${name}`, {
      macs: [`${mac}@lan`],
      mapping: { shared: '/shared' },
    });
    await this.#hypervisor.run(`boot ${name} br0 vnet${n} ${mac} 10.0.0.${n === 0 ? 1 : 2 + (n % 250)}`);
    await this.#hypervisor.untilPort(`vnet${n}`, { state: 'served' });
    await this.#hypervisor.run(`
      mkdir -p /run/${name}/{conf.d,templates}; cd /run/${name}
      printf '[template]\\nsrc = "t"\\ndest = "%s/release"\\nkeys = ["/self/shared"]\\n' $PWD > conf.d/t.toml
      printf '{{getv "/self/shared/release"}}' > templates/t
      nsenter --net=/run/netns/${name} ${await buildAgent()} -watch -confdir $PWD -state-dir $PWD/state &> log < /dev/null &
      echo $! > /run/${name}/pid`);
  }

  /** Waits until the agent of VM `n` has written this release or a later one. */
  async untilApplied(n: number, release: number): Promise<void> {
    const applied = async () => Number(await this.#hypervisor.run(`cat /run/real-${n}/release`));
    await waitUntil(async () => (await applied()) >= release, `release ${release} in VM ${n}`);
  }

  async removeVm(n: number): Promise<void> {
    await this.#hypervisor.run(
      `kill -KILL $(< /run/real-${n}/pid); destroy real-${n} vnet${n}; rm -rf /run/real-${n}`,
    );
    await this.churn.write(n, 'DELETE', `/v1/hosts/real-${n}`);
  }

  /** Scrapes a node, and returns a function that looks up a metric. */
  async metrics(id: number): Promise<(name: string) => number> {
    const { text } = await send({ port: this.nodes.node(id).ports.manage, path: '/metrics' });
    return (name) => Number(new RegExp(`^${name} (.*)`, 'm').exec(text)?.[1]);
  }

  /** Returns the present value of each figure, by its name. */
  async sample(): Promise<Record<string, number>> {
    const figures: Record<string, number> = {};
    for (const id of IDS) {
      const [proc, { dataDir }] = [`/proc/${this.nodes.process(id).pid}`, this.nodes.node(id)];
      const metric = await this.metrics(id);
      const sizes = readdirSync(dataDir, { recursive: true, encoding: 'utf8' }).map(
        (file) => statSync(join(dataDir, file), { throwIfNoEntry: false })?.size ?? 0,
      );
      figures[`node ${id}: resident MiB`] = residentMib(readFileSync(`${proc}/status`, 'utf8'));
      figures[`node ${id}: response cache MiB`] = metric('metad_response_cache_bytes') / MIB;
      figures[`node ${id}: descriptors`] = readdirSync(`${proc}/fd`).length;
      figures[`node ${id}: state.db MiB`] = metric('metad_state_db_bytes') / MIB;
      figures[`node ${id}: data directory MiB`] = sizes.reduce((sum, size) => sum + size, 0) / MIB;
    }
    for (const [name, pidFile] of Object.entries({ gateway: '/run/run.pid', agent: '/run/real-0/pid' })) {
      const output = await this.#hypervisor.run(`cd /proc/$(< ${pidFile}); ls fd | wc -l; cat status`);
      figures[`${name}: resident MiB`] = residentMib(output);
      figures[`${name}: descriptors`] = Number.parseInt(output, 10);
    }
    return figures;
  }

  /** The highest resident memory of any node so far, as the kernel has recorded it. */
  get peakMib(): number {
    const statuses = IDS.map((id) => readFileSync(`/proc/${this.nodes.process(id).pid}/status`, 'utf8'));
    return Math.max(...statuses.map((status) => Number(/^VmHWM:\s*(\d+)/m.exec(status)?.[1]) / 1024));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.churn?.[Symbol.dispose]();
    await this.#hypervisor?.stop();
    await this.nodes.close();
  }
}
