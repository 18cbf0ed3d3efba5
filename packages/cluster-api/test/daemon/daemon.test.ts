import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pino } from 'pino';
import { assert, expect, onTestFinished, test, vi } from 'vitest';
import { send } from '../../../../test/harness/http.ts';
import { reservePorts } from '../../../../test/harness/ports.ts';
import { loadConfig } from '../../src/config/load-config.ts';
import { Daemon } from '../../src/daemon/daemon.ts';
import { SYSTEM_RUNTIME } from '../../src/process/runtime.ts';
import { FAKEABLE_RUNTIME } from '../support/fakeable-runtime.ts';

async function start(...more: string[]): Promise<Daemon> {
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
    [...Object.entries(flags).map(([name, value]) => `--${name}=${value}`), ...more],
    {},
  );
  assert(outcome.type === 'config', JSON.stringify(outcome));
  return Daemon.start({
    config: outcome.config,
    logger: pino({ enabled: false }),
    onFault: (error) => assert.fail(String(error)),
  });
}

test('a stopped node leaves no periodic timer behind', async () => {
  const started = vi.spyOn(globalThis, 'setInterval');
  const canceled = vi.spyOn(globalThis, 'clearInterval');
  vi.spyOn(SYSTEM_RUNTIME, 'every').mockImplementation(FAKEABLE_RUNTIME.every);
  onTestFinished(() => void vi.restoreAllMocks());
  const daemon = await start();
  await daemon.stop();
  const ended = new Set(canceled.mock.calls.map(([timer]) => timer));
  const running = started.mock.calls.filter((_, at) => !ended.has(started.mock.results[at]?.value));
  expect(started).toHaveBeenCalled();
  expect(running.map(([action]) => String(action))).toEqual([]);
});

test('an only voter serves as soon as it has started, and can be stopped several times', async () => {
  const daemon = await start();
  const response = await fetch(`http://127.0.0.1:${daemon.ports.metadata}/`);
  expect(response.headers.has('x-metad-version')).toBe(true);
  expect(await daemon.serving).toBe(true);
  await Promise.all([daemon.stop(), daemon.stop()]);
  await daemon.stop();
});

test('a node that waits for a cluster starts and stops without serving', async () => {
  const daemon = await start('--standby');
  await daemon.stop();
  expect(await daemon.serving).toBe(false);
});

test('a member of a new cluster starts without its peers', async () => {
  const [own, other] = (await reservePorts(2)).map((port) => `127.0.0.1:${port}`);
  const daemon = await start('--id=1', `--advertise_cluster=${own}`, `--initial_cluster=1=${own},2=${other}`);
  await daemon.stop();
  expect(await daemon.serving).toBe(false);
});

test('a node writes, reads and stops, although the program has faked its timers for a while', async () => {
  const daemon = await start();
  const request = (method: string, body?: string) =>
    send({ port: daemon.ports.manage, method, path: '/v1/data/a', body });
  vi.useFakeTimers();
  try {
    expect((await request('PUT', '"1"')).status).toBe(200);
    expect((await request('GET')).text).toBe('1');
  } finally {
    vi.useRealTimers();
  }
  expect((await request('PUT', '"2"')).status).toBe(200);
  expect((await request('GET')).text).toBe('2');
  await daemon.stop();
});
