import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pino } from 'pino';
import { assert, expect, onTestFinished, test, vi } from 'vitest';
import { reservePorts } from '../../../../../test/harness/ports.ts';
import { loadConfig } from '../../../src/server/config/load-config.ts';
import { Daemon } from '../../../src/server/daemon/daemon.ts';

test('a stopped node leaves no periodic timer behind', async () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'metad-daemon-'));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const [listen, manage, cluster] = (await reservePorts(3)).map((port) => `127.0.0.1:${port}`);
  const flags = {
    listen,
    listen_manage: manage,
    listen_cluster: cluster,
    data_dir: dataDir,
    log_level: 'error',
  };
  const outcome = loadConfig(
    Object.entries(flags).map(([name, value]) => `--${name}=${value}`),
    {},
  );
  assert(outcome.type === 'config', JSON.stringify(outcome));
  const started = vi.spyOn(globalThis, 'setInterval');
  const canceled = vi.spyOn(globalThis, 'clearInterval');
  onTestFinished(() => void vi.restoreAllMocks());
  const daemon = await Daemon.start({
    config: outcome.config,
    logger: pino({ enabled: false }),
    onFault: (error) => assert.fail(String(error)),
  });
  await daemon.stop();
  const ended = new Set(canceled.mock.calls.map(([timer]) => timer));
  const running = started.mock.calls.filter((_, at) => !ended.has(started.mock.results[at]?.value));
  expect(started).toHaveBeenCalled();
  expect(running.map(([action]) => String(action))).toEqual([]);
});
