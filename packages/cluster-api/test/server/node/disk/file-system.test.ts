import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { expect, onTestFinished, test, vi } from 'vitest';
import { measureFileSystem } from '../../../../src/server/node/disk/file-system.ts';

const MIB = 1024 ** 2;

test.for([{ bsize: MIB, frsize: 4096 }, { bsize: 4096 }])('counts blocks of 4 KiB with %o', (sizes) => {
  const statfs = vi
    .spyOn(fs, 'statfsSync')
    .mockReturnValue({ ...sizes, blocks: 24_576, bavail: 256 } as never);
  syncBuiltinESMExports();
  onTestFinished(() => {
    statfs.mockRestore();
    syncBuiltinESMExports();
  });
  expect(measureFileSystem('/data')).toEqual({ totalBytes: 96 * MIB, freeBytes: MIB });
});
