export type { MetadataState, MetadataTree, MetadataValue } from './answer.ts';
export type { BackupPlace, BackupRecord, LastBackup, PlaceOfBackup } from './backup-places.ts';
export type { CallOptions } from './call.ts';
export type { Claim, ClaimStep } from './claim.ts';
export type {
  ClusterStatus,
  Expiry,
  InvitedLearner,
  NodeLoad,
  RefusedLearner,
  Silence,
  UnconfirmedRestore,
} from './cluster-status.ts';
export type { ComparedNode, Comparison, LastRepair } from './comparison.ts';
export type { ConnectionOptions } from './connection.ts';
export type {
  AccessRule,
  Batch,
  BatchCondition,
  BatchOperation,
  BatchPatch,
  Change,
  Diff,
  ExplainedBranch,
  ExplainedLeaf,
  Explanation,
  HistoryEntry,
  HistoryPage,
  JsonInput,
  JsonValue,
  RecordChange,
  Refusal,
  RuleSets,
} from './documents.ts';
export type {
  AccessEffect,
  DryRuns,
  PreviewOptions,
  SessionChange,
  ValueList,
  WritePreview,
} from './dry-runs.ts';
export type { FollowEvent, FollowOptions } from './follow.ts';
export type { HeldLease, Lease } from './held-lease.ts';
export type {
  ManageConnectionOptions,
  ManageReadOptions,
  WriteCondition,
  WriteOptions,
  WriteResult,
} from './manage-call.ts';
export {
  type DiffQuery,
  type ErasePreview,
  type HistoryOptions,
  type ManagedRules,
  MetadManageClient,
} from './manage-client.ts';
export type {
  Invitation,
  InvitationTerms,
  ManagedCluster,
  MembershipOptions,
  NewInvitation,
  NodeDiagnostics,
  ThreadDiagnostics,
} from './managed-cluster.ts';
export type {
  CredentialScopes,
  ManagedCredential,
  ManagedCredentials,
  NewCredential,
  OwnCredential,
} from './managed-credentials.ts';
export type {
  AcquireOptions,
  LeasedValue,
  LeaseStatus,
  ManagedLeases,
} from './managed-leases.ts';
export type {
  Grant,
  ManagedList,
  ManagedRecords,
  Mapping,
  Page,
  PageOptions,
  RecordState,
} from './managed-records.ts';
export type {
  FindOptions,
  FirstLeaves,
  HiddenValues,
  LeavesOptions,
  ManagedTree,
  SwapResult,
  TreeDeleteOptions,
  TreeReadOptions,
  TreeWriteOptions,
} from './managed-tree.ts';
export { MetadClient, type MetadClientOptions, type ReadOptions } from './metad-client.ts';
export { MetadError, type MetadErrorKind } from './metad-error.ts';
export { changedPaths } from './patches.ts';
export type { ProblemDetails, Remedy, Warned } from './problem-details.ts';
export type {
  AppliedOptions,
  AppliedState,
  Audience,
  GuestRequest,
  GuestRequests,
  Reach,
  Reader,
  RequestOptions,
  Rollout,
  RolloutHost,
  RolloutOptions,
  RolloutState,
  UnresponsiveNode,
} from './vm/delivery.ts';
export type { Fleet, FleetActivity, FleetCounts, HostActivity } from './vm/delivery-activity.ts';
export type { GuestCounts, NetworkGuests, RefusalCause, StateTally } from './vm/delivery-guests.ts';
export type {
  FleetStates,
  HostStanding,
  HostState,
  RosterHost,
  RosterOptions,
  RosterPage,
  RosterSort,
  StateCounts,
  StateFilter,
} from './vm/delivery-states.ts';
export type { DriveState, HostCondition, HostVm, RebootState } from './vm/delivery-vms.ts';
export type {
  AssignedNetwork,
  AssignmentChange,
  AssignmentResult,
  AssignmentStatus,
  SkippedGateway,
} from './vm/gateway-assignments.ts';
export type { IdentityToken, IdentityTokenOptions } from './vm/identity-tokens.ts';
export type {
  ExposedPaths,
  Exposure,
  ExposureListOptions,
  Leftover,
  ManagedExposures,
} from './vm/managed-exposures.ts';
export {
  GATEWAY_PROBLEMS,
  GATEWAY_STATES,
  type GatewayDetails,
  type GatewayNic,
  type GatewayProblem,
  type GatewayProblemKind,
  type GatewayState,
  type GatewayStatus,
  type GatewayStatusList,
  type ManagedGatewayKey,
  type ManagedGateways,
  type NetworkEnrollment,
  type NewGateway,
} from './vm/managed-gateways.ts';
export type { GroupMember, ManagedGroup, ManagedGroups, MemberListOptions } from './vm/managed-groups.ts';
export type {
  BootFile,
  Enrolled,
  HostIdentity,
  HostListOptions,
  HostPatch,
  HostSettings,
  HostWriteResult,
  ManagedHost,
  ManagedHosts,
  OrphanList,
  UnnamedClient,
} from './vm/managed-hosts.ts';
export type {
  Discovery,
  IdentityState,
  IssuerSettings,
  ManagedIdentity,
  ManagedKey,
  SigningAlgorithm,
} from './vm/managed-identity.ts';
export type {
  ManagedNetwork,
  ManagedNetworks,
  ManagedRange,
  RangeListOptions,
  RangeSettings,
} from './vm/managed-networks.ts';
export type { ManagedProfile, ManagedProfiles, ProfileSettings } from './vm/managed-profiles.ts';
export type { HostReport, ManagedReports } from './vm/managed-reports.ts';
export type { NetworkSettings, SessionMode } from './vm/network-settings.ts';
export type { NotEnrolled } from './vm/not-enrolled.ts';
export type { ClaimOptions, WatchFailure, WatchOptions } from './watch.ts';
