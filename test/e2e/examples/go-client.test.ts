import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { BUILD_FLAGS } from '../../../release/go.ts';
import { missingGo } from '../../harness/agent.ts';
import { useCluster } from '../../harness/cluster.ts';
import { GO_LIMIT_MS, runGo } from '../../harness/go.ts';
import { read, stepsIn } from '../../manual/markdown.ts';
import { ROOT } from '../../runner/parts.ts';
import { skipFor } from '../../runner/skips.ts';

const PAGE = 'docs/client.md';
const cluster = useCluster();

test('another module uses the Go client as its page says', {
  ...skipFor(missingGo),
  timeout: GO_LIMIT_MS,
}, async () => {
  await cluster.add(1);
  await cluster.form(1);
  const manage = cluster.client([1]);
  await manage.data.merge('/nodes', {
    'web-1': { zone: 'a' },
    'web-2': { zone: 'b' },
    'db-1': { zone: 'c' },
  });
  const folder = join(cluster.scratch('modules'), 'mine');
  mkdirSync(folder, { recursive: true });
  symlinkSync(ROOT, join(folder, '../metad'));
  const [, program = ''] = /```go\n(.*?)```/s.exec(read(PAGE)) ?? [];
  writeFileSync(join(folder, 'main.go'), program.replace('9611', String(cluster.node(1).ports.manage)));
  const recipe = stepsIn(PAGE, '### Add it to your module').flatMap(({ command }) =>
    command.trim().split('\n'),
  );
  for (const line of ['go mod init example.com/mine', ...recipe, `go run ${BUILD_FLAGS.join(' ')} .`])
    await runGo('go', '-C', folder, ...line.split(' ').slice(1));
  expect(await manage.data.get('/nodes')).toEqual(
    expect.objectContaining({ value: { 'db-1': { zone: 'c' } } }),
  );
});
