import { nodeId } from '@metad/raft-core';
import { pino } from 'pino';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Solo } from '../../../../raft-core/test/support/solo.ts';
import { DelayMeter } from '../../../src/node/slowness/delay-meter.ts';
import { SlownessWatch } from '../../../src/node/slowness/slowness-watch.ts';
import { TaskGroup } from '../../../src/process/task-group.ts';
import { FAKEABLE_RUNTIME as runtime } from '../../support/fakeable-runtime.ts';
import { policyOf } from '../../support/transfer-policy.ts';

/** Node 1 leads, node 2 reports that it is slow, and node 3 is healthy. */
function setUp(avoidsSlowLeader: boolean) {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const solo = new Solo();
  solo.leadAndCommit();
  const [slowNodes, transferLeadership] = [vi.fn(), vi.fn(async () => 'transferred')];
  const metric = { set: vi.fn(), inc: vi.fn() };
  const state = { role: 'leader', caughtUp: true, damage: null };
  const node = { id: 1, state, status: () => solo.status, peerEvents: { slowNodes }, transferLeadership };
  const watch = new SlownessWatch({
    runtime,
    node: node as never,
    ...policyOf(node as never),
    meter: new DelayMeter(runtime),
    ping: vi.fn(),
    isDiskShort: () => false,
    avoidsSlowLeader,
    priority: 0,
    metrics: { slow: metric, delaySeconds: metric, slowLeaderTransfers: metric } as never,
    logger: pino({ enabled: false }),
  });
  const tasks = new TaskGroup(runtime);
  watch.start(tasks);
  const run = (checks: number, roundTripMs: number, hasBacklog: boolean) => {
    for (let check = 0; check < checks; check += 1) {
      if (hasBacklog) watch.backlog();
      for (const id of [2, 3]) {
        const delays = { disk: id === 2 ? 400 : 1, network: 1, process: 0 };
        watch.pong(nodeId(id), runtime.now() - roundTripMs, {
          delays,
          isSlow: id === 2,
          condition: {
            hasFullDisk: false,
            hasBrokenDisk: false,
            isDamaged: false,
            isLocked: false,
            missed: [],
            faultTolerance: null,
          },
          canLead: true,
          priority: 0,
          isRateLimited: false,
        });
      }
      vi.advanceTimersByTime(500);
    }
  };
  return { watch, tasks, run, slowNodes, transferLeadership };
}

test('the delay of a backlog causes no transfer, not even after a spike, but a delayed link does', () => {
  const { run, transferLeadership } = setUp(true);
  run(10, 1, false);
  run(1, 900, true);
  run(40, 400, true);
  expect(transferLeadership).not.toHaveBeenCalled();
  run(20, 800, true);
  expect(transferLeadership.mock.calls).toEqual([[3]]);
});

test('without avoid_slow_leader, a slow leader stays, but would not choose a slow successor', () => {
  const { watch, run, slowNodes, transferLeadership } = setUp(false);
  run(40, 800, false);
  expect(watch.slowness).toEqual({ cause: 'network', delayMs: 800, fastestMs: 1 });
  expect(transferLeadership).not.toHaveBeenCalled();
  expect(slowNodes).toHaveBeenLastCalledWith(new Set([2]));
});

test('a node that shuts down no longer reports its speed', () => {
  const { watch, tasks, run } = setUp(true);
  run(2, 1, false);
  expect(watch.report()).toMatchObject({ canLead: true });
  tasks.stop();
  run(2, 1, false);
  expect(watch.report()).toBeUndefined();
});
