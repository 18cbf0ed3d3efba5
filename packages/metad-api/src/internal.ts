/**
 * Shared with the other packages of this repository only. Any release may change or remove these exports.
 *
 * @internal
 * @module
 */

export { admitWrite } from './credentials/write-admission.ts';
export { FEW_VALUES } from './routes/json-shape.ts';
export { restoredSessionSettings } from './sessions/policy.ts';
