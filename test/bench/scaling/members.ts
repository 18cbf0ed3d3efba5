// The operations that change the membership. They run after the writes, because a second node changes the cost of every write.

import type { ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import { reservePorts } from '../../harness/ports.ts';
import { until } from '../cells.mjs';
import { startNode, statusOf, untilReady } from '../cluster.mjs';
import { urlOf } from '../fleet/servers.ts';
import { end } from '../processes.mjs';
import { commands, type Operation } from './operation.ts';
import type { Site } from './site.ts';

interface Peer {
  readonly id: number;
  readonly address: string;
  readonly manage: number;
  child?: ChildProcess;
}

export function membershipChangesOf(site: Site): Operation[] {
  const { cluster } = site.manage;
  const peers: Peer[] = [];
  const membership = async () => (await cluster.status()).membership_config.membership;

  /** Starts an empty node with a new id. */
  async function start(): Promise<Peer> {
    const [metadata, manage = 0, port] = await reservePorts(3);
    const id = 2 + peers.length;
    const dir = join(site.dir, `node-${id}`);
    const peer = { id, metadata, manage, cluster: port, dir, address: `127.0.0.1:${port}` };
    startNode(peer, ['--standby', ...site.flags]);
    peers.push(peer);
    site.untilDone = () => untilReady(peer);
    await until(async () => (await statusOf(`${urlOf(manage)}/health`)) === 200, { what: 'a new node' });
    return peer;
  }

  /** Returns the only other member, with this role. Node 1 is the leader. */
  async function member(role: 'learner' | 'voter'): Promise<Peer> {
    const { nodes } = await membership();
    const peer = peers.findLast(({ id }) => id in nodes) ?? (await stranger());
    if ((await cluster.status()).current_leader !== 1) await cluster.transferLeader(1);
    if (role === 'learner') await cluster.setVoters([1]);
    if (!(peer.id in (await membership()).nodes)) await cluster.addLearner(peer.id, peer.address);
    await untilReady(peer);
    site.untilDone = null;
    if (role === 'voter') await cluster.setVoters([1, peer.id]);
    return peer;
  }

  /** Removes the other members, and starts an empty node. */
  async function stranger(): Promise<Peer> {
    if ((await cluster.status()).current_leader !== 1) await cluster.transferLeader(1);
    await cluster.setVoters([1]);
    const { nodes } = await membership();
    for (const { id, child } of peers) {
      if (id in nodes) await cluster.removeLearner(id);
      if (child) await end(child, 'SIGKILL');
    }
    return start();
  }

  const learner = async () => (await member('learner')).id;
  const voter = async () => (await member('voter')).id;
  const pairOf = ({ id, address }: Peer) => [id, address] as const;
  const newPair = async () => pairOf(await stranger());
  const knownPair = async () => pairOf(await member('learner'));
  return [
    ...['manage POST /v1/cluster', 'cluster POST '].flatMap((start): Operation[] => [
      [`${start}/add-learner`, newPair],
      [`${start}/moved`, async () => [await knownPair()]],
      [`${start}/change-membership`, async () => [1, await learner()]],
      [`${start}/transfer-leader`, voter],
      [`${start}/remove-learner`, learner],
    ]),
    ['manage.cluster.addLearner', newPair],
    ['manage.cluster.moveMembers', async () => [new Map([await knownPair()])]],
    ['manage.cluster.setVoters', async () => [[1, await learner()]]],
    ['manage.cluster.transferLeader', async () => [await voter()]],
    ['manage.cluster.removeLearner', async () => [await learner()]],
    ...commands(['member add --learner {}'], async () => (await newPair()).join(' ')),
    ...commands(['member move {}'], async () => (await knownPair()).join('=')),
    ...commands(['member promote {}'], learner),
    ...commands(['transfer-leader {}', 'member demote {}'], voter),
    ...commands(
      ['member replace --learner {}'],
      async () => `${await learner()} ${pairOf(await start()).join(' ')}`,
    ),
    ...commands(['member remove {}'], learner),
  ];
}
