// npm run garbage -- [--requests N] [--seed N]
//
// Runs garbage.test.ts with any number of requests. Only here the test also checks the time of answers, so the
// machine should be otherwise idle.

import { readOptions, runTests } from '../harness/run-tests.mjs';

const USAGE = `usage: npm run garbage -- [--requests N] [--seed N]

  --requests N  number of requests to each port (default: 1000000)
  --seed N      determines the requests (default: random)
  --help        print this text`;

const { requests, seed } = readOptions(USAGE, { requests: { type: 'string', default: '1000000' } });
runTests('test/garbage', { GARBAGE_REQUESTS: requests, GARBAGE_SEED: seed });
