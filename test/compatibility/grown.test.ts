import { execFileSync } from 'node:child_process';
import { renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { untilHighestLevel } from '../faults/feature-level.ts';
import { startLearner } from '../faults/learner.ts';
import { useCluster } from '../harness/cluster.ts';
import { expectNoFalseAlarm } from '../harness/comparison.ts';
import { metadctlOk } from '../harness/metadctl.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { LONG_ONLY } from '../runner/skips.ts';
import { readReleases } from './release.ts';
import { TOKEN, TOKEN_FLAGS } from './sample-state.ts';

// An earlier release has written the rows of node 1. The new nodes make theirs from its log, or get a snapshot.

/** Its state needs the most conversions. */
const OLDEST = '0.1.0';

describe.for(readReleases())('the data directory of $name', ({ name, archive }) => {
  const cluster = useCluster();

  test('grows into three nodes with equal rows', name === OLDEST ? {} : LONG_ONLY, async () => {
    const files = cluster.scratch('files');
    execFileSync('tar', ['-xzf', archive, '-C', files]);
    const { dataDir, addr } = await cluster.add(1, ...TOKEN_FLAGS);
    renameSync(join(files, 'data'), dataDir);
    cluster.useToken(TOKEN);
    await cluster.start(1);
    await untilHighestLevel(cluster);
    // Otherwise the new nodes would dial the port that the node had when it was recorded.
    writeFileSync(join(files, 'token'), TOKEN, { mode: 0o600 });
    await metadctlOk(
      'member',
      'move',
      `1=${addr}`,
      '--token_file',
      join(files, 'token'),
      ...cluster.endpoints(1),
    );
    const recorded = async () => (await cluster.metrics(1)).Ok.membership_config.membership.nodes[1]?.addr;
    await waitUntil(async () => (await recorded()) === addr, 'the new address');
    await Promise.all([2, 3].map((id) => startLearner(cluster, id, { flags: TOKEN_FLAGS })));
    expect(await cluster.changeMembership(1, [1, 2, 3])).toHaveProperty('Ok');
    await expectNoFalseAlarm(cluster);
  });
});
