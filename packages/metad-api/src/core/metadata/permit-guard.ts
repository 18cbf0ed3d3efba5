import type { Version } from '@metad/kv-store';
import type { PermitEnd, PermitHolder, PermitIssuer, PermitWatch, ReadPermit } from './permits.ts';

/** Keeps track of the permit of one request, from its admission until its response is complete. */
export class PermitGuard {
  readonly #permit: ReadPermit;
  readonly #issuer: PermitIssuer;
  readonly #awaitsBarrier: boolean;
  /** Null unless the request is waiting for something. */
  #watch: PermitWatch | null = null;

  constructor(permit: ReadPermit, issuer: PermitIssuer, awaitsBarrier: boolean) {
    this.#permit = permit;
    this.#issuer = issuer;
    this.#awaitsBarrier = awaitsBarrier;
  }

  /**
   * The version of the 404 that ends a long poll or a stream at a handover. It is older than the handover: see
   * `mayFollowHandover`.
   */
  get versionBeforeHandover(): Version {
    return this.#permit.validAt;
  }

  findEnd(): PermitEnd | null {
    return this.#issuer.findEnd(this.#permit);
  }

  /** From now on, the permit ends when its address gets another owner. */
  followOwner(): void {
    this.#issuer.follow(this.#permit);
  }

  /** Has `watch` notify the holder as soon as the permit ends. */
  start(watch: PermitWatch | undefined, holder: PermitHolder): void {
    // A linearizable read calls `followOwner` after its read barrier, because this node may know only an earlier owner
    // of the address before that.
    if (!this.#awaitsBarrier) this.followOwner();
    this.#watch = watch ?? null;
    this.#watch?.add(this.#permit, holder);
  }

  stop(): void {
    this.#watch?.delete(this.#permit);
  }
}
