import { join } from 'node:path';
import { send } from '../../../examples/learner-capacity/fleet.ts';
import { buildPreviousRelease, PREVIOUS_RELEASE } from '../../harness/previous-release.ts';
import { etcdVersion, startSingleEtcd } from '../etcd.mjs';
import type { SuiteOptions } from '../fleet/comparison.ts';
import { FleetNode, registerInEtcd, urlOf } from '../fleet/servers.ts';
import { type Join, joinEtcd, joinMetad } from '../learners/joins.ts';
import { end } from '../processes.mjs';
import { digits, printTable } from '../report.mjs';

const HOSTS = 100_000;
const OVERWRITES = 25_000;
const WRITERS = 50;
const MANY_LEARNERS = 10;

/** Measures the time and the CPU time from the start of new learners until they serve a guest. */
export async function measureJoins({ dir, scale }: SuiteOptions): Promise<void> {
  const [hosts, overwrites] = [Math.ceil(HOSTS * scale), Math.ceil(OVERWRITES * scale)];
  const previous = { script: buildPreviousRelease().metad, groups: [1] };
  const { version } = PREVIOUS_RELEASE;
  console.log(
    'Invited learners join one voter, whose data the previous release has written. Each case runs once.\n',
  );

  const fleet = await FleetNode.startPrevious(join(dir, 'fleet'));
  await fleet.register({ from: 0, count: hosts });
  await end(fleet.child, 'SIGTERM');
  const [old] = await joinMetad(fleet, { ...previous, hosts });
  const [first, next] = await joinMetad(fleet, { groups: [1, 1], hosts });
  const [many] = await joinMetad(fleet, { groups: [MANY_LEARNERS], hosts });
  printJoins(`${hosts} hosts`, {
    [`a learner of ${version}`]: old,
    'a learner': first,
    'the next learner': next,
    [`${MANY_LEARNERS} learners at once`]: many,
    'a learner of etcd': etcdVersion() === null ? undefined : await measureEtcd(dir, hosts),
  });

  const small = await FleetNode.startPrevious(join(dir, 'small'));
  await small.register({ from: 0, count: 1 });
  const write = async (_: unknown, writer: number) => {
    for (let n = writer; n < overwrites; n += WRITERS)
      await send('PUT', `${urlOf(small.manage)}/v1/data/counter`, String(n));
  };
  await Promise.all(Array.from({ length: WRITERS }, write));
  await end(small.child, 'SIGTERM');
  printJoins(`one host and ${overwrites} writes`, {
    [`a learner of ${version}`]: (await joinMetad(small, { ...previous, hosts: 1 }))[0],
    'a learner': (await joinMetad(small, { groups: [1], hosts: 1 }))[0],
  });
}

async function measureEtcd(dir: string, hosts: number): Promise<Join> {
  const leader = await startSingleEtcd(dir);
  await registerInEtcd(urlOf(leader.port), { from: 0, count: hosts });
  const result = await joinEtcd(leader, { dir, hosts });
  await end(leader.child, 'SIGKILL');
  return result;
}

function printJoins(title: string, joins: Readonly<Record<string, Join | undefined>>): void {
  printTable(
    [title, 'serves after, s', "a learner's CPU, s", "the leader's CPU, s", 'snapshots taken'],
    Object.entries(joins).map(([name, one]) => [
      name,
      ...[one?.seconds, one?.learnerCpuSeconds, one?.leaderCpuSeconds].map((value) => digits(value, 1)),
      digits(one?.snapshotsTaken, 0),
    ]),
  );
}
