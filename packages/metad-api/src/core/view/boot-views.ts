import type { Version } from '@metad/kv-store';
import type { StateView } from '@metad/kv-store/internal';
import type { ReadResult } from '../render/read-result.ts';

/**
 * Converts boot files into the documents that cloud-init and similar agents request. The core caches these documents and
 * wakes their long polls, but does not know their formats. `vm/boot-files` implements this interface.
 */
export interface BootViews {
  /** The reader caches parsed files, so it must be discarded when the whole state is replaced. */
  createFileReader(): BootFileReader;
  /** Returns the document at `path` for a client whose boot files are ordinary data at `/self/cloud-init`. */
  findSourceFile(seed: ReadResult, path: string): ReadResult;
  /** Returns the only boot files on which the document at `path` depends, or null if it also depends on the host. */
  decidingFilesOf(path: string): readonly string[] | null;
  /** Whether the document at `path` may contain the guest's IPv4 address. */
  mayShowIpv4(path: string): boolean;
}

/** Returns the document at `path`, or null if there is none. `ipv4` replaces the host's IPv4 address. */
export type BootFileReader = (view: StateView, boot: Boot, path: string, ipv4?: string) => Buffer | null;

/**
 * Everything that decides which documents a guest agent, such as cloud-init, gets. `BootViews` adds fields of its own, so
 * compare two of these objects as a whole. A `Boot` is part of the `Entitlement`, and decides the cache keys of these
 * responses: see `answerKey`.
 */
export interface Boot {
  /** The boot files (`user-data` and the like), without their content. */
  readonly files: readonly { readonly owner: string; readonly name: string; readonly version: Version }[];
  /** Empty if the guest has no stored IPv4 address. */
  readonly ipv4: string;
}
