import type { AppliedBatch, ContentCommand, StateSource, WriteCommand } from '@metad/kv-store';
import { clientAt, type OwnerChanges, type StateView } from '@metad/kv-store/internal';
import type { LogIndex } from '@metad/raft-core';
import type { Runtime } from '../../process/runtime.ts';
import { GRANT_MS } from '../consensus/barrier-grants.ts';

/** An address has lost its owner at or before `index`. From the time `until`, no current node can be unaware of that. */
export interface Release {
  readonly index: LogIndex;
  readonly until: number;
}

/** Returns a test of whether a client is in an address range, or null if the state has no ranges. */
export type ReadRanges = (view: StateView) => ((client: string) => boolean) | null;

/** Stands for every client. */
const ANY = '*';

/** Limits the memory, and the lookups of ranges for one write. More clients are treated as `ANY`. */
const MAX_CLIENTS = 10_000;

/**
 * Remembers the clients that have just lost an owner. A barrier that does not include a release was requested before
 * the release was committed, and so before this node applied it. Such a barrier expires within `GRANT_MS`, which is why
 * this record can be short-lived, and needs no place in the replicated state.
 */
export class Releases {
  readonly #runtime: Pick<Runtime, 'now'>;
  readonly #state: StateSource;
  readonly #readRanges: ReadRanges;
  /** By client, oldest first. */
  readonly #recent = new Map<string, Release>();
  #version = 0;

  constructor(runtime: Pick<Runtime, 'now'>, state: StateSource, readRanges: ReadRanges) {
    this.#runtime = runtime;
    this.#state = state;
    this.#readRanges = readRanges;
  }

  get isEmpty(): boolean {
    this.#forgetExpired();
    return this.#recent.size === 0;
  }

  /** Notes a state whose entries this node has not seen: the state at its start, or that of a snapshot. */
  noteState({ applied, version }: Pick<AppliedBatch, 'applied' | 'version'>): void {
    if (version !== this.#version) this.#add([ANY], applied.index);
    this.#version = version;
  }

  noteBatch(batch: AppliedBatch): void {
    if (batch.stateFile !== undefined) this.noteState(batch);
    this.#version = batch.version;
    for (const owners of batch.owners ?? []) this.#add(this.#releasedBy(owners), batch.applied.index);
  }

  /** Forgets the releases that every current node is known to have applied. */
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
    return releases.sort((a, b) => a.until - b.until || a.index - b.index).at(-1);
  }

  /**
   * A range is the owner of each of its addresses that has no other owner. So a claim of such an address is a release,
   * and a release hands the address over to the range, although the write may not specify the address.
   */
  #releasedBy(owners: OwnerChanges): readonly string[] {
    if (owners === 'any') return [ANY];
    const { released, claimed } = owners;
    const find = (view: StateView) => {
      const isInRange = this.#readRanges(view);
      if (isInRange === null) return released;
      if (released.length + claimed.length > MAX_CLIENTS || released.some(isInRange)) return [ANY];
      return [...released, ...claimed.filter(isInRange)];
    };
    try {
      return this.#state.read(find);
    } catch {
      // A damaged row must not stop the consensus loop here. The reads that need the row report the damage.
      return [ANY];
    }
  }

  #add(clients: readonly string[], index: LogIndex): void {
    const release = { index, until: this.#runtime.now() + GRANT_MS };
    this.#forgetExpired();
    const fits = this.#recent.size + clients.length <= MAX_CLIENTS;
    if (!fits) this.#recent.clear();
    for (const client of fits ? clients : [ANY]) {
      this.#recent.delete(client);
      this.#recent.set(client, release);
    }
  }

  #forgetExpired(): void {
    this.#forget(({ until }) => until <= this.#runtime.now());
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
