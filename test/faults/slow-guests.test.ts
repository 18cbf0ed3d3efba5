import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { missingGo } from '../harness/agent.ts';
import { useCluster } from '../harness/cluster.ts';
import { EXAMPLES, findObstacle, startProxy } from '../harness/example-proxy.ts';
import { GO_LIMIT_MS } from '../harness/go.ts';
import { macOf } from '../harness/guest-fleet.ts';
import { send } from '../harness/http.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { isShortPass } from '../runner/effort.ts';
import { LONG_ONLY, skipFor } from '../runner/skips.ts';
import { SlowNodes, whyNoSlowDisks } from './causes/slow-nodes.ts';
import { FaultySite, VOTERS } from './guests/site.ts';

const cluster = useCluster();
const [, HAPROXY] = EXAMPLES;

/** Adds the two blocks of the manual to the example, with a limit that a busy machine does not reach. */
function withFastBackend(example: string): string {
  const manual = readFileSync(new URL('../../examples/proxies/README.md', import.meta.url), 'utf8');
  const [rule, backend = ''] = Array.from(manual.matchAll(/```haproxy\n(.*?)```/gs), ([, block]) => block);
  const ownBackend = backend.replace(/node-(\d) .*/g, (_, id) => {
    const { metadata, manage } = cluster.node(Number(id)).ports;
    return `node-${id} 127.0.0.1:${metadata} port ${manage}`;
  });
  return (
    example.replace('  use_backend current', `${rule}$&`) +
    ownBackend.replace('max_delay_ms=100', 'max_delay_ms=500')
  );
}

const OPTIONS = {
  ...skipFor(missingGo ?? whyNoSlowDisks() ?? findObstacle(HAPROXY)),
  ...LONG_ONLY,
  timeout: GO_LIMIT_MS,
};
const SLOW = 3;
/** A starved process is omitted, because on a busy machine all nodes look like that. */
const CAUSES = ['disk', 'network'] as const;

test('a gateway and HAProxy leave a slow node, and return after its recovery', OPTIONS, async () => {
  await using site = new FaultySite(cluster);
  const faults = new SlowNodes(cluster, site.network);
  await site.open();
  site.slowNode = SLOW;
  const proxy = await startProxy(
    HAPROXY,
    cluster,
    VOTERS.map((id) => cluster.node(id).ports.metadata),
    withFastBackend,
  );
  onTestFinished(proxy.stop);
  await site.write({
    put: '/v1/hosts/a',
    value: { macs: [`${macOf(1)}@red`], cloudInit: { 'user-data': '#!a' } },
  });

  for (const cause of isShortPass ? CAUSES.slice(0, 1) : CAUSES) {
    // A new relay does not remember the previous fault, which would delay the return.
    const relay = await site.startRelay(VOTERS, [SLOW]);
    const port = await relay.listen(macOf(1), 'red');
    const untilAvoided = async (isAvoided: boolean) => {
      const gauge = `node_slow{node="https://127.0.0.1:${cluster.node(SLOW).ports.manage}"} ${Number(isAvoided)}`;
      await waitUntil(async () => {
        // A slow disk delays barriers only while there are writes.
        await site.write({ put: '/v1/data/now', value: `${performance.now()}` });
        const lastChange = proxy.log().split(`fast/node-${SLOW} is `).at(-1);
        return (await relay.metrics()).includes(gauge) && lastChange?.startsWith(isAvoided ? 'DOWN' : 'UP');
      }, `${gauge} and HAProxy, with a slow ${cause}`);
      expect((await send({ port, path: '/openstack/latest/user_data' })).text).toBe('#!a');
    };
    faults.slowDown(SLOW, cause, 1000);
    await untilAvoided(true).finally(() => faults.heal());
    await untilAvoided(false);
  }
});
