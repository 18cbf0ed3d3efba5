import { Random } from '@metad/raft-core/simulation';
import { afterAll, beforeAll, test } from 'vitest';
import { useCluster } from '../harness/cluster.ts';
import { expectNoFalseAlarm, OFTEN_COMPARED } from '../harness/comparison.ts';
import { FAULT_ROUNDS, SEED } from '../runner/effort.ts';
import { formBehind, PeerNetwork } from './causes/peer-network.ts';
import { untilHighestLevel } from './feature-level.ts';
import { Failovers } from './leaders/failovers.ts';
import { Guests } from './leaders/guests.ts';
import { Reporters } from './leaders/reporters.ts';
import { whileWatched } from './leaders/watchers.ts';
import { startInvited, startLearner } from './learner.ts';
import { allowReader } from './load/requests.ts';
import { PATIENT, StrictLoad } from './load/strict-load.ts';

// Clients of the other nodes notice the loss of the leader only as latency. `npm run faults -- --leaders` runs
// this file with more kills.

const KILLS = FAULT_ROUNDS || 3;
const ROUND_LIMIT_MS = 120_000;
const [VOTERS, LEARNER, INVITED] = [[1, 2, 3], 4, 5];

const seed = Number(process.env.FAULTS_SEED ?? SEED);
const random = new Random(seed);
const cluster = useCluster();
const network = new PeerNetwork();
const guests = new Guests(cluster);
const reporters = new Reporters(cluster);

afterAll(() => network.close());

beforeAll(async () => {
  await formBehind(cluster, network, ...PATIENT, ...OFTEN_COMPARED);
  await startLearner(cluster, LEARNER, { flags: PATIENT, network });
  await allowReader(cluster.node(1));
  await untilHighestLevel(cluster);
  await startInvited(cluster, INVITED, { flags: PATIENT, network });
  await guests.register(VOTERS);
});

interface LeaderFault {
  readonly name: string;
  readonly cause: (leader: number, others: readonly number[]) => unknown;
  readonly repair: (leader: number) => unknown;
}

async function round(name: string, { cause, repair }: LeaderFault, totals: Failovers): Promise<void> {
  const leader = await cluster.leader();
  const through = cluster.ids.filter((id) => id !== leader);
  const term = async () => (await cluster.metrics(LEARNER)).Ok.current_term;
  const before = { term: await term(), tokens: guests.tokens };
  // Several at the invited learner, so that the fault finds one of its reports between the commit and the response.
  const reportAt = [...through, INVITED, INVITED, INVITED].map((id) => cluster.node(id));
  await reporters.reinstall(reportAt);
  const moreClients = [
    ...(await Promise.all(through.map((id) => guests.client(id)))),
    ...reportAt.map((node) => () => reporters.post(node)),
  ];
  let faultAt = 0;
  let exchanges: StrictLoad['exchanges'] = [];
  await whileWatched({ cluster, through, key: `${name}/watched` }, () =>
    StrictLoad.during({ cluster, name, through, random, moreClients }, async (load) => {
      exchanges = load.exchanges;
      try {
        // The learner asks the voters for tokens in turn, so it gets to the lost leader too.
        await load.hit(() => {
          faultAt = performance.now();
          return cause(leader, through);
        }, VOTERS.length);
      } finally {
        // The load goes on, because the old leader returns with writes that the others have sent again.
        await repair(leader);
        await cluster.ready(leader);
      }
    }),
  );
  totals.add({
    exchanges,
    faultAt,
    tokens: guests.tokens - before.tokens,
    reports: await reporters.verify(),
    terms: (await term()) - before.term,
  });
}

async function rounds(count: number, fault: LeaderFault): Promise<void> {
  const totals = new Failovers();
  try {
    for (let number = 1; number <= count; number += 1) await round(`${fault.name}-${number}`, fault, totals);
  } finally {
    console.info(`${fault.name}, seed ${seed}: ${totals}`);
  }
}

test(`no request fails through ${KILLS} kills of the leader`, { timeout: KILLS * ROUND_LIMIT_MS }, () =>
  rounds(KILLS, {
    name: 'kill',
    cause: (leader) => cluster.kill9(leader),
    repair: (leader) => cluster.launch(leader),
  }),
);

test('no request fails when the leader hangs', () =>
  rounds(1, {
    name: 'hang',
    cause: (leader) => cluster.pause(leader),
    repair: (leader) => cluster.resume(leader),
  }));

test('no request fails when the leader is cut off', () =>
  rounds(1, {
    name: 'cut',
    cause: (leader, others) => network.part([leader], others),
    repair: () => network.heal(),
  }));

test('these faults have raised no false alarm', () => expectNoFalseAlarm(cluster));
