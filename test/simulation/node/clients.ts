import type { Call, CallOutcome } from '../../../packages/cluster-api/src/peers/wire/call.ts';
import { describeLogId } from '../../../packages/raft-core/simulation/describe-message.ts';
import type { Operation } from '../../../packages/raft-core/simulation/operation.ts';
import type { Cluster } from './cluster.ts';
import { describeOutcome } from './connection.ts';
import type { Machine, Running } from './machine.ts';
import { encodeWrite, passes, type Write } from './state.ts';

/**
 * Clients that write and read through any node, as the HTTP thread does for them. They check each answer, and record
 * the history. A promise of this class never settles if its process ends first.
 */
export class Clients {
  readonly history: Operation[] = [];
  readonly #cluster: Cluster;
  /** The requests without an answer. */
  readonly #open = new Set<{ readonly running: Running; readonly what: string }>();
  #isStopped = false;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    const { world } = cluster;
    for (let client = 1; client <= world.profile.clients; client += 1) {
      world.repeat(world.profile.thinkingTicks, () => {
        if (!this.#isStopped) void this.#burst(client);
        return !this.#isStopped;
      });
    }
  }

  /** The requests that a living process has not answered. */
  get unanswered(): string[] {
    return [...this.#open].filter(({ running }) => running.process.isAlive).map(({ what }) => what);
  }

  get nextWriteName(): string {
    return `w${this.history.length}`;
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Resolves to whether the write is done. */
  async write(client: number, machine: Machine, paddingBytes = 0): Promise<boolean> {
    const { world, checks, damageChecks } = this.#cluster;
    if (machine.running === null) return false;
    const at = this.history.length;
    const write: Write = {
      name: this.nextWriteName,
      type: world.random.chance(0.1) ? 'delete' : 'put',
      key: this.#drawKey(),
      since: this.#drawCondition(machine.running),
    };
    const { name, type, key } = write;
    const operation = { client, type, key, value: name, call: world.queue.now };
    this.history.push({ ...operation, outcome: { type: 'unknown' } });
    const outcome = await this.call(`c${client}`, machine, `${type} ${key} ${name}`, {
      type: 'propose',
      command: encodeWrite(write, paddingBytes),
    });
    world.coverage.met(`write ${outcome.type}`);
    if (outcome.type === 'refused') {
      checks.refused(name);
      this.history[at] = { ...operation, outcome: { type: 'failed' } };
    } else if (outcome.type === 'done') {
      const { logId, result } = outcome;
      const [before, after] = [checks.stateAt(logId.index - 1), checks.stateAt(logId.index)];
      const hasPassed = before !== undefined && passes(write, before);
      const isRight = after?.version === result.version && hasPassed === (result.type === 'applied');
      world.check(
        checks.entryOf(name)?.index === logId.index && (isRight || damageChecks.drifted.has(logId.index)),
        'done means applied',
        () =>
          `${name} is ${result.type} at ${describeLogId(logId)} with version ${result.version}, which is not its entry`,
      );
      if (!hasPassed) world.coverage.met('precondition failed');
      if (hasPassed !== (result.type === 'applied')) world.coverage.met('wrong answer of a drifted node');
      this.history[at] = {
        ...operation,
        outcome: hasPassed ? { type: 'ok', at: world.queue.now } : { type: 'failed' },
      };
    }
    return outcome.type === 'done';
  }

  /** A linearizable read. Resolves to whether it is served. */
  async read(client: number, machine: Machine): Promise<boolean> {
    const { world, checks } = this.#cluster;
    const { running, id } = machine;
    if (running === null) return false;
    const [key, call, committed] = [this.#drawKey(), world.queue.now, checks.latest.applied.index];
    const what = `read ${key} at n${id}`;
    const barrier = await this.#request(`c${client}`, running, what, () => running.parts.node.readBarrier());
    const { applied, values } = running.disk.state;
    const value = values[key] ?? null;
    world.trace.note(`c${client}`, () => `${what}: ${barrier.type === 'ready' ? value : barrier.message}`);
    world.coverage.met(barrier.type === 'ready' ? 'read served' : 'read unavailable');
    if (barrier.type !== 'ready') return false;
    const served = Math.min(applied.index, running.published);
    world.check(
      served >= committed,
      'applied before read',
      () => `n${id} serves a read at ${served}, but ${committed} was committed before the read`,
    );
    this.history.push({
      client,
      type: 'read',
      key,
      call,
      outcome: { type: 'ok', at: world.queue.now, value },
    });
    return true;
  }

  /** Any call through the router of a running node. A client must be able to read there what it has written. */
  async call(who: string, { id, running }: Machine, name: string, call: Call): Promise<CallOutcome> {
    const { world } = this.#cluster;
    if (running === null) return { type: 'refused', error: { type: 'stopping' } };
    const what = `${name} at n${id}`;
    const outcome = await this.#request(who, running, what, () => running.parts.router.execute(call));
    world.trace.note(who, () => `${what}: ${describeOutcome(outcome)}`);
    // A transfer has no entry.
    if (outcome.type !== 'done' || call.type === 'transferLeader') return outcome;
    world.check(
      running.published >= outcome.logId.index,
      'applied before answered',
      () => `${what} is done at ${outcome.logId.index}, but its readers are at ${running.published}`,
    );
    return outcome;
  }

  #request<T>(who: string, running: Running, what: string, send: () => Promise<T>): Promise<T> {
    const { world } = this.#cluster;
    const request = { running, what };
    this.#open.add(request);
    world.trace.note(who, () => what);
    return new Promise((resolve) => {
      const answer = (value: T) => {
        this.#open.delete(request);
        if (running.process.isAlive) resolve(value);
      };
      running.process.after(0, () => void send().then(answer, (error: unknown) => world.fail(error)));
    });
  }

  /** Requests that follow each other at once: only they meet held commit notices, and commits that are still news. */
  async #burst(client: number): Promise<void> {
    const { world, machines, leader } = this.#cluster;
    const { random } = world;
    for (let left = 1 + random.below(4); left > 0; left -= 1) {
      const machine =
        (random.chance(0.2) ? leader : undefined) ??
        random.pick(random.chance(0.9) ? this.#cluster.members : machines);
      if (machine === undefined) return;
      const isAnswered = await (random.chance(0.6)
        ? this.write(client, machine)
        : this.read(client, machine));
      if (!isAnswered) return;
    }
  }

  /** The version that a read at this node would show now. */
  #drawCondition({ store }: Running): Write['since'] {
    const { random, profile } = this.#cluster.world;
    return profile.flaws.includes('drift') && random.chance(0.5) ? store.state.version : undefined;
  }

  #drawKey(): string {
    const { random, profile } = this.#cluster.world;
    return `k${random.below(profile.keys)}`;
  }
}
