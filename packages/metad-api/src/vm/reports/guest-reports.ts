import { writeOf } from '@metad/kv-store';
import { networkNameOf } from '@metad/kv-store/internal';
import type { ReportPart } from '@metad/kv-store/internal/vm';
import type { ApiRequest } from '../../core/http/api-request.ts';
import {
  badRequest,
  type Checked,
  methodNotAllowed,
  NOT_FOUND,
  ok,
  type Problem,
  REASSIGNED,
  refuse,
  tooManyRequests,
  unavailable,
} from '../../core/http/problem.ts';
import { readBody } from '../../core/http/read-body.ts';
import type { Transfers } from '../../core/http/transfers.ts';
import type { PendingResponse } from '../../core/metadata/pending-response.ts';
import { asSecret, type RouteResult } from '../../core/metadata/request-kinds.ts';
import type { Freshness } from '../../core/read/freshness.ts';
import type { Replica } from '../../core/replica.ts';
import type { Caller } from '../../core/view/caller.ts';
import type { ChangeFeed } from '../../core/wait/change-feed.ts';
import type { Clock } from '../../core/wait/deadlines.ts';
import type { Callers } from '../callers/callers.ts';
import { RateLimiter } from '../callers/rate-limiter.ts';
import type { Networks } from '../networks/networks.ts';
import {
  MAX_BOOT_BYTES,
  MAX_PASSWORD_BYTES,
  readBootReport,
  readPasswordReport,
  type SentReport,
} from './report-body.ts';
import { type Reporter, readReporter } from './reporter.ts';

const BOOT_PATH = '/phone-home';
const PASSWORD_PATH = /^\/openstack\/(?:latest|\d{4}-\d\d-\d\d)\/password$/;

/** The part of a report that a request sends or reads; null for all other requests. This is in the path of every read. */
function reportPartAt(method: string, path: string): ReportPart | null {
  if (path.endsWith('/password')) return PASSWORD_PATH.test(path) ? 'password' : null;
  return method === 'POST' && path === BOOT_PATH ? 'boot' : null;
}

const BODIES = {
  boot: { maxBytes: MAX_BOOT_BYTES, read: readBootReport },
  password: { maxBytes: MAX_PASSWORD_BYTES, read: readPasswordReport },
} as const;

/**
 * A host may post this many reports at once, and then one per interval. cloud-init repeats a post every three seconds.
 */
const BURST_POSTS = 10;
const POST_INTERVAL_MS = 3000;

const REPORTS_OFF: Problem = {
  ...methodNotAllowed('GET, HEAD'),
  message: 'only the hosts of a network with "reports": true can report their boot or password',
};
const RELAYED: Problem = {
  reason: 'forbidden',
  message:
    'a guest report must come from the machine itself, not from a web page or through an unknown proxy',
};
const OTHER_INSTANCE: Problem = {
  reason: 'conflict',
  message: 'instance_id does not match the instance id of the host that has this address',
};
const REPORTED: Problem = {
  reason: 'conflict',
  message:
    'this host has already reported its boot or password, and a report cannot be replaced; to allow a new report, an operator can run metadctl host reset-report',
};
const NOT_PASSED_ON: Problem = {
  reason: 'forbidden',
  message: "this node is not allowed to forward guests' reports to the leader; send the report to a voter",
};
const TOO_OFTEN = tooManyRequests(
  `a host can post a guest report only every ${POST_INTERVAL_MS / 1000} seconds`,
);

interface ReportParts {
  readonly replica: Replica;
  readonly feed: ChangeFeed;
  readonly freshness: Freshness;
  readonly callers: Callers;
  readonly networks: Networks;
  readonly transfers: Transfers;
  readonly clock: Clock;
}

interface Post {
  readonly caller: Caller;
  readonly reporter: Reporter;
  readonly part: ReportPart;
  readonly query: URLSearchParams;
}

/**
 * Takes the reports of guests: cloud-init's `phone_home`, and the password that cloudbase-init posts. These are the
 * only writes whose content a guest chooses.
 *
 * The owner of the address is noted when the request arrives. After the body and a read barrier, the caller is
 * identified again. So a stale node never files a report under the previous owner of the address.
 *
 * Storing a report creates no new version of the state, so no cache would notice it. Reports are therefore always read
 * in a transaction of their own.
 */
export class GuestReports {
  readonly #parts: ReportParts;
  readonly #rateLimiter: RateLimiter;

  constructor(parts: ReportParts) {
    this.#parts = parts;
    this.#rateLimiter = new RateLimiter(parts.clock, { burst: BURST_POSTS, intervalMs: POST_INTERVAL_MS });
  }

