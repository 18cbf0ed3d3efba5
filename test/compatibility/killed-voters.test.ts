import { readFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { MAX_FEATURE_LEVEL } from '@metad/kv-store/internal';
import { describe, expect, test } from 'vitest';
import { agreedState, useCluster } from '../harness/cluster.ts';
import { expectNoFalseAlarm } from '../harness/comparison.ts';
import { findLoss } from '../harness/write-stream.ts';
import { isBehind, type KilledVoters, readBacklog, VOTERS } from './killed-voters.ts';
import { extract } from './release.ts';

// A cluster that is too old for a rolling upgrade stops all its nodes, and starts them with this release.

describe.for(['0.1.0', '0.9.0'])('three voters of %s that were killed with unapplied entries', (release) => {
  const cluster = useCluster();

  test('start with every acknowledged write, agree on their data, and accept new writes', async () => {
    const files = extract(release, 'killed-voters', cluster.scratch('files'));
    const { basePort, writes }: KilledVoters = JSON.parse(readFileSync(join(files, 'cluster.json'), 'utf8'));
    expect(VOTERS.map((id) => readBacklog(join(files, `${id}`), writes))).toSatisfy(isBehind);

    for (const id of VOTERS) {
      const { dataDir } = await cluster.addRecorded(id, basePort + id);
      renameSync(join(files, `${id}`), dataDir);
    }
    await Promise.all(VOTERS.map((id) => cluster.start(id)));
    for (const id of VOTERS) await cluster.write(id, `new/${id}`, 'value');
    const host = { addresses: ['10.0.0.1'], data: { role: 'web' } };
    expect((await cluster.manage(1, 'PUT', '/v1/hosts/web', host)).status).toBe(200);

    const { content } = await agreedState(cluster);
    expect(findLoss(writes, content)).toEqual([]);
    for (const id of VOTERS) {
      expect(content.get(`new/${id}`)).toBe('value');
      expect((await cluster.metrics(id)).Ok.feature_level).toBe(MAX_FEATURE_LEVEL);
      expect((await cluster.metadata(id, '/self/node/role', '10.0.0.1')).text).toBe('"web"');
    }
    await expectNoFalseAlarm(cluster);
  });
});
