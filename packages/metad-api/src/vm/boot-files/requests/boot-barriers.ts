import { BoundedCache } from '../../../core/bounded-cache.ts';
import type { Arrival } from '../../../core/metadata/admission.ts';
import type { PendingResponse } from '../../../core/metadata/pending-response.ts';
import type { SharedBarriers } from '../../../core/read/shared-barriers.ts';
import type { Caller } from '../../../core/view/caller.ts';
import type { Clients } from '../../../core/view/clients.ts';
import type { Clock } from '../../../core/wait/deadlines.ts';
import type { Callers } from '../../callers/callers.ts';
import { TOKEN_HEADERS } from '../../sessions/sessions.ts';

/** The index of a folder is OpenStack's `meta_data.json`, or EC2's listing of `meta-data`. */
const INDEX = /^\/(?:openstack\/[^/]+\/meta_data\.json|(?:latest|[\d-]+)\/meta-data)$/;
/** The files that cloud-init reads after an index. Its EC2 source begins a boot with the instance id below a date. */
const AFTER_INDEX = [
  /^\/openstack\/[^/]+\/(?:vendor_data2?|network_data)\.json$/,
  /^\/latest\/(?:meta-data|dynamic)\//,
  /^\/[\d-]+\/(?:meta-data|dynamic)\/(?!instance-id$)/,
];
const FOLDER = /^(?:\/openstack)?\/[^/]+/;

/** By default, an ordinary read at a current node may lag by the same time. */
const SHARE_MS = 5000;
const MAX_SHARED_FILES = 256;
const MAX_BYTES = 4 * 1024 ** 2;
/** An estimate of the memory that a string needs in the cache, in addition to its characters. */
const OVERHEAD_BYTES = 100;

interface IndexBarrier {
  readonly begunAt: number;
  /** The paths that have shared this barrier. */
  readonly paths: readonly string[];
}

export interface BootBarrierParts {
  readonly callers: Callers;
  readonly clients: Clients;
  readonly barriers: SharedBarriers;
  readonly clock: Clock;
}

/**
 * Implements `share_boot_barriers`: the files of a folder share the read barrier that the same guest has just passed for
 * the folder's index. See docs/vm-api.md.
 *
 * A node can't see where a boot begins, so a repeated path never shares. If a new boot begins at another node, this node
 * may still have a barrier from the previous boot. Only a gateway's high-water mark keeps such an outdated response from
 * the guest, so sharing requires a gateway.
 */
export class BootBarriers {
  readonly #parts: BootBarrierParts;
  readonly #recent = new BoundedCache<IndexBarrier>({ maxWeight: MAX_BYTES });

  constructor(parts: BootBarrierParts) {
    this.#parts = parts;
  }

  /** Remembers the outcome of the request's own barrier, if the request is for an index. */
  note({ response, caller, arrivedAt: begunAt }: Arrival): void {
    if (caller.via !== 'gateway' || !INDEX.test(response.path ?? '')) return;
    if (response.barrier === 'passed') this.#store(keyOf(response, caller), { begunAt, paths: [] });
    else this.#recent.delete(keyOf(response, caller));
  }

  /** Lets a request for a boot file share a barrier. Returns false if the request must pass its own barrier. */
  tryShare(response: PendingResponse): boolean {
    const { callers, clients, barriers, clock } = this.#parts;
    const { request, path, options } = response;
    if (path === null || !AFTER_INDEX.some((pattern) => pattern.test(path))) return false;
    if (options.hasQuery || options.staysOpen || barriers.isFailing) return false;
    const caller = callers.identify(request);
    if (caller.client === null || caller.refusal || clients.of(caller.client).owner() === null) return false;
    const key = keyOf(response, caller);
    const barrier = this.#recent.get(key);
    if (barrier === undefined || clock.now() - barrier.begunAt >= SHARE_MS) return false;
    if (barrier.paths.includes(path) || barrier.paths.length >= MAX_SHARED_FILES) return false;
    this.#store(key, { ...barrier, paths: [...barrier.paths, path] });
    return true;
  }

  #store(key: string, barrier: IndexBarrier): void {
    const bytes = [key, ...barrier.paths].reduce((sum, text) => sum + text.length + OVERHEAD_BYTES, 0);
    this.#recent.set(key, barrier, bytes);
  }
}

/** A boot can begin with a request for a session token, which does not raise the gateway's high-water mark. */
function keyOf({ request, path }: PendingResponse, { client, uuid }: Caller): string {
  const tokens = TOKEN_HEADERS.map((name) => request.header(name));
  return JSON.stringify([request.gatewayKey, client, uuid, tokens, path?.match(FOLDER)?.[0]]);
}
