export { authorOf } from './core/credentials/author.ts';
export {
  ADMIN,
  allows,
  CREDENTIALS,
  type Identity,
  SCOPES,
  type Scope,
} from './core/credentials/credential.ts';
export { findLack } from './core/credentials/permission.ts';
export { storedCredentials } from './core/credentials/stored-credentials.ts';
export { type Answer, answerOf } from './core/http/answer.ts';
export type { ApiRequest } from './core/http/api-request.ts';
export {
  Budget,
  type BudgetAccount,
  type BudgetUse,
  budgetAccountAt,
  type Share,
} from './core/http/budget.ts';
export { canonicalAddress, isAddressRange } from './core/http/ip-address.ts';
export { continueOnRead, dropRest } from './core/http/node-request.ts';
export { type AuditEntry, isHeldRoute, Observer, type RequestReport } from './core/http/observer.ts';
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
} from './core/http/problem.ts';
export { describePathExcess, findPathExcess, type PathLimits } from './core/http/target.ts';
export { Transfers, type TransfersInUse } from './core/http/transfers.ts';
export type { MetricsPage } from './core/manage/routes/node-routes.ts';
export type { BudgetAccounts } from './core/metadata/budget-accounts.ts';
export { createPortApp } from './core/middleware/port-app.ts';
export { findServingProblem } from './core/read/freshness.ts';
export type {
  BarrierOutcome,
  PreviewOutcome,
  ProposeOutcome,
  Replica,
  ReplicaStatus,
} from './core/replica.ts';
export type { Content, PortApp, PortOptions, ProblemForm, Result } from './core/routing/context.ts';
export { createGuard, type GuardOptions } from './core/routing/guard.ts';
export { checkDocument } from './core/routing/invalid.ts';
export { parseJson } from './core/routing/json-body.ts';
export { nodeListener } from './core/routing/node-listener.ts';
export { respond } from './core/routing/respond.ts';
export { CONSISTENCY, needs } from './core/routing/schemas.ts';
export { DEFAULT_METAD_SETTINGS, type MetadSettings } from './core/settings.ts';
export type { Clock } from './core/wait/deadlines.ts';
export type { AccessEntry, MalformedRequest } from './features/request-log/recorder.ts';
export type { ReadsWithoutToken } from './features/sessions/sessions.ts';
export { type BudgetsInUse, createMetadApps, type MetadApps, type MetadDependencies } from './metad-apps.ts';
