import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

// V8's threads get stuck only by chance. A thread that opens a pipe without a writer always does.
const SCRIPT = `
  import { open } from 'node:fs/promises';
  import { exitNow } from '${new URL('../src/process/exit.ts', import.meta.url).href}';
  process.on('exit', () => console.log('last words'));
  void open(process.argv[1]);
  exitNow(7);
`;

test('a process with a stuck thread runs its exit listeners, and ends with its code', () => {
  const folder = mkdtempSync(join(tmpdir(), 'metad-exit-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const pipe = join(folder, 'pipe');
  execFileSync('mkfifo', [pipe]);
  const { status, stdout, stderr } = spawnSync(
    process.execPath,
    ['--input-type=module', '--eval', SCRIPT, pipe],
    {
      encoding: 'utf8',
      timeout: 30_000,
      killSignal: 'SIGKILL',
    },
  );
  expect({ status, stdout, stderr }).toEqual({ status: 7, stdout: 'last words\n', stderr: '' });
});
