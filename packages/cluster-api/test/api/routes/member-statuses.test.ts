import { nodeId } from '@metad/raft-core';
import { expect, test } from 'vitest';
import { listening } from '../../../../metad-api/test/support/listening.ts';
import { readMemberStatuses } from '../../../src/api/routes/member-statuses.ts';
import type { NodeStatus } from '../../../src/api/routes/status-schema.ts';

const STATUS = {
  id: 2,
  release: '0.11.0',
  cluster: 'a cluster',
  instance: 'two',
  instances: { 1: 'one', 2: 'two' },
  membership_config: { log_id: null, membership: { configs: [[1, 2]], nodes: {} } },
};

/** What node 1 lists, if node 2 responds with `Ok`. */
async function listed(Ok: unknown) {
  const { port } = await listening((_, response) => void response.end(JSON.stringify({ Ok })));
  const nodes = new Map([[nodeId(2), { addr: `127.0.0.1:${port}` }]]);
  const status = () => ({ leader: 1, membership: { membership: { configs: [[1, 2]], nodes } } });
  const [own, other] = await readMemberStatuses(
    {
      node: { id: nodeId(1), status } as never,
      transport: { linkedPeer: () => null },
      pings: { ping: () => undefined, hasResponded: () => false },
      clusterToken: { value: null },
      security: { waysToConnect: () => [null] },
      learners: {} as never,
    },
    { ...STATUS, id: 1, instance: 'one', stale: false } as unknown as NodeStatus,
  );
  return { silent: own?.silent, other };
}

test.for(['0.9.0', undefined])(
  'a member of the release %s is listed with the upgrade step',
  async (release) => {
    const detail = expect.stringContaining(
      'too old for this cluster: upgrade it to 0.11.0 first, or stop all',
    );
    expect(await listed({ ...STATUS, release })).toEqual({
      silent: { 2: { cause: 'failed', detail } },
      other: undefined,
    });
  },
);

test('the status of the previous release is passed on', async () => {
  expect(await listed(STATUS)).toEqual({ silent: {}, other: STATUS });
});

test('the new fields and values of a later release are passed on', async () => {
  const later = { ...STATUS, release: '9.0.0', state: 'Witness', zone: 'a' };
  expect((await listed(later)).other).toMatchObject(later);
});

test.each([null, 'text', { id: 2 }, { id: 2, membership_config: [] }])('%j is no status', async (Ok) => {
  expect(await listed(Ok)).toEqual({
    silent: { 2: { cause: 'failed', detail: 'its address returned HTTP 200 without a valid node status' } },
    other: undefined,
  });
});
