import { CLAIM_STEPS, type Claim, claimedVersion } from '../../client/claim.ts';
import { badOption, type Checked, ok, refuse } from '../../core/http/problem.ts';
import { readVersion } from '../../core/http/query-options.ts';
import { type AnswerVersions, MAX_EARLIER_VERSIONS, NO_ANSWERS, type PathEntry } from './client-record.ts';

// A guest sends a claim as query parameters of its next read, and the request log keeps it with the entry of that path.

const NO_CLAIM = ok(null);

/**
 * Reads `applied=N`, or `failed=N&step=WORD`. An empty parameter is absent, so a script needs no case for its first
 * request.
 */
export function readClaim(query: URLSearchParams | null): Checked<Claim | null> {
  const [applied, failed] = [query?.get('applied'), query?.get('failed')];
  if (!applied && !failed) return NO_CLAIM;
  if (applied && failed) return refuse(badOption('failed', 'pass either applied or failed, not both'));
  const text = applied || failed || '';
  const version = text === '0' ? 0 : readVersion(text);
  if (version === null) {
    const cause = `${JSON.stringify(text)} is not a version; pass the version of an earlier response`;
    return refuse(badOption(applied ? 'applied' : 'failed', cause));
  }
  const word = query?.get('step') ?? '';
  if (applied)
    return word
      ? refuse(badOption('step', 'this parameter is valid only together with "failed"'))
      : ok({ applied: version });
  const step = CLAIM_STEPS.find((one) => one === word);
  if (step !== undefined) return ok({ failed: version, step });
  return refuse(badOption('step', `expected one of ${CLAIM_STEPS.join(', ')}, not ${JSON.stringify(word)}`));
}

/**
 * Notes the claim of a request that was served at `version`. Call it before `PathEntry.noteSent` for the same response.
 *
 * A claim for a version that this node does not have is dropped, not lowered: the guest may never have seen the lower version.
 */
export function noteClaim(
  entry: PathEntry,
  latest: Claim,
  { version, time }: { readonly version: number; readonly time: number },
): void {
  const claimed = claimedVersion(latest);
  if (claimed === 0 || claimed > version) return;
  // In `Claims`, these three fields describe the applied responses: `sentVersion` is the newest applied version.
  let { sentVersion, sameSince, earlierVersions } = appliedAfter(entry.claims ?? NO_ANSWERS, latest);
  if ('applied' in latest && claimed > sentVersion) {
    // After each time-out of a long poll, the guest claims a higher version for the same response. That must not push the
    // earlier responses out of the list.
    const isSameAnswer = sentVersion > 0 && sentVersion >= entry.sameSince && claimed <= entry.sentVersion;
    if (!isSameAnswer) {
      if (sentVersion > 0)
        earlierVersions = earlierVersions.slice(1 - MAX_EARLIER_VERSIONS).concat(sameSince);
      sameSince = claimed;
    }
    sentVersion = claimed;
  }
  const firstFailure =
    'failed' in latest
      ? (entry.claims?.firstFailure ?? { version: claimed, time, appliedAt: entry.claims?.time ?? time })
      : null;
  entry.claims = { latest, time, firstFailure, sentVersion, sameSince, earlierVersions };
}

/**
 * Returns the applied responses that still apply after a later claim. A guest may go back to an older response, or may
 * report a failure for a response that it has claimed to have applied. For example, after `applied=41` and then
 * `failed=41`, only the responses before version 41 apply.
 */
export function appliedAfter(applied: AnswerVersions, claim: Claim): AnswerVersions {
  const lastValidVersion = 'applied' in claim ? claim.applied : claim.failed - 1;
  const { sentVersion, sameSince, earlierVersions } = applied;
  if (sentVersion <= lastValidVersion) return applied;
  if ('applied' in claim && sameSince <= lastValidVersion)
    return { sentVersion: lastValidVersion, sameSince, earlierVersions };
  const kept = earlierVersions.filter((version) => version <= lastValidVersion);
  const newest = kept.pop() ?? 0;
  return { sentVersion: newest, sameSince: newest, earlierVersions: kept };
}
