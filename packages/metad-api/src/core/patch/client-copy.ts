import { hash } from 'node:crypto';
import type { Version } from '@metad/kv-store';
import { readCursorVersion } from '../http/query-options.ts';

/**
 * A client gets the whole document again after a random time between half of this and this. That limits how long a copy
 * can stay wrong if the cluster cannot know of it: see docs/patches.md.
 */
export const MAX_COPY_AGE_SECONDS = 3600;

/** `VERSION.EXPIRY.TAG`. The tag begins with `b` for a branch, and with `v` for anything else. Clients must not parse it. */
const CURSOR = /^\d+\.(\d{1,11})\.([bv])([\w-]{12})$/;

/** Why a client's cursor is no base for a patch. */
export type CursorFault = 'no_base' | 'foreign_base' | 'expired' | 'not_branch';

/**
 * Describes the copy that a client has, for one request or stream. Each response gives the client a cursor, and the client
 * sends that cursor back as its base. So the node stores nothing between requests.
 *
 * A cursor is not signed. A client that forges one can corrupt its own copy, but learns nothing that it could not have read:
 * `PatchReader` checks the client's access for every version since the base.
 */
export class ClientCopy {
  /** The text that the client has sent or was sent last; empty for none. */
  cursor: string;
  /** The version in `cursor`. Null if the cursor is missing or invalid, or belongs to another cluster, client or path. */
  version: Version | null = null;
  /** The client's view did not change between `version` and this version. The end of a wait sets it. */
  unchangedUntil = 0;
  readonly #tag: string;
  #isBranch = false;
  /** In seconds since 1970. */
  #expiresAt = 0;

  /** `owner` is the cluster, the client and the path. */
  constructor(cursor: string, owner: readonly (string | null | undefined)[]) {
    this.cursor = cursor;
    this.#tag = hash('sha256', JSON.stringify(owner), 'base64url').slice(0, 12);
    const [, expiresAt, kind, tag] = CURSOR.exec(cursor) ?? [];
    if (tag !== this.#tag) return;
    this.version = readCursorVersion(cursor);
    this.#isBranch = kind === 'b';
    this.#expiresAt = Number(expiresAt);
  }

  /** Null if the copy may be patched. */
  get fault(): CursorFault | null {
    if (this.version === null) return this.cursor === '' ? 'no_base' : 'foreign_base';
    const secondsLeft = this.#expiresAt - Date.now() / 1000;
    // The upper limit guards against a clock that was ahead. It leaves a margin for the usual differences between nodes.
    if (secondsLeft <= 0 || secondsLeft > MAX_COPY_AGE_SECONDS + 60) return 'expired';
    return this.#isBranch ? null : 'not_branch';
  }

  /**
   * Returns the version after which the client waits for changes; null if it must get the whole document at once. `named` is
   * the version in the other parameters of the request, which applies only without a cursor.
   */
  waitsFrom(named: Version | null): Version | null {
    return this.cursor === '' ? named : this.fault === 'expired' ? null : this.version;
  }

  /** Notes that the client is sent a patch or a whole response, and returns its new cursor. */
  advance(version: Version, sent: 'patch' | 'branch' | 'other'): string {
    if (sent !== 'patch')
      this.#expiresAt = Math.floor(Date.now() / 1000 + (MAX_COPY_AGE_SECONDS * (1 + Math.random())) / 2);
    this.#isBranch = sent !== 'other';
    this.version = version;
    this.cursor = `${version}.${this.#expiresAt}.${this.#isBranch ? 'b' : 'v'}${this.#tag}`;
    return this.cursor;
  }
}
