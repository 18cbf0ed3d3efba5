import { setTimeout as sleep } from 'node:timers/promises';
import { Random } from '@metad/raft-core/simulation';
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest';
import { agreedState, useCluster } from '../harness/cluster.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { isLong } from '../runner/effort.ts';
import { formBehind, PeerNetwork } from './causes/peer-network.ts';
import { untilHighestLevel } from './feature-level.ts';
import { allowReader } from './load/requests.ts';
import { PATIENT, StrictLoad } from './load/strict-load.ts';

// The election timeout is longer than any stall, and longer than a request may wait. So only crash detection
// can start an election, and no test here needs a clock.

/** If the first election fails, the next takes up to twice this time. The start of the cluster must outlast that. */
const ELECTION_TIMEOUT = '20s';
const RESETS = isLong ? 30 : 4;
const MAX_HOLD_MS = 50;

const random = new Random(1);
const cluster = useCluster();
const network = new PeerNetwork();
let [leader, follower, other, term] = [0, 0, 0, 0];

afterAll(() => network.close());
afterEach(() => network.heal());

beforeAll(async () => {
  await formBehind(cluster, network, '--election_timeout', ELECTION_TIMEOUT, ...PATIENT);
  await allowReader(cluster.node(1));
  await untilHighestLevel(cluster);
});

beforeEach(async () => {
  await untilLinked();
  leader = await cluster.leader();
  [follower = 0, other = 0] = cluster.ids.filter((id) => id !== leader);
  ({ term } = await agreedState(cluster));
});

async function untilLinked(): Promise<void> {
  await waitUntil(async () => {
    const pages = await Promise.all(cluster.ids.map((id) => cluster.manage(id, 'GET', '/metrics')));
    return pages.every(({ text }) => !/^metad_peer_link\{.*\} 0$/m.test(text));
  }, 'links between all nodes');
}

function underLoad(name: string, through: number[], story: (load: StrictLoad) => Promise<void>) {
  return StrictLoad.during({ cluster, name, through, random }, story);
}

async function expectNoElection(): Promise<void> {
  expect(await agreedState(cluster)).toMatchObject({ term });
  expect(await cluster.leader()).toBe(leader);
}

test('resets between a follower and the leader fail no write, repeat none and change no term', async () => {
  await underLoad('reset', [follower], async (load) => {
    for (let reset = 0; reset < RESETS; reset += 1) {
      await load.hit(async () => {
        // The reset loses the data that is held back: in turn the results of writes, and the writes.
        if (reset % 2 === 0) network.block(leader, follower);
        else network.block(follower, leader);
        await sleep(random.below(MAX_HOLD_MS));
        network.reset(follower, leader);
        network.heal();
      });
    }
  });
  await expectNoElection();
});

test('a restart of the proxy in front of the leader changes no term', async () => {
  await underLoad('proxy', [leader], async (load) => {
    await network.closeProxy(leader);
    await load.progress(3).finally(() => network.openProxy(leader));
    await untilLinked();
  });
  await expectNoElection();
});

test('a follower whose connections with the leader are refused changes no term', async () => {
  await underLoad('refused', [leader, other], async (load) => {
    await load.hit(() => network.refuse(follower, leader));
    await waitUntil(() => network.refusals >= 8, 'several redials of both nodes');
    network.heal();
    await untilLinked();
  });
  await expectNoElection();
});

test('a killed leader is replaced before the election timeout, in the next term', async () => {
  await underLoad('killed', [follower, other], async (load) => {
    // Without its proxy, the kernel refuses connections to the dead node.
    await load.hit(() => Promise.all([cluster.kill9(leader), network.closeProxy(leader)]));
    await network.openProxy(leader);
    await cluster.start(leader);
  });
  expect(await agreedState(cluster)).toMatchObject({ term: term + 1 });
});
