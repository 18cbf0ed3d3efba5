import { isAtOrBelow, joinPath, ROOT } from '@metad/kv-store';
import type { SeenRequest } from '../../requests/gathering.ts';
import type { Steps } from '../../steps.ts';
import type { ClientProfile } from '../../view/client-profiles.ts';
import { bootAt, isSourcePath, seedPath } from '../../view/cloud-init.ts';
import { relativeTo, SELF } from '../../view/mapping.ts';
import { sourcesOf } from '../../view/scope.ts';
import type { Scan } from './scans.ts';
import type { VersionChange } from './version-change.ts';

/** One address of a host. */
export interface Receiver {
  readonly client: string;
  readonly profile: ClientProfile;
  /** Null if the version has not changed the profile. */
  readonly before: ClientProfile | null;
  /** A response counts from this version on. An older one may be from a time when the client could see less. */
  readonly dueVersion: number;
  /** The reads of this machine, at all nodes. */
  readonly reads: readonly SeenRequest[];
}

/** What the known reads of a host prove. */
export type Delivery =
  /** The version changes nothing that the host is shown. */
  | { readonly type: 'unconcerned' }
  /** This read shows a change, and no response with that change was sent. */
  | { readonly type: 'behind'; readonly read: SeenRequest }
  /** `all`: every change was sent. `some`: the host may follow the others with reads that are not known. */
  | { readonly type: 'all' | 'some'; readonly read: SeenRequest }
  | { readonly type: 'none' };

/** A branch of the data that a read shows. */
interface Source {
  readonly read: SeenRequest;
  readonly receiver: Receiver;
  readonly branch: string;
  readonly type: 'direct' | 'key' | 'layer';
  readonly isFresh: boolean;
}

/** A read whose answer the version has changed, as a comparison has shown. */
type Compared = Pick<Source, 'read' | 'isFresh'>;

/**
 * Judges one host. A value counts as sent if any read of any of its addresses has got it, at any node.
 *
 * Most versions change only data. Then the branches that a read shows are compared with the changed paths, which reads no
 * value. After a change of the profile, and for the documents of cloud-init, the old and the new answer are compared.
 */
export class DeliveryCheck {
  readonly #scan: Scan;
  readonly #change: VersionChange;
  readonly #receivers: readonly Receiver[];
  readonly #sources: Source[] = [];
  readonly #compared: Compared[] = [];

  constructor(scan: Scan, change: VersionChange, receivers: readonly Receiver[]) {
    this.#scan = scan;
    this.#change = change;
    this.#receivers = receivers;
  }

