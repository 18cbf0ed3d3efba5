import { beforeAll, expect, test } from 'vitest';
import { MAX_INVITED_LEARNERS } from '../../../packages/cluster-api/src/invited-learners/invitations.ts';
import { startLearner } from '../../faults/learner.ts';
import { useCluster } from '../../harness/cluster.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { TestLearner } from './test-learner.ts';

// Many learners join at once, through the leader and through another node. The tests build on each other.

const AT_ONCE = 8;
const PATIENT = ['--election_timeout', '1m'];

const cluster = useCluster();
const api = () => cluster.client([1]).cluster;
const members = async () => Object.keys((await api().status()).invited ?? {}).map(Number);

beforeAll(async () => {
  await cluster.form(1, ...PATIENT);
  await startLearner(cluster, 2, { flags: PATIENT });
});

test('an operator changes the voters during a wave of joins', async () => {
  const { invitation } = await api().invite({ uses: null });
  let joined = 0;
  const wave = Array.from({ length: AT_ONCE }, async () => {
    while (joined < MAX_INVITED_LEARNERS - 10) {
      joined += 1;
      expect(await new TestLearner(invitation).verdictOf(cluster.node(1).addr)).toEqual({ type: 'admitted' });
    }
  });
  await waitUntil(() => joined > AT_ONCE, 'the first join');
  // The client would send a refused request again.
  expect(await cluster.changeMembership(1, [1, 2])).toMatchObject({
    Ok: { membership: { configs: [[1, 2]] } },
  });
  await Promise.all(wave);
  expect(await members()).toHaveLength(joined);
});

/** Returns the reasons of those that were refused. */
async function race(invitation: string, count: number): Promise<string[]> {
  const verdicts = await Promise.all(
    Array.from({ length: count }, (_, at) =>
      new TestLearner(invitation).verdictOf(cluster.node(1 + (at % 2)).addr),
    ),
  );
  return verdicts.flatMap((one) => (one.type === 'admitted' ? [] : [`${one.type}: ${one.reason}`]));
}

test('of those that race for two uses, exactly two join', async () => {
  const { id, invitation } = await api().invite({ uses: 2 });
  const refusal = expect.stringContaining(`final: the invitation ${id} is used up`);
  expect(await race(invitation, AT_ONCE)).toEqual(Array(AT_ONCE - 2).fill(refusal));
  const listed = (await api().invitations()).find((one) => one.id === id);
  expect([listed?.used, listed?.learners.length]).toEqual([2, 2]);
});

test('those beyond the limit are told so, and a removal makes room', async () => {
  const { invitation } = await api().invite({ uses: null });
  const room = MAX_INVITED_LEARNERS - (await members()).length;
  const refusal = expect.stringContaining('final: the cluster has reached its limit of 100 invited learners');
  expect(await race(invitation, room + 3)).toEqual([refusal, refusal, refusal]);
  const [first = 0, ...others] = await members();
  expect(others).toHaveLength(MAX_INVITED_LEARNERS - 1);
  await api().removeLearner(first);
  expect(await race(invitation, 2)).toEqual([refusal]);
});
