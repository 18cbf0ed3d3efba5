import { StoreError } from '@metad/kv-store';
import type { Membership, NodeId, NodeRecord } from '@metad/raft-core';
import { describeLogId } from '../../../packages/raft-core/simulation/describe-message.ts';
import { instanceOf, recordOf } from '../../../packages/raft-core/simulation/memberships-seen.ts';
import type { Checks } from './checks.ts';
import type { DamageChecks } from './damage-checks.ts';
import { Disk, type DiskHealth, HEALTHY } from './disk.ts';
import { VirtualHasher } from './hasher.ts';
import { SYNC_FAILED } from './log.ts';
import { Parts, type PartsOptions } from './parts.ts';
import { numberOn } from './state.ts';
import { WRONG_ROW } from './state-machine.ts';
import { INSTALL_FAILED, VirtualStore } from './store.ts';
import type { TransportOptions } from './transport.ts';
import { VirtualProcess } from './virtual-process.ts';
import type { World } from './world.ts';

export interface MachineOptions {
  readonly id: NodeId;
  readonly world: World;
  readonly checks: Checks;
  readonly damageChecks: DamageChecks;
  /** The first membership of the cluster. */
  readonly founders: Membership;
  readonly locate: TransportOptions['locate'];
}

/** A process of a node. */
export interface Running {
  readonly process: VirtualProcess;
  readonly parts: Parts;
  readonly store: VirtualStore;
  readonly disk: Disk;
  /** The last entry that the HTTP thread has heard of. */
  published: number;
}

/** A machine with its disk, and the processes that run on it one after the other. */
export class Machine {
  readonly id: NodeId;
  readonly health: DiskHealth = { ...HEALTHY };
  readonly priority: number;
  disk = new Disk();
  running: Running | null = null;
  readonly #options: MachineOptions;
  #disks = 1;
  #isAutomatic: boolean;

  constructor(options: MachineOptions) {
    this.id = options.id;
    this.#options = options;
    this.#isAutomatic = options.world.profile.autoRepair;
    this.priority = options.world.hasPriorities ? options.world.random.below(4) : 0;
  }

  /** Whether the state has a flaw, or waits for a repair. */
  get isDamaged(): boolean {
    return this.disk.flaw !== null || this.disk.record.lastingDamage !== null;
  }

  get hasDrifted(): boolean {
    const { flaw, state } = this.disk;
    return numberOn(flaw, state, state.version) !== state.version;
  }

