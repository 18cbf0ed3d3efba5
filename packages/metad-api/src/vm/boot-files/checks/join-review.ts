import type { Operations } from '@metad/kv-store';
import { JOINED_FILES, profileNameOf, profilePathOf, type RegistryView } from '@metad/kv-store/internal/vm';
import { badRequest, type Checked, ok, refuse } from '../../../core/http/problem.ts';
import { quote } from '../../../core/render/quote.ts';
import type { Steps } from '../../../core/steps.ts';
import type { ChangeFeed } from '../../../core/wait/change-feed.ts';
import { findJoinRefusal } from '../user-data/join.ts';
import { areSameFiles, type FileContent, WrittenFiles } from './written-files.ts';

// Refuses a write that would join a boot file which can't be joined. The check is not part of the state machine, so
// `joinFiles` must still cope with such a file.

const HOSTS_PER_STEP = 32;

export function mayJoinFiles(one: Operations[number]): boolean {
  if (one.type === 'putProfile') return (one.files ?? one.merge) !== undefined;
  return one.type === 'putHost' && (one.files ?? one.merge ?? one.profiles) !== undefined;
}

/** Must run before the write. */
export function* reviewJoins(operations: Operations, feed: ChangeFeed): Steps<Checked<null>> {
  const review = new JoinReview(operations);
  const read = <T>(use: (registry: RegistryView) => T) => feed.read((view) => use(view.registry()));
  for (const one of operations) {
    if ((one.type !== 'putHost' && one.type !== 'putProfile') || !mayJoinFiles(one)) continue;
    const owner = one.type === 'putHost' ? one.name : profilePathOf(one.name);
    let owners = [owner];
    const checksHosts =
      one.type === 'putProfile' && read((registry) => review.mayAffectHosts(registry, owner));
    for (let after: string | undefined; owners.length > 0; after = owners.at(-1)) {
      const [message] = read((registry) => owners.flatMap((name) => review.faultsOf(registry, name)));
      if (message !== undefined) return refuse(badRequest(message));
      yield;
      owners = checksHosts
        ? read((registry) => registry.hostsBy('user', one.name, { after, limit: HOSTS_PER_STEP }))
        : [];
    }
  }
  return ok(null);
}

class JoinReview {
  readonly #written: WrittenFiles;
  /** By content, because many hosts share the files of a profile. */
  readonly #obstacles = new Map<string, string | null>();

  constructor(operations: Operations) {
    this.#written = new WrittenFiles(operations);
  }

  /** False for the usual edit of a profile's file, which therefore reads none of its hosts. */
  mayAffectHosts(registry: RegistryView, profile: string): boolean {
    const shapeOf = (files: readonly FileContent[]) =>
      files
        .flatMap((file) => (JOINED_FILES.includes(file.name) ? [file.name, this.#obstacleOf(file)] : []))
        .join();
    return (
      this.#written.merges(registry, profile) !== registry.merges(profile) ||
      shapeOf(this.#written.before(registry, profile)) !== shapeOf(this.#written.after(registry, profile))
    );
  }

  faultsOf(registry: RegistryView, owner: string): string[] {
    const files = this.#written.after(registry, owner).filter(isJoinedKind);
    return files.flatMap((file) => {
      const other = files.findLast((one) => one !== file && one.name === file.name);
      const isJoined = other !== undefined || (file.owner === owner && this.#written.merges(registry, owner));
      const obstacle = isJoined ? this.#obstacleOf(file) : null;
      if (obstacle === null || this.#isUnchanged(registry, owner, files)) return [];
      const partner = other ? `that of ${describe(other)}` : 'others';
      return `the ${file.name} of ${describe(file)} can't be joined with ${partner}: ${obstacle}; change the file, or turn merge off`;
    });
  }

  /** A write may repeat what is stored, as when a PUT changes another part of a host or a profile. */
  #isUnchanged(registry: RegistryView, owner: string, files: readonly FileContent[]): boolean {
    return (
      this.#written.merges(registry, owner) === registry.merges(owner) &&
      areSameFiles(this.#written.before(registry, owner).filter(isJoinedKind), files)
    );
  }

  #obstacleOf({ base64 }: FileContent): string | null {
    if (!this.#obstacles.has(base64))
      this.#obstacles.set(base64, findJoinRefusal(Buffer.from(base64, 'base64')));
    return this.#obstacles.get(base64) ?? null;
  }
}

function isJoinedKind({ name }: FileContent): boolean {
  return JOINED_FILES.includes(name);
}

function describe({ owner }: FileContent): string {
  const profile = profileNameOf(owner);
  return profile === null ? `the host ${quote(owner)}` : `the profile ${quote(profile)}`;
}
