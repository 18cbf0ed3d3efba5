import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { spawnMetad } from '../../harness/script-process.ts';
import { waitUntil } from '../../harness/wait-until.ts';

const cluster = useCluster();
const file = join(cluster.scratch('run'), 'metad.pid');
const namedPid = () => Number(readFileSync(file, 'utf8'));

test("neither a failed start nor a stop removes another node's pid file", async () => {
  for (const id of [1, 2]) await cluster.add(id, '--pid_file', file);
  await cluster.start(1);
  const { dataDir, ports } = cluster.node(1);
  const free = ['--pid_file', file, '--listen', '127.0.0.1:0', '--listen_cluster', '127.0.0.1:0'];
  for (const taken of [
    ['--data_dir', dataDir, '--listen_manage', '127.0.0.1:0'],
    ['--data_dir', cluster.scratch('other'), '--listen_manage', `127.0.0.1:${ports.manage}`],
  ]) {
    expect(await spawnMetad([...free, ...taken]).exited).toMatchObject({ code: 1 });
    expect(namedPid()).toBe(cluster.process(1).pid);
  }

  await cluster.start(2);
  await waitUntil(() => namedPid() === cluster.process(2).pid, 'the pid of the second node');
  await cluster.stop(1);
  expect(namedPid()).toBe(cluster.process(2).pid);
  await cluster.stop(2);
  expect(existsSync(file)).toBe(false);
});
