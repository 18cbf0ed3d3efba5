import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { writeDurably } from '../../src/files/durable-file.ts';

test('if only a part of the text fits on the disk, the write fails and the file is unchanged', () => {
  const folder = mkdtempSync(join(tmpdir(), 'metad-durable-file-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'key');
  writeDurably(file, 'kept');
  const module = new URL('../../src/files/durable-file.ts', import.meta.url);
  const script = `import(${JSON.stringify(module)}).then(({ writeDurably }) => writeDurably(process.argv[1], 'x'.repeat(1e4)))`;
  // As on a nearly full disk, the first write stores a part and succeeds. Only the next one fails.
  const limited = `trap '' XFSZ; ulimit -f 1; exec "$@"`;
  const child = spawnSync('sh', ['-c', limited, 'sh', process.execPath, '-e', script, file]);
  expect(child.stderr.toString()).toContain('EFBIG');
  expect(readFileSync(file, 'utf8')).toBe('kept');
  expect(readdirSync(folder)).toEqual(['key']);
});
