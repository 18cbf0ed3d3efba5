/**
 * Shared with the other packages of this repository only. Any release may change or remove these exports.
 *
 * @internal
 * @module
 */

export { isPlaceName, MAX_PLACE_NAME_LENGTH } from './client/backup-places.ts';
export { authorOf, isAuthor } from './core/credentials/author.ts';
export { ADMIN, type Identity, settingOfCertificate } from './core/credentials/credential.ts';
export { findLack } from './core/credentials/permission.ts';
export { storedCredentials } from './core/credentials/stored-credentials.ts';
export {
  admitWrite,
  attemptWrite,
  CREDENTIAL_CHANGED,
  type Doubt,
} from './core/credentials/write-admission.ts';
export { readDuration, readQuantity, readSeconds } from './core/duration.ts';
export { escapeCharacter } from './core/escape.ts';
export { type Answer, answerOf } from './core/http/answer.ts';
export * from './core/http/budget.ts';
export * from './core/http/client-name.ts';
export { isAddressRange } from './core/http/ip-address.ts';
export { NodeExchange, resetConnection } from './core/http/node-http.ts';
export { continueOnRead, dropRest, headerOf, noteTrailingBytes } from './core/http/node-request.ts';
export { isHeldRoute, MALFORMED_ROUTE, Observer, UNREGISTERED_ROUTE } from './core/http/observer.ts';
export * from './core/http/problem.ts';
export { readRange } from './core/http/range.ts';
export { describePathExcess, findPathExcess, type PathLimits } from './core/http/target.ts';
export { MAX_PARSED_BYTES, MAX_SENT_BYTES, Transfers, type TransfersInUse } from './core/http/transfers.ts';
export { warningHeaders } from './core/http/warning-list.ts';
export { WriteQueue } from './core/http/write-queue.ts';
export { describeSuspect, findSuspect, suspectOfRule } from './core/manage/commands/suspect-paths.ts';
export { HEALTH, UP } from './core/manage/routes/node-routes.ts';
export { REPLAYED, requestKeyOf, WRITE_HEADERS } from './core/manage/write/write.ts';
export type { BudgetAccounts } from './core/metadata/budget-accounts.ts';
export { UNCONFIRMED_RESTORE, unconfirmedRestoreIn } from './core/metadata/restore-hold.ts';
export { createPortApp } from './core/middleware/port-app.ts';
export { findServingProblem } from './core/read/freshness.ts';
export { spacedBarriers } from './core/read/spaced-barriers.ts';
export { BARRIER_LEASE_MS, clusterTimeOf, type PeerQueryOutcome } from './core/replica.ts';
export { addRoute } from './core/routing/add-route.ts';
export * from './core/routing/context.ts';
export { createGuard, type GuardOptions } from './core/routing/guard.ts';
export { checkDocument } from './core/routing/invalid.ts';
export { parseJson } from './core/routing/json-body.ts';
export { FEW_VALUES } from './core/routing/json-shape.ts';
export { nodeListener } from './core/routing/node-listener.ts';
export { respond } from './core/routing/respond.ts';
export * from './core/routing/schemas.ts';
export { scheduler } from './core/scheduler.ts';
export { LACKS_ROWS, NOT_SERVING, servingOf } from './core/serving.ts';
// Also in `index.ts`. But when metadctl runs from the sources, importing that entry would load the whole package.
export { DEFAULT_METAD_SETTINGS } from './core/settings.ts';
export { finish } from './core/steps.ts';
export { isSourcePath } from './core/view/cloud-init.ts';
export { credentialsIn } from './extensions/credentials/credential-settings.ts';
export { readExpiry } from './extensions/credentials/expiry.ts';
export type { BudgetsInUse } from './metad-apps.ts';
