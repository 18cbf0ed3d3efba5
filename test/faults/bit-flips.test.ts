import { Random } from '@metad/raft-core/simulation';
import { beforeAll, describe, expect, test } from 'vitest';
import { acceptEdits } from '../../packages/kv-store/test/support/checksums.ts';
import { useCluster } from '../harness/cluster.ts';
import { compareThrough, lastRepairOf } from '../harness/comparison.ts';
import { stateFileOf } from '../harness/disks.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { SEED } from '../runner/effort.ts';
import { LONG_ONLY } from '../runner/skips.ts';
import {
  type Damage,
  inAppliedIndex,
  inFreeList,
  inHeader,
  inText,
  inTree,
  inUnusedBytes,
  treesOf,
  truncation,
} from './flips/damage.ts';
import { FlipRounds } from './flips/flip-rounds.ts';
import { FLAGS, formWithSample, INVITED, LEARNER, VOTERS } from './flips/sample-cluster.ts';
import { startLearner } from './learner.ts';

// Disks change bits in the states of a voter and two learners at once. flips/flip-rounds.ts says what each round checks.

const TABLES = [
  'data',
  'mapping',
  'rules',
  'registry',
  'settings',
  'requests',
  'history',
  'undo',
  'kept',
  'state',
];
const INDEXED = ['data', 'rules', 'registry', 'settings', 'requests', 'kept'];
/** The table of the large deletion has a version in its name. */
const [ASIDE, ASIDE_INDEX] = ['kept_data_N', 'sqlite_autoindex_kept_data_N_1'];
const TREES = [
  ASIDE,
  ASIDE_INDEX,
  'sqlite_schema',
  'rules_by_host',
  'registry_by_key',
  'settings_by_key',
  ...TABLES,
  ...INDEXED.map((table) => `sqlite_autoindex_${table}_1`),
];

const random = new Random(SEED);
const cluster = useCluster();
const trees = new Map<string, string>();
let rounds: FlipRounds;

const inNamed =
  (tree: string): Damage =>
  (file) =>
    inTree(trees.get(tree) ?? tree)(file, random);
/** A wrong value with a valid checksum. No read finds it, so the test decides when the repair begins. */
const unnoticed: Damage = (file) => {
  const flips = inText('data', 'Gr', 1)(file, random);
  acceptEdits(file);
  return flips;
};
const anywhere = () => inNamed(random.pick(TREES) ?? '');

async function follower(): Promise<number> {
  const leader = await cluster.leader(VOTERS);
  return random.pick(VOTERS.filter((id) => id !== leader)) ?? 0;
}

beforeAll(async () => {
  rounds = new FlipRounds(cluster, random, await formWithSample(cluster));
  for (const tree of treesOf(stateFileOf(cluster, 1)))
    trees.set(tree.replace(/(?<=kept_data_)\d+/, 'N'), tree);
  expect([...trees.keys()].sort(), 'the tables and indexes to damage').toEqual(TREES.toSorted());
});

test('rows that fail a start or a timer, and a position beyond the log, end no process', async () => {
  const victims = [
    { id: 1, damage: inText('settings', '{"cluster"', 0), leads: true },
    { id: LEARNER, damage: inText('registry', '{"proxies"', 0) },
    { id: INVITED, damage: inAppliedIndex },
  ];
  // Nobody has to ask for a comparison.
  const noticed = async () => {
    for (const { id } of victims)
      await waitUntil(
        () => cluster.process(id).log.includes('repaired the state'),
        `the repair of node ${id}`,
      );
  };
  expect(await rounds.run(victims, noticed)).toEqual([1, LEARNER, INVITED]);
});

test(`a truncated leader, a kill in a repair, and unused bytes, seed ${SEED}`, async () => {
  const repaired = await rounds.run([
    { id: 2, damage: truncation, isRunning: true, leads: true },
    { id: LEARNER, damage: inUnusedBytes },
    { id: INVITED, damage: unnoticed, isKilled: true },
  ]);
  expect(repaired.filter((id) => id !== 2)).toEqual([INVITED]);
});

test(`random bits of a follower and the learners, seed ${SEED}`, async () => {
  await rounds.run([
    { id: await follower(), damage: anywhere() },
    { id: LEARNER, damage: anywhere(), isRunning: true },
    { id: INVITED, damage: anywhere() },
  ]);
});

describe(`seed ${SEED}`, LONG_ONLY, () => {
  const places: [string, Damage][] = [
    ...TREES.map((tree): [string, Damage] => [tree, inNamed(tree)]),
    ['the header', inHeader],
    ['the free list', inFreeList],
    ['the end of the file', truncation],
  ];

  test.for(places)('%s of a leader, a follower and both learners', async ([place, damage]) => {
    const isLeaderRunning = random.below(2) === 0;
    for (const leads of [true, false]) {
      const isRunning = leads === isLeaderRunning;
      const repaired = await rounds.run([
        { id: await follower(), damage, isRunning, leads },
        { id: LEARNER, damage, isRunning: !isRunning },
        { id: INVITED, damage, isRunning },
      ]);
      console.info(`${place}: repaired nodes [${repaired}]`);
    }
  });

  test.for([1, 2, 3])('kills in the repairs of a voter and both learners, round %i', async (voter) => {
    const ids = [voter, LEARNER, INVITED];
    const victims = ids.map((id) => ({
      id,
      damage: unnoticed,
      leads: id === voter,
      isKilled: true,
    }));
    expect(await rounds.run(victims)).toEqual(ids);
  });
});

test('a damaged leader does not pass its rows on to the node that replaces a voter', async () => {
  const add = async () => {
    // The sample's erase has shortened the log, so the new node needs a snapshot. The newest one now has the damage.
    expect((await cluster.post(1, '/snapshot', null)).status).toBe(200);
    await startLearner(cluster, 6, { flags: FLAGS, through: 2 });
    expect(await cluster.read(6, 'nodes/web/name')).toMatch(/^Gr/);
    await waitUntil(async () => 'Ok' in (await cluster.changeMembership(2, [1, 2, 3, 6])), 'four voters');
  };
  expect(await rounds.run([{ id: 1, damage: unnoticed, leads: true }], add)).toEqual([1]);
  await waitUntil(async () => 'Ok' in (await cluster.changeMembership(2, [1, 2, 6])), 'the removal');
  await cluster.stop(3);
  await waitUntil(async () => (await compareThrough(cluster, 6)).result === 'equal', 'equal nodes');
  expect(await lastRepairOf(cluster, 6)).toBe(0);
});
