import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { expect, onTestFinished, test, vi } from 'vitest';
import { measureFileSystem } from '../../../src/node/disk/file-system.ts';

const MIB = 1024 ** 2;

test('counts blocks in units of frsize, which is smaller than bsize on virtiofs', () => {
  const statfs = vi
    .spyOn(fs, 'statfsSync')
    .mockReturnValue({ bsize: MIB, frsize: 4096, blocks: 24_576, bavail: 256 } as never);
  syncBuiltinESMExports();
  onTestFinished(() => {
    statfs.mockRestore();
    syncBuiltinESMExports();
  });
  expect(measureFileSystem('/data')).toEqual({ totalBytes: 96 * MIB, freeBytes: MIB });
});
