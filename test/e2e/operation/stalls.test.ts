import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, constants, openSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { Socket } from 'node:net';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { send } from '../../harness/http.ts';
import { METAD, testEnvironment } from '../../harness/script-process.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { LINUX_ONLY, LONG_ONLY } from '../../runner/skips.ts';

// A node serves, and can be stopped, while something outside of it hangs.

const cluster = useCluster();
const { O_RDONLY, O_WRONLY, O_NONBLOCK } = constants;
const TIMEOUT_MS = 20_000;
/** Their audit lines exceed the buffers of the node and of the kernel. */
const FLOOD_REQUESTS = 330;
const FLOOD_PATH = `/v1/credentials/${'x'.repeat(15_000)}`;

async function addNode(...flags: string[]): Promise<number> {
  return (await cluster.add(cluster.ids.length + 1, ...flags)).id;
}

function makeFifo(): string {
  const fifo = join(cluster.scratch('fifo'), 'fifo');
  execFileSync('mkfifo', [fifo]);
  return fifo;
}

function ask(id: number, port: 'metadata' | 'manage', path: string, method = 'GET') {
  return send({ port: cluster.node(id).ports[port], path, method, timeoutMs: TIMEOUT_MS });
}

/** Starts a node whose output nobody reads. Node.js makes a socket for `pipe`, as journald does. */
async function startWith(output: number | 'pipe') {
  const id = await addNode();
  // If the log took the only thread of the pool, no write could be synced.
  const env = testEnvironment({ UV_THREADPOOL_SIZE: '1' });
  const child = spawn(process.execPath, [METAD, ...cluster.args(id)], {
    env,
    stdio: ['ignore', output, output],
  });
  if (output !== 'pipe') closeSync(output);
  onTestFinished(() => void child.kill('SIGKILL'));
  await waitUntil(async () => (await ask(id, 'manage', '/ready')).status === 200, 'the node to be ready');
  const stop = () => {
    child.kill('SIGTERM');
    return once(child, 'exit');
  };
  return { id, child, stop };
}

/** Fills the log, expects the node to serve, and returns the number of dropped lines. */
async function flood(id: number): Promise<number> {
  for (let i = 0; i < FLOOD_REQUESTS; i++) await ask(id, 'manage', FLOOD_PATH, 'DELETE');
  await cluster.write(id, '/key', 'value');
  expect((await ask(id, 'metadata', '/self')).status).toBe(404);
  const { text } = await ask(id, 'manage', '/metrics');
  const dropped = Number(/^metad_log_lines_dropped_total (\d+)$/m.exec(text)?.[1]);
  expect(dropped).toBeGreaterThan(0);
  return dropped;
}

function collect(stream: Readable): () => string {
  let text = '';
  stream.setEncoding('utf8').on('data', (chunk: string) => {
    text += chunk;
  });
  return () => text;
}

/** Runs `code` in each thread of a node, before the program. */
function preload(id: number, code: string): void {
  const file = join(cluster.scratch('preload'), 'preload.cjs');
  writeFileSync(file, code);
  cluster.setEnvironment(id, { NODE_OPTIONS: `--require ${file}` });
}

describe('the log', () => {
  test('an unread pipe stalls nothing, and each line arrives whole or is counted', async () => {
    const fifo = makeFifo();
    const fd = openSync(fifo, O_RDONLY | O_NONBLOCK);
    const { id, stop } = await startWith(openSync(fifo, O_WRONLY));
    const dropped = await flood(id);

    const reader = new Socket({ fd, writable: false });
    const log = collect(reader);
    await waitUntil(() => log().includes(`dropped ${dropped} log lines`), 'the report');
    await Promise.all([stop(), once(reader, 'close')]);
    const messages = log()
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line).msg);
    expect(messages.filter((message) => message === 'audit')).toHaveLength(FLOOD_REQUESTS - dropped);
    expect(messages.at(-1)).toBe('stopped');
  });

  test('an unread socket stalls neither serving nor the stop', LONG_ONLY, async () => {
    const { id, stop } = await startWith('pipe');
    await flood(id);
    expect(await stop()).toEqual([0, null]);
  });

  test('lines for a closed reader are counted', async () => {
    const { id, child, stop } = await startWith('pipe');
    child.stdout?.destroy();
    await flood(id);
    expect(await stop()).toEqual([0, null]);
  });
});

describe('one node', () => {
  let id: number;
  let file: string;
  let fifo: string;

  beforeAll(async () => {
    file = join(cluster.scratch('config'), 'metad.yaml');
    writeFileSync(file, 'log_level: info\n');
    [id, fifo] = [await addNode('--config', file), makeFifo()];
    preload(
      id,
      `process.on('SIGWINCH', () => process.emitWarning('odd'));
      process.on('SIGUSR2', () => require('node:fs').readFileSync('${fifo}'));`,
    );
    await cluster.start(id);
  });

  test('its log has the warnings of Node.js, which could block on standard error', async () => {
    cluster.process(id).signal('SIGWINCH');
    await waitUntil(() => cluster.process(id).log.includes('Warning: odd'), 'the warning');
    await expect.poll(() => cluster.process(id).log).toMatch(/"stream":"stderr".*Warning: odd/);
  });

  test('a stuck consensus thread fails /ready, while reads go on', async () => {
    await cluster.manage(id, 'PUT', '/v1/data/web', { name: 'one' });
    await cluster.manage(id, 'PUT', '/v1/mapping/127.0.0.1', { node: '/web' });
    cluster.process(id).signal('SIGUSR2');
    await waitUntil(
      async () => (await ask(id, 'manage', '/ready')).text.includes('thread is stuck'),
      'the reason',
    );
    expect((await ask(id, 'metadata', '/self/node/name')).text).toBe('one');
    writeFileSync(fifo, '');
    await cluster.ready(id);
  });

  test('a reload that waits for a file stalls neither serving nor the stop', async () => {
    renameSync(makeFifo(), file);
    cluster.process(id).signal('SIGHUP');
    const writer = await waitUntil(() => openSync(file, O_WRONLY | O_NONBLOCK), 'a reader of the file');
    onTestFinished(() => closeSync(writer));
    expect((await ask(id, 'manage', '/v1/data/key', 'DELETE')).status).toBe(200);
    expect(await cluster.stop(id)).toEqual({ code: 0, signal: null });
  });
});

test('a FIFO as the pid file is refused', async () => {
  const node = cluster.launch(await addNode('--pid_file', makeFifo()));
  expect(await waitUntil(() => node.exit, 'the exit', TIMEOUT_MS)).toEqual({ code: 1, signal: null });
  expect(node.log).toContain('cannot write pid_file');
});

test('SIGHUP does not end a node that still loads its code', async () => {
  const id = await addNode();
  preload(
    id,
    `require('node:module').registerHooks({
      resolve(name, context, next) {
        if (name.endsWith('dist/metad.js')) process.kill(process.pid, 'SIGHUP');
        return next(name, context);
      },
    });`,
  );
  await cluster.start(id);
  expect(await cluster.stop(id)).toEqual({ code: 0, signal: null });
});

test("the service's reload is safe right after the start", LINUX_ONLY, async () => {
  const unit = readFileSync(new URL('../../../release/debian/metad.service', import.meta.url), 'utf8');
  const [, command = ''] = /^ExecReload=(.*)$/m.exec(unit) ?? [];
  const id = await addNode();
  const { pid } = cluster.launch(id);
  execFileSync('sh', ['-c', command], { env: { ...process.env, MAINPID: String(pid) } });
  await cluster.ready(id);
  expect(await cluster.stop(id)).toEqual({ code: 0, signal: null });
});
