// Everything that the tools may import from the server. Otherwise they reach a node only through its HTTP APIs.

// The `cluster` commands read certificates as a node would.
export { isSignedBy, readCertificates } from './certificates/chain.ts';
// metadctl and a node give the same advice about an expired certificate.
export { expiredNodeAdvice } from './certificates/refusal-causes.ts';
// `setup` reads a node's settings as the node would.
export { parseConfigFile } from './config/file.ts';
// Flags that mean the same in metadctl as in metad.
export { readTokenFile } from './config/secrets.ts';
export { SETTINGS } from './config/settings.ts';
// `restore` and `verify` work on a data directory, without a running node.
export {
  ONE_RESTORE_ADVICE,
  QUARANTINE_FILE,
  QuarantineError,
  readQuarantineCause,
  refuseQuarantined,
  restoreFrom,
} from './node/membership/data-directory.ts';
