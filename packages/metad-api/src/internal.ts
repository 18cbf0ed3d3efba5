/**
 * Shared with the other packages of this repository only. Any release may change or remove these exports.
 *
 * @internal
 * @module
 */

export { isPlaceName, MAX_PLACE_NAME_LENGTH } from './client/backup-places.ts';
export { STATE_FILTERS } from './client/delivery-states.ts';
export { REBOOT_STATES } from './client/delivery-vms.ts';
export { BRIDGE_NAME, BRIDGE_PATTERN, MAX_VLAN } from './client/gateway-assignments.ts';
export { settingOfCertificate } from './core/credentials/credential.ts';
export { credentialsIn } from './core/credentials/stored-credentials.ts';
export { admitWrite } from './core/credentials/write-admission.ts';
export { readDuration, readQuantity, readSeconds } from './core/duration.ts';
export { escapeCharacter } from './core/escape.ts';
export { accountOfPeer } from './core/http/api-request.ts';
export { type BudgetAccount, budgetAccountAt } from './core/http/budget.ts';
export {
  addressOf,
  canonicalClient,
  canonicalIpClient,
  clientInAnySpelling,
  EXPECTED_NETWORK,
  NETWORK_NAME,
} from './core/http/client-name.ts';
export { readExpiry } from './core/http/expiry.ts';
export { isAddressRange } from './core/http/ip-address.ts';
export { NodeExchange, resetConnection } from './core/http/node-http.ts';
export { headerOf } from './core/http/node-request.ts';
export { MALFORMED_ROUTE, UNREGISTERED_ROUTE } from './core/http/observer.ts';
export { isAmong, PrefixSet } from './core/http/prefix-set.ts';
export { CLIENT_GONE, INTERNAL_ERROR, isShedWrite, shedWrite } from './core/http/problem.ts';
export { readRange } from './core/http/range.ts';
export { readBody } from './core/http/read-body.ts';
export { MAX_PARSED_BYTES, MAX_SENT_BYTES } from './core/http/transfers.ts';
export { warningHeaders } from './core/http/warning-list.ts';
export { WriteQueue } from './core/http/write-queue.ts';
export { HEALTH, UP } from './core/manage/routes/node-routes.ts';
export { REPLAYED, requestKeyOf, WRITE_HEADERS } from './core/manage/write/write.ts';
export type { BudgetAccounts } from './core/metadata/budget-accounts.ts';
export { spacedBarriers } from './core/read/spaced-barriers.ts';
export { clusterTimeOf, type PeerQueryOutcome } from './core/replica.ts';
export { addRoute } from './core/routing/add-route.ts';
export type { PortContext, RequestVariables } from './core/routing/context.ts';
export { withdrawalBetween } from './core/routing/guard.ts';
export { parseJson } from './core/routing/json-body.ts';
export { FEW_VALUES } from './core/routing/json-shape.ts';
export { jsonBody, queryOf, response, type SchemaOf, type ShapeOf } from './core/routing/schemas.ts';
export { NOT_SERVING, servingOf } from './core/serving.ts';
// Also in `index.ts`. But when metadctl runs from the sources, importing that entry would load the whole package.
export { DEFAULT_METAD_SETTINGS } from './core/settings.ts';
export { finish } from './core/steps.ts';
export { readMetaData } from './features/boot-files/files/meta-data.ts';
export { translateNetwork } from './features/boot-files/network/translation.ts';
export { bootWarningsByFile } from './features/boot-files/warnings.ts';
export type { GatewayStream } from './features/gateways/requests/stream-exchange.ts';
export { HOST_IDENTITY } from './features/identity/host-identity.ts';
export {
  CONFIGURATION_PATH,
  KEY_SET_PATH,
  keyLeadTimeMs,
  keysInSigningOrder,
} from './features/identity/issuer.ts';
export {
  readTokenClaims,
  type SigningRequest,
  type TokenClaims,
  type TokenSigner,
} from './features/identity/token-claims.ts';
export { guestNameOf } from './features/records/enrollment.ts';
export { fingerprintOf, gatewayKeysIn, restoredGatewayKeys } from './features/records/gateway-keys.ts';
export {
  EXPECTED_GATEWAY,
  GATEWAY_NAME,
  GATEWAY_PROTOCOL,
  QUERY_HEADER,
  UUID,
} from './features/records/gateway-protocol.ts';
export { MEMBER_SCHEMAS } from './features/records/member-schemas.ts';
export { isStoredReport } from './features/reports/report-body.ts';
export { readReporter } from './features/reports/reporter.ts';
export { isBootFile } from './features/request-log/reasons.ts';
export { restoredSessionSettings } from './features/sessions/policy.ts';
