import { cpSync, rmSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { versionOf } from '../../harness/http.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { skipFor } from '../../runner/skips.ts';
import { compilePreload } from '../causes/preload.ts';
import { WallClocks } from '../causes/wall-clocks.ts';

const preload = compilePreload('jumping-clock');
const YEAR_S = 365 * 86_400;

describe(
  'a leader whose clock is a year ahead or behind',
  skipFor('missing' in preload ? preload.missing : null),
  () => {
    const cluster = useCluster();

    test('never lowers the version, exceeds 2^53, or reuses a version', async () => {
      if ('missing' in preload) return;
      const clocks = new WallClocks(cluster, [1], preload.library);
      await cluster.form(1);
      const versions: number[] = [];
      const write = async () =>
        versions.push(versionOf(await cluster.manage(1, 'PUT', '/v1/data/a', versions.length)));
      await write();
      for (const years of [-1, 1, 0, -1]) {
        await cluster.kill9(1);
        clocks.set(1, years * YEAR_S);
        await cluster.start(1);
        expect(await cluster.version(1)).toBe(versions.at(-1));
        await write();
      }
      expect(versions).toEqual(versions.toSorted((a, b) => a - b));

      const [{ dataDir }, disk] = [cluster.node(1), cluster.scratch('disk')];
      await cluster.kill9(1);
      cpSync(dataDir, disk, { recursive: true });
      for (const _ of [1, 2]) {
        await cluster.start(1);
        await write();
        await cluster.kill9(1);
        rmSync(dataDir, { recursive: true });
        cpSync(disk, dataDir, { recursive: true });
      }
      expect(new Set(versions).size).toBe(versions.length);
      expect(Math.max(...versions)).toBeLessThan(2 ** 53 / 10);
    });
  },
);

describe('three voters', () => {
  const cluster = useCluster();

  test('skip no version after a rolling restart, and one range after they were all down', async () => {
    await cluster.form(3);
    const write = (value: string) =>
      waitUntil(async () => {
        const reply = await cluster.manage(1, 'PUT', '/v1/data/a', value);
        return reply.status === 200 && versionOf(reply);
      }, 'a write');
    expect(await write('new')).toBe(1);
    for (const id of cluster.ids) {
      await cluster.stop(id);
      await cluster.start(id);
    }
    expect(await write('restarted')).toBe(2);
    await cluster.kill9(...cluster.ids);
    await Promise.all(cluster.ids.map((id) => cluster.start(id)));
    // The next leader does not skip, so it must have the range of the first one.
    const leader = await cluster.leader();
    await cluster.stop(leader);
    await cluster.start(leader);
    expect(await cluster.version(1)).toBe(2);
    const next = await write('started');
    expect(next).toBeGreaterThan(1e14);
    expect(await write('again')).toBe(next + 1);
  });
});
