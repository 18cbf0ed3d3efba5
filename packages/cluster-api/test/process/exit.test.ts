import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

function exitAfter(statements: string) {
  const script = `
    import { pbkdf2 } from 'node:crypto';
    import { open, write } from 'node:fs';
    import { exitNow } from '${new URL('../../src/process/exit.ts', import.meta.url).href}';
    ${statements};
    exitNow(7);
  `;
  return spawnSync(process.execPath, ['--input-type=module', '--eval', script], {
    env: { ...process.env, UV_THREADPOOL_SIZE: '1' },
    encoding: 'utf8',
    timeout: 50_000,
  });
}

test('a process ends with its code, after a write that had to wait for a thread', () => {
  const result = exitAfter(`pbkdf2('', '', 1e5, 8, 'sha256', () => {}); write(1, 'last words', () => {})`);
  expect(result).toMatchObject({ status: 7, stdout: 'last words', stderr: '' });
});

// V8's threads get stuck only by chance. A thread that opens a pipe without a writer always does.
test('a process with a stuck thread is killed', () => {
  const folder = mkdtempSync(join(tmpdir(), 'metad-exit-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const pipe = join(folder, 'pipe');
  execFileSync('mkfifo', [pipe]);
  expect(exitAfter(`open('${pipe}', () => {})`).signal).toBe('SIGKILL');
});
