import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { LINUX_ONLY } from '../../../../test/runner/skips.ts';
import { STATE_LIMITS } from '../../src/apply/command-applier.ts';
import { StateMachine } from '../../src/state/state-machine.ts';
import { temporaryDirectory } from '../support/fixtures.ts';

function locksOn(file: string) {
  const owned = new RegExp(` ${process.pid} \\w+:\\w+:${statSync(file).ino} (.*)`, 'g');
  return [...readFileSync('/proc/locks', 'utf8').matchAll(owned)].map((match) => match[1]);
}

// Without these locks, the next process that opens the state truncates the mapped index, and this one dies of SIGBUS.
test('the process keeps its locks on the WAL index when a worker closes the state', LINUX_ONLY, () => {
  const file = join(temporaryDirectory(), 'state.db');
  const state = StateMachine.open(file);
  const before = locksOn(`${file}-shm`);
  expect(before).not.toEqual([]);

  StateMachine.openInWorker(file, STATE_LIMITS).close();

  expect(locksOn(`${file}-shm`)).toEqual(before);
  state.close();
});
