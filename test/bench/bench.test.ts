import { execFile, spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { CHROMIUM } from '../console/chromium.ts';
import { whyNoSlowDisks } from '../faults/causes/slow-nodes.ts';
import { missingGo } from '../harness/agent.ts';
import { whyNoHypervisor } from '../harness/hypervisor.ts';
import { whyNoPreviousRelease } from '../harness/previous-release.ts';
import { isShortPass } from '../runner/effort.ts';
import { LINUX_ONLY, LONG_ONLY } from '../runner/skips.ts';

const BENCH = fileURLToPath(new URL('bench.mjs', import.meta.url));
const TINY = ['--scale', '0.001', '--seconds', '0.1', '--passes', '1'];
const LIMIT_MS = 15 * 60_000;

/** The first cells in the tables of each suite. */
const TABLES = {
  write: [
    'durable writes',
    'POST /write, to the leader',
    'the leader during PUT /v1/data: mean, ms',
    'CPU µs of each thread for one request',
    'times bare Node',
  ],
  register: ['registrations', 'PUT /v1/hosts/NAME', 'CPU ms', 'CPU µs of each thread'],
  read: ['reads', 'GET /self/node, JSON, a follower', 'linearizable, a learner', 'comparison'],
  wake: ['from a write to a waiter', 'metad, a long poll'],
  ...(missingGo === null && {
    agent: ['from a write to the replaced file', 'a waiting agent', 'metad-agent'],
  }),
  ...(missingGo === null && { gateways: ['10 waiting guests', 'crash of the leader, errors', 'comparison'] }),
  ...(missingGo === null && { 'idle-gateways': ['1 idle gateways', 'from then on'] }),
  ...(missingGo === null &&
    whyNoPreviousRelease() === null && {
      'agent-fleet': ['30 agents', 'idle, cores', 'rolling restart, errors', 'comparison'],
      'gateway-learners': ['reads through gateways'],
      'boot-storm': ['10 boots', 'plain port', 'gateways'],
    }),
  ...(!isShortPass &&
    whyNoHypervisor() === null && {
      gateway: ['a gateway with', 'a read, median', 'TCP between two VMs'],
      assignments: ['one more network'],
    }),
  first: ['first GET /self', 'kept connections', 'new connections', 'CPU of a first read'],
  'read-stages': ['stages of a first read', '+ a new connection', 'stages of a wake-up'],
  fleet: ['GET /self, JSON', 'one change answers', "cloud-init's crawl"],
  profiles: ['a change of user-data', "the node's CPU", 'the state', 'After each change'],
  'tenant-costs': ['1000 tenants', 'registration in a batch', 'first read', 'cached read'],
  merge: ["the node's CPU"],
  identity: ['identity tokens', 'RS256, a learner', 'during ES256', 'comparison'],
  memory: ['An empty node has', 'hosts', '1000 hosts'],
  ...(whyNoPreviousRelease() === null && {
    join: ['100 hosts', '10 learners at once', 'one host and'],
    'read-costs': ['CPU µs per host', 'first read, new connection', 'wake and poll', 'five boot files'],
    'write-costs': ['CPU µs of three nodes', 'new hosts', 'named credential', 'deletions of hosts'],
    release: ['peak RSS', 'CPU of a cached read', 'time of a backup'],
  }),
  learners: ['learners that join', 'learners that follow', 'learners with a waiter'],
  failover: ['fault', 'crash', 'hang', 'cut', 'restart of all'],
  elections: ['elections', 'a flapping link', 'busy loops'],
  ...(whyNoSlowDisks() === null && {
    ...(missingGo === null && {
      'slow-node': ['healthy nodes', 'the slow node', 'leader-fsync-3s', 'follower-stopped'],
    }),
    'slow-election': ['a crash beside a slow disk', 'metad'],
    'slow-all': ['equally slow', 'busy-machine', 'all-disks-200ms'],
  }),
  ...(missingGo === null && {
    sites: ['snapshot-300ms, metad', "the voters' writes", 'first boot, OpenStack', 'after SIGKILL'],
  }),
  'slow-links': ['a large write', 'at-leader', 'at-follower'],
  ...(whyNoPreviousRelease() === null && {
    'release-cluster': ['one client', 'large values', 'crash failover', 'start after a kill'],
  }),
  waits: [
    '10 requests held, nothing happens',
    'one change answers 10',
    'one change concerns one',
    'comparison',
  ],
  'app-cluster': [
    'one change',
    'json',
    'yaml',
    'root',
    'private-keys',
    'layers',
    'events',
    'patch-streams',
    'patch-polls',
    'all joins',
    'growth',
  ],
  patches: ['CPU ms for one write', 'own-large', 'shared-private', 'client'],
  overload: [
    'burst-1x',
    'burst-10x',
    'wakes-shared',
    'wakes-distinct',
    'crowd-connections',
    'crowd-undos',
    "the bystander's boot file",
  ],
  ...(missingGo === null && { 'overload --only agents': ['agents', "the bystander's /current"] }),
  'scaling --only /v1/data': ['ten times the input', 'manage GET /v1/data', 'Not measured'],
  tree: ['as the tree grows', 'restart of one node', 'a new learner', "the leader's writes", 'comparison'],
  operator: ["an operator's commands", 'host show NAME', 'during find', 'comparison'],
  ...(CHROMIUM !== undefined && {
    console: ['the console with', 'find a host by address', 'open the first page', "a guest's read"],
  }),
  delivery: ['cached reads of', 'readers of', 'rollout with', 'comparison'],
  large: ['one write of', 'alone', 'beside 28 values of 1 MB'],
  apply: ['apply of a table', 'comparison'],
  ...(spawnSync('age', ['--version']).error === undefined && {
    backup: ['a state of', 'backup, encrypted in a folder', 'restore, a plain file'],
  }),
  compare: ['POST /compare', "a guest's read, during a comparison", 'a write, alone', 'longest write'],
  overwrites: ['overwrites; MB', 'the most of each'],
};

const SUITES = Object.entries(TABLES).filter(([suite]) => !isShortPass || ['write', 'waits'].includes(suite));

test.each(SUITES)(
  '%s prints its tables, and nothing fails',
  { ...LINUX_ONLY, ...LONG_ONLY, timeout: LIMIT_MS },
  async (suite, names) => {
    const { stdout } = await promisify(execFile)(process.execPath, [BENCH, ...suite.split(' '), ...TINY], {
      timeout: LIMIT_MS,
    });
    const lines = stdout.split('\n');
    for (const name of names) expect(lines.some((line) => line.startsWith(name))).toBe(true);
    expect(stdout).not.toMatch(/first failure|NaN|undefined/);
  },
);

test('invalid options print the usage', () => {
  const run = (...args: string[]) => spawnSync(process.execPath, [BENCH, ...args], { encoding: 'utf8' });
  for (const args of [
    ['faster'],
    ['--fast'],
    ['--scale', '2'],
    ['--seconds', 'x'],
    ['--passes', '1.5'],
    ['write', '--members', '20'],
    ['app-cluster', '--members', '20,x'],
    ['app-cluster', '--servers', 'consul'],
    ['overload', '--servers', 'floor'],
  ]) {
    const { status, stderr } = run(...args);
    expect(status).toBe(2);
    expect(stderr).toMatch(/^usage: npm run bench/m);
    expect(stderr).not.toMatch(/^ +at /m);
  }
  const { status, stdout } = run('--help');
  expect(status).toBe(0);
  expect(stdout).toMatch(/^usage: npm run bench/);
});
