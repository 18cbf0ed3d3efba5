// npm run bench -- [suite …] [--seconds N] [--passes N] [--scale X] [--only TEXT] [--members N,…] [--servers NAME,…]
//
// Measures durable nodes on this machine, together with simpler programs that do the same work. Compare the
// ratios, not the absolute numbers.

import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { SERVER_NAMES } from './app-cluster/servers.ts';
import { killAll, makeDataDir, reportLogs } from './processes.mjs';
import { describeMachine, loadAverage } from './report.mjs';
import { measureAgent } from './suites/agent.ts';
import { measureAgentFleet } from './suites/agent-fleet.ts';
import { MAX_MEMBERS, measureAppCluster } from './suites/app-cluster.ts';
import { measureApply } from './suites/apply.ts';
import { measureAssignments } from './suites/assignments.ts';
import { measureBackups } from './suites/backup.ts';
import { measureBootStorm } from './suites/boot-storm.ts';
import { measureComparisons } from './suites/compare.ts';
import { measureConsole } from './suites/console.ts';
import { measureDelivery } from './suites/delivery.ts';
import { measureElections } from './suites/elections.ts';
import { measureFailover } from './suites/failover.ts';
import { measureFirstReads } from './suites/first-reads.ts';
import { measureFleet } from './suites/fleet.ts';
import { measureGateway } from './suites/gateway.ts';
import { measureGatewayLearners } from './suites/gateway-learners.ts';
import { measureGateways } from './suites/gateways.ts';
import { measureIdentity } from './suites/identity.ts';
import { measureIdleGateways } from './suites/idle-gateways.ts';
import { measureJoins } from './suites/join.ts';
import { measureLargeValues } from './suites/large-values.ts';
import { COMPARED_RELEASE, measureLastRelease } from './suites/last-release.ts';
import { measureLearners } from './suites/learners.ts';
import { measureMemory } from './suites/memory.ts';
import { measureOperator } from './suites/operator.ts';
import { measureOverload, OVERLOAD_SERVERS } from './suites/overload.ts';
import { measureOverwrites } from './suites/overwrites.mjs';
import { measurePatches } from './suites/patches.ts';
import { measureMergedProfiles, measureProfiles } from './suites/profiles.ts';
import { measureReads } from './suites/read.mjs';
import { measureReadCosts } from './suites/read-costs.ts';
import { measureReadStages } from './suites/read-stages.ts';
import { measureRegistrations } from './suites/register.ts';
import { measureReleaseCluster } from './suites/release-cluster.ts';
import { measureScaling } from './suites/scaling.ts';
import { measureSites } from './suites/sites.ts';
import { measureAllSlow } from './suites/slow-all.ts';
import { measureSlowElection } from './suites/slow-election.ts';
import { measureSlowLinks } from './suites/slow-links.ts';
import { measureSlowNode } from './suites/slow-node.ts';
import { measureTenantCosts } from './suites/tenant-costs.ts';
import { measureTree } from './suites/tree.mjs';
import { measureWaits } from './suites/waits.mjs';
import { measureWakes } from './suites/wake.ts';
import { measureWrites } from './suites/write.mjs';
import { measureWriteCosts } from './suites/write-costs.ts';

const CORE = fileURLToPath(new URL('../../packages/raft-core/bench/bench.mjs', import.meta.url));

