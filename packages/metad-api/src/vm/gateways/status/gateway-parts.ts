import type { ManageParts } from '../../../core/manage/base/common.ts';
import type { Networks } from '../../networks/networks.ts';
import type { Gateways } from '../../records/gateways.ts';
import type { GatewayContacts } from './gateway-contacts.ts';
import type { GatewayWatch } from './gateway-watch.ts';
import type { Inventories } from './inventories.ts';

/** What a route needs to manage gateways and to report their status. */
export interface GatewayParts extends ManageParts {
  readonly gateways: Gateways;
  readonly gatewayContacts: GatewayContacts;
  readonly inventories: Inventories;
  readonly gatewayWatch: GatewayWatch;
  readonly networks: Networks;
}
