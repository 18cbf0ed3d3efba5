import type { Version } from '@metad/kv-store';
import type { ReadResult } from '../render/read-result.ts';
import type { Steps } from '../steps.ts';

/**
 * Converts boot files into the documents that cloud-init and similar agents request. The core caches these documents and
 * wakes their long polls, but does not know their formats. `vm/boot-files` implements this interface.
 */
export interface BootViews {
  /** Reads the document at `path` for a client that maps `SEED`. `read` returns what the client sees at a path. */
  readFromSeed(path: string, read: (path: string) => Steps<ReadResult>): Steps<ReadResult>;
}

/**
 * Everything that decides which documents a guest agent, such as cloud-init, gets. `BootViews` adds fields of its own, so
 * compare two of these objects as a whole. A `Boot` is part of the `Entitlement`.
 */
export interface Boot {
  /** The boot files (`user-data` and the like), without their content. */
  readonly files: readonly { readonly owner: string; readonly name: string; readonly version: Version }[];
  /** Empty if the guest has no stored IPv4 address. */
  readonly ipv4: string;
}