/** In the order in which they run. */
const SUITES = {
  write: measureWrites,
  register: measureRegistrations,
  wake: measureWakes,
  agent: measureAgent,
  gateway: measureGateway,
  assignments: measureAssignments,
  gateways: measureGateways,
  'agent-fleet': measureAgentFleet,
  'gateway-learners': measureGatewayLearners,
  'idle-gateways': measureIdleGateways,
  first: measureFirstReads,
  'read-stages': measureReadStages,
  'read-costs': measureReadCosts,
  'write-costs': measureWriteCosts,
  'tenant-costs': measureTenantCosts,
  read: measureReads,
  fleet: measureFleet,
  profiles: measureProfiles,
  merge: measureMergedProfiles,
  waits: measureWaits,
  'app-cluster': measureAppCluster,
  patches: measurePatches,
  overload: measureOverload,
  scaling: measureScaling,
  tree: measureTree,
  large: measureLargeValues,
  operator: measureOperator,
  delivery: measureDelivery,
  console: measureConsole,
  apply: measureApply,
  backup: measureBackups,
  compare: measureComparisons,
  identity: measureIdentity,
  memory: measureMemory,
  release: measureLastRelease,
  'boot-storm': measureBootStorm,
  join: measureJoins,
  learners: measureLearners,
  failover: measureFailover,
  elections: measureElections,
  'slow-node': measureSlowNode,
  'slow-election': measureSlowElection,
  'slow-links': measureSlowLinks,
  'slow-all': measureAllSlow,
  sites: measureSites,
  'release-cluster': measureReleaseCluster,
  overwrites: measureOverwrites,
  core: () => execFileSync(process.execPath, [CORE], { stdio: 'inherit' }),
};
const DEFAULT_SUITES = ['write', 'read', 'waits', 'tree', 'large', 'core'];
const WITH_CASES = [
  'read-costs',
  'write-costs',
  'app-cluster',
  'patches',
  'scaling',
  'overload',
  'slow-node',
  'slow-links',
  'slow-all',
  'sites',
  'release-cluster',
];

