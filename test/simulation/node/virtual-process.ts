import type { Runtime, Timer } from '../../../packages/cluster-api/src/process/runtime.ts';
import type { NodeEvent } from './events.ts';
import { Uplink } from './uplink.ts';
import type { World } from './world.ts';

/** The cluster's time at the start of a run. */
const EPOCH_MS = 1_800_000_000_000;

/**
 * One process of a node: its event loop in virtual time.
 *
 * A process may end in the middle of a call. Its code then runs on to the end of the event, but to no effect: it has
 * a disk of its own, sends nothing, and answers nobody.
 */
export class VirtualProcess implements Runtime {
  readonly world: World;
  readonly random: () => number;
  readonly uplink = new Uplink();
  isAlive = true;
  /** The factor by which the intervals of this process are too long. */
  clockRate = 1;
  /** How far the wall clock is wrong. */
  wallOffsetMs = 0;
  readonly #name: string;
  readonly #crash: (how: string) => void;
  /** The events that wait because the process is paused or its thread is blocked. */
  readonly #backlog: (() => void)[] = [];
  #isPaused = false;
  #blockedUntil = 0;

  constructor(world: World, name: string, crash: (how: string) => void) {
    this.world = world;
    this.random = world.random.next;
    this.#name = name;
    this.#crash = crash;
  }

  now(): number {
    return Math.max(this.world.queue.now, this.#blockedUntil);
  }

  /** The cluster's time. */
  time(): number {
    return EPOCH_MS + this.wallOffsetMs + this.now();
  }

  /** Sometimes other events come first, so that they share a turn. */
  soon(action: () => void): Timer {
    return this.after(this.world.random.chance(0.2) ? 1 : 0, action);
  }

  after(ms: number, action: () => void): Timer {
    let isCancelled = false;
    this.world.queue.after(ms, () => {
      if (!isCancelled) this.run(() => isCancelled || action());
    });
    return {
      cancel: () => {
        isCancelled = true;
      },
    };
  }

  every(ms: number, action: () => void): Timer {
    const repeat = () => {
      timer = this.after(Math.round(ms * this.clockRate), repeat);
      action();
    };
    let timer = this.after(ms, repeat);
    return { cancel: () => timer.cancel() };
  }

  /** Resolves after `ms`, or never if the process ends first. */
  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.after(ms, resolve));
  }

  /** Runs an event of this process: now, after the events that wait, or never. */
  run(event: () => void): void {
    if (!this.isAlive) return;
    if (this.#mayRun && this.#backlog.length === 0) event();
    else this.#backlog.push(event);
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#catchUp();
  }

  /** The current call takes this long. */
  block(ms: number): void {
    this.#blockedUntil = this.now() + ms;
    this.met('thread blocked');
    this.world.queue.after(this.#blockedUntil - this.world.queue.now, () => this.#catchUp());
  }

  /** Called after each step that the world outside can notice. */
  mayCrash(step: string): void {
    if (!this.isAlive || !this.world.random.chance(this.world.troubles.crash)) return;
    this.met('crash within a turn');
    this.#crash(`after ${step}`);
  }

  met(event: NodeEvent): void {
    if (this.isAlive) this.world.coverage.met(event);
  }

  note(what: () => string): void {
    if (this.isAlive) this.world.trace.note(this.#name, what);
  }

  get #mayRun(): boolean {
    return this.isAlive && !this.#isPaused && this.world.queue.now >= this.#blockedUntil;
  }

  /** Runs the backlog as separate events, so that the promises of each settle before the next. */
  #catchUp(): void {
    this.world.queue.after(0, () => {
      if (!this.#mayRun) return;
      this.#backlog.shift()?.();
      if (this.#backlog.length > 0) this.#catchUp();
    });
  }
}
