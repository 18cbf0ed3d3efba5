import { once } from 'node:events';
import net from 'node:net';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { expectNoFalseAlarm } from '../../harness/comparison.ts';
import { metadctl, metadctlOk } from '../../harness/metadctl.ts';
import { METADCTL, ScriptProcess } from '../../harness/script-process.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { LONG_ONLY } from '../../runner/skips.ts';

const cluster = useCluster();

/** With the default, a node on a busy machine may answer too late to be noticed. */
const PATIENT = { METADCTL_PROBE_MS: '20000' };

test('the restore runbook works when an empty node is up before the restored one', async () => {
  const backup = join(cluster.scratch('backup'), 'metad.backup');
  await cluster.add(9);
  const [restored, empty] = [await cluster.add(1), await cluster.add(2)];
  cluster.launch(2, '--standby');
  await cluster.start(9);
  await cluster.write(9, 'kept', 'yes');
  await metadctlOk('backup', backup, ...cluster.endpoints(9));
  await cluster.kill9(9);
  await metadctlOk('restore', backup, '--data_dir', restored.dataDir, '--advertise_cluster', restored.addr);
  await cluster.listening(2);
  expect(await metadctl('member', 'add', '2', empty.addr, ...cluster.endpoints(2))).toEqual({
    code: 1,
    output: expect.stringContaining('node 2 has no cluster'),
  });

  // Counts how often the commands look for node 1.
  let attempts = 0;
  const absent = net.createServer((socket) => {
    attempts += 1;
    socket.destroy();
  });
  await once(absent.listen(restored.ports.manage, '127.0.0.1'), 'listening');
  const endpoints = [restored, empty].map(({ ports }) => `127.0.0.1:${ports.manage}`).join();
  const run = (...words: string[]) =>
    new ScriptProcess(METADCTL, [...words, '--endpoints', endpoints], PATIENT);
  const adding = run('member', 'add', '2', empty.addr);
  await waitUntil(() => attempts > 10 || adding.exit, 'several attempts');
  await once(absent.close(), 'close');
  // The command pauses, so that `status --wait` meets the cluster before node 2 is added.
  adding.signal('SIGSTOP');
  const waiting = run('status', '--wait');
  cluster.launch(1);
  await waitUntil(() => waiting.log.includes('waiting for node 2 to be added') || waiting.exit, 'a reason');
  adding.signal('SIGCONT');

  expect(await adding.exited, adding.log).toMatchObject({ code: 0 });
  expect(adding.log).toContain('node 2 votes');
  expect(await waiting.exited, waiting.log).toMatchObject({ code: 0 });
  expect(waiting.log).toMatch(/waiting for node 2 to be added.*metadctl member add 2/);
  expect(await cluster.read(2, 'kept')).toBe('yes');
  await metadctlOk('confirm-restore', '--yes', ...cluster.endpoints(2));
  await expectNoFalseAlarm(cluster);
});

test('a spare node among the endpoints does not stop status --wait', LONG_ONLY, async () => {
  const nodes = [await cluster.add(5), await cluster.add(6)];
  cluster.launch(6, '--standby');
  await cluster.start(5);
  await cluster.listening(6);
  const endpoints = nodes.map(({ ports }) => `127.0.0.1:${ports.manage}`).join();
  const waiting = new ScriptProcess(METADCTL, ['status', '--wait', '--endpoints', endpoints], PATIENT);
  expect(await waiting.exited, waiting.log).toMatchObject({ code: 0 });
  expect(waiting.log).toContain('node 6 is not a member');
});

test('status --wait waits while the nodes of a new cluster find each other', LONG_ONLY, async () => {
  const initial = `7=${(await cluster.add(7)).addr},8=${(await cluster.add(8)).addr}`;
  cluster.launch(7, '--initial_cluster', initial);
  await cluster.listening(7);
  const waiting = new ScriptProcess(METADCTL, ['status', '--wait', ...cluster.endpoints(7)], {});
  const requests = /^metad_http_requests_total.*cluster\/members/m;
  await waitUntil(async () => requests.test((await cluster.manage(7, 'GET', '/metrics')).text), 'a query');
  cluster.launch(8, '--initial_cluster', initial);
  expect(await waiting.exited, waiting.log).toMatchObject({ code: 0 });
});
