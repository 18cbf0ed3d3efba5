import { type SnapshotManifest, StoreError } from '@metad/kv-store';
import { type Result, unavailable } from '@metad/metad-api/internal';
import { type NodeId, unreachable } from '@metad/raft-core';
import type { CallRouter } from '../../node/calls/call-router.ts';
import type { MovedMembers } from '../../node/calls/moved-members.ts';
import { problemOf } from '../../node/calls/problem.ts';
import { DAMAGED } from '../../node/consensus/node-state.ts';
import type { Call } from '../../peers/wire/call.ts';
import type { Backups } from './backups.ts';
import { findStaleness, type KvDeps } from './kv-routes.ts';
import { recordBackup, retireBackupPlace } from './last-backup.ts';
import { callAnswer, jsonAnswer, snapshotAnswer, statusAnswer } from './openraft-json.ts';
import { BACKUP_TYPE, type NodeTask } from './operator-routes.ts';
import type { MemberStatus, NodeStatus } from './status-schema.ts';

/** Sends calls (writes and membership changes) to the leader. */
export type CallExecutor = Pick<CallRouter, 'execute'>;

export interface NodeTaskDeps extends Pick<KvDeps, 'node'> {
  readonly router: CallExecutor;
  readonly status: () => NodeStatus;
  /** Returns `ownStatus`, and then the status of each other member that responds. */
  readonly memberStatuses: (ownStatus: NodeStatus) => Promise<readonly MemberStatus[]>;
  /** The cluster's time. Null: it is not known yet. */
  readonly now?: () => number | null;
  readonly backups: Pick<Backups, 'open'>;
  /** Rejects with a StoreError when no snapshot can be taken. */
  readonly takeSnapshot: () => Promise<SnapshotManifest>;
  /**
   * Rewrites the database files without their free pages. Resolves to their size in bytes, or to the reason why that
   * failed.
   */
  readonly shrink: () => Promise<{ readonly before: number; readonly after: number } | StoreError>;
  readonly compare: (trusted: NodeId | null) => Promise<Result>;
  readonly moved: Pick<MovedMembers, 'accept' | 'findUnmoved' | 'isAt'>;
  /** Allows this node to bootstrap a cluster without some members. Returns null, or why that is not possible. */
  readonly allowFounding: (without: readonly NodeId[]) => string | null;
}

const NEEDS_STATE: ReadonlySet<NodeTask['type']> = new Set(['snapshot', 'shrink', 'lastBackup', 'backup']);

/** Carries out a task of an operator, whichever port it came from. */
export async function runNodeTask(
  task: NodeTask,
  deps: NodeTaskDeps,
  signal: AbortSignal = new AbortController().signal,
): Promise<Result> {
  if (deps.node.state.damage && NEEDS_STATE.has(task.type)) return unavailable(DAMAGED);
  switch (task.type) {
    case 'status':
      return jsonAnswer(statusAnswer(deps.status()));
    case 'members':
      return jsonAnswer({ Ok: await deps.memberStatuses(deps.status()) });
    case 'call':
      return execute(deps.router, task.call, signal);
    case 'moved': {
      const [unmoved] = (await deps.moved.findUnmoved(new Map(task.addresses))).values();
      if (task.basedOn && !deps.moved.isAt(task.basedOn.index))
        return problemOf({ type: 'refused', error: { type: 'outdated' } });
      if (unmoved !== undefined) return { reason: 'conflict', message: unmoved };
      const unknownNode = deps.moved.accept(new Map(task.addresses));
      if (unknownNode === null) return jsonAnswer({ Ok: null });
      return { reason: 'learnerNotFound', message: `node ${unknownNode} is not a member, or has no address` };
    }
    case 'found': {
      const message = deps.allowFounding(task.without);
      return message === null ? jsonAnswer({ Ok: null }) : { reason: 'conflict', message };
    }
    case 'snapshot':
      return snapshot(deps);
    case 'shrink':
      return shrink(deps);
    case 'compare':
      return deps.compare(task.trusted);
    case 'lastBackup': {
      const { cluster, last_backup, backup_places, comparison, invited } = deps.status();
      const now = deps.now?.() ?? null;
      // Invited learners are not trusted and could report any hash, so their verdicts are ignored.
      const disputed = Object.entries(comparison?.nodes ?? {}).some(
        ([id, { verdict }]) => verdict === 'disputed' && invited?.[id] === undefined,
      );
      return jsonAnswer({
        Ok: {
          cluster,
          last_backup,
          backup_places,
          now: now === null ? null : new Date(now).toISOString(),
          ...(disputed && { disputed }),
        },
      });
    }
    case 'recordBackup':
      return recordBackup(task, deps);
    case 'retireBackupPlace':
      // A node that lags may not know the place yet.
      return (
        (await findStaleness({ consistency: 'linearizable' }, deps.node)) ?? retireBackupPlace(task, deps)
      );
    case 'backup':
      // A local backup saves what this node has, even if that is old.
      return (
        (task.consistency === 'local' ? null : await findStaleness(task, deps.node)) ?? backup(deps, signal)
      );
    default:
      return unreachable(task);
  }
}

/** Executes a call, and returns the response in openraft's format. */
export async function execute(router: CallExecutor, call: Call, signal?: AbortSignal): Promise<Result> {
  const outcome = await router.execute(call, signal);
  return outcome.type === 'done' ? callAnswer(outcome) : problemOf(outcome);
}

async function snapshot({ node, takeSnapshot }: NodeTaskDeps): Promise<Result> {
  const { quarantine } = node.state;
  if (quarantine !== null) return unavailable(`this node is ${quarantine}`);
  try {
    return snapshotAnswer(await takeSnapshot());
  } catch (error) {
    // Only the snapshot failed, for example on a full disk. The node continues.
    if (!(error instanceof StoreError)) throw error;
    return { reason: 'noRoom', message: error.message };
  }
}

async function shrink(deps: NodeTaskDeps): Promise<Result> {
  const { quarantine } = deps.node.state;
  if (quarantine !== null) return unavailable(`this node is ${quarantine}`);
  const outcome = await deps.shrink();
  if (outcome instanceof StoreError)
    return { reason: outcome.code === 'full' ? 'noRoom' : 'conflict', message: outcome.message };
  return jsonAnswer({ Ok: { bytes_before: outcome.before, bytes: outcome.after } });
}

async function backup({ backups }: NodeTaskDeps, signal: AbortSignal): Promise<Result> {
  const outcome = await backups.open(signal);
  if ('reason' in outcome) return outcome;
  const { manifest, body } = outcome;
  const headers = {
    'Content-Type': BACKUP_TYPE,
    'Content-Length': String(manifest.bytes),
    'Content-Disposition': `attachment; filename="metad-${manifest.version}.backup"`,
    'X-Metad-Version': String(manifest.version),
  };
  return { headers, stream: body };
}
