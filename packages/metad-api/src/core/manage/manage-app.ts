import type { RequestListener } from 'node:http';
import { z } from 'zod';
import { storedCredentials } from '../credentials/stored-credentials.ts';
import type { Observer } from '../http/observer.ts';
import type { Transfers } from '../http/transfers.ts';
import { createPortApp } from '../middleware/port-app.ts';
import { findServingProblem } from '../read/freshness.ts';
import { spacedBarriers } from '../read/spaced-barriers.ts';
import { clusterTimeOf } from '../replica.ts';
import type { PortApp } from '../routing/context.ts';
import { createGuard, type Guard, type GuardOptions } from '../routing/guard.ts';
import { nodeListener } from '../routing/node-listener.ts';
import { type ManageParts, manageErrorFormat } from './base/common.ts';
import { dataTree } from './commands/data-tree.ts';
import { MAPPING_SCHEMAS, mappingTree } from './commands/mapping-tree.ts';
import type { TreeKinds } from './commands/tree-commands.ts';
import { type MetricsPage, nodeRoutes } from './routes/node-routes.ts';
import { restoreRoute } from './routes/restore-route.ts';
import { ruleRoutes } from './routes/rule-routes.ts';
import { treeRoutes } from './routes/tree-routes.ts';

/** The schemas of the data tree. Its root takes only objects and arrays. Every path below also takes single values. */
const DATA_SCHEMAS = {
  // OpenAPI Generator produces invalid Go for a union of these two types.
  root: z.unknown().describe('An object or a list'),
  below: z.unknown(),
};

export interface RouteContext {
  readonly treeKinds: TreeKinds;
  /** Whether the port has bearer tokens from its configuration. */
  readonly hasOwnTokens: () => boolean;
}

export interface ManageApp {
  /**
   * Routes can be added until the app receives its first request. As always in Hono, middleware applies to the routes
   * that follow it.
   */
  readonly app: PortApp;
  /** Serves the app on a `node:http` server. */
  readonly listener: RequestListener;
  /**
   * Replaces the port's own bearer tokens, each of which allows everything. An empty list switches authentication off,
   * unless the cluster has stored credentials.
   */
  setTokens(tokens: readonly string[]): void;
}

/**
 * Builds the manage API, through which operators read and write: a Hono app with all routes of `routes/`. It opens no
 * port. `middleware/port-app.ts` describes what runs before each route.
 */
export function createManageApp(options: {
  readonly parts: ManageParts;
  readonly addRoutes?: (app: PortApp, port: RouteContext) => void;
  readonly transfers: Transfers;
  readonly observer: Observer;
  readonly metrics?: MetricsPage | undefined;
  readonly certificateOf?: GuardOptions['certificateOf'];
  readonly guard?: Guard | undefined;
}): ManageApp {
  const { parts, transfers, observer, metrics, certificateOf } = options;
  const { replica, feed, settings } = parts;
  // The data and the mappings are two trees with the same routes. These objects hold what differs between them.
  const treeKinds = { data: dataTree(settings), mapping: mappingTree(settings) };
  const allowedHostHeaders = new Set(settings.allowedHosts);
  let tokens = settings.manageTokens;
  const credentials = storedCredentials({
    state: replica.state,
    version: () => replica.version(),
    now: () => clusterTimeOf(replica),
  });
  feed.onReset(credentials.forget);
  const app = createPortApp({
    name: 'manage',
    observer,
    limits: settings,
    transfers,
    catchUp: spacedBarriers(() => parts.freshness.passBarrier()),
    isStale: () => parts.freshness.isStale,
    // Errors carry the current version, which the change feed knows.
    problems: manageErrorFormat(feed),
    guard:
      options.guard ??
      createGuard({
        port: 'manage',
        tokens: () => tokens,
        ...credentials,
        findOutage: () => (replica.status().damage ? findServingProblem(replica.status()) : null),
        certificateOf,
        // Checks the name in the `Host` header, against DNS rebinding. It must be configured, or be a member's DNS name.
        isOwnName: (name) =>
          allowedHostHeaders.has(name) || (replica.status().memberHosts?.includes(name) ?? false),
      }),
  });
  treeRoutes(app, treeKinds.data, DATA_SCHEMAS, parts);
  treeRoutes(app, treeKinds.mapping, MAPPING_SCHEMAS, parts);
  ruleRoutes(app, parts);
  restoreRoute(app, parts);
  options.addRoutes?.(app, { treeKinds, hasOwnTokens: () => tokens.length > 0 });
  nodeRoutes(app, parts, metrics);
  return {
    app,
    listener: nodeListener(app, observer),
    setTokens(next) {
      tokens = next;
    },
  };
}
