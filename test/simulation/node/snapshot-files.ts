import { hash } from 'node:crypto';
import { type SnapshotManifest, StoreError } from '@metad/kv-store';
import type { SnapshotOffer } from '@metad/kv-store/internal';
import { assert, compareLogId, type LogId } from '@metad/raft-core';
import type { OpenSnapshot } from '../../../packages/cluster-api/src/node/snapshots/builds.ts';
import type { PartialSnapshot } from '../../../packages/cluster-api/src/node/snapshots/receiving.ts';
import type { Disk, DiskHealth } from './disk.ts';
import { decodeSnapshot, encodeSnapshot, type Snapshot } from './state.ts';
import type { VirtualProcess } from './virtual-process.ts';

export const DISK_FULL = new StoreError('full', 'the disk is full');

/** The snapshot files of a process: the part of kv-store's `SnapshotStore` that sending and receiving use. */
export class SnapshotFiles {
  received: {
    readonly file: string;
    readonly manifest: SnapshotManifest;
    readonly content: Snapshot;
  } | null = null;
  readonly #process: VirtualProcess;
  readonly #disk: Disk;
  readonly #health: DiskHealth;
  #partial: PartialSnapshot | null = null;

  constructor(process: VirtualProcess, disk: Disk, health: DiskHealth) {
    this.#process = process;
    this.#disk = disk;
    this.#health = health;
  }

  get newest(): { readonly file: string; readonly last: LogId } | null {
    return this.#disk.snapshot && { file: 'snapshot', last: this.#disk.snapshot.state.applied };
  }

  async build(snapshot: Snapshot, signal: AbortSignal): Promise<SnapshotManifest> {
    await this.#work(100);
    signal.throwIfAborted();
    if (this.#health.space === 'full') throw DISK_FULL;
    this.#disk.snapshot = snapshot;
    return manifestOf(snapshot, encodeSnapshot(snapshot));
  }

  async openNewest(): Promise<OpenSnapshot | null> {
    const { snapshot } = this.#disk;
    if (snapshot === null) return null;
    const bytes = encodeSnapshot(snapshot);
    return {
      manifest: manifestOf(snapshot, bytes),
      read: (offset, maxBytes) => this.#work(2).then(() => bytes.subarray(offset, offset + maxBytes)),
      close: () => this.#work(2),
    };
  }

  receive(offer: SnapshotOffer): PartialSnapshot {
    if (this.#partial?.hasEnded !== false || this.#partial.offer.checksum !== offer.checksum)
      this.#partial = this.#createPartial(offer);
    else if (this.#partial.offset > 0) this.#process.met('snapshot resumed');
    return this.#partial;
  }

  takeReceived(last: LogId): Snapshot {
    const content = this.received?.content;
    assert(
      content !== undefined && compareLogId(content.state.applied, last) === 0,
      'only a complete snapshot can be installed',
    );
    this.dropReceived();
    return content;
  }

  dropReceived(): void {
    this.#partial = null;
    this.received = null;
  }

  removeUnread(): void {
    this.#disk.snapshot = null;
  }

  doubt(): void {
    // These files are never damaged.
  }

  #createPartial(offer: SnapshotOffer): PartialSnapshot {
    const bytes = Buffer.alloc(offer.bytes);
    const partial = {
      offer,
      offset: 0,
      hasEnded: false,
      write: async (offset: number, chunk: Uint8Array) => {
        if (offset !== partial.offset) return { type: 'misplaced', offset: partial.offset } as const;
        await this.#work(20);
        if (this.#health.space === 'full') throw DISK_FULL;
        bytes.set(chunk, offset);
        partial.offset += chunk.byteLength;
        return { type: 'written', offset: partial.offset } as const;
      },
      finish: async () => {
        if (partial.offset < offer.bytes) return { type: 'incomplete', offset: partial.offset } as const;
        await this.#work(300);
        assert(hash('sha256', bytes) === offer.checksum, 'a snapshot arrives as it was offered');
        const content = decodeSnapshot(bytes);
        this.received = { file: 'received', manifest: manifestOf(content, bytes), content };
        return { type: 'complete', manifest: this.received.manifest } as const;
      },
      abandon: async () => {
        partial.hasEnded = true;
      },
    };
    return partial;
  }

  #work(maxMs: number): Promise<void> {
    return this.#process.sleep(Math.floor(this.#process.random() ** 2 * maxMs));
  }
}

function manifestOf({ state, confirmedBy }: Snapshot, bytes: Buffer): SnapshotManifest {
  const { applied, membership, featureLevel, version } = state;
  const meta = { last: applied, membership: membership.membership, membershipLogId: membership.logId };
  const checksum = hash('sha256', bytes);
  return {
    format: 1,
    cluster: null,
    featureLevel,
    meta,
    version,
    digest: checksum,
    bytes: bytes.length,
    checksum,
    confirmedBy,
  };
}
