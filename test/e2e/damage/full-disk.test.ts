import { statSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { FULL_RESERVE, SmallDisk, whyNoSmallDisk } from '../../faults/causes/small-disk.ts';
import { buildAgent, missingGo } from '../../harness/agent.ts';
import { Guest } from '../../harness/agent-guest.ts';
import { useCluster } from '../../harness/cluster.ts';
import { compareAll, damage, repaired, replaceUnnoticed } from '../../harness/disks.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { skipFor } from '../../runner/skips.ts';

const [RIGHT, WRONG] = ['10.0.0.40', '10.0.0.41'];
const cluster = useCluster();

describe(
  'a damaged node with a full disk',
  skipFor(missingGo ?? whyNoSmallDisk(cluster.scratch('probe'))),
  () => {
    let disk: SmallDisk;

    beforeAll(async () => {
      disk = new SmallDisk((await cluster.add(3, ...FULL_RESERVE)).dataDir, '64m');
      await Promise.all([cluster.form(3), buildAgent()]);
    });

    afterAll(async () => {
      await cluster.kill9(...cluster.runningIds);
      disk.unmount();
    });

    test('says what its repair waits for, and then its agents get the right value without a write', async () => {
      await cluster.write(1, 'dns', RIGHT);
      await cluster.client([1]).hosts.put('web', { addresses: ['127.0.2.1'], mapping: { dns: '/dns' } });
      await damage(cluster, 3, (file) => replaceUnnoticed(file, RIGHT, WRONG));
      await cluster.ready(3);
      const guest = new Guest(cluster.scratch('guest'), '127.0.2.1');
      onTestFinished(() => guest.close());
      guest.keep('dns', { keys: ['/self/dns'] }, '{{getv "/self/dns"}}');
      await guest.connect([cluster.node(3).ports.metadata]);
      await guest.start('--watch');
      await waitUntil(() => guest.read('dns') === WRONG, 'the damaged value in the file');
      const version = await cluster.version(1);

      const reserve = join(cluster.node(3).dataDir, 'disk-reserve');
      await waitUntil(() => statSync(reserve).size === 8 * 1024 ** 2, 'the whole reserve');
      disk.fill();
      expect((await compareAll(cluster)).result).toBe('outvoted');
      const waitsForSpace =
        /the repair is blocked, because this node has refused the leader's snapshot: .*disk/;
      await waitUntil(
        async () => waitsForSpace.test((await cluster.manage(3, 'GET', '/ready')).text),
        'the reason',
      );

      disk.clear();
      await repaired(cluster, 3);
      await waitUntil(() => guest.read('dns') === RIGHT, 'the right value in the file');
      expect(await cluster.version(3)).toBeGreaterThan(version);
    });
  },
);
