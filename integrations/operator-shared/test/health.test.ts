import type { ClusterStatus, ComparedNode, Comparison, Silence } from '@metad/metad-api/client';
import { expect, test } from 'vitest';
import { MemberChanges } from '../../metadctl/src/admin/member-changes.ts';
import { formatStatus } from '../../metadctl/src/admin/status-output.ts';
import { isHealthy } from '../../metadctl/src/cluster/known-cluster.ts';
import { toleranceAmong, viewOf } from '../src/cluster-view.ts';
import { testCluster, warningsOf } from '../src/health.ts';

// Each way in which a member can be unwell, and what health says. Node 1 leads, 2 and 3 follow, and 4 is a learner.
// test/faults/health.test.ts checks that real nodes report these states.

const IDS = [1, 2, 3, 4];
const NOW = 1e18;

type Report = { readonly [Name in keyof ClusterStatus]?: ClusterStatus[Name] | undefined };

interface Situation {
  /** Default: node 1. */
  readonly asked?: number;
  /** What all nodes report differently, and what single ones do. */
  readonly all?: Report;
  readonly reports?: Readonly<Record<number, Report>>;
  readonly silent?: Readonly<Record<number, Silence>>;
  /** Nodes without any link, and single links that are down. */
  readonly unlinked?: readonly number[];
  readonly cut?: readonly [number, number];
}

/** By test: the fault, ` => ` and the remedy. The names of warnings begin with `warning `. All other tests pass. */
type Said = Readonly<Record<string, RegExp>>;

function byId<T>(value: (id: number) => T, ids = IDS): Record<string, T> {
  return Object.fromEntries(ids.map((id) => [id, value(id)]));
}

function statusOf(id: number, { all, reports, silent, unlinked = [], cut }: Situation): ClusterStatus {
  const isLinked = (other: number) =>
    !unlinked.includes(id) && !unlinked.includes(other) && !(cut?.includes(id) && cut.includes(other));
  const nodes = byId((member) => ({ addr: `n${member}:1` }));
  const well: Report = {
    id,
    state: ['Leader', 'Follower', 'Follower', 'Learner'][id - 1],
    current_term: 2,
    current_leader: 1,
    last_log_index: 50_000,
    last_applied: { index: 50_000 },
    release: '0.12.0',
    feature_level: 10,
    membership_config: { membership: { configs: [[1, 2, 3]], nodes } },
    links: byId(isLinked, IDS.toSpliced(id - 1, 1)),
    replication: id === 1 ? byId(() => ({ index: 50_000 })) : null,
    heartbeat: id === 1 ? byId(() => NOW) : null,
    fault_tolerance: 1,
    disk_free_bytes: 1024,
    stale: false,
    damage: null,
    stuck_threads: [],
    overloaded: [],
    expiries: [],
    delays_ms: { disk: 1, network: 1, process: 0 },
    round_trips_ms: {},
    timeouts_ms: { election_timeout: 1000, propose_timeout: 5000 },
    silent,
  };
  return { ...well, ...all, ...reports?.[id] } as ClusterStatus;
}

function said(situation: Situation): Record<string, string> {
  const { asked = 1, silent = {} } = situation;
  const others = IDS.filter((id) => id !== asked && !(id in silent)).map((id) => statusOf(id, situation));
  const view = viewOf(statusOf(asked, situation), others);
  const problems = [...testCluster(view).filter(({ passed }) => !passed), ...warningsOf(view)];
  return Object.fromEntries(
    problems.map(({ test, warning, fault, remedy }) => [
      `${warning ? 'warning ' : ''}${test}`,
      `${fault} => ${remedy}`,
    ]),
  );
}

function expectSaid(situation: Situation, expected: Said): void {
  const matchers = Object.entries(expected).map(([name, text]) => [name, expect.stringMatching(text)]);
  expect(said(situation)).toEqual(Object.fromEntries(matchers));
}

const gone = (id: number, cause: Silence['cause'], detail = ''): Situation => ({
  silent: { [id]: { cause, detail } },
  unlinked: [id],
});
const reporting = (id: number, report: Report): Situation => ({ reports: { [id]: report } });

