export { authorOf } from './credentials/author.ts';
export {
  ADMIN,
  allows,
  type BasicScope as Scope,
  CREDENTIALS,
  type Identity,
  SCOPES,
} from './credentials/credential.ts';
export { findLack } from './credentials/permission.ts';
export { storedCredentials } from './credentials/stored-credentials.ts';
export type { AccessEntry, MalformedRequest } from './delivery/request-log/recorder.ts';
export {
  type BodySource,
  BodyText,
  createPortGuard,
  createRouteApp,
  createTokenCheck,
  endWith,
  healthRoute,
  inviteBody,
  inviteOnRead,
  nodeBody,
  type RefusalReason,
  type Route,
  type RouteApp,
  type RouteRequest,
  readBody,
  route,
  webBody,
} from './deprecated.ts';
export { type Answer, answerOf } from './http/answer.ts';
export type { ApiRequest } from './http/api-request.ts';
export {
  Budget,
  type BudgetAccount as Claimant,
  type BudgetUse,
  budgetAccountAt as claimantAt,
  type Share,
} from './http/budget.ts';
export { canonicalAddress, isAddressRange } from './http/ip-address.ts';
export { continueOnRead, dropRest } from './http/node-request.ts';
export { type AuditEntry, isHeldRoute, Observer, type RequestReport } from './http/observer.ts';
export {
  badRequest,
  type Checked,
  headersOf,
  ok,
  type Problem,
  type Reason,
  refuse,
  STATUS_OF,
  tooLarge,
  unavailable,
  unknownOutcome,
} from './http/problem.ts';
export { describePathExcess, findPathExcess, type PathLimits } from './http/target.ts';
export { Transfers, type TransfersInUse } from './http/transfers.ts';
export type { MetricsPage } from './manage/routes/node-routes.ts';
export { type BudgetsInUse, createMetadApps, type MetadApps, type MetadDependencies } from './metad-apps.ts';
export type { BudgetAccounts as Claimants } from './metadata/budget-accounts.ts';
export { createPortApp } from './middleware/port-app.ts';
export { findServingProblem } from './read/freshness.ts';
export type { BarrierOutcome, PreviewOutcome, ProposeOutcome, Replica, ReplicaStatus } from './replica.ts';
export type { Content, PortApp, PortOptions, ProblemForm, Result } from './routing/context.ts';
export { createGuard, type GuardOptions } from './routing/guard.ts';
export { checkDocument } from './routing/invalid.ts';
export { parseJsonBody } from './routing/json-body.ts';
export { nodeListener } from './routing/node-listener.ts';
export { respond } from './routing/respond.ts';
export { CONSISTENCY, needs } from './routing/schemas.ts';
export type { ReadsWithoutToken } from './sessions/sessions.ts';
export { DEFAULT_METAD_SETTINGS, type MetadSettings } from './settings.ts';
export type { Clock } from './wait/deadlines.ts';
