import { readdirSync } from 'node:fs';
import { join } from 'node:path';

export const ROOT = join(import.meta.dirname, '../..');
export const CORE = join(ROOT, 'packages/raft-core');

/** These files decide safety, so they come first. */
const FIRST = [
  'vote.ts',
  'commit.ts',
  'quorum.ts',
  'follower.ts',
  'read-index.ts',
  'candidate.ts',
  'log.ts',
  'log-tail.ts',
  'membership.ts',
  'membership-log.ts',
  'membership-proposal.ts',
  'membership-change.ts',
  'revert-change.ts',
  'leader.ts',
  'step.ts',
  'role.ts',
  'disk-mark.ts',
  'ready.ts',
  'raft.ts',
  'state.ts',
  'progress.ts',
  'replication.ts',
];

/** They check the core in tests, and don't run in production. */
export const CHECKERS = ['invariants.ts', 'input-invariants.ts', 'ready-invariants.ts'];

/** They are slow, or don't run the core. Paths are relative to the package's `test/`. */
export const UNUSED_TESTS = ['raft.cost.test.ts', 'index.file-size.test.ts', 'simulation/**'];

/** Each survivor runs all tests that reach it. Properties with thousands of cases would take most of the time. */
export const MAX_PROPERTY_CASES = 100;

/** The files of `src/` that are mutated, in order. */
export function sourceFiles(): string[] {
  const others = readdirSync(join(CORE, 'src')).filter((file) => ![...FIRST, ...CHECKERS].includes(file));
  return [...FIRST, ...others.sort()];
}
