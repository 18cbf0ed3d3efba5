import { spawnSync } from 'node:child_process';
import { appendFileSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { skipFor } from '../../runner/skips.ts';
import { cutPowerProgram, FILE_SYSTEMS, type FileSystem, PowerDisk, whyNoPowerLoss } from './power-loss.ts';

const cluster = useCluster();

function newDisk(fileSystem: FileSystem): PowerDisk {
  const disk = new PowerDisk(cluster.scratch('disk'), fileSystem);
  onTestFinished(() => disk.remove());
  return disk;
}

describe('a power cut', skipFor(whyNoPowerLoss()), () => {
  test.for(FILE_SYSTEMS)('keeps synced data, and loses or tears other writes on %s', async (fileSystem) => {
    const disk = newDisk(fileSystem);
    const [synced, unsynced] = [join(disk.folder, 'synced'), join(disk.folder, 'unsynced')];
    writeFileSync(synced, 'kept', { flush: true });
    // These are repeated, because any program on the machine can call sync(2) before the cut.
    await waitUntil(() => {
      rmSync(unsynced, { force: true });
      disk.sync();
      writeFileSync(unsynced, 'lost');
      disk.cut();
      return !existsSync(unsynced);
    }, 'a lost write');
    await waitUntil(() => {
      for (let page = 0; page < 64; page += 1) appendFileSync(unsynced, 'x'.repeat(4096));
      disk.cut({ seed: 1, percent: 50, commitsJournal: true });
      return readFileSync(unsynced).includes('\0x');
    }, 'a written page after a lost page');
    expect(readFileSync(synced, 'utf8')).toBe('kept');
  });

  test('refuses a file system that is stored in another image', () => {
    const [disk, other] = [newDisk('ext4'), newDisk('ext4')];
    const { status, stderr } = spawnSync(cutPowerProgram(), [other.folder, disk.image, '0', '0', '0']);
    expect([status, `${stderr}`]).toEqual([1, expect.stringContaining(`not in ${disk.image}`)]);
    writeFileSync(join(other.folder, 'still-writable'), '', { flush: true });
  });
});
