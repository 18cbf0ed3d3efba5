import type { UnresponsiveNode } from './delivery.ts';
import type { ManagedGatewayKey } from './managed-gateways.ts';

/** @deprecated Use `ManagedGatewayKey`. */
export type ManagedGateway = ManagedGatewayKey;

/** @deprecated Use `UnresponsiveNode`. */
export type SilentNode = UnresponsiveNode;