const HANGS = { sync_fault: 'an fsync of the log does not return' };
const LEADERLESS = { state: 'Candidate', current_leader: null, stale: true, fault_tolerance: 0 };
const QUARANTINED = { state: 'Shutdown', current_leader: null, stale: true };
const EARLIER = { release: '0.11.0' };
const TOO_OLD = { release: '0.9.0', overloaded: undefined, serving: undefined };
const NO_TOKEN: Silence = { cause: 'noToken' };

const DAMAGED = { damage: 'its rows differ', stale: true, last_applied: { index: 1 } };

const hoursAgo = (hours: number) => new Date(Date.now() - hours * 3_600_000).toISOString();
const repairAt = (hours: number) => ({ time: hoursAgo(hours), reason: 'a bit', kept_file: '/kept.db' });

/** A comparison of two hours ago. The nodes that `others` does not name agree. */
function comparisonAt(
  index: number,
  result: Comparison['result'],
  others: Readonly<Record<number, readonly [ComparedNode['verdict'], hash: string | null]>> = {},
): Report {
  const nodes = byId((id) => {
    const [verdict, hash] = others[id] ?? ['agrees', 'aa'];
    return { verdict, hash, unconfirmed_copy_of: null };
  });
  return { comparison: { index, time: hoursAgo(2), trusted: null, result, nodes } };
}

const DISPUTE = comparisonAt(7, 'disputed', {
  1: ['disputed', 'aa'],
  2: ['disputed', 'bb'],
  3: ['disputed', null],
  4: ['disputed', 'aa'],
});
const OUTVOTED = comparisonAt(7, 'outvoted', { 3: ['outvoted', 'bb'] });

