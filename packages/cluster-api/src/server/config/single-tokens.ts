// Keeps the deprecated fields `clusterToken` and `manageToken` of a NodeConfig working. A node itself reads only the
// lists `clusterTokens` and `manageTokens`.

import type { NodeConfig } from './node-config.ts';

/** Adds `clusterToken` and `manageToken` as accessors for the first token of each list. */
export function addSingleTokens(config: NodeConfig): NodeConfig {
  // The accessors are not enumerable. Otherwise `{ ...config, manageTokens: [other] }` would copy the old token as
  // `manageToken`, and `withTokenLists` would replace the new list by it.
  return Object.defineProperties(config, {
    clusterToken: firstOf('clusterTokens'),
    manageToken: firstOf('manageTokens'),
  });
}

function firstOf<Name extends string>(name: Name): PropertyDescriptor & ThisType<Record<Name, string[]>> {
  return {
    get() {
      return this[name][0] ?? null;
    },
    set(token: string | null) {
      this[name] = token === null ? [] : [token];
    },
  };
}

/**
 * Returns a copy without the deprecated fields. If the caller has set one of them as a plain property, its value
 * replaces the corresponding token list.
 */
export function withTokenLists(given: NodeConfig): NodeConfig {
  // The inner spread drops the accessors of `addSingleTokens`, which are not enumerable.
  const { clusterToken, manageToken, ...config } = { ...given };
  if (clusterToken !== undefined) config.clusterTokens = clusterToken === null ? [] : [clusterToken];
  if (manageToken !== undefined) config.manageTokens = manageToken === null ? [] : [manageToken];
  return config;
}
