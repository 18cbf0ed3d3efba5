import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { writePrivately } from '../../src/backup-targets/backup-target.ts';

test('if the content fails at once, the file exists by then, so that its caller can remove it', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'metad-target-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const file = join(dir, 'part');
  let existedAtFirstRead = false;
  const failing = {
    [Symbol.asyncIterator]: () => ({
      next() {
        existedAtFirstRead = existsSync(file);
        return Promise.reject(new Error('cut off'));
      },
    }),
  };
  for (let round = 0; round < 50; round++) {
    await expect(writePrivately(file, failing)).rejects.toThrow('cut off');
    expect(existedAtFirstRead).toBe(true);
    rmSync(file);
  }
});
