import type { RequestListener } from 'node:http';
import type { AuditEntry, RequestReport } from '@metad/metad-api';
import {
  addRoute,
  createPortApp,
  HEALTH,
  nodeListener,
  Observer,
  type PortApp,
  type PortOptions,
  respond,
  servingOf,
  spacedBarriers,
  storedCredentials,
  type Transfers,
  UP,
  unavailable,
} from '@metad/metad-api/internal';
import type { NodeConfig } from '../../config/node-config.ts';
import type { Node } from '../../node/consensus/node.ts';
import { DAMAGED, DAMAGED_IN_QUARANTINE } from '../../node/consensus/node-state.ts';
import type { Snapshots } from '../../node/snapshots/snapshots.ts';
import { stuckThreads } from '../../process/vitals.ts';
import { clientNameOf } from '../../tls/server.ts';
import { type AccessSettings, createClusterGuard, STATUS_PATH } from './cluster-guard.ts';
import { compare } from './compare.ts';
import { type JoinDeps, joinRoute } from './join-route.ts';
import { type KvDeps, kvRoutes } from './kv-routes.ts';
import { type MemberStatusesParts, readMemberStatuses, SERVING_HEADER } from './member-statuses.ts';
import { isStale, type StatusParts, statusOf } from './node-status.ts';
import { type NodeTaskDeps, runNodeTask } from './node-tasks.ts';
import { clusterProblems } from './openraft-json.ts';
import { operatorRoutes, type RunTask, statusRoute } from './operator-routes.ts';

export interface ClusterAppDeps extends KvDeps, Omit<JoinDeps, 'isProtected'>, NodeTaskDeps {
  readonly node: KvDeps['node'];
  readonly transfers: Transfers;
  readonly currentConfig: () => AccessSettings;
  /** Whether a local read may miss writes. Default: it never does. */
  readonly isStale?: () => boolean;
  readonly addressOf: (node: number) => string | null;
  /** The cluster's time, by which credentials expire. If it is null or absent, this node's clock is used. */
  readonly now?: () => number | null;
  /** Whether the name in the `Host` header of a request is accepted as a name of this node. */
  readonly isOwnName: (name: string) => boolean;
  readonly onRequest: (report: RequestReport) => void;
  /** Called for each refused request, and for each one that changes the cluster or takes a backup. */
  readonly onAudit?: (entry: AuditEntry) => void;
  /** Called when a request fails because of a bug or a fault. The client only gets "Internal error". */
  readonly onError: (error: unknown, requestId: string) => void;
}

export interface ClusterApp {
  readonly app: PortApp;
  readonly listener: RequestListener;
}

/**
 * Creates the KV and cluster API of the cluster port: a Hono app like that of the manage port, with the same guard. The
 * credentials are in the state of each node, so clients are identified without a leader.
 */
export function createClusterApp(deps: ClusterAppDeps): ClusterApp {
  const credentials = storedCredentials({ state: deps.state, now: () => deps.now?.() ?? Date.now() });
  const { hasCredentials } = credentials;
  const run: RunTask = (task, signal) => runNodeTask(task, deps, signal);
  const port: PortOptions = {
    name: 'cluster',
    observer: new Observer(deps),
    limits: deps.limits,
    transfers: deps.transfers,
    catchUp: spacedBarriers(() => deps.node.readBarrier()),
    isStale: () => deps.isStale?.() === true,
    problems: clusterProblems(deps.addressOf),
    guard: createClusterGuard(
      {
        tokens: () => deps.clusterToken.accepted,
        ...credentials,
        findOutage: () => {
          if (!deps.node.state.damage) return null;
          const { reason = 'damaged' } = servingOf(deps.node.state);
          const problem = unavailable(reason === 'damaged' ? DAMAGED : DAMAGED_IN_QUARANTINE);
          return { ...problem, headers: { ...problem.headers, [SERVING_HEADER]: reason } };
        },
        certificateOf: ({ socket }) => clientNameOf(socket),
        isOwnName: deps.isOwnName,
      },
      deps.currentConfig,
    ),
  };
  const app = createPortApp(port);
  // This route also reports on the HTTP thread, whose own ports don't respond while it is stuck.
  addRoute(app, HEALTH, (c) => {
    const [stuck] = stuckThreads();
    const health = stuck === undefined ? UP : unavailable(`the ${stuck} thread is stuck: restart this node`);
    return respond(c, health);
  });
  kvRoutes(app, deps);
  const isProtected = () =>
    deps.currentConfig().manageTokens.length > 0 || Boolean(deps.node.state.damage) || hasCredentials();
  joinRoute(app, { ...deps, isProtected });
  statusRoute(app, STATUS_PATH, run);
  app.route('/', operatorRoutes(run));
  return { app, listener: nodeListener(app, port.observer) };
}

type PassedDeps = Pick<
  ClusterAppDeps,
  | 'transfers'
  | 'router'
  | 'trace'
  | 'backups'
  | 'clusterToken'
  | 'moved'
  | 'allowFounding'
  | 'isOwnName'
  | 'onRequest'
  | 'onAudit'
  | 'onError'
>;

/** The parts of a running node that the API needs. */
export interface ClusterParts
  extends PassedDeps,
    StatusParts,
    Pick<MemberStatusesParts, 'security' | 'pings'> {
  readonly snapshots: Pick<Snapshots, 'take' | 'rewrites'>;
  readonly config: Pick<NodeConfig, 'limits'>;
}

export function clusterAppOf(parts: ClusterParts): ClusterApp {
  const { node, config } = parts;
  return createClusterApp({
    ...parts,
    ...nodeTaskDepsOf(parts),
    limits: config.limits,
    isStale: () => isStale(parts),
    addressOf: (id) => addressOf(node, id),
  });
}

type TaskParts = Omit<ClusterParts, 'transfers' | 'isOwnName' | 'onRequest' | 'onAudit' | 'onError'>;

/** Returns what a running node needs to carry out the tasks of operators. */
export function nodeTaskDepsOf(parts: TaskParts): NodeTaskDeps {
  return {
    ...parts,
    status: () => statusOf(parts),
    memberStatuses: (ownStatus) => readMemberStatuses(parts, ownStatus),
    takeSnapshot: () => parts.snapshots.take(),
    shrink: () => shrink(parts),
    compare: (trust) => compare(parts, trust),
  };
}

async function shrink({ snapshots, store }: TaskParts): ReturnType<NodeTaskDeps['shrink']> {
  const fileBytes = () => store.log.size().fileBytes + store.state.usedBytes + store.state.room.reusableBytes;
  const before = fileBytes();
  return (await snapshots.rewrites.run()) ?? { before, after: fileBytes() };
}

function addressOf(node: Node, id: number): string | null {
  const { nodes } = node.status().membership.membership;
  return [...nodes].find(([other]) => other === id)?.[1].addr ?? null;
}