/** `#` is the member. `costsVote`: if it is a voter, the cluster can lose no other one. */
const MEMBER_CASES: readonly [
  string,
  (id: number) => Situation,
  Record<string, string>,
  costsVote: boolean,
][] = [
  [
    'is dead',
    (id) => gone(id, 'down'),
    { connections: "can't reach node # => start node #. If a .* lost for good" },
    true,
  ],
  [
    'is paused',
    (id) => ({ silent: { [id]: { cause: 'timeout' } } }),
    { connections: 'no response from node # => .*Resume or restart' },
    true,
  ],
  [
    'is cut off both ways',
    (id) => gone(id, 'timeout'),
    { connections: 'no response from node # => .*network passes packets' },
    true,
  ],
  [
    'has another token',
    (id) => gone(id, 'failed', 'wrong key'),
    {
      connections:
        'node #: wrong key => read the log of node #. If it shows no other cause, compare the cluster token',
    },
    true,
  ],
  [
    'has lost its disk',
    (id) => gone(id, 'otherDisk'),
    { connections: 'node # is not using the data directory .* => .*member replace # # n#:1' },
    true,
  ],
  [
    'has a successor at its address',
    (id) => gone(id, 'otherNode', '9'),
    { connections: 'node 9 .* => run metadctl member replace # 9 n#:1' },
    true,
  ],
  [
    'was restored on its own',
    (id) => gone(id, 'otherCluster'),
    { connections: 'another cluster .* node # => decide which cluster to keep' },
    true,
  ],
  [
    'has diverged',
    (id) => ({ ...reporting(id, QUARANTINED), unlinked: [id] }),
    { quarantine: 'node # differs .* => .*empty data directory.*member replace # # n#:1' },
    true,
  ],
  [
    'is damaged',
    (id) => reporting(id, DAMAGED),
    { data: '^node # serves nothing .*: its rows differ => wait.*"A damaged node"' },
    false,
  ],
  [
    'is damaged, and may not repair itself',
    (id) => ({ ...reporting(id, { ...DAMAGED, ...QUARANTINED }), unlinked: [id] }),
    { quarantine: 'node #: its rows differ => .*member replace' },
    true,
  ],
  [
    'is damaged, and refuses to give its status',
    (id) => ({ silent: { [id]: NO_TOKEN }, all: { repairing: [id] } }),
    { data: '^node # serves nothing' },
    false,
  ],
  [
    'says that it is damaged, before it has asked for a repair',
    (id) => ({ silent: { [id]: { cause: 'failed', damage: 'repairing' } } }),
    { data: '^node # serves nothing' },
    false,
  ],
  [
    'says that it is damaged, and has no link',
    (id) => ({ silent: { [id]: { cause: 'failed', damage: 'repairing' } }, unlinked: [id] }),
    {
      data: '^node # serves nothing',
      connections: 'no connection to node #, although both ends are running',
    },
    true,
  ],
  [
    'says only that it is damaged and in quarantine',
    (id) => ({ silent: { [id]: { cause: 'failed', damage: 'quarantined' } }, unlinked: [id] }),
    { quarantine: 'node #: its state is damaged.* => .*member replace' },
    true,
  ],
  [
    'has no link, and credentials hide its status',
    (id) => gone(id, 'noToken'),
    { connections: 'no connection to node #.* => .*whether it is in quarantine' },
    true,
  ],
  [
    'has just been repaired, which a peer does not know yet',
    (id) => reporting(1, { repairing: [id] }),
    {},
    false,
  ],
  [
    'was repaired today',
    (id) => reporting(id, { last_repair: repairAt(3) }),
    { 'warning repair': '^node # replaced its state database 3h.* a bit.* in /kept.db => check the disk' },
    false,
  ],
  ['was repaired long ago', (id) => reporting(id, { last_repair: repairAt(25) }), {}, false],
  [
    'was not compared in time',
    (id) => reporting(id, { comparison_overdue: true }),
    { 'warning comparison': 'node # in time.* => run metadctl check data' },
    false,
  ],
  [
    'has a hanging disk while idle',
    (id) => reporting(id, HANGS),
    { disks: 'node #: an fsync .* => check the disk of node #' },
    true,
  ],
  [
    'has a hanging disk under writes',
    (id) => reporting(id, { ...HANGS, stale: true }),
    { disks: 'node #: an fsync', current: 'node # is stale.* => check the disk of node #' },
    true,
  ],
  [
    'has a full disk',
    (id) => reporting(id, { disk_short: true, stale: true }),
    { disks: 'nearly full on node #', current: 'node # is stale.* => remove other files' },
    true,
  ],
  [
    'has a stuck thread',
    (id) => reporting(id, { stuck_threads: ['http'], stale: true }),
    { threads: 'node # is stuck', current: 'node # is stale.* => restart node #' },
    false,
  ],
  [
    'applies late',
    (id) => reporting(id, { stale: true }),
    { current: 'node # is stale.* => wait for node # to catch up' },
    false,
  ],
  [
    'is far behind',
    (id) => reporting(id, { last_applied: { index: 1 } }),
    { lag: 'node # is far behind the leader => wait' },
    false,
  ],
  [
    'has no link with the leader',
    (id) => ({ ...reporting(id, { stale: true }), cut: [1, id] }),
    {
      connections: 'no connection to node #.* => fix the network',
      current: ' => fix the network between node # and the leader, node 1',
    },
    true,
  ],
  [
    'runs an earlier release',
    (id) => reporting(id, EARLIER),
    { releases: '0.11.0 \\(node #\\) => upgrade' },
    false,
  ],
  [
    'has a wrong clock',
    (id) => reporting(id, { clock_skew_ms: -90_000 }),
    { 'warning clocks': 'node #: its clock is 90 s behind .* => check NTP on node #' },
    false,
  ],
];

for (const [kind, id] of [
  ['a voter', 3],
  ['a learner', 4],
] as const)
  test.for(MEMBER_CASES)(`${kind} %s`, ([, situationOf, texts, costsVote]) => {
    const tolerance =
      costsVote && id === 3
        ? { failures: 'stops if another voter fails => (start|follow the advice for) node 3' }
        : {};
    const patterns = Object.entries({ ...texts, ...tolerance }).map(([name, text]) => [
      name,
      new RegExp(text.replaceAll('#', String(id))),
    ]);
    expectSaid(situationOf(id), Object.fromEntries(patterns));
  });

test.for<[string, (id: number) => Situation]>([
  ['is dead', (id) => gone(id, 'down')],
  ['does not answer', (id) => gone(id, 'timeout')],
  ['has lost its data', (id) => gone(id, 'otherDisk')],
  ['is in quarantine', (id) => reporting(id, QUARANTINED)],
  ['has a broken disk', (id) => reporting(id, HANGS)],
])('one command replaces a voter that %s', ([, situationOf]) => {
  const text = (id: number) => Object.values(said(situationOf(id))).join('\n');
  expect(text(3)).toMatch(
    /run metadctl cluster replace 3 \[ADDRESS\]\. If metad was not installed from a package, .*member replace/,
  );
  expect(text(4), 'a learner').not.toContain('cluster replace');
});

