/**
 * Everything that metadctl may import from the server. It reads settings, values, certificates and backups as a node
 * would, gives the same advice, and restores or verifies a data directory without a running node. Otherwise it reaches a
 * node only through its HTTP APIs. Any release may change or remove these exports.
 *
 * @internal
 * @module
 */

export { type BackupInput, inputName, withBackupFile } from './backup-streams/backup-input.ts';
export { isStream, openOutput, writerOf } from './backup-streams/descriptors.ts';
export { removeAbandonedCopies, withTemporaryCopy } from './backup-streams/temporary-copy.ts';
export type { Decrypt } from './backup-streams/unpack.ts';
export { isSignedBy, readCertificates } from './certificates/chain.ts';
export {
  CLIENT_NAME_FORM,
  clientUri,
  isClientName,
  namesHost,
  nodeUri,
} from './certificates/names.ts';
export { expiredNodeAdvice } from './certificates/refusal-causes.ts';
export { parseConfigFile } from './config/file.ts';
export { readTokenFile } from './config/secrets.ts';
export { SETTINGS } from './config/settings.ts';
export { ONE_RESTORE_ADVICE, restoreFrom } from './daemon/restore.ts';
export {
  QUARANTINE_FILE,
  QuarantineError,
  readQuarantineCause,
  refuseQuarantined,
} from './node/membership/data-directory.ts';
export { exitNow } from './process/exit.ts';
export { withoutSecrets } from './process/hidden-secrets.ts';
export { PACKAGE_VERSION } from './process/program.ts';
export { reasonOf } from './process/reason.ts';
export { type Allowlist, OMITTED, redact } from './process/redact.ts';
export { unlessFailed } from './process/unless-failed.ts';
export {
  formatAddress,
  isHostName,
  isLoopback,
  isWildcard,
  type ListenAddress,
  parseAddress,
  parseDialAddress,
  readNodeAddress,
} from './user-input/address.ts';
export { homeFolder } from './user-input/home-folder.ts';
export { MAX_FILE_BYTES, nameOfFile, readUserBytes, readUserText } from './user-input/user-file.ts';
export {
  duration,
  formatMs,
  identifier,
  integer,
  members,
  PROFILE_MS,
  path,
  size,
} from './user-input/values.ts';
