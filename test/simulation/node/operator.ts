import { isVoter, voters } from '@metad/raft-core';
import type { Call } from '../../../packages/cluster-api/src/peers/wire/call.ts';
import type { Clients } from './clients.ts';
import type { Cluster } from './cluster.ts';
import type { NodeEvent } from './events.ts';
import type { Machine } from './machine.ts';
import { compare } from './repairs.ts';

interface Task {
  readonly name: string;
  readonly call: Call;
  readonly whenDone: NodeEvent;
}

/** Changes the members and the leader, and asks for comparisons: through any node, without waiting for the last call. */
export class Operator {
  readonly #cluster: Cluster;
  readonly #clients: Clients;
  #isStopped = false;

  constructor(cluster: Cluster, clients: Clients) {
    this.#cluster = cluster;
    this.#clients = clients;
    cluster.world.repeat(cluster.world.profile.operatorTicks, () => {
      if (!this.#isStopped) void this.#act();
      return !this.#isStopped;
    });
    cluster.world.repeat(cluster.world.profile.compareTicks, () => {
      const through = cluster.world.random.pick(cluster.members);
      if (!this.#isStopped && through !== undefined) void compare(through, null);
      return !this.#isStopped;
    });
  }

  stop(): void {
    this.#isStopped = true;
  }

  async #act(): Promise<void> {
    const { world, checks, machines, members, wantedVoters } = this.#cluster;
    const [subject, through] = [world.random.pick(machines), world.random.pick(members)];
    if (subject === undefined || through === undefined) return;
    const { name, call, whenDone } = this.#taskFor(subject);
    if (call.type === 'changeMembership') {
      if (call.voters.length > 0 && !this.#cluster.canSpare([], [call.voters])) return;
      wantedVoters.add(call.voters);
    }
    const outcome = await this.#clients.call('operator', through, name, call);
    if (call.type === 'changeMembership' && outcome.type !== 'unknown') wantedVoters.delete(call.voters);
    if (outcome.type !== 'done') return;
    world.coverage.met(whenDone);
    if (call.type === 'changeMembership') {
      const configs = checks.stateAt(outcome.logId.index)?.membership.membership.configs ?? [];
      const isAsAsked =
        configs.length === 1 && configs[0]?.toSorted().join() === call.voters.toSorted().join();
      world.check(
        isAsAsked,
        'done means applied',
        () => `${name} is done, but the voters are ${configs.join(' & ')}`,
      );
    }
    const isOut = !checks.memberships.some((one) => subject.isIn(one));
    if (call.type === 'removeLearner' && isOut && !this.#isStopped && world.random.chance(0.5))
      subject.wipe();
  }

  #taskFor(subject: Machine): Task {
    const { world, checks, members } = this.#cluster;
    const { random } = world;
    const { membership } = checks.latest.membership;
    const { id, record } = subject;
    if (!membership.nodes.has(id))
      return {
        name: `add n${id}`,
        call: { type: 'addLearner', node: id, addr: record.addr },
        whenDone: 'learner added',
      };
    const votes = isVoter(membership, id);
    if (!votes && (!subject.isIn(membership) || random.chance(0.4)))
      return {
        name: `remove n${id}`,
        call: { type: 'removeLearner', node: id },
        whenDone: 'learner removed',
      };
    if (votes && random.chance(0.4))
      return {
        name: `transfer to n${id}`,
        call: { type: 'transferLeader', to: id },
        whenDone: 'leadership transferred',
      };
    const others = [...voters(membership)].filter((other) => other !== id);
    // Clusters of three voters or more are the most instructive, so most changes keep that size.
    const stepwise = votes && others.length >= 3 ? others : [...others, id];
    const wanted = random.chance(0.7) ? stepwise : random.subset(members, 0.7).map((member) => member.id);
    return {
      name: `set voters [${wanted}]`,
      call: { type: 'changeMembership', voters: wanted },
      whenDone: 'voters changed',
    };
  }
}
