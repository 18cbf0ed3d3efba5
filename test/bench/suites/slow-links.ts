import { join } from 'node:path';
import { largeBody, writeLarge } from '../../faults/slow/large-write.ts';
import { send, versionOf } from '../../harness/http.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { metad, type Node } from '../failover/products.ts';
import type { SuiteOptions } from '../fleet/comparison.ts';
import { digits, printTable } from '../report.mjs';
import { selected } from '../slow/cases.ts';
import { type SlowCluster, startSlowCluster } from '../slow/slow-cluster.ts';

const BYTES = 8 * 1024 ** 2;
const LINK = { bitsPerSecond: 2_000_000 };
const LIMIT_MS = 10 * 60_000;
const CASES: Record<string, (cluster: SlowCluster) => Node> = {
  'at-leader': ({ leader }) => leader,
  'at-follower': ({ followers }) => followers[0],
};

/** Sends the largest allowed request to voters with narrow links, and retries it until it is acknowledged. */
export async function measureSlowLinks({ dir, scale, only }: SuiteOptions): Promise<void> {
  const body = largeBody(BYTES * scale);
  const rows: string[][] = [];
  for (const [name, choose] of selected(CASES, only)) {
    await using cluster = await startSlowCluster(metad, join(dir, name), { link: LINK });
    const node = choose(cluster);
    const before = await writeSmall(node, 'before');
    cluster.slowDown(...cluster.nodes);
    const startedAt = performance.now();
    const seconds = (): string => digits((performance.now() - startedAt) / 1000, 1);
    const { statuses } = await writeLarge(node.writePort, body);
    const acknowledged = seconds();
    // This write queues behind any copies that the retries have left on the links.
    const after = await writeSmall(node, 'after');
    rows.push([
      name,
      acknowledged,
      seconds(),
      ...[statuses.length, after - before - 1, await cluster.newTerms()].map(String),
    ]);
  }
  printTable(
    [
      'a large write at 2 Mbit/s',
      'acknowledged, s',
      'the next write, s',
      'attempts',
      'new versions',
      'new terms',
    ],
    rows,
  );
}

function writeSmall(node: Node, key: string): Promise<number> {
  const attempt = async () => {
    const reply = await send({ ...node.write(key), headers: { 'Idempotency-Key': key } });
    return reply.status === 200 && versionOf(reply);
  };
  return waitUntil(attempt, 'a small write', LIMIT_MS);
}
