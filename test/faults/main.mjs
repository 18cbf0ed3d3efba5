// npm run faults -- [--waits | --guests | --leaders | --mixed] [--rounds N] [--seed N]
//
// Runs kill-loop.test.ts or waits.test.ts with more rounds: kill -9, SIGTERM, SIGSTOP, partitions and lost
// disks under load, with checks after each round. leader-kills.test.ts kills only leaders, and
// mixed-releases.test.ts runs the kill loop on two releases.

import { readOptions, runTests } from '../harness/run-tests.mjs';

const USAGE = `usage: npm run faults -- [--waits | --guests | --leaders | --mixed] [--rounds N] [--seed N]

  --waits      test waiting clients during writes of data, rules and mappings, and check every answer;
               without it, clients write and read the same keys, and their history must be linearizable
  --guests     let guests poll, read, stream and boot while nodes lag and fail; none may go back in time
  --leaders    kill the leader in each round; no request to another node may fail or be applied twice
  --mixed      run half of the nodes on the previous release: first two voters, then a voter and the learner
  --rounds N   number of faults (default: 50)
  --seed N     determines the faults (default: random)
  --help       print this text`;

const { rounds, seed, ...kinds } = readOptions(USAGE, {
  waits: { type: 'boolean', default: false },
  guests: { type: 'boolean', default: false },
  leaders: { type: 'boolean', default: false },
  mixed: { type: 'boolean', default: false },
  rounds: { type: 'string', default: '50' },
});
const FILES = { waits: 'waits', guests: 'guests', leaders: 'leader-kills', mixed: 'mixed-releases' };
const [kind, ...more] = Object.keys(FILES).filter((name) => kinds[name]);
if (more.length > 0) {
  console.error(`give only one of --waits, --guests, --leaders and --mixed\n\n${USAGE}`);
  process.exit(2);
}
runTests(`test/faults/${FILES[kind] ?? 'kill-loop'}.test.ts`, {
  FAULTS_ROUNDS: rounds,
  FAULTS_SEED: seed,
});
