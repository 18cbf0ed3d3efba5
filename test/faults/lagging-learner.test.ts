import { describe, expect, test } from 'vitest';
import { missingGo } from '../harness/agent.ts';
import { useCluster } from '../harness/cluster.ts';
import { GO_LIMIT_MS } from '../harness/go.ts';
import { macOf } from '../harness/guest-fleet.ts';
import { send } from '../harness/http.ts';
import { LINUX_ONLY, LONG_ONLY, skipFor } from '../runner/skips.ts';
import { FaultySite, LEARNER } from './guests/site.ts';

const OPTIONS = { ...LINUX_ONLY, ...skipFor(missingGo), ...LONG_ONLY, timeout: GO_LIMIT_MS };

describe('a learner that lags 1 s', () => {
  const cluster = useCluster();
  test('gives each of 1,000 boots the files that were just written', OPTIONS, async () => {
    await using site = new FaultySite(cluster);
    await site.open();
    const relay = await site.startRelay([LEARNER]);
    site.network.lag(LEARNER, 1000);
    const lives = async (n: number, count = 10) => {
      const from = `127.9.0.${n + 1}`;
      const ports = [cluster.node(LEARNER).ports.metadata, await relay.listen(macOf(n), 'red')];
      for (let life = 0; life < count; life += 1) {
        // A takeover waits for the learner. A registration of a free address and a change of the files do not.
        const [name, userData] = [`vm-${n}-${Math.floor(life / 5)}`, `#!vm-${n}-${life}`];
        const host = {
          addresses: [from],
          macs: [`${macOf(n)}@red`],
          cloudInit: { 'user-data': userData },
        };
        await site.write({ put: `/v1/hosts/${name}`, value: { ...host, takeOver: true } });
        const boots = ports.map((port) => send({ port, from, path: '/openstack/latest/user_data' }));
        for (const { text } of await Promise.all(boots)) expect(text).toBe(userData);
      }
    };
    await Promise.all(Array.from({ length: 100 }, (_, n) => lives(n)));

    // A lag that jumps by more than the election timeout makes the learner lose its leader for a moment.
    await site.heal();
    await cluster.converged();
    site.network.lag(LEARNER, 2100);
    await lives(100, 1);
  });
});
