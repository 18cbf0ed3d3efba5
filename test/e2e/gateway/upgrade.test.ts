import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { buildAgent, buildPreviousProgram } from '../../harness/agent.ts';
import { agreedState, useCluster } from '../../harness/cluster.ts';
import { expectNoFalseAlarm } from '../../harness/comparison.ts';
import { GO_LIMIT_MS } from '../../harness/go.ts';
import { FILE, Hypervisor, whyNoHypervisor } from '../../harness/hypervisor.ts';
import {
  buildPreviousRelease,
  PREVIOUS_RELEASE,
  whyNoPreviousRelease,
} from '../../harness/previous-release.ts';
import { METAD, ScriptProcess } from '../../harness/script-process.ts';
import { writeManageCertificate } from '../../harness/test-gateway.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { findLoss, WriteStream } from '../../harness/write-stream.ts';
import { isLong, isShortPass } from '../../runner/effort.ts';
import { LONG_RUN, skipFor } from '../../runner/skips.ts';

// A whole site upgrades from the previous release: first the nodes, and then the gateway. The gateway and the agents are
// the real programs, on a hypervisor that has no network connection except to the nodes.

const LEARNER = 4;
const LEASE_TTL_MS = 20_000;
/** The last VM is in a network that the cluster assigns, so the gateway needs its stored assignment to serve it. */
const VMS = [
  { name: 'old', mac: '52:54:00:00:00:01', network: 'lan', bridge: 'br0', hasNewAgent: false },
  { name: 'new', mac: '52:54:00:00:00:02', network: 'lan', bridge: 'br0', hasNewAgent: true },
  { name: 'red', mac: '52:54:00:00:00:03', network: 'red', bridge: 'tn-red', hasNewAgent: false },
] as const;

const cluster = useCluster();

const urlOf = (id: number): string => `https://127.0.0.1:${cluster.node(id).ports.manage}`;

async function previousMetadctl(line: string): Promise<void> {
  const tool = new ScriptProcess(buildPreviousRelease().metadctl, [
    ...line.split(' '),
    ...cluster.endpoints(1),
  ]);
  expect((await tool.exited).code, tool.log).toBe(0);
}

/** Starts three voters and a learner, and returns the file of their CA. */
async function startPreviousCluster(): Promise<string> {
  const { flags, ca } = await writeManageCertificate(cluster.scratch('tls'));
  for (const id of [1, 2, 3, LEARNER]) {
    await cluster.add(id, ...flags);
    cluster.install(id, buildPreviousRelease().metad);
  }
  await cluster.form(3);
  cluster.launch(LEARNER, '--standby');
  await cluster.listening(LEARNER);
  await waitUntil(async () => 'Ok' in (await cluster.addLearner(1, LEARNER)), 'the learner');
  await cluster.ready(LEARNER);
  await waitUntil(async () => (await cluster.metrics(1)).Ok.feature_level === 10, 'feature level 10');
  return ca;
}

/** Starts the previous release's gateway, and an agent in each VM. An agent copies `/app/value` to `/run/VM/value`. */
async function startHypervisor(ca: string): Promise<Hypervisor> {
  const hypervisor = await Hypervisor.startEmpty();
  onTestFinished(() => hypervisor.stop());
  const ports = cluster.ids.map((id) => cluster.node(id).ports.manage);
  await hypervisor.reach(ports, cluster.scratch('tunnel'));
  const file = join(cluster.scratch('key'), 'gateway.yaml');
  await previousMetadctl(
    `gateway add hv1 --network lan=br0 --managed_bridges tn-* --nodes ${urlOf(1)} --ca ${ca} --out ${file}`,
  );
  await previousMetadctl('gateway assign hv1 --network red=tn-red');
  await hypervisor.run(`cp ${file} ${FILE}; for b in br0 tn-red; do ip link add $b up type bridge; done`);
  await hypervisor.startService('run', await buildPreviousProgram('metad-gateway'));
  for (const [n, { name, mac, network, bridge, hasNewAgent }] of VMS.entries()) {
    await cluster
      .client()
      .hosts.put(name, { addresses: [], macs: [`${mac}@${network}`], mapping: { app: '/app' } });
    const agent = await (hasNewAgent ? buildAgent() : buildPreviousProgram('metad-agent'));
    await hypervisor.run(`
      boot ${name} ${bridge} tap-${name} ${mac} 10.0.0.${n + 1}
      mkdir -p /run/${name}/conf.d
      printf '[template]\\nkeys = ["/self/app/value"]\\ndest = "/run/${name}/value"\\n' > /run/${name}/conf.d/value.toml
      on ${name} ${agent} -watch -node http://169.254.169.254 -confdir /run/${name} -state-dir /run/${name}/state \
        &> /run/${name}/log &`);
  }
  return hypervisor;
}