const USAGE = `usage: npm run bench -- [suite …] [options]

suites (default: ${DEFAULT_SUITES.join(', ')})
  write       durable writes, compared with etcd (if it is on the PATH), bare Node.js and single SQLite transactions
  register    registrations of new hosts, compared with transactions of etcd (if it is on the PATH)
  write-costs  the CPU time of writes, registrations, batches and deletions on three nodes, compared with release ${COMPARED_RELEASE}
  wake        from a write until a waiter on another node has it, compared with a watch of etcd (if it is on the PATH)
  agent       metad-agent's memory, idle CPU, and time from a write to the replaced file, compared with confd (if the
              variable BENCH_CONFD names its binary); needs Go
  gateway     metad-gateway with 250 ports: time until a new one is served, memory, a read compared with HAProxy,
              and what other traffic loses; needs Go, root, nft and haproxy
  assignments  time until a gateway serves a new tenant's VM, also beside 4,000 networks; needs root
  gateways    10,000 waiting guests behind 100 gateways while nodes crash, hang and restart, compared with the same on
              the metadata port
  agent-fleet  30,000 agents behind 300 gateways: idle, woken, and while nodes fail, compared with release ${COMPARED_RELEASE}
  gateway-learners  reads through gateways with and without three learners, each node with a tenth of a core
  idle-gateways  the CPU that 1,000 gateways with 100 NICs cost each node while nothing changes
  first       each host's first read, on kept and new connections, compared with a minimal server on SQLite, and
              with yunify-metad (if it is on the PATH)
  read-stages  the CPU time of each stage of a first read and of a wake-up
  read-costs  the CPU time of first reads, cached reads and long polls, compared with release ${COMPARED_RELEASE}
  tenant-costs  the CPU time of registrations and reads with 100,000 hosts of 1,000 tenants, compared with no tenants
  read        metadata reads, compared with a node:http server that sends the same bytes; linearizable reads
  fleet       reads and long polls of up to 100,000 hosts, compared with node:http, and yunify-metad and etcd on the PATH
  profiles    100,000 hosts in one profile: a change of its user-data, the size of the state, and the CPU of a first boot,
              compared with hosts that have their own copies
  merge       the CPU of a first boot from three profiles that add up, compared with one file of that size
  waits       10,000 waiting requests, compared with a node:http server
  app-cluster  the CPU time of one change while all members of an application wait for the list of all members, compared
              with a minimal node:http server, and with yunify-metad (if it is on the PATH)
  patches     the CPU time of patches at the node and in the client library, compared with whole documents
  overload    more expensive reads than a node can serve: the rate of timely responses, compared with the node's best
              rate, and the latency of a boot file and of /current, compared with an idle node
  scaling     routes, metadctl commands and client methods on a usual input and on one ten times as large
  tree        reads and writes with up to a million leaves; a restart and a new learner with all of them
  large       11,000 small values written beside 28 values of 1 MB, compared with the same alone
  apply       metadctl apply of a CSV table with 10,000 and with 100,000 hosts, compared with release ${COMPARED_RELEASE}
  backup      time and memory of metadctl with a state of 1 GiB, plain and encrypted; needs age-keygen, and for a
              bucket root and SeaweedFS's weed on the PATH
  compare     a comparison of the rows of 100,000 hosts: its time, compared with a plain backup, its memory, and the
              latency of reads and writes meanwhile
  operator    host show, host list, list and find with 1,000 and with 100,000 hosts
  delivery    with 100,000 hosts: cached reads with and without the request log, and metadctl readers;
              metadctl rollout with 10,000 waiting hosts on three voters and a learner
  identity    identity tokens, compared with jose alone, and the latency of reads meanwhile
  console     opening a branch, listing and finding hosts in the web console, with 100,000 hosts; needs chromium
  memory      resident memory with 1,000 to a million hosts and 10,000 long polls
  release     cached reads, writes and backups with 100,000 hosts, and memory with 10,000 long polls, compared with release ${COMPARED_RELEASE}
  boot-storm  the CPU of three nodes while 10,000 guests boot, on the plain port and behind gateways, compared with release ${COMPARED_RELEASE}
  join        time and CPU until one and ten new learners serve 100,000 hosts, or a small state with a long log, compared
              with release ${COMPARED_RELEASE} and etcd (if it is on the PATH)
  learners    10, 50 and 100 invited learners that join three voters at once: join time, links, the leader's CPU,
              and the time until a write wakes a waiter on the last one; needs 16 GiB
  failover    time without writes after a crash, hang or cut of the leader and after a restart of all nodes,
              compared with etcd (if it is on the PATH); 15 rounds per fault, or --passes if that is more
  elections   needless elections in ten minutes of a flapping link, and in ten of busy loops, compared with
              release ${COMPARED_RELEASE} and etcd (if it is on the PATH)
  slow-node   one node has a slow disk, slow links or a starved process: latency at the others, compared with etcd (if it
              is on the PATH), and the time until guests leave it and the health check reports it; needs Go and cc
  slow-election  time without writes after a crash of the leader while a follower's fsync takes 3 s, compared with etcd
              (if it is on the PATH); needs cc
  slow-links  a write of 8 MiB with retries, while all links have 2 Mbit/s
  slow-all    leadership transfers in ten minutes of full load on a busy machine, and in ten with all disks slow; needs cc
  sites       nodes behind lines with delay and limited bandwidth: joins of a learner, requests and boots, and a restart
              of the preferred voter, compared with etcd 3.6 or later (if it is on the PATH); needs Go
  release-cluster  writes and crash failover of three healthy nodes, compared with two clusters of release ${COMPARED_RELEASE}
  overwrites  file sizes during a million overwrites of a thousand keys
  core        raft-core alone

options
  --seconds N  length of each measurement (default: 2)
  --passes N   number of measurements, of which the median counts (default: 3)
  --scale X    fraction of the leaves, waits, learners, rounds and overwrites, for a quick test without useful results (default: 1)
  --only TEXT  run only the cases whose names contain TEXT; for ${WITH_CASES.join(', ')}
  --members N,…     the cluster sizes for app-cluster (default: 200, and also 20 and 1000 for the case json)
  --servers NAME,…  the servers for app-cluster, from ${SERVER_NAMES.join(', ')} (default: all that are installed,
               except ${COMPARED_RELEASE}), or for overload, from ${OVERLOAD_SERVERS.join(', ')} (default: metad)
  --help       print this text

To use a yunify-metad (the original Metad) that is not on the PATH, set the variable BENCH_ORIGINAL to its binary.
`;