const TWO_DEAD: Situation = { silent: { 2: { cause: 'down' }, 3: { cause: 'down' } }, unlinked: [2, 3] };
const NO_QUORUM = /no quorum, with only 1 of 3 voters working => start node 2, node 3/;
const OUTSIDE = (text: RegExp): Said => ({ leader: text, connections: text });

test.for<[string, Situation, Said]>([
  ...IDS.map((asked): [string, Situation, Said] => [`all are well, through node ${asked}`, { asked }, {}]),
  [
    'tls_manage_cert expires',
    reporting(2, { expiries: [{ kind: 'certificate', name: 'tls_manage_cert (default)', left_ms: 1000 }] }),
    { 'warning expiry': / => create a new certificate/ },
  ],
  ['all are well under writes', reporting(3, { last_applied: { index: 49_000 } }), {}],
  ['all are well on an earlier release', { all: EARLIER }, {}],
  [
    'the leader and a voter are too old',
    { asked: 2, reports: { 1: TOO_OLD, 3: { release: undefined, expiries: undefined } } },
    {
      releases:
        /^the release on node 1, node 3 is older than 0.11.0 => upgrade all nodes to 0.11.0 first, or stop all/,
    },
  ],
  [
    'the feature level is too low',
    { all: { ...EARLIER, feature_level: 9 } },
    { releases: /feature level 9, but this release needs level 10 => remove the setting max_feature_level/ },
  ],
  [
    'a learner has not yet applied the feature level',
    { asked: 4, ...reporting(4, { feature_level: 1 }) },
    {},
  ],
  ['a dead learner can be removed', gone(4, 'down'), { connections: /metadctl member remove 4$/ }],
  [
    'a learner is replaced as a learner',
    gone(4, 'otherDisk'),
    { connections: /replace 4 4 n4:1 --learner$/ },
  ],
  [
    'two voters have just died',
    TWO_DEAD,
    { writes: NO_QUORUM, failures: NO_QUORUM, connections: /node 2, node 3 => start/ },
  ],
  [
    'two voters are dead',
    { ...TWO_DEAD, all: LEADERLESS },
    {
      leader: /nothing can be written.* => start node 2, node 3/,
      writes: NO_QUORUM,
      failures: NO_QUORUM,
      connections: /node 2, node 3/,
      current: /node 1, node 4 are stale.* => first make sure .* a quorum/,
    },
  ],
  [
    'the disks of two voters hang',
    { reports: { 2: HANGS, 3: HANGS } },
    {
      writes: /no quorum.* => follow the advice for node 2, node 3[^.]*$/,
      failures: /no quorum/,
      disks: /node 2, node 3: an fsync/,
    },
  ],
  [
    'the disks of two voters are full',
    { reports: { 1: { disk_short: true }, 2: { disk_short: true } } },
    {
      writes: /too few voters have enough free space.*node 1, node 2/,
      disks: /node 1, node 2/,
      failures: /too few voters can store writes, because node 1 has a nearly full disk, and node 2/,
    },
  ],
  [
    'a voter is receiving a snapshot',
    reporting(1, { snapshots_to: [3] }),
    { failures: /stops if another voter fails => wait for node 3 .*: node 3 is waiting for a snapshot$/ },
  ],
  [
    'one voter is behind, and another is dead',
    { ...gone(2, 'down'), ...reporting(1, { write_obstacles: { 3: 'behind' } }) },
    {
      writes: /^too few voters .* node 3 is behind the leader => start node 2, and wait for node 3/,
      failures: /^too few voters/,
      connections: /node 2/,
    },
  ],
  [
    'new connections fail, but the links work',
    { silent: byId(() => ({ cause: 'timeout', responds: true }), [2, 3]) },
    { connections: /^node 1 can't open a connection to node 2, node 3, although .* => check DNS/ },
  ],
  [
    'new connections to the leader fail, but its link works',
    { asked: 2, silent: { 1: { cause: 'down', responds: true } } },
    { leader: /node 1 is the leader, but node 2 can't open a connection/, connections: / => check DNS/ },
  ],
  [
    'the name of a voter does not resolve',
    gone(3, 'down', 'getaddrinfo ENOTFOUND n3'),
    {
      connections: /^node 1 can't resolve the name of node 3: .*ENOTFOUND n3 => check the name servers/,
      failures: / => follow the advice for node 3/,
    },
  ],
  [
    'only the node that is asked has no contact with a learner',
    { asked: 2, silent: { 4: { cause: 'down' } }, cut: [2, 4] },
    { connections: /^node 2 can't open a connection to node 4, although/ },
  ],
  [
    'a preferred voter keeps losing the leadership',
    reporting(1, { passed_over: { 2: 'unstable' } }),
    { 'warning leader': /^node 2 has a higher leader_priority .* repeatedly lost .* => check the disk/ },
  ],
  [
    'a learner does not have the xff of the voters',
    {
      all: { guest_settings: { xff: true, trusted_proxies: [], neutron_secret: false, serve_stale: false } },
      reports: {
        4: { guest_settings: { xff: false, trusted_proxies: [], neutron_secret: false, serve_stale: false } },
      },
    },
    {
      'warning proxies':
        /: xff is on with no trusted_proxies on node 1, node 2, node 3; xff is off on node 4 => give all/,
    },
  ],
  [
    'one voter has a Neutron secret, the proxies differ only in their order, and one node does not tell',
    {
      all: {
        guest_settings: {
          xff: true,
          trusted_proxies: ['::1', '10.0.0.2'],
          neutron_secret: false,
          serve_stale: false,
        },
      },
      reports: {
        2: {
          guest_settings: {
            xff: true,
            trusted_proxies: ['10.0.0.2', '::1'],
            neutron_secret: true,
            serve_stale: false,
          },
        },
        3: { guest_settings: undefined },
      },
    },
    {
      'warning proxies': /: neutron_secret is not set on node 1, node 4; neutron_secret is set on node 2 =>/,
    },
  ],
  [
    'a learner has the file serve-stale',
    {
      reports: {
        4: { guest_settings: { xff: false, trusted_proxies: [], neutron_secret: false, serve_stale: true } },
      },
    },
    { 'warning security': /^the file serve-stale exists on node 4, .* => delete the file/ },
  ],
  [
    'the state is full',
    reporting(1, { state_bytes: 2048, max_state_bytes: 2048 }),
    { writes: /state is full.*node 1.* => delete data, or raise max_state_size/ },
  ],
  ["only the leader's limit counts", reporting(2, { state_bytes: 2048, max_state_bytes: 2048 }), {}],
  [
    'the leader is paused',
    { asked: 2, silent: { 1: { cause: 'timeout' } } },
    {
      leader: /node 1 is the leader, but .* => .*Resume or restart/,
      writes: /node 1 is the leader, but/,
      connections: /no response from node 1/,
      failures: / => follow the advice for node 1/,
    },
  ],
  [
    'the leader has just died',
    { asked: 2, ...gone(1, 'down') },
    {
      leader: /finds no leader.* => wait/,
      writes: /finds no leader/,
      connections: / => start node 1/,
      failures: / => start node 1/,
    },
  ],
  [
    'the leader confirms nothing',
    reporting(1, { stale: true }),
    { writes: /node 1 is the leader, but can't commit writes/, current: /node 1 is stale/ },
  ],
  [
    'the node that is asked is cut off',
    { asked: 3, all: LEADERLESS, unlinked: [3], silent: byId(() => ({ cause: 'timeout' }), [1, 2, 4]) },
    {
      leader: /If those nodes are running, node 3 is cut off/,
      writes: /node 3 is cut off/,
      failures: /node 3 is cut off/,
      connections: /node 3 gets no response/,
      current: /node 3 is stale/,
    },
  ],
  [
    'the node that is asked has diverged',
    { asked: 4, ...reporting(4, QUARANTINED), unlinked: [4] },
    { quarantine: /node 4/ },
  ],
  [
    'the node that is asked was removed',
    { asked: 4, ...reporting(4, { removed: true }) },
    OUTSIDE(/node 4 was removed.* => specify a current member/),
  ],
  [
    'the node that is asked is left from a restore',
    { asked: 4, ...reporting(4, { removed: true, left_behind: true }) },
    OUTSIDE(/earlier cluster.* => start node 4 with --standby.*member add 4/),
  ],
  [
    'a node is left from a restore',
    reporting(2, { strays: [{ id: 7, host: 'n7' }] }),
    { strays: /node 7 on n7 .* => stop node 7/ },
  ],
  [
    'a quarantined node is asked, and credentials hide the status of the others',
    { asked: 3, ...reporting(3, QUARANTINED), silent: byId(() => NO_TOKEN, [1, 2, 4]), unlinked: [3] },
    { connections: /=> specify another member/, quarantine: /node 3/ },
  ],
  [
    'no majority agrees',
    { all: DISPUTE },
    {
      data: /aa on node 1, node 4; bb on node 2; a corrupt state on node 3.* => .*"Nodes have different data"/,
    },
  ],
  [
    'a repair waits for the end of a dispute',
    { all: DISPUTE, ...reporting(3, DAMAGED) },
    { data: /^no majority.*; node 3 serves nothing.* => follow "Nodes have different data" in \S+$/ },
  ],
  [
    'only one node knows of the dispute',
    { all: comparisonAt(6, 'equal'), ...reporting(4, DISPUTE) },
    { data: /no majority/ },
  ],
  [
    'a later comparison has ended the dispute',
    { all: DISPUTE, ...reporting(2, comparisonAt(8, 'equal')) },
    {},
  ],
  [
    'a node with fewer reports takes a decided comparison for a dispute',
    {
      all: comparisonAt(7, 'outvoted', { 3: ['outvoted', 'bb'] }),
      ...reporting(
        1,
        comparisonAt(7, 'disputed', { 1: ['disputed', 'aa'], 2: ['absent', null], 3: ['disputed', 'bb'] }),
      ),
    },
    { data: /^the data of node 3 differed .* => .*connected to the voters/ },
  ],
  [
    'an outvoted node is being repaired',
    { all: OUTVOTED, ...reporting(3, DAMAGED) },
    { data: /^node 3 serves nothing[^;]*$/ },
  ],
  [
    'an outvoted node has been repaired',
    { all: OUTVOTED, ...reporting(3, { last_repair: repairAt(1) }) },
    { 'warning repair': /node 3/ },
  ],
  [
    'a state file was deleted',
    reporting(3, { last_repair: { ...repairAt(1), cause: 'deletedFile' } }),
    { 'warning repair': /^node 3 saved its state database in a new file .* => .*cleanup job/ },
  ],
  [
    'a repaired node is outvoted again',
    { all: OUTVOTED, ...reporting(3, { last_repair: repairAt(30) }) },
    { data: /node 3 differed/ },
  ],
  ['an outvoted node has been rebuilt', { all: OUTVOTED, ...reporting(3, { comparison: null }) }, {}],
  [
    'a voter and a learner are unconfirmed copies',
    { reports: { 3: { unconfirmed_copy_of: 1 }, 4: { unconfirmed_copy_of: 1 } } },
    { 'warning comparison': /the snapshot installed on node 3/ },
  ],
  [
    'two followers have no link',
    { cut: [2, 3] },
    {
      'warning links': /node 2: it has no connection to node 3/,
      failures: /stops if another voter fails => fix the network between node 2, node 3$/,
    },
  ],
  [
    'a certificate expires',
    reporting(2, { expiries: [{ kind: 'certificate', name: 'tls_cert', left_ms: 3 * 86_400_000 }] }),
    { 'warning expiry': /^node 2: the certificate in tls_cert expires in 3d => run metadctl cluster renew/ },
  ],
  [
    'the authority of all nodes has expired',
    { all: { expiries: [{ kind: 'authority', name: '"CN=\u001b"', left_ms: -60_000 }] } },
    { 'warning expiry': /^node 1, node 2, node 3, node 4: .* "CN=\\u\{1b\}" expired 1m ago.* => rotate/ },
  ],
  [
    'an invitation expires',
    reporting(1, { expiries: [{ kind: 'invitation', name: 'abc', left_ms: 5000 }] }),
    {
      'warning expiry':
        /^the invitation abc expires in 5s.* => .*member invite, then run metadctl invitation revoke abc$/,
    },
  ],
  [
    'only a member that lags has a credential that expires',
    {
      all: { expiries: [] },
      ...reporting(3, { expiries: [{ kind: 'credential', name: 'ci', left_ms: 0 }] }),
    },
    {},
  ],
  [
    'no cluster token, through the leader',
    { silent: byId(() => NO_TOKEN, [2, 3, 4]) },
    { 'warning current': /no cluster token.* => set cluster_token_file/ },
  ],
  [
    'no cluster token, and a learner does not answer the leader',
    {
      silent: byId(() => NO_TOKEN, [2, 3, 4]),
      ...reporting(1, { heartbeat: byId((id) => (id === 4 ? null : NOW)) }),
    },
    { current: /node 4 is stale/, 'warning current': /no cluster token/ },
  ],
  [
    'no cluster token, through a follower',
    { asked: 2, silent: byId(() => NO_TOKEN, [1, 3, 4]) },
    { leader: /node 1 is the leader, but .*no cluster token => set cluster_token_file/ },
  ],
])('%s', ([, situation, expected]) => expectSaid(situation, expected));

const slow = (cause: string) => ({ slow: { cause, delay_ms: 800, fastest_ms: 2 } }) as Report;
const fsync = (disk: number): Report => ({ slow: null, delays_ms: { disk, network: 0, process: 0 } });

test.each<[string, Situation, RegExp]>([
  [
    'a leader',
    reporting(1, slow('disk')),
    /^node 1 has a slow disk: an fsync takes 800 ms, compared with 2 ms .* on all nodes => run metadctl transfer-leader/,
  ],
  [
    'a follower',
    reporting(2, slow('network')),
    /^node 2 has a slow network: .* the quorum needs this node => check the network of node 2/,
  ],
  [
    'a learner',
    reporting(4, slow('process')),
    /^node 4 has a slow process: .* wait longer => check the machine of node 4 for CPU/,
  ],
  [
    'a leader without a faster voter',
    reporting(1, fsync(500)),
    /takes 500 ms\. Because .* => check the disk of node 1/,
  ],
])('slowness of %s is only a warning', (_, situation, text) =>
  expectSaid(situation, { 'warning slow': text }),
);

test.each<[string, Situation]>([
  ['an fsync below the limit', { all: fsync(499) }],
  ['a learner that is no slower than the voters', reporting(4, fsync(500))],
  ['a disk that hangs', reporting(2, { ...slow('disk'), ...HANGS })],
  ['an unknown cause', reporting(2, slow('memory'))],
])('there is no warning of slowness for %s', (_, situation) => {
  expect(said(situation)).not.toHaveProperty('warning slow');
});

const distant = (ms: number, election_timeout = 1000): Report => ({
  round_trips_ms: { 1: ms },
  timeouts_ms: { election_timeout, propose_timeout: 5000 },
});

test.each<[string, Situation, RegExp | null]>([
  ['a voter at 300 ms', reporting(2, distant(300)), null],
  [
    'a voter at 400 ms',
    reporting(2, distant(400)),
    /^election_timeout is 1000 ms on node 2, .* to node 1 takes 400 ms.* to 2s on all nodes, and leader_wait to at least 6s/,
  ],
  ['that voter with the advised timeout', reporting(2, distant(400, 2000)), null],
  ['a learner at 400 ms', reporting(4, distant(400)), null],
  ['a learner at 1,300 ms', reporting(4, distant(1300)), /set propose_timeout to 7s on all nodes/],
])('the timeouts of %s', (_, situation, text) =>
  expectSaid(situation, text ? { 'warning timeouts': text } : {}),
);

test('the advice for a stale learner mentions the snapshot that it is waiting for', () => {
  const situation = { ...reporting(4, { stale: true }), all: { snapshots_to: [4] } };
  expectSaid(situation, { current: /node 4 is stale.* => wait for node 1 to send a snapshot to node 4/ });
});

test('no transfer is advised if all voters are slow', () => {
  expect(said({ all: slow('disk') })).toHaveProperty('warning slow');
  expect(JSON.stringify(said({ all: slow('disk') }))).not.toContain('transfer-leader');
});

test('the status says that writes fail if the state of every voter is locked', () => {
  const [first, ...others] = IDS.map((id) => ({ ...statusOf(id, {}), state_locked: true }));
  const options = { output: 'table', showsAll: false, isWorking: true } as const;
  expect(formatStatus(viewOf(first as never, others), options)).toContain('no voter can apply writes');
});

test('two followers without contact are shown in the status, and have no quorum without the leader', async () => {
  const statuses = IDS.map((id) => statusOf(id, { cut: [2, 3] }));
  const view = viewOf(statusOf(1, { cut: [2, 3] }), statuses.slice(1));
  expect(formatStatus(view, { output: 'table', showsAll: false, isWorking: true })).toMatch(
    /^node 2 has no contact with node 3\nthe cluster stops if another voter fails$/m,
  );
  const without = (id: number) => view.members.filter((member) => member.id !== id);
  expect([1, 2].map((id) => toleranceAmong(without(id), [[1, 2, 3]]))).toEqual([-1, 0]);
  const cluster = {
    members: async () => ({ asked: statuses[0], others: statuses.slice(1) }),
    setVoters: () => expect.fail('the voters were changed'),
  };
  const changes = new MemberChanges({ client: { cluster }, signal: new AbortController().signal } as never);
  await expect(changes.remove(1)).rejects.toThrow(
    /would stop the cluster.*node 2 has no contact with node 3/,
  );
});

test('a node without a leader was removed if a current member has a later membership without it', () => {
  const membershipAt = (index: number, ids: number[]) => {
    const membership = { configs: [[1, 2, 3]], nodes: byId((id) => ({ addr: `n${id}:1` }), ids) };
    return { membership_config: { log_id: { index }, membership } } as Report;
  };
  const verdict = (others: Report) =>
    said({
      asked: 4,
      ...gone(1, 'down'),
      all: others,
      ...reporting(4, { ...LEADERLESS, ...membershipAt(5, IDS) }),
    }).leader;
  expect(verdict(membershipAt(6, [1, 2, 3]))).toMatch(/^node 4 was removed/);
  for (const others of [
    membershipAt(6, IDS),
    membershipAt(4, [1, 2, 3]),
    { ...membershipAt(6, [1, 2, 3]), stale: true },
  ])
    expect(verdict(others)).toMatch(/^node 4 finds no leader/);
});

test('no restore is advised while a member confirms a quorum', () => {
  expect(JSON.stringify(said(TWO_DEAD))).not.toContain('restore');
  expect(said({ ...TWO_DEAD, all: LEADERLESS }).writes).toContain('restore');
});

test('a restore is advised if the hanging disks leave no quorum for a replacement', () => {
  const text = JSON.stringify(said({ all: HANGS }));
  expect(text).toContain('restore the cluster from a backup');
  expect(text).not.toContain('member replace');
});

test('the metadctl cluster commands do not wait for slow nodes to recover', () => {
  const situation = { all: { ...fsync(800), ...slow('disk') } };
  const view = viewOf(
    statusOf(1, situation),
    IDS.slice(1).map((id) => statusOf(id, situation)),
  );
  expect(IDS.filter((id) => isHealthy(view, id))).toEqual(IDS);
});

test('status shows the load of the nodes that report it, and says when to add a learner', () => {
  const tableWith = (load: object) => {
    const reports = {
      2: { load: { cpu_percent: 3, reads_per_second: 0, waiters: 5, max_waiters: 1000, ...load } },
    };
    const [first, ...others] = IDS.map((id) => statusOf(id, { reports }));
    return formatStatus(viewOf(first as never, others), {
      output: 'table',
      showsAll: false,
      isWorking: true,
    });
  };
  const advice = 'the load is high on node 2; if that lasts for several minutes, add a learner';
  const busy = tableWith({ cpu_percent: 51, reads_per_second: 4000 });
  expect(busy).toMatch(/CPU +READS\/S +WAITING\n1 .* - +- +-\n2 .* 51% +4000 +5\n/);
  expect(busy).toContain(advice);
  expect(tableWith({ waiters: 501 })).toContain(advice);
  expect(tableWith({ cpu_percent: 50, reads_per_second: 4000, waiters: 500 })).not.toContain(advice);
  // A consistency check or an import, for example.
  expect(tableWith({ cpu_percent: 100 })).not.toContain(advice);
});
