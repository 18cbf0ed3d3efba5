import type { Operations } from '@metad/kv-store';
import { fileOwnersOf, profilePathOf, type RegistryView, winningFiles } from '@metad/kv-store/internal';

/** A boot file with its content. Its owner is a host, or the path of a profile. */
export interface FileContent {
  readonly owner: string;
  readonly name: string;
  readonly base64: string;
}

/** Tells which boot files hosts get after a write. What the write does not name is read from the state. */
export class WrittenFiles {
  readonly #files = new Map<string, readonly (readonly [name: string, base64: string])[]>();
  readonly #profiles = new Map<string, readonly string[]>();

  constructor(operations: Operations = []) {
    for (const one of operations) {
      if (one.type === 'putProfile' && one.files) this.#files.set(profilePathOf(one.name), one.files);
      if (one.type === 'putHost' && one.files) this.#files.set(one.name, one.files);
      if (one.type === 'putHost' && one.profiles) this.#profiles.set(one.name, one.profiles);
    }
  }

  /** The host's own files, and those of its profiles that count. */
  of(registry: RegistryView, host: string): FileContent[] {
    const profiles = this.#profiles.get(host) ?? registry.host(host)?.profiles;
    return winningFiles(
      fileOwnersOf(host, profiles),
      (owner) =>
        this.#files.get(owner)?.map(([name, base64]) => ({ name, base64 })) ??
        registry
          .files(owner)
          .map(({ name }) => ({ name, base64: registry.row('file', `${owner}/${name}`)?.value ?? '' })),
    );
  }
}

/** Returns a reader of these files. Of several `meta-data`, it reads the last one. */
export function readerOf(files: readonly Omit<FileContent, 'owner'>[]): (name: string) => Buffer | undefined {
  return (name) => {
    const found = files.findLast((one) => one.name === name);
    return found && Buffer.from(found.base64, 'base64');
  };
}
