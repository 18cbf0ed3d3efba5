/**
 * Shared with the other packages of this repository only. Any release may change or remove these exports.
 *
 * @internal
 * @module
 */

export { readMetaData } from './boot/files/meta-data.ts';
export { translateNetwork } from './boot/network/translation.ts';
export { bootWarningsByFile } from './boot/warnings.ts';
export { isPlaceName, MAX_PLACE_NAME_LENGTH } from './client/backup-places.ts';
export { STATE_FILTERS } from './client/delivery-states.ts';
export { REBOOT_STATES } from './client/delivery-vms.ts';
export { BRIDGE_NAME, BRIDGE_PATTERN, MAX_VLAN } from './client/gateway-assignments.ts';
export { settingOfCertificate } from './credentials/credential.ts';
export { fingerprintOf, gatewayKeysIn, restoredGatewayKeys } from './credentials/gateway-keys.ts';
export { credentialsIn } from './credentials/stored-credentials.ts';
export { admitWrite } from './credentials/write-admission.ts';
export { isBootFile } from './delivery/request-log/reasons.ts';
export { readDuration, readQuantity, readSeconds } from './duration.ts';
export { guestNameOf } from './hosts/enrollment.ts';
export { MEMBER_SCHEMAS } from './hosts/member-schemas.ts';
export { readRange } from './hosts/range.ts';
export { isStoredReport } from './hosts/report-body.ts';
export { readReporter } from './hosts/reporter.ts';
export { accountOfPeer } from './http/api-request.ts';
export { type BudgetAccount, budgetAccountAt } from './http/budget.ts';
export {
  addressOf,
  canonicalClient,
  canonicalIpClient,
  clientInAnySpelling,
  EXPECTED_NETWORK,
  NETWORK_NAME,
} from './http/client-name.ts';
export { readExpiry } from './http/expiry.ts';
export {
  EXPECTED_GATEWAY,
  GATEWAY_NAME,
  GATEWAY_PROTOCOL,
  gatewayKeyOf,
  MULTIPLEXED_PROTOCOL,
  QUERY_HEADER,
  UUID,
} from './http/gateway-protocol.ts';
export { isAddressRange } from './http/ip-address.ts';
export { NodeExchange, resetConnection } from './http/node-http.ts';
export { headerOf } from './http/node-request.ts';
export { MALFORMED_ROUTE, UNREGISTERED_ROUTE } from './http/observer.ts';
export { isAmong, PrefixSet } from './http/prefix-set.ts';
export { INTERNAL_ERROR } from './http/problem.ts';
export { readBody } from './http/read-body.ts';
export type { GatewayStream } from './http/stream-exchange.ts';
export { warningHeaders } from './http/warning-list.ts';
export { HOST_IDENTITY } from './identity/host-identity.ts';
export { CONFIGURATION_PATH, KEY_SET_PATH, keyLeadTimeMs, keysInSigningOrder } from './identity/issuer.ts';
export { spacedBarriers } from './identity/spaced-barriers.ts';
export {
  readTokenClaims,
  type SigningRequest,
  type TokenClaims,
  type TokenSigner,
} from './identity/token-claims.ts';
export { HEALTH, UP } from './manage/routes/node-routes.ts';
export { WRITE_HEADERS } from './manage/write/write.ts';
export type { BudgetAccounts } from './metadata/budget-accounts.ts';
export { clusterTimeOf, type PeerQueryOutcome } from './replica.ts';
export { addRoute } from './routing/add-route.ts';
export type { RequestVariables } from './routing/context.ts';
export { withdrawalBetween } from './routing/guard.ts';
export { parseJson } from './routing/json-body.ts';
export { FEW_VALUES } from './routing/json-shape.ts';
export { jsonBody, queryOf, response, type SchemaOf, type ShapeOf } from './routing/schemas.ts';
export { restoredSessionSettings } from './sessions/policy.ts';
// Also in `index.ts`. But when metadctl runs from the sources, importing that entry would load the whole package.
export { DEFAULT_METAD_SETTINGS } from './settings.ts';
export { finish } from './steps.ts';
