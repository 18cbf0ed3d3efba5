import type { Operations } from '@metad/kv-store';
import {
  fileOwnersOf,
  profileNameOf,
  profilePathOf,
  type RegistryView,
  winningFiles,
} from '@metad/kv-store/internal/vm';

/** A boot file with its content. Its owner is a host, or the path of a profile. */
export interface FileContent {
  readonly owner: string;
  readonly name: string;
  readonly base64: string;
}

type Files = readonly Omit<FileContent, 'owner'>[];

/**
 * Tells which boot files a host or a profile has before and after a write. What the write does not specify is read from the
 * state.
 */
export class WrittenFiles {
  readonly #files = new Map<string, Files>();
  readonly #profiles = new Map<string, readonly string[]>();
  readonly #merges = new Map<string, boolean>();
  /** A thousand hosts may share a large file, so each profile is read only once. */
  readonly #storedOfProfiles = new Map<string, Files>();

  constructor(operations: Operations) {
    for (const one of operations) {
      if (one.type !== 'putProfile' && one.type !== 'putHost') continue;
      const files = one.files?.map(([name, base64]) => ({ name, base64 }));
      const owner = one.type === 'putHost' ? one.name : profilePathOf(one.name);
      if (files) this.#files.set(owner, files);
      if (one.merge !== undefined) this.#merges.set(owner, one.merge);
      if (one.type === 'putHost' && one.profiles) this.#profiles.set(one.name, one.profiles);
    }
  }

  before(registry: RegistryView, owner: string): FileContent[] {
    return winningFiles(
      fileOwnersOf(owner, registry.host(owner)?.profiles),
      (one) => this.#stored(registry, one),
      (one) => registry.merges(one),
    );
  }

  after(registry: RegistryView, owner: string): FileContent[] {
    const profiles = this.#profiles.get(owner) ?? registry.host(owner)?.profiles;
    return winningFiles(
      fileOwnersOf(owner, profiles),
      (one) => this.#files.get(one) ?? this.#stored(registry, one),
      (one) => this.merges(registry, one),
    );
  }

  /** Whether an owner has the option `merge` after the write. */
  merges(registry: RegistryView, owner: string): boolean {
    return this.#merges.get(owner) ?? registry.merges(owner);
  }

  #stored(registry: RegistryView, owner: string): Files {
    const files =
      this.#storedOfProfiles.get(owner) ??
      registry
        .files(owner)
        .map(({ name }) => ({ name, base64: registry.row('file', `${owner}/${name}`)?.value ?? '' }));
    if (profileNameOf(owner) !== null) this.#storedOfProfiles.set(owner, files);
    return files;
  }
}

export function areSameFiles(one: Files, other: Files): boolean {
  return (
    one.length === other.length &&
    one.every(({ name, base64 }, i) => other[i]?.name === name && other[i].base64 === base64)
  );
}

/** Returns a reader of these files. If several owners have a file, it reads that of the last one. */
export function readerOf(files: Files): (name: string) => Buffer | undefined {
  return (name) => {
    const found = files.findLast((one) => one.name === name);
    return found && Buffer.from(found.base64, 'base64');
  };
}
