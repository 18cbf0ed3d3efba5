import type { AppliedBatch, ContentCommand, StateSource, WriteCommand } from '@metad/kv-store';
import { clientAt, type OwnerChanges, RELEASE_NOTES_LEVEL, type StateView } from '@metad/kv-store/internal';
import {
  type LeaderNote,
  type LogId,
  type LogIndex,
  logIndex,
  type Term,
  ZERO_LOG_ID,
} from '@metad/raft-core';
import type { Runtime } from '../../process/runtime.ts';
import { GRANT_MS } from '../consensus/barrier-grants.ts';
import type { NodeStore, ReleaseNotes } from '../consensus/node-options.ts';

/** An address has lost its owner at or before `index`. */
export interface Release {
  readonly index: LogIndex;
  /** From this time, every node with a lease has applied the release. Infinite until the leader is known to have done so. */
  until: number;
}

/** Returns a test of whether a client is in an address range, or null if the state has no ranges. */
export type ReadRanges = (view: StateView) => ((client: string) => boolean) | null;

export interface ReleasesOptions {
  readonly runtime: Pick<Runtime, 'now'>;
  readonly state: StateSource;
  readonly readRanges: ReadRanges;
  readonly store: Pick<NodeStore, 'state'>;
}

/** Stands for every client. */
const ANY = '*';

/** Limits the memory, and the lookups of ranges for one write. More clients are treated as `ANY`. */
const MAX_CLIENTS = 10_000;

/**
 * Remembers the clients that have just lost an owner. A barrier that does not include a release was requested before
 * the leader applied the release. Such a barrier expires within `GRANT_MS`, which is why this record can be short-lived,
 * and needs no place in the replicated state. DESIGN.md has the whole argument, under "A new owner of an address".
 */
export class Releases implements ReleaseNotes {
  readonly #options: ReleasesOptions;
  /** By client, oldest first. */
  readonly #recent = new Map<string, Release>();
  #last: Release = { index: logIndex(0), until: 0 };
  #applied: LogId = ZERO_LOG_ID;
  #version = 0;
  /** False while the state is known to have no ranges, so that a write needs no query. */
  #mayHaveRanges = true;

  constructor(options: ReleasesOptions) {
    this.#options = options;
    this.#noteState(options.store.state);
  }

  /** Release 0.11.0 can't read a note, and expects that every barrier includes all committed releases. */
  get #usesNotes(): boolean {
    return this.#options.store.state.featureLevel >= RELEASE_NOTES_LEVEL;
  }

  get isEmpty(): boolean {
    this.#forgetExpired();
    return this.#recent.size === 0;
  }

  /** Notes a state whose entries this node has not seen: the state at its start, or that of a snapshot. */
  #noteState({ applied, version }: Pick<AppliedBatch, 'applied' | 'version'>): void {
    if (version !== this.#version) this.#add([ANY], applied.index);
    this.#mayHaveRanges = true;
    this.#applied = applied;
    this.#version = version;
  }

  noteBatch(batch: AppliedBatch): void {
    if (batch.stateFile !== undefined) this.#noteState(batch);
    this.#applied = batch.applied;
    this.#version = batch.version;
    for (const owners of batch.owners ?? []) this.#add(this.#releasedBy(owners), batch.applied.index);
  }

  /** A leader gives no note before it has applied the entries of earlier terms, whose handovers may be acknowledged. */
  noteFor(term: Term): LeaderNote | undefined {
    if (!this.#usesNotes || this.#applied.term !== term) return undefined;
    return { applied: this.#applied.index, required: this.#last.index };
  }

  /** Starts the expiry of the releases that the leader has applied, because every later barrier includes them. */
  takeNote({ applied }: LeaderNote): void {
    if (Number.isFinite(this.#last.until)) return;
    const until = this.#options.runtime.now() + GRANT_MS;
    for (const release of [...this.#recent.values(), this.#last])
      if (release.index <= applied) release.until = Math.min(release.until, until);
  }

  /** Forgets the releases that every node with a lease is known to have applied. */
  forgetUpTo(applied: LogIndex): void {
    this.#forget(({ index }) => index <= applied);
  }

  /**
   * Returns the last release that the write must wait for. This depends on the addresses that the write specifies, and
   * not on its effect, so a retry or a repeat waits like the first attempt. Null stands for a write that is not known.
   */
  before(write: WriteCommand | null): Release | undefined {
    const lists = write?.operations.map((one) => (one.type === 'undo' ? [ANY] : givenClients(one))) ?? [
      [ANY],
    ];
    if (lists.every((list) => list === null)) return undefined;
    const clients = lists.flatMap((list) => list ?? []);
    if (clients.includes(ANY)) return [...this.#recent.values()].at(-1);
    const releases = [ANY, ...new Set(clients)].flatMap((client) => this.#recent.get(client) ?? []);
    return releases.sort((a, b) => a.index - b.index).at(-1);
  }

  /**
   * A range is the owner of each of its addresses that has no other owner. So a claim of such an address is a release,
   * and a release hands the address over to the range, although the write may not specify the address.
   */
  #releasedBy(owners: OwnerChanges): readonly string[] {
    this.#mayHaveRanges ||= owners === 'any';
    if (owners === 'any') return [ANY];
    const { released, claimed } = owners;
    if (!this.#mayHaveRanges) return released;
    const find = (view: StateView) => {
      const isInRange = this.#options.readRanges(view);
      this.#mayHaveRanges = isInRange !== null;
      if (isInRange === null) return released;
      if (released.length + claimed.length > MAX_CLIENTS || released.some(isInRange)) return [ANY];
      return [...released, ...claimed.filter(isInRange)];
    };
    try {
      return this.#options.state.read(find);
    } catch {
      // A damaged row must not stop the consensus loop here. The reads that need the row report the damage.
      return [ANY];
    }
  }

  #add(clients: readonly string[], index: LogIndex): void {
    if (clients.length === 0) return;
    const until = this.#usesNotes ? Number.POSITIVE_INFINITY : this.#options.runtime.now() + GRANT_MS;
    const release = { index, until };
    this.#last = release;
    this.#forgetExpired();
    const fits = this.#recent.size + clients.length <= MAX_CLIENTS;
    if (!fits) this.#recent.clear();
    for (const client of fits ? clients : [ANY]) {
      this.#recent.delete(client);
      this.#recent.set(client, release);
    }
  }

  #forgetExpired(): void {
    this.#forget(({ until }) => until <= this.#options.runtime.now());
  }

  #forget(isOver: (release: Release) => boolean): void {
    for (const [client, release] of this.#recent) {
      if (!isOver(release)) return;
      this.#recent.delete(client);
    }
  }
}

/** Returns the clients to which the command may give an owner. Null if it cannot even release an address. */
function givenClients(command: ContentCommand): readonly string[] | null {
  switch (command.type) {
    case 'merge':
    case 'replace':
      return command.tree === 'mapping' ? command.leaves.map(([path]) => clientAt(path)) : null;
    case 'delete':
    case 'deleteValue':
      return command.tree === 'mapping' ? [] : null;
    case 'setRules':
      return command.rules.map(([client]) => client);
    case 'putHost':
      return (command.addresses ?? command.macs)
        ? [...(command.addresses ?? []), ...(command.macs ?? [])]
        : null;
    case 'bindAddress':
      return [command.address];
    case 'enrollHost':
      return command.nics;
    case 'setRange':
      return [ANY];
    case 'deleteRules':
    case 'deleteHost':
    case 'releaseAddress':
      return [];
    default:
      return null;
  }
}
