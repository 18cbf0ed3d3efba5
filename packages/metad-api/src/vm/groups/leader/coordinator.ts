import { randomUUID } from 'node:crypto';
import { type ContentCommand, type Setting, writeOf } from '@metad/kv-store';
import { isMacClient } from '@metad/kv-store/internal';
import { clusterTimeOf, type Replica } from '../../../core/replica.ts';
import type { ChangeFeed } from '../../../core/wait/change-feed.ts';
import { type GroupCall, type GroupMessage, type GroupReply, readMessage, replyOf } from '../group-call.ts';
import type { GroupIndex, Groups } from '../groups.ts';
import { FENCE_SETTING, presenceValue, readWarnings, warningSetting } from '../stored.ts';
import { type GatewayFaultParts, GatewayFaults } from './gateway-faults.ts';
import { NodeContacts } from './node-contacts.ts';
import { Presence } from './presence.ts';
import { PresenceBranch } from './presence-branch.ts';
import { Slots } from './slots.ts';

/** The author of the changes of presence in the history. */
const AUTHOR = 'presence';
/** The most additions in one version, and likewise the most removals. */
const MAX_CHANGES = 2000;
const WARNING_INTERVAL_MS = 1000;

export interface CoordinatorParts extends GatewayFaultParts {
  readonly replica: Replica;
  readonly feed: ChangeFeed;
  readonly groups: Groups;
  readonly onGroupWarning?: ((group: string, warning: string) => void) | undefined;
}

/**
 * Receives the requests of all members on the leader, and stores the presence, the slots and the warnings.
 *
 * Its first write stores a random id, on which all its other writes depend. So a deposed leader can change nothing. After
 * a write with an unknown outcome it ends, and the id of its successor keeps that write from being applied later.
 */
export class Coordinator {
  readonly #parts: CoordinatorParts;
  readonly #id = randomUUID();
  readonly #nodes: NodeContacts;
  readonly #gateways: GatewayFaults;
  readonly #slots: Slots;
  readonly #presences = new Map<string, Presence>();
  readonly #started: Promise<void>;
  #state: 'starting' | 'running' | 'ended' = 'starting';
  #index: GroupIndex | null = null;
  /** Resolves when the next round has ended, to whether it has stored all its removals. */
  #nextRound = Promise.withResolvers<boolean>();
  #isInRound = false;
  #warnedAt = -Infinity;

