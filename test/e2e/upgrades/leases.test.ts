import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { untilHighestLevel } from '../../faults/feature-level.ts';
import { useCluster } from '../../harness/cluster.ts';
import { buildPreviousRelease, whyNoPreviousRelease } from '../../harness/previous-release.ts';
import { METAD } from '../../harness/script-process.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { skipFor } from '../../runner/skips.ts';

const cluster = useCluster();
const IDS = [1, 2, 3];

/** The previous release's `metadctl lock`, whose command ends with the input. */
function oldLock() {
  const endpoints = IDS.map((id) => `127.0.0.1:${cluster.node(id).ports.manage}`).join(',');
  const args = [buildPreviousRelease().metadctl, 'lock', '/l', '--ttl', '60s', '--', 'cat'];
  const env = { ...process.env, METADCTL_ENDPOINTS: endpoints };
  const child = spawn('sh', args, { env, stdio: ['pipe', 'ignore', 'inherit'] });
  const exited = once(child, 'exit');
  onTestFinished(() => void child.kill());
  return async () => {
    child.stdin.end();
    return (await exited)[0];
  };
}

test('a lock keeps its holder in a rolling upgrade, and then passes to clients of both releases', {
  ...skipFor(whyNoPreviousRelease()),
  timeout: 600_000,
}, async () => {
  for (const id of IDS) cluster.install(id, buildPreviousRelease().metad);
  await cluster.form(3);
  const { leases } = cluster.client();
  const endHolder = oldLock();
  const { token } = await waitUntil(async () => (await leases.get('/l')) ?? undefined, 'the holder');
  const next = leases.acquire('/l', { ttlMs: 60_000, holder: 'new' });
  for (const id of IDS) {
    await cluster.stop(id);
    cluster.install(id, METAD);
    await cluster.start(id);
    expect(await leases.get('/l')).toMatchObject({ token });
  }
  await untilHighestLevel(cluster);
  const untilWaiting = (count: number) =>
    waitUntil(async () => (await leases.get('/l'))?.waiters?.length === count, `${count} waiters`);
  await untilWaiting(1);
  const endWaiter = oldLock();
  await untilWaiting(2);
  expect(await leases.get('/l')).toMatchObject({ token });
  expect(await endHolder()).toBe(0);
  // On an overloaded machine, a waiter can miss its turn, so either of them may be first.
  const [status] = await Promise.all([endWaiter(), next.then((lease) => lease.release())]);
  expect(status).toBe(0);
});
