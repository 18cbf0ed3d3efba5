// The deprecated members `clusterToken` and `manageToken` of a NodeConfig. A node reads only the lists.

import type { NodeConfig } from './node-config.ts';

/** Adds both members, as views of the lists. */
export function addSingleTokens(config: NodeConfig): NodeConfig {
  // Not enumerable: in a copy with other `manageTokens`, they would bring the replaced token back.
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

/** Returns a copy without both members. One that the caller has put in replaces its list. */
export function withTokenLists(given: NodeConfig): NodeConfig {
  // The inner copy drops the views.
  const { clusterToken, manageToken, ...config } = { ...given };
  if (clusterToken !== undefined) config.clusterTokens = clusterToken === null ? [] : [clusterToken];
  if (manageToken !== undefined) config.manageTokens = manageToken === null ? [] : [manageToken];
  return config;
}