test(`three voters, a learner and a gateway upgrade from ${PREVIOUS_RELEASE.version} under writes and with a held lease, and the agents follow`, {
  ...skipFor(isLong || isShortPass ? (whyNoHypervisor() ?? whyNoPreviousRelease()) : LONG_RUN),
  timeout: 2 * GO_LIMIT_MS,
}, async () => {
  const hypervisor = await startHypervisor(await startPreviousCluster());
  const stream = new WriteStream(cluster, 'upgrade', 4);
  onTestFinished(() => stream.stop());
  const holder = cluster.client();
  const lease = await holder.leases.acquire('/locks/upgrade', { ttlMs: LEASE_TTL_MS, holder: 'first' });
  await holder.data.merge('/holder', 'first', { lease });

  /**
   * Writes a new value under the lease, which nobody else can acquire. Waits until every agent has applied the value, and
   * until the stream has had further writes acknowledged.
   */
  const expectProgress = async (value: string): Promise<void> => {
    const writes = stream.acknowledged.length + 10;
    const rival = cluster.client(cluster.runningIds);
    await rival.data.merge('/app', { value }, { ifLease: lease });
    await expect(rival.leases.acquire(lease.name, { ttlMs: 1000, waitMs: 0 })).rejects.toMatchObject({
      status: 409,
    });
    for (const { name } of VMS) {
      const hasValue = `test "$(< /run/${name}/value)" = '${value}' || { tail /run/${name}/log /run/run.log; false; }`;
      await waitUntil(() => hypervisor.run(`${hasValue}; echo yes`), `"${value}" in the VM ${name}`);
    }
    await waitUntil(() => stream.acknowledged.length >= writes, 'more acknowledged writes');
  };
  const untilGatewayUsesAllNodes = () =>
    waitUntil(async () => {
      const { nodes } = JSON.parse(await hypervisor.run('metad-gateway status -o json'));
      expect(nodes).toMatchObject(cluster.ids.map(() => ({ state: 'current' })));
      return true;
    }, 'four current nodes at the gateway');

  await expectProgress('before');
  await untilGatewayUsesAllNodes();
  // The old leader first serves a new follower. It is upgraded second, so that either release may lead the other.
  const leader = await cluster.leader();
  const [first = 0, last = 0] = [1, 2, 3].filter((id) => id !== leader);
  for (const id of [first, leader, LEARNER, last]) {
    await cluster.stop(id);
    await expectProgress(`without node ${id}`);
    cluster.install(id, METAD);
    await cluster.start(id);
    await untilGatewayUsesAllNodes();
    await expectProgress(`after node ${id}`);
  }

  const { deadline } = lease;
  await waitUntil(() => lease.deadline > deadline, 'a renewal by the upgraded cluster');
  expect(lease.signal.aborted).toBe(false);
  expect(await holder.data.get('/holder')).toMatchObject({ value: 'first' });

  await hypervisor.stopService('run');
  await hypervisor.startService('run');
  await untilGatewayUsesAllNodes();
  await expectProgress('last');
  for (const { name, network } of VMS)
    await hypervisor.untilPort(`tap-${name}`, { state: 'served', host: name, network });

  await lease.release();
  expect(await holder.data.get('/holder')).toMatchObject({ found: false });
  await stream.stop();
  expect(findLoss(stream.writes, (await agreedState(cluster)).content)).toEqual([]);
  await expectNoFalseAlarm(cluster);
});
