import type { Operations } from '@metad/kv-store';
import type { Preview } from '@metad/kv-store/internal';
import type { Reach } from '../../../client/vm/delivery.ts';
import { detailed, type MessageWithDetails, ok } from '../../../core/http/problem.ts';
import { quote } from '../../../core/render/quote.ts';
import type { PreviewReach } from '../../../extensions/history/preview.ts';
import type { ClusterRequests } from '../peer-queries/cluster-requests.ts';
import type { DeliveryTracker } from '../peer-queries/delivery-tracker.ts';
import type { Scan, Scans, Work } from '../scan/scans.ts';
import { AccessState } from './access-state.ts';
import { type Effects, findEffects } from './effects.ts';
import { findEmptyTargets } from './empty-targets.ts';
import { REACH_FIELDS } from './reach-fields.ts';
import { ReachedClients } from './reached-clients.ts';
import { RefusedGuests } from './refused-guests.ts';
import { findShownChanges } from './shown-changes.ts';
import { findTenantChanges } from './tenant-changes.ts';

// The reach of a write is whom it would affect: the hosts, addresses and ranges that would see other data or get other
// access, and the guests that it would lock out. A preview with `reach=true` reports it. It takes a scan and perhaps
// peer queries, so no real write computes it or waits for it.
//
// `AccessState` models access before and after the write. `ReachedClients` collects the affected clients,
// `RefusedGuests` checks their latest requests under both states, and `findEffects` lists the values that they gain and
// lose. `reach.model.test.ts` compares the results with real reads.

/** What a previewed write would mean for guests. All fields but `warnings` become fields of the preview's response. */
interface ReachReport extends Effects {
  /** The counts: how many hosts, addresses and ranges the write affects, and how many guests it would refuse. */
  readonly reach: Reach;
  /** The new targets of mappings that would have no data. */
  readonly emptyTargets: readonly string[];
  readonly warnings: readonly (string | MessageWithDetails)[];
}

export function createPreviewReach(scans: Scans, deliveryTracker: DeliveryTracker): PreviewReach {
  return {
    fields: REACH_FIELDS,
    find: (http, { preview, operations }) =>
      scans.run(http, function* (scan) {
        return ok(yield* findReach(scan, preview, operations, deliveryTracker.clusterRequests()));
      }),
  };
}

function* findReach(
  scan: Scan,
  preview: Preview,
  operations: Operations,
  clusterRequests: ClusterRequests,
): Work<ReachReport> {
  const states = yield* AccessState.beforeAndAfter(scan, preview);
  const reached = new ReachedClients(scan, states);
  yield* reached.addChanged(preview);
  yield* reached.addChangedSettings(preview);
  // This comes before the readers are added, because a change of the data refuses nobody.
  const refused = new RefusedGuests(scan, states, clusterRequests);
  yield* refused.find(reached);
  yield* reached.addReaders(yield* findShownChanges(scan, preview, operations));
  const tenants = yield* findTenantChanges(scan, states, preview);
  yield* reached.addTenantChanges(tenants);
  const emptyTargets = yield* findEmptyTargets(scan, preview);
  const areAccessChangesKnown = !preview.access.some(({ type }) => type === 'unknown');
  return {
    reach: {
      hosts: reached.hosts.size,
      addresses: reached.addresses.size,
      ranges: reached.ranges.size,
      exact: !preview.isTruncated,
      refused: refused.count,
      refusedExact: refused.isCountExact && areAccessChangesKnown,
    },
    ...(yield* findEffects(scan, states, preview, operations, tenants)),
    emptyTargets,
    warnings: [...refused.warnings(), ...emptyTargets.map(describeEmpty)],
  };
}

function describeEmpty(path: string): MessageWithDetails {
  return detailed(
    { message: `the mapping target ${quote(path)} has no data` },
    { path, remedy: 'fillTarget' },
  );
}
