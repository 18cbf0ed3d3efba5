import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { buildAgent } from '../../harness/agent.ts';
import { GO_LIMIT_MS } from '../../harness/go.ts';
import { FILE, Hypervisor, MANAGE, whyNoHypervisor } from '../../harness/hypervisor.ts';
import { METADCTL } from '../../harness/script-process.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { skipFor } from '../../runner/skips.ts';

// Real agents with their default times, behind the real gateway. The tests build on each other.

const GUESTS = ['web', 'frozen', 'unplugged'];
const LARGE = 'http://169.254.169.254/self/node/large';

let folder: string;
let hypervisor: Hypervisor;
const run = (script: string) => hypervisor.run(script);
const ctl = (args: string) => run(`${process.execPath} ${METADCTL} ${args} --endpoints ${MANAGE}`);

async function total(url: string, pattern: RegExp) {
  const lines = (await run(`curl -sf ${url}/metrics; sleep 0.2`))
    .split('\n')
    .filter((line) => pattern.test(line));
  return lines.reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);
}

const untilWaiting = (count: number) =>
  waitUntil(async () => (await total(MANAGE, /^metad_waiters /)) === count, `${count} long polls`);

async function untilRenewed(count: number) {
  const renewals = () => total('http://127.0.0.1:9612', /^metad_gateway_\w+\{.*"204"/);
  const before = await renewals();
  await waitUntil(async () => (await renewals()) >= before + count, 'renewals', 120_000);
}

describe('behind a gateway', { ...skipFor(whyNoHypervisor()), timeout: 300_000 }, () => {
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'metad-idle-'));
    const agent = await buildAgent();
    hypervisor = await Hypervisor.start(folder, ['lan=br0']);
    await run(`echo 'metrics_listen: 127.0.0.1:9612' >> ${FILE}; ip link add br0 up type bridge`);
    await hypervisor.startService('run');
    for (const [i, name] of GUESTS.entries()) {
      const mac = `52:54:00:00:00:0${i + 1}`;
      await hypervisor.put(`hosts/${name}`, {
        addresses: [],
        macs: [`${mac}@lan`],
        data: { name, secret: 'old' },
      });
      await run(`boot ${name} br0 vnet${i} ${mac} 10.0.0.${i + 1}`);
      await hypervisor.untilPort(`vnet${i}`, { state: 'served' });
      await run(`
        mkdir -p /run/${name}/{conf.d,templates}; cd /run/${name}
        printf '[template]\\nsrc = "t"\\ndest = "%s/secret"\\nkeys = ["/self/node"]\\n' $PWD > conf.d/t.toml
        printf '{{getv "/self/node/secret"}}' > templates/t
        on ${name} ${agent} -watch -confdir $PWD -state-dir $PWD/state &> log < /dev/null &`);
    }
  }, GO_LIMIT_MS);

  afterAll(async () => {
    await hypervisor?.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  test('idle agents and their gateway send the node almost nothing', async () => {
    const requests = () => total(MANAGE, /^metad_http_requests_total\{.*route="(gateway|\/self)/);
    await untilRenewed(GUESTS.length);
    const before = await requests();
    await untilRenewed(GUESTS.length);
    // A long poll may reach its rare end, and the gateway may try a new connection.
    expect((await requests()) - before).toBeLessThanOrEqual(GUESTS.length + 1);
    expect(await ctl('gateway show hv1 -o json')).toMatch(/"state": ?"up"/);
    expect(await run('cat /run/*/log')).not.toMatch(/WARN|ERROR/);
  });

  test('a lost agent loses its long poll, and a rollout names those that have the change', async () => {
    await run('kill -STOP $(ip netns pids frozen); ip -n unplugged link set eth0 down');
    await untilWaiting(1);
    await hypervisor.put('data/nodes', Object.fromEntries(GUESTS.map((name) => [name, { secret: 'new' }])));
    const version = await run(`curl -sf -o /dev/null -w '%header{x-metad-version}' ${MANAGE}/v1/data`);
    const rollout = (more: string) => ctl(`rollout ${version} --min-applied 100% ${more}`);
    await waitUntil(() => run('grep new /run/web/secret'), 'the file');
    const unfinished = await rollout('--timeout 3s').then(expect.fail, String);
    for (const name of ['frozen', 'unplugged']) expect(unfinished).toMatch(new RegExp(`behind +${name} `));
    expect(await run('cat /run/{frozen,unplugged}/secret')).toBe('oldold');

    await run(`kill -CONT $(ip netns pids frozen)
      ip -n unplugged link set eth0 up; ip -n unplugged route add default dev eth0`);
    await rollout('--timeout 2m');
    expect(await run('cat /run/*/secret')).toBe('newnewnew');
  });

  test("on 20 Mbit/s, one guest's downloads neither end nor starve its neighbour's requests", async () => {
    await run(`for name in ${GUESTS.join(' ')}; do kill $(ip netns pids $name); done`);
    await untilWaiting(0);
    const large = 'x'.repeat(1_000_000);
    writeFileSync(join(folder, 'large'), JSON.stringify({ web: { large }, frozen: { large } }));
    await run(`
      curl -sf -X PUT -d @${folder}/large ${MANAGE}/v1/data/nodes
      ip link set lo mtu 1500; tc qdisc add dev lo root tbf rate 20mbit burst 80k latency 100ms
      on web curl -s 'http://169.254.169.254/self/node/secret?wait=true&timeout=600' &> /run/poll &`);
    await untilWaiting(1);
    await run(`
      mkdir /run/downloads; cd /run/downloads
      on frozen curl -sZ --parallel-immediate --parallel-max 120 -o '#1' '${LARGE}?n=[1-120]' &> /dev/null &`);
    await waitUntil(() => run('test $(ls /run/downloads | wc -l) = 120'), 'all downloads to begin');
    for (let i = 0; i < 5; i += 1)
      expect(await run(`ask web; on web curl -sf ${LARGE} | wc -c`)).toBe('web1000000\n');
    // With an equal share for each stream, or in their order, all would have ended before the neighbour's first.
    expect(Number(await run('cat /run/downloads/* | wc -c'))).toBeLessThan(60_000_000);

    await hypervisor.put('data/nodes/web', { secret: 'last' });
    expect(await waitUntil(() => run('grep . /run/poll'), 'the long poll')).toBe('last\n');
    expect(await run('tc qdisc delete dev lo root; cat /run/run.log')).not.toContain('a node is down');
    await waitUntil(() => run('test $(cat /run/downloads/* | wc -c) = 120000000'), 'all downloads to end');
  });
});
