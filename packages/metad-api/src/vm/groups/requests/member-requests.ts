import { type Answer, answerOf, prepared } from '../../../core/http/answer.ts';
import { NO_STORE } from '../../../core/http/headers.ts';
import {
  badOption,
  type Checked,
  methodNotAllowed,
  ok,
  type Problem,
  REASSIGNED,
  refuse,
  tooManyRequests,
  unavailable,
} from '../../../core/http/problem.ts';
import type { PendingResponse } from '../../../core/metadata/pending-response.ts';
import type { RouteResult } from '../../../core/metadata/request-kinds.ts';
import type { Freshness } from '../../../core/read/freshness.ts';
import type { Caller } from '../../../core/view/caller.ts';
import type { ChangeFeed } from '../../../core/wait/change-feed.ts';
import type { Clock } from '../../../core/wait/deadlines.ts';
import type { Callers } from '../../callers/callers.ts';
import { RateLimiter } from '../../callers/rate-limiter.ts';
import type { Group } from '../declaration.ts';
import type { GroupReply } from '../group-call.ts';
import type { Groups, Member } from '../groups.ts';
import { readSlot } from '../stored.ts';
import type { GroupService } from './group-service.ts';

const PATHS = new Set(['/group/up', '/group/down', '/group/take', '/group/release']);
const SLOT_REQUESTS = { burst: 30, intervalMs: 200 };
const MAX_INTERVAL_SECONDS = 30;
const TOKEN = /^[\w-]{0,64}$/;

/** Nodes of 0.11.0 respond with the same status. */
const NO_MEMBER: Problem = {
  ...methodNotAllowed('GET, HEAD'),
  message: 'this machine is not a member of a group; an operator can check that with metadctl group list',
};
const RELAYED: Problem = {
  reason: 'forbidden',
  message:
    'a request for a group must come from the machine itself, not from a web page or through an unknown proxy',
};
const TOO_OFTEN = tooManyRequests(
  `a host may take or release its slot ${SLOT_REQUESTS.burst} times at once, then ${1000 / SLOT_REQUESTS.intervalMs} times per second`,
);
/** An invited learner without the right responds with 503 too, so that a gateway or an agent tries another node. */
const PROBLEMS: Readonly<Record<Exclude<GroupReply['status'], 'done'>, Problem>> = {
  slotsTaken: { reason: 'conflict', message: 'all reload slots of the group are taken; try again' },
  forbidden: unavailable(
    "this node is not allowed to forward guests' reports to the leader; use another node",
  ),
  failed: unavailable('the leader has not confirmed the request; try again, or use another node'),
};

interface RequestParts {
  readonly feed: ChangeFeed;
  readonly freshness: Freshness;
  readonly callers: Callers;
  readonly clock: Clock;
  readonly groups: Groups;
  readonly groupService: GroupService;
}

/**
 * Serves `PUT /group/…`, with which a guest reports that it is up or down, and takes or releases a reload slot. A request
 * can be repeated, so a gateway may send it to another node.
 */
export class MemberRequests {
  readonly #parts: RequestParts;
  readonly #rateLimiter: RateLimiter;
  /** The response for each group's members without a slot. */
  readonly #answers = new WeakMap<Group, Answer>();

  constructor(parts: RequestParts) {
    this.#parts = parts;
    this.#rateLimiter = new RateLimiter(parts.clock, SLOT_REQUESTS);
  }

  route(response: PendingResponse, caller: Caller): RouteResult {
    const { request, path } = response;
    if (request.method !== 'PUT' || path === null || !PATHS.has(path)) return null;
    const { freshness, callers, groups, groupService } = this.#parts;
    response.countAs('/group/*');
    const isFromGuestItself = caller.via === 'neutron' || callers.isFromClientItself(request, caller);
    if (!isFromGuestItself || request.header('origin') !== undefined) return refuse(RELAYED);
    const refusal = freshness.findProblem() ?? response.admit(caller);
    if (refusal !== null) return refuse(refusal);
    const { client } = caller;
    if (client === null) return refuse(NO_MEMBER);
    const member = groups.memberAt(client);
    if (path === '/group/take' || path === '/group/release') return this.#useSlot(response, client, member);
    if (member === null) return refuse(freshness.isStale ? PROBLEMS.failed : NO_MEMBER);
    const confirmation = groupService.report(client, member.leaseId, path === '/group/up');
    const token = this.#tokenOf(member);
    if (confirmation === null) return ok(this.#answer(member.group, token));
    return confirmation.then(({ status }) => this.#result(member.group, { status, token }));
  }

  async #useSlot(response: PendingResponse, client: string, member: Member | null): Promise<Checked<Answer>> {
    const { freshness, groups, groupService } = this.#parts;
    const token = response.query.get('slot') ?? '';
    if (!TOKEN.test(token)) return refuse(badOption('slot', 'expected the "slot" of an earlier response'));
    if (member === null || member.group.slots === null) {
      // The guest will reload without a slot, so a lagging node must not miss a new declaration.
      const problem = await freshness.passBarrier();
      if (problem !== null) return refuse(problem);
      const now = groups.memberAt(client);
      if (now === null) return refuse(NO_MEMBER);
      return now.group.slots === null ? ok(this.#answer(now.group, '')) : refuse(REASSIGNED);
    }
    if (!this.#rateLimiter.allows(member.host)) return refuse(TOO_OFTEN);
    const sender = { client, leaseId: member.leaseId };
    const reply = await groupService.send(
      response.path === '/group/take' ? { kind: 'take', ...sender } : { kind: 'release', ...sender, token },
    );
    return this.#result(member.group, reply);
  }

  #tokenOf({ group, host }: Member): string {
    if (group.slots === null) return '';
    return this.#parts.feed.read((view) => readSlot(view, group.name, host))?.token ?? '';
  }

  #result(group: Group, { status, token }: GroupReply): Checked<Answer> {
    return status === 'done' ? ok(this.#answer(group, token)) : refuse(PROBLEMS[status]);
  }

  #answer(group: Group, token: string): Answer {
    return token === ''
      ? this.#answers.getOrInsertComputed(group, () => prepared(answerFor(group, null)))
      : answerFor(group, token);
  }
}

function answerFor({ name, presence, ttl, slots, slotTimeout }: Group, slot: string | null): Answer {
  const limits = [presence === null ? Infinity : ttl, slots === null ? Infinity : slotTimeout];
  const interval = Math.min(Math.floor((Math.min(...limits) * 10) / 3) / 10, MAX_INTERVAL_SECONDS);
  const body = JSON.stringify({ group: name, interval, slot });
  return answerOf({ form: { format: 'json', pretty: false }, body, version: null, headers: NO_STORE });
}
