import { nodeId } from '@metad/raft-core';
import { expect, test } from 'vitest';
import { listening } from '../../../../../metad-api/test/support/listening.ts';
import { readMemberStatuses } from '../../../../src/server/api/routes/member-statuses.ts';
import type { NodeStatus } from '../../../../src/server/api/routes/status-schema.ts';

const logId = { leader_id: { term: 3, node_id: 1 }, index: 9 };
/** All fields of release 0.1.0. */
const FIRST_RELEASE = {
  running_state: { Ok: null },
  id: 2,
  current_term: 3,
  vote: { leader_id: logId.leader_id, committed: true },
  last_log_index: 9,
  last_applied: logId,
  snapshot: null,
  purged: null,
  state: 'Follower',
  current_leader: 1,
  millis_since_quorum_ack: null,
  last_quorum_acked: null,
  membership_config: { log_id: logId, membership: { configs: [[1, 2]], nodes: {} } },
  cluster: 'a cluster',
  instance: 'two',
  instances: { 1: 'one', 2: 'two' },
  removed: false,
  feature_level: 1,
  max_feature_level: 1,
  heartbeat: null,
  replication: null,
};

/** What node 1 lists, if node 2 has a link of level 1 and answers with `Ok`. */
async function listed(Ok: unknown, token: string | null = null) {
  const { port } = await listening((_, response) => void response.end(JSON.stringify({ Ok })));
  const nodes = new Map([[nodeId(2), { addr: `127.0.0.1:${port}` }]]);
  const status = () => ({ leader: 1, membership: { membership: { configs: [[1, 2]], nodes } } });
  const [own, other] = await readMemberStatuses(
    {
      node: { id: nodeId(1), state: { caughtUp: true }, status } as never,
      transport: { linkedPeer: () => ({ levels: { known: 1 } }) as never },
      pings: { ping: () => undefined, hasResponded: () => false },
      clusterToken: { value: token },
      security: { waysToConnect: () => [null] },
      learners: {} as never,
    },
    { ...FIRST_RELEASE, id: 1, instance: 'one', stale: false } as unknown as NodeStatus,
  );
  return { silent: own?.silent, other };
}

test('the new fields and values of a later release are passed on', async () => {
  const later = { ...FIRST_RELEASE, release: '9.0.0', state: 'Witness', zone: 'a' };
  expect((await listed(later)).other).toMatchObject(later);
});

test.each([null, 'text', { id: 2 }, { id: 2, membership_config: [] }])('%j is no status', async (Ok) => {
  expect(await listed(Ok)).toEqual({
    silent: { 2: { cause: 'failed', detail: 'its address returned HTTP 200 without a valid node status' } },
    other: undefined,
  });
});
