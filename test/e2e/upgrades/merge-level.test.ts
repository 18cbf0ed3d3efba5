import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { metadctl } from '../../harness/metadctl.ts';

const cluster = useCluster();

test('apply names the level of merge by itself, because a node of 0.7.0 does not', async () => {
  await cluster.form(1, '--max_feature_level', '7');
  const file = join(cluster.scratch('files'), 'fleet.yaml');
  for (const text of [
    'profiles: {web: {merge: true}}',
    'hosts: {web: {addresses: [10.0.0.1], merge: true}}',
  ]) {
    writeFileSync(file, text);
    const { output } = await metadctl('apply', file, '--yes', ...cluster.endpoints(1));
    expect(output).toContain('merge needs feature level 8');
  }
});
