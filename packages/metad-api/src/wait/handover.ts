import type { StateView, Version } from '@metad/kv-store';
import type { ChangeFeed } from './change-feed.ts';
import type { WaitQuery } from './waiter.ts';

/**
 * Whether the sender of a request may have become another machine or another client after `since`. The feed must cover `since`.
 *
 * A handover ends open requests with a 404 that no read would give. That 404 has a version from before the handover. So a
 * handover must count as a change, even if the content is the same on both sides of it: the client may believe the 404.
 */
export function mayFollowHandover(
  { host, namedBy }: WaitQuery,
  since: Version,
  { view, feed }: { readonly view: StateView; readonly feed: ChangeFeed },
): boolean {
  const { latest } = feed;
  // The sender's earlier name is unknown, so a change counts whichever name it has.
  if (namedBy !== undefined && latest.hasAny('network', since)) return true;
  if (namedBy === 'instance' && latest.hasAny('owner', since)) return true;
  if (host === null || !latest.concernsHost(host, since)) return false;
  const binding = view.registry().row('address', host);
  if (binding !== undefined) return binding.version > since;
  return feed.someChangeAfter(since, (change) => change.type === 'owner' && change.hosts.includes(host));
}
