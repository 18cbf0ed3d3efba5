import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { releasePorts, reserveRow } from '../../harness/ports.ts';
import { ScriptProcess } from '../../harness/script-process.ts';

const EXAMPLE = join(import.meta.dirname, '../../../examples/two-tenants');

test('the example with two tenants prints what its README shows', async () => {
  const ports = await reserveRow(5);
  const script = new ScriptProcess(join(EXAMPLE, 'run.sh'), [], { PORT: String(ports[0]) });
  onTestFinished(() => script.end('SIGTERM').then(() => releasePorts(ports)));
  expect((await script.exited).code, script.log).toBe(0);
  const [, shown] = /run\.sh\n(.*?)```/s.exec(readFileSync(join(EXAMPLE, 'README.md'), 'utf8')) ?? [];
  expect(script.log).toBe(shown);
});
