/**
 * Everything that metadctl may import from the server. Otherwise it reaches a node only through its HTTP APIs. Any release
 * may change or remove these exports.
 *
 * @internal
 * @module
 */

export { type BackupInput, inputName, withBackupFile } from './common/backup-streams/backup-input.ts';
export { isStream, openOutput, writerOf } from './common/backup-streams/descriptors.ts';
export { removeAbandonedCopies, withTemporaryCopy } from './common/backup-streams/temporary-copy.ts';
export { type Decrypt } from './common/backup-streams/unpack.ts';
export {
  CLIENT_NAME_FORM,
  clientUri,
  isClientName,
  namesHost,
  nodeUri,
} from './common/certificates/names.ts';
export { homeFolder } from './common/files/home-folder.ts';
export { MAX_FILE_BYTES, nameOfFile, readUserBytes, readUserText } from './common/files/user-file.ts';
export { exitNow } from './common/process/exit.ts';
export { withoutSecrets } from './common/process/hidden-secrets.ts';
export { PACKAGE_VERSION } from './common/process/program.ts';
export { reasonOf } from './common/process/reason.ts';
export { type Allowlist, OMITTED, redact } from './common/process/redact.ts';
export { unlessFailed } from './common/process/unless-failed.ts';
export {
  formatAddress,
  isHostName,
  isLoopback,
  isWildcard,
  type ListenAddress,
  parseAddress,
  parseDialAddress,
  readNodeAddress,
} from './common/values/address.ts';
export {
  duration,
  formatMs,
  identifier,
  integer,
  members,
  PROFILE_MS,
  path,
  size,
} from './common/values/values.ts';
// The `cluster` commands read certificates as a node would.
export { isSignedBy, readCertificates } from './server/certificates/chain.ts';
// metadctl and a node give the same advice about an expired certificate.
export { expiredNodeAdvice } from './server/certificates/refusal-causes.ts';
// `setup` reads a node's settings as the node would.
export { parseConfigFile } from './server/config/file.ts';
// Flags that mean the same in metadctl as in metad.
export { readTokenFile } from './server/config/secrets.ts';
export { SETTINGS } from './server/config/settings.ts';
// `restore` and `verify` work on a data directory, without a running node.
export {
  ONE_RESTORE_ADVICE,
  QUARANTINE_FILE,
  QuarantineError,
  readQuarantineCause,
  refuseQuarantined,
  restoreFrom,
} from './server/node/membership/data-directory.ts';
