export type { AuditEntry, RequestReport } from './core/http/observer.ts';
export type {
  BarrierOutcome,
  PreviewOutcome,
  ProposeOutcome,
  Replica,
  ReplicaStatus,
} from './core/replica.ts';
export { DEFAULT_METAD_SETTINGS, type MetadSettings } from './core/settings.ts';
export { createMetadApps, type MetadApps, type MetadDependencies } from './metad-apps.ts';
