import { MAX_FEATURE_LEVEL } from '@metad/kv-store/internal';
import { expect, onTestFinished, test } from 'vitest';
import { Cluster } from '../harness/cluster.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { LONG_ONLY } from '../runner/skips.ts';
import { formBehind, PeerNetwork } from './causes/peer-network.ts';
import { Guest } from './owners/guest.ts';
import { type Address, findViolations } from './owners/oracle.ts';
import { changeOwners, type Run, write } from './owners/platform.ts';

// Addresses change owners while leaders are killed and cut off. owners/oracle.ts says what their guests may see.

const KINDS = ['read', 'wait', 'event'] as const;
const NETWORKS = { default: null, red: null, strict: 0 };
const STALE_AFTER_MS = 5000;

interface Plan {
  readonly faults: readonly ('kill' | 'cut off')[];
  /** New owners before and during each fault. */
  readonly owners: number;
}

async function play({ faults, owners }: Plan): Promise<Record<string, number>> {
  const [cluster, peers, ending] = [new Cluster(), new PeerNetwork(), new AbortController()];
  const counts: Record<string, number> = {};
  const count = (what: string): void => {
    counts[what] = (counts[what] ?? 0) + 1;
  };
  const run: Run = { cluster, signal: ending.signal, cutOff: null, count };
  onTestFinished(() => cluster.close());
  onTestFinished(() => peers.close());
  await formBehind(cluster, peers, '--snapshot_log_entries', '500', '--snapshot_keep_entries', '100');
  for (const id of cluster.ids)
    await waitUntil(
      async () => (await cluster.metrics(id)).Ok.feature_level === MAX_FEATURE_LEVEL,
      'the level',
    );
  for (const [name, maxLag] of Object.entries(NETWORKS))
    await write(run, 'PUT', `/v1/networks/${name}`, { proxies: ['127.0.0.1'], maxLag });
  await cluster.converged();

  const addresses = Object.entries(NETWORKS).flatMap(([network, maxLag]) =>
    ['10.0.0.5', '10.0.0.6'].map(
      (ip, i): Address => ({
        ip,
        network,
        isStrict: maxLag === 0,
        needsToken: i === 1,
        handovers: [],
        sightings: [],
      }),
    ),
  );
  const load = Promise.all(
    addresses.flatMap((address) => [
      changeOwners(run, address),
      ...KINDS.map((kind) => new Guest(run, address, kind).live()),
    ]),
  ).finally(() => ending.abort());
  const more = (what: string, amount: number) => {
    const enough = (counts[what] ?? 0) + amount;
    return waitUntil(() => run.signal.aborted || (counts[what] ?? 0) >= enough, `${amount} ${what}`);
  };
  const causeFaults = async (): Promise<void> => {
    for (const fault of faults) {
      await Promise.all([more('new owners', owners), more('reads', 1), more('events', 1), more('tokens', 1)]);
      if (run.signal.aborted) return;
      const leader = await cluster.leader();
      if (fault === 'kill') await cluster.kill9(leader);
      else {
        run.cutOff = leader;
        peers.part(
          [leader],
          cluster.ids.filter((id) => id !== leader),
        );
        await more('refused as stale', 100);
      }
      await more('new owners', owners);
      peers.heal();
      await (fault === 'kill' ? cluster.start(leader) : cluster.ready(leader));
      run.cutOff = null;
      count(`leader: ${fault}`);
    }
  };
  await Promise.all([load, causeFaults().finally(() => ending.abort())]);
  expect(addresses.flatMap((address) => findViolations(address, STALE_AFTER_MS)).slice(0, 10)).toEqual([]);
  expect(counts).not.toHaveProperty('status 500');
  return counts;
}

test("no guest sees another owner's data when the leader is killed", { timeout: 180_000 }, async () => {
  await play({ faults: ['kill'], owners: 18 });
});

test("no guest sees another owner's data in thousands of handovers", {
  ...LONG_ONLY,
  timeout: 20 * 60_000,
}, async () => {
  const faults = Array.from({ length: 20 }, (_, round) => (round % 5 === 2 ? 'cut off' : 'kill'));
  console.info(await play({ faults, owners: 75 }));
});