  /** Serves the paths of reports. For a caller that may not report, a GET of these paths reads ordinary data. */
  route(response: PendingResponse, caller: Caller): RouteResult {
    const { request, path } = response;
    const part = path === null ? null : reportPartAt(request.method, path);
    if (part === null) return null;
    const { freshness } = this.#parts;
    const isPost = request.method === 'POST';
    if (!isPost && request.method !== 'GET' && request.method !== 'HEAD') return null;
    const reporter = this.#findReporter(caller);
    if (reporter === null) return isPost ? refuse(freshness.findProblem() ?? REPORTS_OFF) : null;
    // Only the password needs a session token. `phone_home` can't send one, and must know the instance id instead.
    const refusal = part === 'password' ? response.admit(caller) : null;
    if (refusal !== null) return refuse(freshness.findProblem() ?? refusal);
    return asSecret(
      isPost
        ? this.#take(request, { caller, reporter, part, query: response.query })
        : this.#password(request, reporter),
    );
  }

  /** Returns the host that has the caller's address. Null if the caller may not report, as far as this node knows. */
  #findReporter({ client }: Caller): Reporter | null {
    if (client === null || !this.#parts.networks.get(networkNameOf(client))?.reports) return null;
    return this.#parts.feed.read((view) => readReporter(view, client));
  }

  /** Returns the stored password, which is empty until one is posted. */
  async #password(request: ApiRequest, reporter: Reporter): Promise<Checked<string>> {
    const problem = await this.#parts.freshness.passBarrier();
    if (problem !== null) return refuse(problem);
    const stored = this.#readStored(request, reporter, 'password');
    return stored.type === 'ok' ? ok(stored.value ?? '') : stored;
  }

  /** Stores the body of a request. Sending the stored report again succeeds, as the first response may have been lost. */
  async #take(request: ApiRequest, { caller, reporter, part, query }: Post): Promise<Checked<string>> {
    const { callers, transfers } = this.#parts;
    const isFromGuestItself = caller.via === 'neutron' || callers.isFromClientItself(request, caller);
    if (!isFromGuestItself || request.header('origin') !== undefined) return refuse(RELAYED);
    if (!this.#rateLimiter.allows(reporter.host)) return refuse(TOO_OFTEN);
    const { maxBytes, read } = BODIES[part];
    const body = await readBody(request, { maxBytes, budget: transfers.received });
    // A body that is too large gets 400, as from Nova, because Neutron's proxy can't pass on a 413.
    if (body.type === 'problem')
      return body.problem.reason === 'clientGone' ? body : refuse(badRequest(body.problem.message));
    const sent = read(body.value);
    if (sent.type === 'problem') return sent;
    // With a cloud-init drive, the form has the drive's instance id. The snippet puts the host's into the URL.
    const instanceId = sent.value.instanceId && (query.get('instance_id') ?? sent.value.instanceId);
    const problem = await this.#store(request, reporter, { ...sent.value, instanceId, part });
    return problem === null ? ok('') : refuse(problem);
  }

  async #store(
    request: ApiRequest,
    reporter: Reporter,
    { part, value, instanceId: sentInstanceId }: SentReport & { readonly part: ReportPart },
  ): Promise<Problem | null> {
    const { freshness, replica } = this.#parts;
    const barrierProblem = await freshness.passBarrier();
    if (barrierProblem !== null) return barrierProblem;
    let stored = this.#readStored(request, reporter, part);
    if (stored.type === 'problem') return stored.problem;
    const { address, instanceId } = reporter;
    if (sentInstanceId !== null && sentInstanceId !== instanceId) return OTHER_INSTANCE;
    if (stored.value === null) {
      const outcome = await replica.propose(
        writeOf([{ type: 'addReport', address, tenure: reporter.leaseId, instanceId, part, value }]),
      );
      if (outcome.type === 'refused' && outcome.reason === 'forbidden') return NOT_PASSED_ON;
      // The report may have been stored even if the outcome is unknown.
      stored = this.#readStored(request, reporter, part);
      // The outcome's own message describes the cluster, which a guest must not learn about.
      if (outcome.type !== 'applied' && stored.type === 'ok' && stored.value === null)
        return unavailable('the guest report might not have been stored; send it again');
    }
    if (stored.type === 'problem') return stored.problem;
    if (stored.value === null)
      return unavailable('the guest report was reset while it was being stored; send it again');
    return stored.value === value ? null : REPORTED;
  }

  /**
   * Reads the stored part of the report. Refuses if the sender's host, address lease or instance id has changed since
   * the request arrived.
   */
  #readStored(request: ApiRequest, atArrival: Reporter, part: ReportPart): Checked<string | null> {
    const { callers, feed } = this.#parts;
    const { client } = callers.identify(request);
    return feed.read((view) => {
      const now = client === atArrival.address ? readReporter(view, client) : null;
      if (now === null) return refuse(NOT_FOUND);
      const isSameReporter =
        now.host === atArrival.host &&
        now.leaseId === atArrival.leaseId &&
        now.instanceId === atArrival.instanceId;
      return isSameReporter
        ? ok(view.registry().report(now.host)?.[part]?.value ?? null)
        : refuse(REASSIGNED);
    });
  }
}