  *judge(): Steps<Delivery> {
    for (const receiver of this.#receivers)
      for (const read of receiver.reads) yield* this.#add(read, receiver);
    const newestFirst = (a: Compared, b: Compared): number => b.read.time - a.read.time;
    this.#sources.sort(newestFirst);
    this.#compared.sort(newestFirst);
    const behind = this.#findStaleAnswer() ?? (yield* this.#findStaleSource());
    if (behind !== null) return { type: 'behind', read: behind };
    const read = this.#compared.find(({ isFresh }) => isFresh)?.read ?? (yield* this.#findFreshSource());
    // Cloud-init reads all its documents together.
    const isWhole = ({ read: { path }, isFresh }: Compared): boolean =>
      isFresh && (path === ROOT || path === SELF || isSourcePath(path));
    const isComplete = this.#compared.some(isWhole) || !(yield* this.#hasUnsent());
    if (read === null) return { type: isComplete ? 'unconcerned' : 'none' };
    return { type: isComplete ? 'all' : 'some', read };
  }

  *#add(read: SeenRequest, receiver: Receiver): Steps<void> {
    const { profile, before, dueVersion } = receiver;
    const { path } = read;
    const isFresh = read.sentVersion >= dueVersion;
    const isChanged = before !== null || this.#change.isOpaque;
    if (!isChanged && bootAt(profile, path) !== null) return;
    if (isChanged || seedPath(profile, path) !== path) {
      if (yield* this.#change.changesAnswer(path, before ?? profile, profile))
        this.#compared.push({ read, isFresh });
      return;
    }
    // The root also shows `/self`.
    for (const shown of path === ROOT ? [ROOT, SELF] : [path]) {
      for (const { targets, below } of sourcesOf(profile, shown)) {
        const type = !isAtOrBelow(shown, SELF) ? 'direct' : targets.length > 1 ? 'layer' : 'key';
        for (const branch of targets.map((target) => joinPath(target, below)))
          if (this.#change.leaves.mayBeIn(branch))
            this.#sources.push({ read, receiver, branch, type, isFresh });
      }
    }
  }

  #findStaleAnswer(): SeenRequest | null {
    const covers = (fresh: string, path: string): boolean =>
      isSourcePath(path) ? fresh === path : isAtOrBelow(path, fresh);
    const isSent = (path: string): boolean =>
      this.#compared.some(({ read, isFresh }) => isFresh && covers(read.path, path));
    return this.#compared.find(({ read }) => !isSent(read.path))?.read ?? null;
  }

  *#findStaleSource(): Steps<SeenRequest | null> {
    for (const source of this.#sources)
      if (!source.isFresh && (yield* this.#someLeaf(source, { isUnsent: true }))) return source.read;
    return null;
  }

  *#findFreshSource(): Steps<SeenRequest | null> {
    for (const source of this.#sources)
      if (source.isFresh && (yield* this.#someLeaf(source, { isUnsent: false }))) return source.read;
    return null;
  }

  /** Whether the host can see a change that it was not sent. */
  *#hasUnsent(): Steps<boolean> {
    const change = this.#change;
    for (const receiver of this.#receivers) {
      const { profile, before } = receiver;
      if (change.isOpaque) return true;
      if (before !== null) {
        if (change.changesBoot(before, profile) || (yield* change.changesAnswer(ROOT, before, profile)))
          return true;
      } else if (yield* this.#someLeaf({ receiver, branch: ROOT, type: null }, { isUnsent: true }))
        return true;
    }
    return false;
  }

  /**
   * Whether a source shows a changed leaf. Without a type, any way to the leaf counts, but a leaf that is overridden in the
   * mapping concerns only those that ask for it by its own path.
   */
  *#someLeaf(
    {
      receiver,
      branch,
      type,
    }: Pick<Source, 'receiver' | 'branch'> & { readonly type: Source['type'] | null },
    { isUnsent }: { readonly isUnsent: boolean },
  ): Steps<boolean> {
    const { profile } = receiver;
    const judge = (leaf: string) =>
      (isUnsent ? this.#findSent(leaf, receiver, type) : null) ?? this.#shows(leaf, profile, type);
    return profile.access !== null && (yield* this.#change.leaves.some(profile.access, branch, judge));
  }

  /** Null if the leaf was not sent. Otherwise a branch around it that was sent as a whole, or false if there is none. */
  #findSent(leaf: string, receiver: Receiver, asked: Source['type'] | null): string | false | null {
    for (const { isFresh, branch, type, receiver: other } of this.#sources) {
      const { profile } = other;
      if (!isFresh || !isAtOrBelow(leaf, branch) || !profile.access?.allows(leaf)) continue;
      const isSameView = other === receiver && (type === 'key' || type === asked || asked === null);
      if (isSameView) return branch;
      if (this.#shows(leaf, profile, type)) return false;
    }
    return null;
  }

  /** For a leaf that the rules allow. */
  #shows(leaf: string, { access, mapping }: ClientProfile, type: Source['type'] | null): boolean {
    const isDirect = mapping === null || !isAtOrBelow(leaf, SELF);
    if (type === 'key' || type === 'direct') return type === 'key' || isDirect;
    // Lists and values above a leaf shadow it too. But the version may have made them, so in doubt the leaf shows.
    const hasValue = (path: string): boolean =>
      access?.allows(path) === true && this.#scan.view.value('data', path) !== undefined;
    let isMapped = false;
    for (const { targets } of mapping ?? []) {
      for (const [layer, target] of targets.entries()) {
        if (!isAtOrBelow(leaf, target)) continue;
        const later = targets.slice(layer + 1).map((other) => joinPath(other, relativeTo(leaf, target)));
        if (!later.some(hasValue)) return true;
        isMapped = true;
      }
    }
    return !isMapped && isDirect;
  }
}
