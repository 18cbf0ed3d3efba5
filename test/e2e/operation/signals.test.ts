import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { send } from '../../harness/http.ts';
import { waitUntil } from '../../harness/wait-until.ts';

const cluster = useCluster();

/** Starts a node whose debugger would listen on a reserved port. Returns a function that tells whether it does. */
async function start(id: number, { code = '', flags = (_port: number): string => '' } = {}) {
  const [port = 0] = await cluster.ports(1);
  const preload = join(cluster.scratch('preload'), 'preload.cjs');
  writeFileSync(
    preload,
    `if (require('node:worker_threads').isMainThread) { process.debugPort = ${port}; ${code} }`,
  );
  await cluster.add(id);
  cluster.setEnvironment(id, { NODE_OPTIONS: `--require ${preload} ${flags(port)}` });
  await cluster.start(id);
  return () =>
    send({ port, path: '/json/version' }).then(
      ({ status }) => status === 200,
      () => false,
    );
}

test('SIGUSR1 and SIGUSR2 are logged, open no debugger, and leave the node running', async () => {
  const hasDebugger = await start(1);
  const node = cluster.process(1);
  for (const signal of ['SIGUSR1', 'SIGUSR2'] as const) {
    node.signal(signal);
    await waitUntil(() => node.log.includes(`"signal":"${signal}","msg":"ignored a signal`), signal);
  }
  await cluster.write(1, 'key', 'value');
  expect(await hasDebugger()).toBe(false);
  expect(node.log).not.toContain('Debugger');
});

test('a SIGUSR1 that arrives before the program runs leaves no debugger open', async () => {
  const code = "process.kill(process.pid, 'SIGUSR1'); while (!require('node:inspector').url());";
  const hasDebugger = await start(2, { code });
  await expect.poll(() => cluster.process(2).log).toContain('Debugger listening');
  expect(await hasDebugger()).toBe(false);
});

test('a developer can pass --inspect', async () => {
  const hasDebugger = await start(3, { flags: (port) => `--inspect=127.0.0.1:${port}` });
  expect(await hasDebugger()).toBe(true);
});
