import type { Obstacle, Precondition, Version } from '@metad/kv-store';
import { isUndo } from '@metad/kv-store/internal';
import { assert, unreachable } from '@metad/raft-core';
import { advised, atItem, isShedWrite, type Problem, unknownOutcome } from '../../http/problem.ts';
import type { ProposeOutcome } from '../../replica.ts';
import type { HostWrites } from '../base/host-writes.ts';
import type { WritePlan } from '../base/write-plan.ts';
import { describeLeaseConflict, describeShapeConflict } from './conflicts.ts';

const HOST_CONFLICT: Problem = {
  reason: 'conflict',
  message: 'this write conflicts with the record of a host',
};

/**
 * Returns the problem for a write that was not applied, or whose outcome is unknown. Names of hosts and clients appear
 * only if the sender `mayReadRules`.
 */
export function problemOf(
  outcome: Exclude<ProposeOutcome, { type: 'applied' }>,
  plan: WritePlan,
  mayReadRules: boolean,
  hosts?: HostWrites,
): Problem {
  switch (outcome.type) {
    case 'preconditionFailed':
      return describeFailed(plan, outcome, hosts);
    case 'keyReused':
      return {
        reason: 'keyReused',
        message: 'this Idempotency-Key was used for a different request; use a new key',
      };
    case 'leaseConflict':
      return describeLeaseConflict(outcome.conflict);
    case 'shapeConflict':
      return describeShapeConflict(outcome.conflict);
    case 'hostConflict': {
      const sender = { isUndoing: isUndo(plan.operations), mayRead: mayReadRules };
      return hosts?.describeConflict(outcome.conflict, sender) ?? HOST_CONFLICT;
    }
    case 'undoRefused':
      return describeObstacle(outcome.obstacle, mayReadRules);
    case 'refused':
      return isShedWrite(outcome) ? outcome : { reason: outcome.reason, message: outcome.message };
    case 'unknown':
      return unknownOutcome(outcome.message);
    default:
      return unreachable(outcome);
  }
}

function describeObstacle(obstacle: Obstacle, mayReadRules: boolean): Problem {
  switch (obstacle.type) {
    case 'notKept':
      return advised(
        {
          reason: 'noLongerKept',
          message:
            'this version cannot be undone, because it does not exist, or the content that it replaced is no longer kept',
        },
        'GET /v1/history shows which versions can be undone',
        'readHistory',
      );
    case 'overwrites':
      return advised(
        {
          reason: 'preconditionFailed',
          message: `${nameOfChanged(obstacle)} has changed after this version`,
        },
        'add "overwrite": true to undo it anyway',
        'overwrite',
      );
    case 'exposes': {
      const message = `the undo could expose the restored content to ${mayReadRules ? obstacle.host : 'a client'}, whose rules, mapping, network or tenant changed after this version`;
      return advised(
        { reason: 'preconditionFailed', message },
        'check them, then add "expose": true',
        'expose',
      );
    }
    default:
      return unreachable(obstacle);
  }
}

function nameOfChanged({ kind, name }: Omit<Extract<Obstacle, { type: 'overwrites' }>, 'type'>): string {
  if (kind === 'data') return name;
  if (kind === 'session') return `the session mode of ${name}`;
  return kind === 'rules' ? `the rule list of ${name}` : `the ${kind} ${name}`;
}

function describeFailed(
  { preconditions = [], listedAs }: WritePlan,
  { precondition: index, version }: Extract<ProposeOutcome, { type: 'preconditionFailed' }>,
  hosts: HostWrites | undefined,
): Problem {
  const condition = preconditions[index];
  assert(condition !== undefined, 'the failed precondition is one of the plan');
  const message = describeFailure(condition, version, hosts);
  const problem: Problem = { reason: 'preconditionFailed', message };
  return listedAs === undefined ? problem : atItem(listedAs, index, problem);
}

function describeFailure(condition: Precondition, now: Version, hosts: HostWrites | undefined): string {
  const { tree, path } = condition;
  if (tree === 'setting') return `the setting ${path.slice(1)} has changed`;
  if (tree === 'hostData' || tree === 'profileData')
    return `${hosts?.dataPathOf(condition) ?? path} has changed after the version in If-Match, or the version of its last change is unknown; read it again before you retry`;
  const name = nameOfChanged({
    kind: tree,
    name: tree === 'data' || tree === 'mapping' ? path : path.slice(1),
  });
  switch (condition.type) {
    case 'unchangedSince':
      if (condition.version > now)
        return `version ${condition.version} does not exist yet; the current version is ${now}`;
      return `${name} does not exist, has changed after version ${condition.version}, or the version of its last change is unknown; read it again before you retry`;
    case 'absent':
      return `${name} exists`;
    case 'present':
      return `${name} does not exist`;
    case 'equals':
      return `${name} differs from the expected value, has child paths instead of a value, or does not exist`;
    default:
      return unreachable(condition);
  }
}
