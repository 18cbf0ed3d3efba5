/**
 * Shared with the other packages of this repository only. Any release may change or remove these exports.
 *
 * @internal
 * @module
 */

export { KEPT_SESSIONS_LEVEL } from './commands/feature-level.ts';
export { WireError, WireReader } from './commands/wire-reader.ts';