  constructor(parts: CoordinatorParts) {
    this.#parts = parts;
    this.#nodes = new NodeContacts(parts.replica, parts.clock.now());
    this.#gateways = new GatewayFaults(parts);
    this.#slots = new Slots({
      ...parts,
      nodes: this.#nodes,
      gateways: this.#gateways,
      commit: (settings) => this.#store(settings),
    });
    this.#started = parts.replica
      .propose(writeOf([{ type: 'setSettings', settings: [[FENCE_SETTING, this.#id]] }]))
      .then(({ type }) => {
        if (this.#state === 'starting') this.#state = type === 'applied' ? 'running' : 'ended';
      });
  }

  get hasEnded(): boolean {
    return this.#state === 'ended';
  }

  end(): void {
    this.#state = 'ended';
    this.#slots.stop();
    this.#nextRound.resolve(false);
  }

  async receive({ node, text }: GroupCall): Promise<GroupReply> {
    await this.#started;
    if (this.#state !== 'running') return replyOf('failed');
    const message = readMessage(text);
    if (message === null) {
      this.#nodes.note(node, this.#parts.clock.now());
      return replyOf('forbidden');
    }
    if (message.kind === 'reports') return await this.#takeReports(node, message);
    const member = this.#parts.groups.memberAt(message.client);
    if (member?.leaseId !== message.leaseId || member.group.slots === null) return replyOf('failed');
    return await (message.kind === 'take'
      ? this.#slots.take(member, node)
      : this.#slots.release(member, message.token));
  }

  /** Call it several times a second. */
  async runRound(): Promise<void> {
    if (this.#state !== 'running') return;
    this.#slots.run();
    if (this.#isInRound) return;
    const round = this.#nextRound;
    this.#nextRound = Promise.withResolvers();
    this.#isInRound = true;
    try {
      round.resolve(await this.#storePresence());
      if (this.#state === 'running') await this.#storeWarnings();
    } finally {
      round.resolve(false);
      this.#isInRound = false;
    }
  }

  async #takeReports(node: number, message: Extract<GroupMessage, { kind: 'reports' }>): Promise<GroupReply> {
    const { groups, clock } = this.#parts;
    const [index, now] = [this.#followGroups(), clock.now()];
    let hasDeparture = false;
    for (const [client, leaseId, isUp, ageMs] of message.reports) {
      const member = groups.memberAt(client, index);
      if (member?.leaseId !== leaseId) continue;
      const presence = this.#presences.get(member.group.name);
      presence?.note(member.host, { isUp, at: now - ageMs, node, mayUseGateway: isMacClient(client) });
      this.#slots.noteActive(member.host, now - ageMs, node);
      hasDeparture ||= !isUp && presence?.branch.present.has(member.host) === true;
    }
    if (message.isComplete) this.#nodes.note(node, now);
    // A member that stops says so only once, so its report must not be lost in an election.
    return replyOf(!hasDeparture || (await this.#nextRound.promise) ? 'done' : 'failed');
  }

  #followGroups(): GroupIndex {
    const { groups, feed, clock } = this.#parts;
    const { index } = groups;
    if (index === this.#index) return index;
    this.#index = index;
    for (const [name, { branch }] of this.#presences)
      if (index.byName.get(name)?.presence !== branch.path) this.#presences.delete(name);
    const parts = { clock, nodes: this.#nodes, gateways: this.#gateways };
    for (const [name, group] of index.byName) {
      if (group.presence === null) continue;
      const known = this.#presences.get(name);
      if (known !== undefined) known.follow(group);
      else {
        const presence = new Presence(group, new PresenceBranch(group.presence, feed), parts);
        feed.read((view) => presence.update(view));
        this.#presences.set(name, presence);
      }
    }
    return index;
  }

  async #storePresence(): Promise<boolean> {
    const { feed, replica } = this.#parts;
    const index = this.#followGroups();
    const [added, removed]: [string[], string[]] = [[], []];
    feed.read((view) => {
      for (const presence of this.#presences.values()) {
        const changes = presence.plan(view, index);
        for (const host of changes.added) added.push(`${presence.branch.path}/${host}`);
        for (const host of changes.removed) removed.push(`${presence.branch.path}/${host}`);
      }
    });
    const removals = removed
      .slice(0, MAX_CHANGES)
      .map((path) => ({ type: 'deleteValue', tree: 'data', path }) as const);
    const value = added.length > 0 ? presenceValue(clusterTimeOf(replica)) : '';
    const leaves = added.slice(0, MAX_CHANGES).map((path) => [path, value] as const);
    // A full state refuses additions, but accepts removals.
    const isStored =
      (leaves.length > 0 && (await this.#commit([...removals, { type: 'merge', tree: 'data', leaves }]))) ||
      removals.length === 0 ||
      (await this.#commit(removals));
    return isStored && removed.length === removals.length;
  }

  async #storeWarnings(): Promise<void> {
    const { feed, clock, onGroupWarning } = this.#parts;
    if (clock.now() - this.#warnedAt < WARNING_INTERVAL_MS) return;
    this.#warnedAt = clock.now();
    const stored = feed.read(readWarnings);
    const changed = [...new Set([...stored.keys(), ...this.#presences.keys()])]
      .map((name) => [name, this.#presences.get(name)?.warning ?? ''] as const)
      .filter(([name, warning]) => warning !== (stored.get(name) ?? ''));
    if (changed.length === 0 || !(await this.#store(changed.map((one) => warningSetting(...one))))) return;
    for (const [name, warning] of changed) if (warning !== '') onGroupWarning?.(name, warning);
  }

  #store(settings: readonly Setting[]): Promise<boolean> {
    return this.#commit([{ type: 'setSettings', settings }]);
  }

  async #commit(operations: readonly ContentCommand[]): Promise<boolean> {
    if (this.#state !== 'running') return false;
    const fence = { type: 'equals', tree: 'setting', path: `/${FENCE_SETTING}`, value: this.#id } as const;
    const { type } = await this.#parts.replica.propose(
      writeOf(operations, { author: AUTHOR, preconditions: [fence] }),
    );
    if (type !== 'applied' && type !== 'refused') this.end();
    return type === 'applied';
  }
}
