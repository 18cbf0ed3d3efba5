import { existsSync, readdirSync } from 'node:fs';
import { expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { spawnMetad } from '../../harness/script-process.ts';

// `metad --check` says what a node would do, and changes nothing.

const cluster = useCluster();

async function check(id: number, ...flags: readonly string[]) {
  const process = spawnMetad([...cluster.args(id), ...flags, '--check']);
  const { code } = await process.exited;
  return { code, output: process.log };
}

test('describes a new node and creates nothing', async () => {
  const { addr, dataDir, ports } = await cluster.add(1);
  const founding = await check(1);
  expect(founding.code, founding.output).toBe(0);
  expect(founding.output).toContain(
    `node 1 has no data and no cluster yet; it starts a new cluster with the members 1=${addr}\n`,
  );
  expect(founding.output).toContain(`manage port    127.0.0.1:${ports.manage}, no token, no TLS\n`);
  expect((await check(1, '--join', '127.0.0.1:9')).output).toContain(
    'node 1 waits to be added to a cluster; it sends a join request to 127.0.0.1:9\n',
  );
  expect(existsSync(dataDir)).toBe(false);
});

test('describes a node with data, also while it runs', async () => {
  await cluster.start(1);
  const running = await check(1);
  expect(running.output).toMatch(/^start +node 1 continues in its cluster, [0-9a-f-]{36}$/m);
  await cluster.stop(1);
  const { dataDir } = cluster.node(1);
  const files = readdirSync(dataDir);
  expect(await check(1)).toEqual(running);
  expect(readdirSync(dataDir)).toEqual(files);
});

test('refuses what a start would refuse', async () => {
  expect(await check(1, '--election_timeout', '100ms')).toMatchObject({
    code: 2,
    output: expect.stringContaining('expected at least 5 times heartbeat_interval'),
  });
  const { dataDir } = cluster.node(1);
  const other = spawnMetad(['--id', '2', '--data_dir', dataDir, '--check']);
  expect(await other.exited).toMatchObject({ code: 1 });
  expect(other.log).toContain('belongs to node 1, not to node 2; use --id 1');
});