const options = parseOptions();
if (typeof options === 'string') {
  process.stderr.write(`${options}\n\n${USAGE}`);
  process.exitCode = 2;
} else if (options.help) {
  process.stdout.write(USAGE);
} else {
  await run(options);
}

/** Returns the options, or an error message. */
function parseOptions() {
  let parsed;
  try {
    parsed = parseArgs({
      allowPositionals: true,
      options: {
        seconds: { type: 'string', default: '2' },
        passes: { type: 'string', default: '3' },
        scale: { type: 'string', default: '1' },
        only: { type: 'string' },
        members: { type: 'string' },
        servers: { type: 'string' },
        help: { type: 'boolean', default: false },
      },
    });
  } catch (error) {
    // The first sentence names the problem. The others do not apply to this program.
    return error.message.split('. ')[0];
  }
  const { values, positionals } = parsed;
  const [seconds, passes, scale] = [Number(values.seconds), Number(values.passes), Number(values.scale)];
  const unknown = positionals.find((name) => !Object.hasOwn(SUITES, name));
  if (unknown !== undefined) return `unknown suite ${unknown}`;
  if (!(seconds > 0 && seconds <= 600)) return '--seconds must be a number above 0, at most 600';
  if (!(Number.isInteger(passes) && passes > 0)) return '--passes must be a whole number above 0';
  if (!(scale > 0 && scale <= 1)) return '--scale must be a number above 0, at most 1';
  const asked = positionals.length > 0 ? positionals : DEFAULT_SUITES;
  const names = Object.keys(SUITES).filter((name) => asked.includes(name));
  if (values.only !== undefined && !names.every((name) => WITH_CASES.includes(name)))
    return `--only works only with ${WITH_CASES.join(', ')}`;
  const [members, servers] = [values.members?.split(',').map(Number), values.servers?.split(',')];
  if (members !== undefined && names.some((name) => name !== 'app-cluster'))
    return '--members works only with app-cluster';
  if (servers !== undefined && names.some((name) => name !== 'app-cluster' && name !== 'overload'))
    return '--servers works only with app-cluster and overload';
  if (members?.some((count) => !(Number.isInteger(count) && count > 0 && count <= MAX_MEMBERS)))
    return `--members must be whole numbers from 1 to ${MAX_MEMBERS}, separated by commas`;
  const serverNames = names.includes('overload') ? OVERLOAD_SERVERS : SERVER_NAMES;
  if (servers?.some((name) => !serverNames.includes(name)))
    return `--servers must be some of ${serverNames.join(', ')}, separated by commas`;
  return { help: values.help, only: values.only, members, servers, names, seconds, passes, scale };
}

async function run({ names, only, members, servers, seconds, passes, scale }) {
  const { dir, remove } = makeDataDir();
  try {
    console.log(`${describeMachine(dir)}\n`);
    console.log(
      `All nodes, the load generator and the compared programs share this machine. Each connection sends its next request\n` +
        `after the answer to the last one. Each measurement takes ${seconds} s and is repeated ${passes} times, of which the median counts.\n` +
        `All servers have default settings and get the same load as a warm-up.\n`,
    );
    for (const name of names) {
      const started = performance.now();
      await SUITES[name]({ dir: join(dir, name), seconds, passes, scale, only, members, servers });
      const took = ((performance.now() - started) / 1000).toFixed(0);
      console.log(`${name}: ${took} s; load average ${loadAverage()}\n`);
    }
  } catch (error) {
    await reportLogs();
    throw error;
  } finally {
    await killAll();
    remove();
  }
}
