/**
 * Set by `npm run test:long` before a release, for more seeds and more rounds. `npm test` runs the same kinds
 * of tests with fewer repetitions.
 */
export const isLong = process.env.TEST_LONG !== undefined;

/** The pause between the requests of a background client. It leaves processor time for the nodes and other tests. */
export const CLIENT_PAUSE_MS = isLong || process.env.FAULTS_ROUNDS !== undefined ? 30 : 75;
