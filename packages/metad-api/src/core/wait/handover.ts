import type { Version } from '@metad/kv-store';
import type { StateView } from '@metad/kv-store/internal';
import { bindingVersionOf } from '../view/owners.ts';
import type { ChangeFeed } from './change-feed.ts';
import type { WaitQuery } from './watch.ts';

/**
 * Whether there may have been a handover after `since`: the sender's address got another owner, or the same request now
 * identifies another client. The feed must cover `since`.
 *
 * A handover ends open requests with a 404 that an ordinary read would not return. This is the only response that does
 * not show the state at its version: it has the last version before the handover at which the request was still
 * allowed. Suppose it had the handover's version, and the client sent that back. The node could then not tell whether
 * the client has the 404, or the new owner's data of that version.
 *
 * So a handover must be treated as a change, even if the content is the same before and after it: the client may still
 * assume from the 404 that the data is missing. Long polls, streams and `If-None-Match` all check this through
 * `Waiters`. The check needs no record of the 404, so it works on any node. The tests' `followers.ts` has a client of
 * each kind, which the model tests compare with plain reads.
 */
export function mayFollowHandover(
  { client: { name: client }, namedBy }: WaitQuery,
  since: Version,
  { view, feed }: { readonly view: StateView; readonly feed: ChangeFeed },
): boolean {
  const { latest } = feed;
  if (mayHaveOtherName(namedBy, since, feed)) return true;
  if (client === null || !latest.concernsAddress(client, since)) return false;
  // The row of a bound address has a version. For an address without a host, only the feed can show that the address
  // was released.
  const boundAt = bindingVersionOf(view, client);
  if (boundAt !== undefined) return boundAt > since;
  return feed.someChangeAfter(since, (change) => change.type === 'owner' && change.hosts.includes(client));
}

/**
 * The client name that a sender had at `since` is unknown. So any change that can give a sender another client name is treated
 * as a handover.
 */
export function mayHaveOtherName(
  namedBy: WaitQuery['namedBy'],
  since: Version,
  { latest }: ChangeFeed,
): boolean {
  if (namedBy === undefined) return false;
  return latest.hasAny('network', since) || (namedBy === 'instance' && latest.hasAny('owner', since));
}
