import { writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { missingGo } from '../../harness/agent.ts';
import { Guest } from '../../harness/agent-guest.ts';
import { useCluster } from '../../harness/cluster.ts';
import { METADCTL, ScriptProcess } from '../../harness/script-process.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { isLong } from '../../runner/effort.ts';
import { LINUX_ONLY, skipFor } from '../../runner/skips.ts';
import { commandsIn } from '../../system/document.ts';

const cluster = useCluster();

/** Its check refuses a release that has its name, and its reload fails while it has the file `broken`. */
async function startGuest(name: string, address: string, role: string | string[]): Promise<Guest> {
  const guest = new Guest(cluster.scratch(name), address);
  onTestFinished(() => guest.close());
  await cluster.client().hosts.put(name, { addresses: [address], mapping: { role } });
  const commands = { check_cmd: `! grep ${name} {{.src}}`, reload_cmd: `test ! -e ${guest.path('broken')}` };
  guest.keep('release', { prefix: '/self/role', keys: ['/release'], ...commands });
  await guest.connect(cluster.ids.map((id) => cluster.node(id).ports.metadata));
  await guest.start('--watch');
  await waitUntil(() => guest.read('release') === '1', `the first release on ${name}`);
  return guest;
}

/** Returns a function that starts the manual's script with `sh`. `flags` replace its times. */
function installPipeline(flags?: string) {
  const folder = cluster.scratch('pipeline');
  const [script = '', command = ''] = commandsIn('docs/operations/delivery.md', '### A pipeline');
  writeFileSync(join(folder, 'deploy.sh'), script.replace(/--active \S+ --timeout \S+/, flags ?? '$&'));
  writeFileSync(join(folder, 'run.sh'), `cd '${folder}' && exec ${command.replace('2.5.0', '"$1"')}`);
  const metadctl = `#!/bin/sh\nexec '${process.execPath}' '${METADCTL}' "$@"\n`;
  writeFileSync(join(folder, 'metadctl'), metadctl, { mode: 0o755 });
  const env = { PATH: folder + delimiter + process.env.PATH, METADCTL_ENDPOINTS: cluster.endpoints(1)[1] };
  return (release: string) => new ScriptProcess(join(folder, 'run.sh'), [release], env);
}

test("the manual's pipeline, after a restart of every node", {
  ...LINUX_ONLY,
  ...skipFor(missingGo),
  timeout: 600_000,
}, async () => {
  await cluster.form(2);
  const manage = cluster.client();
  await manage.data.merge('/roles/web/release', '1');
  const guests = [
    await startGuest('canary', '127.0.1.1', ['/roles/web', '/canary']),
    await startGuest('web-1', '127.0.1.2', '/roles/web'),
    await startGuest('web-2', '127.0.1.3', '/roles/web'),
  ];
  // After a restart, this range is unknown for the time of `--active`.
  await manage.ranges.put('127.0.2.0/24', { mapping: { role: '/roles/web' } });
  const restartNodes = async () => {
    for (const id of cluster.ids) await cluster.kill9(id);
    await Promise.all(cluster.ids.map((id) => cluster.start(id)));
  };
  await restartNodes();
  const start = installPipeline(isLong ? undefined : '--active 12s --timeout 5m');
  const run = async (release: string) => {
    const pipeline = start(release);
    return { code: (await pipeline.exited).code, output: pipeline.log };
  };
  const files = () => guests.map((guest) => guest.read('release')).join();
  const values = async () => {
    const states = await Promise.all(
      ['/canary', '/roles/web'].map((path) => manage.data.get(`${path}/release`)),
    );
    return states.map((state) => state.found && state.value);
  };

  // The second run changes nothing.
  for (const _ of [1, 2]) {
    const { code, output } = await run('2');
    expect([code, files()], output).toEqual([0, '2,2,2']);
    expect(output).toMatch(/: 1 applied, .*: 2 applied, /s);
  }

  // The job is cancelled while it waits for the canary.
  await guests[0]?.kill();
  const cancelled = start('cancelled');
  await waitUntil(async () => (await values())[0] === 'cancelled', 'the write for the canary');
  expect(await run('at-once')).toMatchObject({
    code: 4,
    output: expect.stringContaining('the lease /locks/web was not free in time'),
  });
  expect(await values()).toEqual(['cancelled', '2']);
  cancelled.signal('SIGTERM');
  await guests[0]?.start('--watch');
  expect([(await cancelled.exited).signal, await values()], cancelled.log).toEqual(['SIGTERM', ['2', '2']]);

  // The path that an agent has given up must not hold back the last run.
  await guests[1]?.kill();
  guests[1]?.keep('release', { prefix: '/roles/web', keys: ['/release'] });
  await guests[1]?.start('--watch');

  expect(await run('not-for-web-2')).toMatchObject({
    code: 1,
    output: expect.stringContaining('has failed on web-2 at the step check'),
  });
  expect(await values()).toEqual(['2', '2']);
  await waitUntil(() => files() === '2,2,2', 'the undo');

  // A run was killed after its first write, which the canary refuses. The next run must not take that for a success.
  await manage.data.merge('/canary/release', 'not-for-canary');
  expect(await run('not-for-canary')).toMatchObject({
    code: 1,
    output: expect.stringContaining('on canary'),
  });
  expect([await values(), files()]).toEqual([['not-for-canary', '2'], '2,2,2']);

  writeFileSync(guests[2]?.path('broken') ?? '', '');
  const { version } = await manage.data.merge('/roles/web/release', '3');
  await waitUntil(
    async () => (await manage.audience.rollout(version, { applied: true })).counts.failed === 1,
    'a failed reload',
  );
  const { code, output } = await run('4');
  expect([code, await values(), files()], output).toEqual([0, ['4', '4'], '4,4,4']);
  expect(output).toContain('warning: ignored 1 host that was failing before');

  // No node remembers that the canary has ever asked.
  await guests[0]?.kill();
  await restartNodes();
  const stuck = installPipeline('--active 1s --timeout 2s')('5');
  expect([(await stuck.exited).code, await values()], stuck.log).toEqual([1, ['4', '4']]);
  expect(stuck.log).toContain('is applied on 0 hosts');
  expect(await manage.leases.get('/locks/web')).toBeNull();
});
