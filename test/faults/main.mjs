// npm run faults -- [--waits | --leaders] [--rounds N] [--seed N]
//
// Runs kill-loop.test.ts or waits.test.ts with more rounds: kill -9, SIGTERM, SIGSTOP, partitions and lost
// disks under load, with checks after each round. leader-kills.test.ts kills only leaders.

import { readOptions, runTests } from '../harness/run-tests.mjs';

const USAGE = `usage: npm run faults -- [--waits | --leaders] [--rounds N] [--seed N]

  --waits      test waiting clients during writes of data, rules and mappings, and check every answer;
               without it, clients write and read the same keys, and their history must be linearizable
  --leaders    kill the leader in each round; no request to another node may fail or be applied twice
  --rounds N   number of faults (default: 50)
  --seed N     determines the faults (default: random)
  --help       print this text`;

const { waits, leaders, rounds, seed } = readOptions(USAGE, {
  waits: { type: 'boolean', default: false },
  leaders: { type: 'boolean', default: false },
  rounds: { type: 'string', default: '50' },
});
if (waits && leaders) {
  console.error(`give --waits or --leaders, not both\n\n${USAGE}`);
  process.exit(2);
}
const name = (waits && 'waits') || (leaders && 'leader-kills') || 'kill-loop';
runTests(`test/faults/${name}.test.ts`, {
  FAULTS_ROUNDS: rounds,
  FAULTS_SEED: seed,
});
