import type { BootFileRow, HostRecord, RegistryView } from '@metad/kv-store/internal/vm';
import type { ReadResult } from '../render/read-result.ts';

/**
 * Converts boot files into the documents that cloud-init and similar agents request. The core caches these documents and
 * wakes their long polls, but does not know their formats. `vm/boot-files` implements this interface.
 */
export interface BootViews {
  /** Returns null if neither the host nor its profiles have boot files. `client` is one of the host's addresses. */
  bootOf(
    registry: RegistryView,
    owner: { readonly name: string; readonly host: HostRecord },
    client: string,
  ): Boot | null;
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
export type BootFileReader = (
  registry: RegistryView,
  boot: Boot,
  path: string,
  ipv4?: string,
) => Buffer | null;

/**
 * Everything that decides which documents a guest agent, such as cloud-init, gets: the versions of its boot files
 * (`user-data` and the like), and facts from its host, the record of the VM. A `Boot` is part of the `Entitlement`, and
 * decides the cache keys of these responses: see `answerKey`.
 */
export interface Boot extends HostFacts {
  /** See `winningFiles`. */
  readonly files: readonly BootFileRow[];
}

/** The parts of a host's record that guests see. */
export interface HostFacts {
  readonly host: string;
  /** Only for an enrolled host: the name of its VM as a DNS name. It replaces `host` as the default host name. */
  readonly vmLabel?: string;
  readonly instanceId: string;
  /** Empty if the host has no tenant. `ipv4` and `ipv6` are empty if it has no such address. */
  readonly tenant: string;
  readonly ipv4: string;
  readonly ipv6: string;
  /**
   * Set only if the client is a MAC address. Lists that address and then the host's other MAC addresses, separated by
   * spaces.
   */
  readonly macs?: string;
}
