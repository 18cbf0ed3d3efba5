import type { Change, Version } from '@metad/kv-store';
import type { StateView } from '@metad/kv-store/internal';

/** The parts of `ChangeFeed` that this folder uses. They are declared again, because `wait/` imports this folder. */
export interface Feed {
  readonly version: Version;
  readonly publishedVersion: Version;
  readonly latest: { concernsClient(client: string, source: string | null, since: Version): boolean };
  covers(since: Version): boolean;
  listen(listener: (changes: readonly Change[]) => void, types?: readonly Change['type'][]): void;
  onReset(listener: () => void): void;
  read<T>(readView: (view: StateView, version: Version) => T): T;
}
