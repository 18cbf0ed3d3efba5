/** Set by `npm run test:long`: every test runs, with more seeds and more rounds. */
export const isLong = process.env.TEST_LONG !== undefined;

/** All random choices of the tests follow from it. Each run of the long tests has another. */
export const SEED = Number(process.env.TEST_SEED ?? 1);

/** This many seeds. Another `SEED` gives others. */
export function seeds(count: number): number[] {
  return Array.from({ length: count }, (_, i) => (SEED - 1) * count + i + 1).map((seed) => seed % 2 ** 31);
}

/** Set by `npm run test:all`, only for the files of `SHORT_PASS`: their long tests run, with few seeds and rounds. */
export const isShortPass = Boolean(process.env.TEST_SHORT_PASS);

/** The kinds that only long tests have. `.ci/run` fails if a file that has only long tests is missing here. */
export const SHORT_PASS = {
  files: [
    'test/bench/bench.test.ts',
    'test/conformance/one-node.test.ts',
    'test/e2e/{agent,gateway}/upgrade.test.ts',
    'test/e2e/membership/replace-under-load.test.ts',
    'test/e2e/metadctl/transcript.test.ts',
    'test/e2e/operation/operators-week.test.ts',
    'test/e2e/upgrades/{guest-health,rolling-upgrade}.test.ts',
    'test/e2e/security/{certificates,change-to-tls,token-change}.test.ts',
    'test/faults/slow-guests.test.ts',
    'test/faults/{guests,handovers/handovers,identity,kill-loop,mixed-releases,waits}.test.ts',
    'test/soak/soak.test.ts',
  ],
  /** They assert that no election happens, or that no node becomes stale, so each gets the machine for itself. */
  alone: [
    'test/e2e/api/undo.test.ts',
    'test/e2e/failures/read-flood.test.ts',
    'test/faults/lagging-learner.test.ts',
    'test/faults/narrow-links.test.ts',
  ],
  /** Not run, because `read-flood`, `connection.names` or `agent/groups` is of the same kind. */
  represented: [
    'test/e2e/examples/app-cluster.web.test.ts',
    'test/e2e/failures/write-flood.test.ts',
    'test/e2e/learners/one-name.test.ts',
    'test/faults/groups/groups.test.ts',
  ],
};

/** The number of faults in the kill loop, the wait checker and the leader kills. `npm run faults` sets it. */
export const FAULT_ROUNDS = Number(process.env.FAULTS_ROUNDS ?? (isShortPass ? 4 : isLong ? 20 : 0));

/** The pause between the requests of a background client. It leaves processor time for the nodes and other tests. */
export const CLIENT_PAUSE_MS = isLong || process.env.FAULTS_ROUNDS !== undefined ? 30 : 75;
