/**
 * The features for VMs, shared with the other packages of this repository only. Any release may change or remove these
 * exports.
 *
 * @internal
 * @module
 */

export { STATE_FILTERS } from '../client/vm/delivery-states.ts';
export { REBOOT_STATES } from '../client/vm/delivery-vms.ts';
export { BRIDGE_NAME, BRIDGE_PATTERN, MAX_VLAN } from '../client/vm/gateway-assignments.ts';
export { readMetaData } from './boot-files/files/meta-data.ts';
export { bootWarningsByFile } from './boot-files/warnings.ts';
export type { GatewayStream } from './gateways/requests/stream-exchange.ts';
export { type GroupCall, type GroupReply, REPLY_STATUSES, replyOf } from './groups/group-call.ts';
export { presentSince } from './groups/stored.ts';
export { HOST_IDENTITY } from './identity/host-identity.ts';
export * from './identity/issuer.ts';
export * from './identity/token-claims.ts';
export { isAmong, PrefixSet } from './networks/prefix-set.ts';
export { findRange } from './ranges/find-range.ts';
export { guestNameOf } from './records/enrollment.ts';
export { fingerprintOf, gatewayKeysIn, restoredGatewayKeys } from './records/gateway-keys.ts';
export { GATEWAY_NAME, GATEWAY_PROTOCOL, QUERY_HEADER, UUID } from './records/gateway-protocol.ts';
export { MEMBER_SCHEMAS } from './records/member-schemas.ts';
export { isStoredReport } from './reports/report-body.ts';
export { readReporter } from './reports/reporter.ts';
export { isBootFile } from './request-log/reasons.ts';
export type { AccessEntry } from './request-log/recorder.ts';
export { restoredSessionSettings } from './sessions/policy.ts';
export type { ReadsWithoutToken } from './sessions/sessions.ts';
