declare const brand: unique symbol;

/**
 * The version of the state: it rises with each committed command that changed something. The same state has the same
 * version on every node, even after a restart. So a client can use a version of one node with any other node.
 */
export type Version = number & { readonly [brand]: 'Version' };

/** Throws a RangeError unless `value` is a non-negative safe integer. */
export function version(value: number): Version {
  if (!Number.isSafeInteger(value) || value < 0) throw new RangeError(`invalid version: ${value}`);
  return value as Version;
}