  get record(): NodeRecord {
    return recordOf(this.id, instanceOf(this.id, this.#disks));
  }

  /** A machine with a new disk is no member until it is added again. */
  isIn({ nodes }: Membership): boolean {
    return nodes.get(this.id)?.instance === this.record.instance;
  }

  start(): void {
    if (this.running !== null) return;
    const { world, checks, damageChecks, founders, locate } = this.#options;
    const { id, disk, health } = this;
    const process = new VirtualProcess(world, `n${id}`, (when) =>
      this.crash({ isPowerFailure: world.random.chance(0.6), when }),
    );
    process.note(
      () =>
        `starts with entries up to ${describeLogId(disk.log.last)}, applied up to ${disk.state.applied.index}`,
    );
    const watch = damageChecks.watch(id, process, disk);
    const store = new VirtualStore({
      self: id,
      watch,
      process,
      disk,
      health,
      onWritten: (entries) => process.isAlive && checks.written(entries),
      onApplied: (entry) => {
        if (!process.isAlive) return;
        checks.applied(this, entry);
        if (this.hasDrifted) damageChecks.drifted.add(disk.state.applied.index);
      },
    });
    const parts = new Parts({
      runtime: process,
      identity: { node: id, instance: instanceOf(id, this.#disks), cluster: 'simulated' },
      store,
      hasher: new VirtualHasher({ process, disk, onPinned: () => watch.pinned() }),
      health,
      isAutomatic: this.#isAutomatic,
      priority: this.priority,
      logger: loggerOf(process),
      locate,
      onSend: (message) => process.isAlive && checks.sent(this, message),
      onFault: (error) => process.isAlive && this.#handleFault(error),
      // The node would take the failed assertion of a bug for damage, and repair it away.
      onError: (error) =>
        process.isAlive && !(error instanceof StoreError) && error !== WRONG_ROW && world.fail(error),
      onHopeless: (reason) => {
        watch.hopeless(reason, { isAutomatic: this.#isAutomatic, isFull: health.space === 'full' });
        process.soon(() => this.#quarantine(reason));
      },
    });
    this.running = { process, parts, store, disk, published: store.state.applied.index };
    watch.follow(parts, store);
    this.#watch(this.running);
    parts.start();
    if (disk.log.last.index === 0 && this.isIn(founders)) parts.node.bootstrap(founders);
  }

  crash({ isPowerFailure, when = '' }: { readonly isPowerFailure: boolean; readonly when?: string }): void {
    if (this.running === null) return;
    const { process, parts, disk } = this.running;
    process.note(() => `${isPowerFailure ? 'loses power' : 'ends'} ${when}`.trim());
    process.met(isPowerFailure ? 'power failure' : 'crash');
    if (isPowerFailure) {
      const left = disk.afterPowerFailure(process.world.random);
      this.disk = left.disk;
      if (left.hasLostWrite) process.met('unsynced write lost');
      if (left.disk.state !== disk.state) process.met('unsynced state lost');
    } else {
      this.disk = disk.afterCrash();
      for (const connection of parts.transport.connections) connection.hangUp();
    }
    process.isAlive = false;
    this.running = null;
  }

  /** Stops the node, which answers its open calls. The process ends a moment later. */
  stop(): void {
    const { running } = this;
    running?.process.run(() => {
      running.process.met('stop');
      running.process.note(() => 'stops');
      running.parts.node.stop();
      this.#exitSoon({ isPowerFailure: false });
    });
  }

  wipe(): void {
    this.crash({ isPowerFailure: false, when: 'and gets a new disk' });
    this.#options.world.coverage.met('disk wiped');
    this.disk = new Disk();
    this.#disks += 1;
    this.#options.damageChecks.discardedVersions.delete(this.id);
  }

  /** A node may fail at a failed sync, or at a snapshot that finds the disk full. Any other fault is a bug. */
  #handleFault(error: unknown): void {
    if (error !== SYNC_FAILED && error !== INSTALL_FAILED) {
      this.#options.world.fail(error);
      return;
    }
    this.running?.process.note(() => `fails: ${error}`);
    this.#exitSoon({ isPowerFailure: error === SYNC_FAILED });
  }

  /** The operator then removes the reason and the quarantine, so that the next process may repair itself. */
  #quarantine(reason: string): void {
    this.running?.process.met('quarantine');
    this.running?.process.note(() => `is quarantined, because ${reason}`);
    this.running?.parts.quarantine(reason);
    this.#isAutomatic = true;
    this.disk.record = { ...this.disk.record, lastRepair: null };
    this.#exitSoon({ isPowerFailure: false });
  }

  #exitSoon(how: { readonly isPowerFailure: boolean }): void {
    this.running?.process.after(this.#options.world.random.below(50), () => this.crash(how));
  }

  #watch(running: Running): void {
    const { world, checks } = this.#options;
    const { process, parts, disk } = running;
    const committedAtStart = checks.latest.applied.index;
    parts.node.onApplied(({ applied }) => {
      running.published = applied.index;
    });
    parts.node.onState(({ role, term, caughtUp, isRemoved }, last) => {
      if (!process.isAlive) return;
      if (role === 'leader') checks.leads(this.id, term);
      if (role === 'leader' && last.role !== 'leader') process.met('election');
      if (isRemoved && !last.isRemoved) process.met('removal learned');
      const { index } = disk.state.applied;
      world.check(
        !caughtUp || index >= committedAtStart,
        'caught up before serving',
        () => `n${this.id} serves reads at ${index}, but ${committedAtStart} was committed before its start`,
      );
    });
  }
}

/** Writes the node's own log into the trace. */
function loggerOf(process: VirtualProcess): PartsOptions['logger'] {
  const log = (fields: string | { readonly reason?: string }, message = fields) => {
    const reason = typeof fields === 'string' ? undefined : fields.reason;
    process.note(() => `logs "${message}${reason === undefined ? '' : `: ${reason}`}"`);
  };
  return new Proxy({}, { get: () => log }) as PartsOptions['logger'];
}
