import type { CoreParts } from '../../../core/core-parts.ts';
import { answerOf } from '../../../core/http/answer.ts';
import { NO_STORE } from '../../../core/http/headers.ts';
import { UNREGISTERED_ROUTE } from '../../../core/http/observer.ts';
import { ok, refuse } from '../../../core/http/problem.ts';
import type { BootPolicy } from '../../../core/metadata/admission.ts';
import { PLAIN_TEXT } from '../../../core/render/error-answer.ts';
import type { Networks } from '../../networks/networks.ts';
import { EC2_TOKEN_HEADER } from '../../sessions/sessions.ts';
import { type BootBarrierParts, BootBarriers } from './boot-barriers.ts';
import { BootsInProgress } from './boots-in-progress.ts';
import { UnregisteredGuests, waitAnswer } from './unregistered-guests.ts';

/** The EC2 versions at `/`. Chef's Ohai takes the latest date that it knows. Every date has the same files. */
const EC2_VERSIONS = answerOf({
  form: PLAIN_TEXT,
  body: '2009-04-04\n2016-09-02\nlatest',
  version: null,
  headers: NO_STORE,
});

export function createBootPolicy(
  parts: CoreParts & BootBarrierParts & { readonly networks: Networks },
): BootPolicy {
  const { settings, feed, freshness, clock } = parts;
  const barriers = settings.sharesBootBarriers ? new BootBarriers(parts) : null;
  const boots = new BootsInProgress(clock);
  const unregistered = new UnregisteredGuests(parts);
  return {
    tryShareBarrier: (response) => barriers?.tryShare(response) ?? false,
    noteBarrier: (arrival) => barriers?.note(arrival),
    guard: (arrival, check) => boots.guard(arrival, check),
    holdUnregistered(response, caller) {
      const { request, path, options } = response;
      const mustWait = path !== null && unregistered.mustWait(request, caller, path);
      if (!mustWait || options.staysOpen) return null;
      const problem = freshness.findProblem();
      if (problem !== null) return refuse(problem);
      response.countAs(UNREGISTERED_ROUTE);
      return ok(waitAnswer(request, { version: feed.version, isStale: response.isStale }));
    },
    listVersions: (request) =>
      settings.listsEc2Versions && request.header(EC2_TOKEN_HEADER) !== undefined ? EC2_VERSIONS : null,
  };
}
