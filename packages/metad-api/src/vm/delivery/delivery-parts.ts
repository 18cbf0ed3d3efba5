import type { ManageParts } from '../../core/manage/base/common.ts';
import type { GatewayContacts } from '../gateways/status/gateway-contacts.ts';
import type { GatewayWatch } from '../gateways/status/gateway-watch.ts';
import type { Networks } from '../networks/networks.ts';
import type { DeliveryTracker } from './peer-queries/delivery-tracker.ts';
import type { RolloutWaits } from './rollout/rollout-waits.ts';
import type { GroupNotes } from './rollout/tally.ts';
import type { Scans } from './scan/scans.ts';
import type { GuestCounter } from './states/guest-counter.ts';

/** What a route needs to query the request logs, and the VMs that gateways report. */
export interface DeliveryParts extends ManageParts {
  readonly networks: Networks;
  readonly deliveryTracker: DeliveryTracker;
  readonly guestCounter: GuestCounter;
  readonly gatewayContacts: GatewayContacts;
  readonly gatewayWatch: GatewayWatch;
  readonly rolloutWaits: RolloutWaits;
  readonly scans: Scans;
  /** Returns null if there is no group. */
  readonly groupNotes: () => GroupNotes | null;
}
