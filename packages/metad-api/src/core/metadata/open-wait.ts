import type { Version } from '@metad/kv-store';
import type { Waiter } from '../wait/waiter.ts';
import type { OpenRequest } from './request-recorder.ts';

/** Tells the request log up to which version the client of an open long poll has received all changes. */
export class OpenWait implements OpenRequest {
  readonly sentVersion: number;
  readonly #waiter: Waiter;

  /**
   * `since` is the version that the client reports having seen. If there is no such version, the client may have missed
   * any change before this request, so `sentVersion` is 0 (unknown).
   */
  constructor(waiter: Waiter, since: Version | null) {
    this.#waiter = waiter;
    this.sentVersion = since ?? 0;
  }

  get isCurrent(): boolean {
    return this.sentVersion > 0 && this.#waiter.state === 'waiting';
  }
}
