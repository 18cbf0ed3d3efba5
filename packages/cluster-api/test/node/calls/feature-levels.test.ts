import { type NodeId, nodeId } from '@metad/raft-core';
import { pino } from 'pino';
import { afterEach, expect, test, vi } from 'vitest';
import { FeatureLevels } from '../../../src/node/calls/feature-levels.ts';
import { type SupportedLevels, supportedLevels } from '../../../src/peers/handshake/peer-identity.ts';
import { type Member, NodeCluster } from '../../support/node-cluster.ts';

// In this file the release knows two levels above the minimum, whatever the real one knows.
vi.mock('../../../../kv-store/src/commands/feature-level.ts', async (original) => ({
  ...(await original<typeof import('../../../../kv-store/src/commands/feature-level.ts')>()),
  MIN_FEATURE_LEVEL: 9,
  MAX_FEATURE_LEVEL: 11,
}));

let cluster: NodeCluster;

afterEach(() => cluster.close());

const PREVIOUS: SupportedLevels = { known: 9, allowed: 9 };
const NEWEST: SupportedLevels = { known: 11, allowed: 11 };

/** What each node reports. A node that is missing here is not connected. */
let said: Map<NodeId, SupportedLevels>;
let lines: string[];

/** Starts a cluster whose nodes report these levels. */
function form(...levels: readonly (SupportedLevels | null)[]): FeatureLevels[] {
  cluster = new NodeCluster(levels.length);
  say(...levels);
  lines = [];
  return cluster.members.map((member) => watch(member));
}

function say(...levels: readonly (SupportedLevels | null)[]): void {
  said = new Map(levels.flatMap((level, at) => (level ? [[nodeId(at + 1), level]] : [])));
}

function watch({ node, store }: Member, own = NEWEST, isAbsent = (_peer: NodeId) => false): FeatureLevels {
  return new FeatureLevels({
    node,
    currentLevel: () => store.state.featureLevel,
    own,
    isAbsent,
    levelsOf: (peer) => said.get(peer) ?? null,
    logger: pino({ level: 'info' }, { write: (line: string) => lines.push(JSON.parse(line).msg) }),
  });
}

async function allAt(level: number): Promise<void> {
  for (const { node, store } of cluster.members) {
    expect(await node.until(() => store.state.featureLevel === level, 5000)).toBe(true);
  }
}

/** Waits for a log line, and then until no more lines follow. */
async function told(line: RegExp): Promise<void> {
  await vi.waitFor(() => expect(lines.join('\n')).toMatch(line), { timeout: 30_000 });
  await (await cluster.leader()).node.readBarrier();
}

function levels(): number[] {
  return cluster.members.map(({ store }) => store.state.featureLevel);
}

/** The followers. */
async function followers(): Promise<readonly [NodeId, NodeId]> {
  const { id } = await cluster.leader();
  const [one, two] = [1, 2, 3].map(nodeId).filter((other) => other !== id);
  if (one === undefined || two === undefined) throw new Error('there are three nodes');
  return [one, two];
}

test.each([
  ['are not connected', null],
  ['are held below it by max_feature_level', { known: 9, allowed: 5 }],
])('the level rises to the minimum although the other members %s', async (_, reported) => {
  const features = form(reported, reported, reported);
  expect(features.map(({ required }) => required)).toEqual([9, 9, 9]);
  await allAt(9);
});

test('the level rises to what all members allow, and every node logs it once', async () => {
  const middle = { known: 11, allowed: 10 };
  const features = form(middle, middle, middle);
  await allAt(10);
  expect(features.map(({ required }) => required)).toEqual([10, 10, 10]);
  await told(/(feature level 10\n?.*){3}/s);
  say(NEWEST, NEWEST, NEWEST);
  await allAt(11);
  await told(/(feature level 11\n?.*){3}/s);
  expect(lines.filter((line) => line.startsWith('the cluster has risen'))).toHaveLength(6);
});

test('a member with an older release holds the level back, and the leader logs which', async () => {
  form(PREVIOUS, PREVIOUS, PREVIOUS);
  const [old, other] = await followers();
  said.set(other, NEWEST);
  await told(
    new RegExp(
      `^the feature level stays at 9, although this node allows 11: node ${old} runs a release that supports only levels up to 9$`,
      'm',
    ),
  );
  await allAt(9);
  said.set(old, NEWEST);
  await allAt(11);
});

test('a member holds it back by max_feature_level, or if it is not connected', async () => {
  form(PREVIOUS, PREVIOUS, PREVIOUS);
  const [held, away] = await followers();
  said.set(held, { known: 11, allowed: 9 });
  said.delete(away);
  await told(new RegExp(`node ${held} is held at 9 by max_feature_level`));
  await told(new RegExp(`node ${away} is not connected`));
  await allAt(9);
});

test('a learner holds it back too', async () => {
  cluster = new NodeCluster(1);
  said = new Map();
  lines = [];
  const { node, store } = await cluster.leader();
  await node.readBarrier();
  const record = { addr: '127.0.0.1:2', instance: 'two' };
  await node.changeMembership({ type: 'addLearner', node: nodeId(2), record }, 500);
  watch(cluster.member(1));
  await told(/node 2 is not connected/);
  expect(store.state.featureLevel).toBe(9);
  said.set(nodeId(2), NEWEST);
  await allAt(11);
});

test('an invited learner holds it back until it counts as absent', async () => {
  cluster = new NodeCluster(1);
  said = new Map();
  lines = [];
  const { node } = await cluster.leader();
  await node.readBarrier();
  const record = { addr: 'name', instance: 'key', invitation: 'first' };
  await node.changeMembership({ type: 'addLearner', node: nodeId(2), record }, 500);
  let isAbsent = false;
  watch(cluster.member(1), NEWEST, () => isAbsent);
  await told(/node 2 is not connected/);
  isAbsent = true;
  await allAt(11);
});

test('a leader with a low max_feature_level proposes nothing, and logs it if the cluster is above that level', async () => {
  form(NEWEST);
  await allAt(11);
  watch(cluster.member(1), { known: 11, allowed: 10 });
  expect(lines.at(-1)).toBe(
    'max_feature_level is 10, but the cluster is already at feature level 11, and a level is never lowered',
  );
  expect(levels()).toEqual([11]);
});

test('a node allows up to max_feature_level, but no more than its release knows', () => {
  form(PREVIOUS);
  expect(supportedLevels(null)).toEqual({ known: 11, allowed: 11 });
  expect(supportedLevels(10)).toEqual({ known: 11, allowed: 10 });
  expect(supportedLevels(12)).toEqual({ known: 11, allowed: 11 });
});
