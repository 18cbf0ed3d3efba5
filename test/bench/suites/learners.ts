import { setTimeout as sleep } from 'node:timers/promises';
import { type SuiteOptions, whileGrowing } from '../fleet/comparison.ts';
import { FleetNode, residentMib } from '../fleet/servers.ts';
import { cpuSeconds, end } from '../processes.mjs';
import { digits, printTable } from '../report.mjs';

const LEARNERS = [0, 10, 50];
const HOSTS = 1000;

/** Measures what learners cost their leader, which is the only voter. */
export async function measureLearners({ dir, seconds, passes, scale }: SuiteOptions): Promise<void> {
  const leader = await FleetNode.start(dir);
  await leader.register({ from: 0, count: Math.ceil(HOSTS * scale) });
  const nodes = [leader];
  const { pid } = leader.child;
  const busyPercent = async (): Promise<number> => {
    const [cpu, at] = [cpuSeconds({ pid }), performance.now()];
    await sleep(seconds * passes * 1000);
    return (100_000 * (cpuSeconds({ pid }) - cpu)) / (performance.now() - at);
  };
  const lines: string[][] = [];
  for (const count of LEARNERS.map((learners) => Math.ceil(learners * scale))) {
    while (nodes.length <= count)
      nodes.push(await FleetNode.start(dir, nodes.length + 1, ['--join', `127.0.0.1:${leader.cluster}`]));
    await whileGrowing(leader, busyPercent);
    const [writing, idle] = [await whileGrowing(leader, busyPercent), await busyPercent()];
    lines.push([String(count), digits(idle, 1), digits(writing, 1), digits(residentMib(leader).now, 0)]);
  }
  await Promise.all(nodes.map(({ child }) => end(child, 'SIGKILL')));
  printTable(['learners', "leader's CPU, % of a core: idle", 'ten new hosts a second', 'RSS, MiB'], lines);
}
