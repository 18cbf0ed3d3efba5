import { writeOf } from '@metad/kv-store';
import { networkNameOf } from '@metad/kv-store/internal';
import type { EnrollHost } from '@metad/kv-store/internal/vm';
import type { EnrollmentRefusal } from '../../../client/vm/not-enrolled.ts';
import { describeRefusal } from '../../../client/vm/not-enrolled.ts';
import { UNREGISTERED_HEADER } from '../../../core/http/headers.ts';
import { type Problem, unavailable } from '../../../core/http/problem.ts';
import type { PendingResponse } from '../../../core/metadata/pending-response.ts';
import type { Freshness, FreshnessResult } from '../../../core/read/freshness.ts';
import type { SharedBarriers } from '../../../core/read/shared-barriers.ts';
import { isInvited, type Replica } from '../../../core/replica.ts';
import type { Caller } from '../../../core/view/caller.ts';
import type { Clients } from '../../../core/view/clients.ts';
import type { ChangeFeed } from '../../../core/wait/change-feed.ts';
import type { Clock } from '../../../core/wait/deadlines.ts';
import { isBootRequest } from '../../boot-files/requests/unregistered-guests.ts';
import type { Callers } from '../../callers/callers.ts';
import { RateLimiter } from '../../callers/rate-limiter.ts';
import type { Networks } from '../../networks/networks.ts';
import { enrollCommand, explainNotEnrolled } from '../../records/enrollment.ts';
import { REASON_HEADER } from '../../records/gateway-protocol.ts';
import type { Gateways } from '../../records/gateways.ts';
import type { KnownVm } from '../../records/tenant-rule.ts';

/** At one node, a gateway may enroll this many VMs at once, and then one per interval. */
export const ENROLLMENT_RATE = { burst: 250, intervalMs: 1000 };
/** A write can fail when the leader changes. */
const MAX_WRITES = 3;

const TRY_AGAIN = unavailable('this machine has no host yet; try again');
/** With this header, the gateway tries no other node. */
const WAIT: Problem = { ...TRY_AGAIN, headers: { [UNREGISTERED_HEADER]: 'true' } };
const TOO_FAST: EnrollmentRefusal = { cause: 'tooFast', limit: ENROLLMENT_RATE.burst };
const NO_QUORUM: EnrollmentRefusal = { cause: 'noQuorum' };
const NEEDS_VOTER: EnrollmentRefusal = { cause: 'needsVoter' };

interface EnrollerParts {
  readonly replica: Replica;
  readonly feed: ChangeFeed;
  readonly freshness: Freshness;
  readonly barriers: SharedBarriers;
  readonly callers: Callers;
  readonly gateways: Gateways;
  readonly networks: Networks;
  readonly clients: Clients;
  readonly clock: Clock;
}

/**
 * Gives a VM a host before its first request for boot files is served, if its network has `enroll`.
 *
 * In such a network, every request of a NIC without a host first passes a read barrier. So a node that lags never denies a
 * host that another node has just created. A node that can't pass it, or can't write, returns 503, and the gateway tries the
 * next one.
 */
export class Enroller {
  readonly #parts: EnrollerParts;
  readonly #rate: RateLimiter;
  /** The writes in progress, by UUID. cloud-init sends requests to two addresses at once. */
  readonly #writes = new Map<string, ReturnType<Replica['propose']>>();

  constructor(parts: EnrollerParts) {
    this.#parts = parts;
    this.#rate = new RateLimiter(parts.clock, ENROLLMENT_RATE);
  }

  /** Returns null at once for a guest that has its host. Sets `response.refusalReason`. This is in the path of every read. */
  admit(response: PendingResponse, caller: Caller): FreshnessResult {
    const { client, via } = caller;
    // A node that has lost rows may take a host for an unknown VM.
    if (via !== 'gateway' || client === null || this.#parts.freshness.findLostRows()) return null;
    if (this.#needsHost(caller)) return this.#enroll(response, client);
    if (caller.refusal) this.#explain(response, client, this.#describe(response, client, caller));
    return null;
  }

  #needsHost({ client, refusal }: Caller): boolean {
    const { networks, clients } = this.#parts;
    if (client === null || networks.get(networkNameOf(client))?.enroll === undefined) return false;
    return refusal !== undefined || clients.of(client).owner() === null;
  }

  async #enroll(response: PendingResponse, nic: string): Promise<Problem | null> {
    const { replica, freshness, barriers, callers } = this.#parts;
    const { request, path } = response;
    const refuse = (reason: EnrollmentRefusal, problem = TRY_AGAIN): Problem => {
      noteReason(response, reason);
      return freshness.findProblem() ?? problem;
    };
    const isBoot = path !== null && isBootRequest(request, path);
    let failure = NO_QUORUM;
    for (let writes = 0; ; writes++) {
      if (writes > 0 || response.barrier === null)
        response.barrier = (await barriers.pass()) ? 'passed' : 'failed';
      if (freshness.findProblem() || response.barrier === 'failed') return refuse(NO_QUORUM);
      // The key of the gateway may have been revoked meanwhile.
      const caller = callers.identify(request);
      if (caller.client === null) return null;
      const vm = this.#describe(response, nic, caller);
      if (this.#explain(response, nic, vm) || !isBoot || !this.#needsHost(caller)) return null;
      if (isInvited(replica.status())) return refuse(NEEDS_VOTER);
      if (writes === MAX_WRITES) return refuse(failure);
      const gateway = caller.gateway ?? '';
      if (writes === 0 && !this.#writes.has(vm.uuid) && !this.#rate.allows(gateway))
        return refuse(TOO_FAST, WAIT);
      const outcome = await this.#write(enrollCommand(nic, vm), gateway);
      if ('message' in outcome) failure = { cause: 'writeFailed', message: outcome.message };
      else if (!this.#needsHost(callers.identify(request))) return null;
    }
  }

  #write(command: EnrollHost, gateway: string): ReturnType<Replica['propose']> {
    const { uuid, network } = command;
    // The network must not pass to another tenant between the checks and the write.
    const { version } = this.#parts.feed;
    const preconditions = [
      { type: 'unchangedSince', tree: 'network', path: `/${network}`, version },
    ] as const;
    return this.#writes.getOrInsertComputed(uuid, () =>
      this.#parts.replica
        .propose(writeOf([command], { author: `the gateway ${gateway}`, preconditions }))
        .finally(() => this.#writes.delete(uuid)),
    );
  }

  /** Returns whether something keeps the VM from a host. */
  #explain(response: PendingResponse, nic: string, vm: KnownVm): boolean {
    noteReason(
      response,
      this.#parts.feed.read((view) => explainNotEnrolled(view, nic, vm)),
    );
    return response.refusalReason !== null;
  }

  #describe({ request }: PendingResponse, nic: string, { vm = '', uuid = '' }: Caller) {
    return { uuid, vm, ...this.#parts.gateways.describeVm(request, nic) };
  }
}

function noteReason(response: PendingResponse, reason: EnrollmentRefusal | null): void {
  response.noteRefusal(
    reason && { reason, fields: [REASON_HEADER, encodeURIComponent(describeRefusal(reason))] },
  );
}
