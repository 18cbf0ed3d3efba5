import type { ManagedCluster } from '@metad/metad-api/client';

// The types of the typed client's `manage.cluster`, by method. Routes tie their schemas to them with `satisfies`, so that a
// field which changes on one side only does not compile. A method that returns nothing ignores the response.

export type ClientArguments<Method extends keyof ManagedCluster> = Parameters<ManagedCluster[Method]>;

/** The result of a method. The client takes it from the field `Ok` of the response. */
export type ClientResult<Method extends keyof ManagedCluster> = Awaited<ReturnType<ManagedCluster[Method]>>;
