import type { Version } from '@metad/kv-store';
import { networkNameOf } from '@metad/kv-store/internal';
import type { Answer } from '../../../core/http/answer.ts';
import type { ApiRequest } from '../../../core/http/api-request.ts';
import { UNREGISTERED_HEADER } from '../../../core/http/headers.ts';
import { unavailable } from '../../../core/http/problem.ts';
import { errorAnswer } from '../../../core/render/error-answer.ts';
import type { Caller } from '../../../core/view/caller.ts';
import type { Clients } from '../../../core/view/clients.ts';
import { isSourcePath } from '../../../core/view/cloud-init.ts';
import type { Networks } from '../../networks/networks.ts';
import { HELD_GUEST } from '../../request-log/reasons.ts';
import { EC2_TTL_HEADER, TOKEN_PATH } from '../../sessions/sessions.ts';

/**
 * HAProxy and nginx retry every 503 on another node, which is useless for an unregistered guest. With this header, a proxy
 * requests 425 instead, and turns that into a 503 for its guest.
 */
const STATUS_HEADER = 'x-metad-unregistered-status';
const TOO_EARLY = 425;

/**
 * Makes a guest wait that boots before its registration, if its network has `holdUnregistered`. Ignition and Talos take a
 * 404 for "no configuration" and never try again, but they retry a 503.
 *
 * - A guest in a range is held too, because a range serves no boot files.
 * - A host without boot files is not held. It may never get any, and its guest would never finish booting.
 * - EC2's request for a token is held, because the registration would invalidate the token, and Ignition gets no other.
 */
export class UnregisteredGuests {
  readonly #networks: Networks;
  readonly #clients: Clients;

  constructor({ networks, clients }: { readonly networks: Networks; readonly clients: Clients }) {
    this.#networks = networks;
    this.#clients = clients;
  }

  /**
   * Whether the guest must wait. Call it before the read. Otherwise the host could be registered between the read and
   * this check, and the guest would get the read's 404. This is in the path of every read.
   */
  mustWait(request: ApiRequest, { client, refusal }: Caller, path: string): boolean {
    if (!this.#networks.mayHold || client === null || !isBootRequest(request, path)) return false;
    const holds = this.#networks.get(networkNameOf(client))?.holdUnregistered === true;
    return holds && (refusal !== undefined || this.#clients.of(client).owner() === null);
  }
}

export function isBootRequest(request: ApiRequest, path: string): boolean {
  const { method } = request;
  if (method === 'GET' || method === 'HEAD') return isSourcePath(path);
  // Our own clients request a token with another header. In a range, they need it for ordinary data.
  return (
    method === 'PUT' && path === TOKEN_PATH && request.header(EC2_TTL_HEADER.toLowerCase()) !== undefined
  );
}

/**
 * The response to a guest that must wait. A stale node sends a plain 503 without `UNREGISTERED_HEADER`, because another
 * node may know the host.
 */
export function waitAnswer(request: ApiRequest, node: { version: Version; isStale: boolean }): Answer {
  const problem = unavailable(HELD_GUEST);
  if (node.isStale) return errorAnswer(problem, node.version);
  const answer = errorAnswer({ ...problem, headers: { [UNREGISTERED_HEADER]: 'true' } }, node.version);
  return request.header(STATUS_HEADER) === String(TOO_EARLY) ? { ...answer, status: TOO_EARLY } : answer;
}
