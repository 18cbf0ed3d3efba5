import { encodeCommand } from '@metad/kv-store';
import { MIN_FEATURE_LEVEL } from '@metad/kv-store/internal';
import type { NodeId } from '@metad/raft-core';
import type { Logger } from 'pino';
import type { SupportedLevels } from '../../peers/handshake/peer-identity.ts';
import type { Node } from '../consensus/node.ts';

export interface FeatureLevelsOptions {
  readonly node: Node;
  /** The feature level of this node's state. */
  readonly currentLevel: () => number;
  /** The levels that this node supports. */
  readonly own: SupportedLevels;
  /** The levels that a connected peer has reported. null: the peer is not connected. */
  readonly levelsOf: (peer: NodeId) => SupportedLevels | null;
  /** Whether the peer is an invited learner that has been away for some time. Default: none is. */
  readonly isAbsent?: (peer: NodeId) => boolean;
  readonly logger: Logger;
}

/**
 * After this time the leader logs which members hold the level back. It logs again when those members or their reasons
 * change.
 */
const LOG_OBSTACLES_TICKS = 100;

/**
 * Raises the cluster's feature level: the number that says which commands all members understand.
 *
 * A cluster that is new, restored or started on old data is below `MIN_FEATURE_LEVEL`. Its leader proposes that level
 * regardless of the other members, because a node that does not know the level cannot connect.
 *
 * Above that, the leader proposes the highest level that all members, including learners, allow. A member that is not
 * connected holds the level back, because it could come back with the previous release. An invited learner does so only
 * for the few seconds in which it can reconnect: if it returns later with a release that is too old, it is refused.
 */
export class FeatureLevels {
  readonly #options: FeatureLevelsOptions;
  /** The highest level that this node has proposed as leader. It may be committed and not applied yet. */
  #proposed = MIN_FEATURE_LEVEL;
  /** The level at the last check, for the log. */
  #lastLevel: number;
  #running = false;

  constructor(options: FeatureLevelsOptions) {
    const { node, currentLevel } = options;
    this.#options = options;
    this.#lastLevel = currentLevel();
    this.#warnIfAboveLimit();
    node.onApplied(() => this.#logChange());
    node.onState(() => this.#start());
    this.#start();
  }

  /** On the leader: the lowest level that a new node must know. */
  get required(): number {
    return Math.max(this.#options.currentLevel(), this.#proposed);
  }

  get #leads(): boolean {
    return this.#options.node.state.role === 'leader' && !this.#options.node.isStopped;
  }

  #logChange(): void {
    const to = this.#options.currentLevel();
    if (to === this.#lastLevel) return;
    this.#options.logger.info({ from: this.#lastLevel, to }, `the cluster has risen to feature level ${to}`);
    this.#lastLevel = to;
    this.#warnIfAboveLimit();
  }

  /** Warns if the level exceeds `max_feature_level`. That setting does not limit a cluster that this node joins. */
  #warnIfAboveLimit(): void {
    const { own, logger } = this.#options;
    if (own.allowed < Math.min(this.#lastLevel, own.known)) {
      logger.warn(
        `max_feature_level is ${own.allowed}, but the cluster is already at feature level ${this.#lastLevel}, and a level is never lowered`,
      );
    }
  }

  #start(): void {
    if (!this.#leads) this.#proposed = MIN_FEATURE_LEVEL;
    if (this.#running || !this.#leads) return;
    this.#running = true;
    void this.#run();
  }

  async #run(): Promise<void> {
    const { node, currentLevel, own } = this.#options;
    let logged = '';
    while (this.#leads && currentLevel() < own.allowed) {
      await node.until(
        ({ role }) => role !== 'leader' || this.#allowedByAll() > currentLevel(),
        LOG_OBSTACLES_TICKS,
      );
      if (!this.#leads) break;
      const level = this.#allowedByAll();
      if (level > currentLevel()) {
        await this.#raise(level);
      } else {
        logged = this.#logObstacles(logged);
      }
    }
    this.#running = false;
  }

  async #raise(level: number): Promise<void> {
    const { node } = this.#options;
    this.#proposed = Math.max(this.#proposed, level);
    const outcome = await node.propose(encodeCommand({ type: 'setFeatureLevel', level }));
    // Too many calls in flight, or no quorum: try again a little later.
    if (outcome.type !== 'done') await node.until(({ role }) => role !== 'leader', 2);
  }

  /** Returns the highest level that every member allows, but at least `MIN_FEATURE_LEVEL`. */
  #allowedByAll(): number {
    const { own } = this.#options;
    const allowed = this.#others().map(({ levels }) => levels?.allowed ?? MIN_FEATURE_LEVEL);
    return Math.max(MIN_FEATURE_LEVEL, Math.min(own.allowed, ...allowed));
  }

  /**
   * Returns the other members that can limit the level. A member that is being removed is included until its removal is
   * committed.
   */
  #others(): { readonly peer: NodeId; readonly levels: SupportedLevels | null }[] {
    const { node, levelsOf, isAbsent } = this.#options;
    const { membership, committedMembership } = node.status();
    const members = new Set([
      ...membership.membership.nodes.keys(),
      ...committedMembership.membership.nodes.keys(),
    ]);
    members.delete(node.id);
    return [...members].filter((peer) => !isAbsent?.(peer)).map((peer) => ({ peer, levels: levelsOf(peer) }));
  }

  /** Logs which members hold the level back, unless `logged` is the same text. Returns the text. */
  #logObstacles(logged: string): string {
    const { logger, own, currentLevel } = this.#options;
    const reasons = this.#others()
      .filter(({ levels }) => levels === null || levels.allowed <= currentLevel())
      .map(({ peer, levels }) => `node ${peer} ${holdsBack(levels)}`);
    const text = reasons.join(', ');
    if (text !== logged && text !== '') {
      logger.info(
        `the feature level stays at ${currentLevel()}, although this node allows ${own.allowed}: ${text}`,
      );
    }
    return text;
  }
}

function holdsBack(levels: SupportedLevels | null): string {
  if (levels === null) return 'is not connected';
  const { known, allowed } = levels;
  return known > allowed
    ? `is held at ${allowed} by max_feature_level`
    : `runs a release that supports only levels up to ${known}`;
}
