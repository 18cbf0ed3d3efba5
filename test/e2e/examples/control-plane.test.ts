import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { ScriptProcess } from '../../harness/script-process.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { ROOT } from '../../runner/parts.ts';
import { LINUX_ONLY } from '../../runner/skips.ts';

const VOTERS = [1, 2, 3];
const cluster = useCluster();

test(
  'the control plane survives a kill and a freeze of either instance, and the crash of a node',
  LINUX_ONLY,
  async () => {
    await cluster.form(VOTERS.length);
    const manage = cluster.client(VOTERS);
    const ports = VOTERS.map((id) => cluster.node(id).ports);
    const env = {
      MANAGE: ports.map((one) => `http://127.0.0.1:${one.manage}`).join(),
      METADATA_PORTS: ports.map((one) => one.metadata).join(),
      TTL_MS: '2000',
    };
    const programs = new Map<string, ScriptProcess>();
    onTestFinished(async ({ task }) => {
      await Promise.all([...programs.values()].map((one) => one.end('SIGKILL')));
      if (task.result?.state === 'fail') for (const { log } of programs.values()) console.error(log);
    });
    const start = (script: string, name: string) =>
      programs.set(name, new ScriptProcess(join(ROOT, `examples/control-plane/${script}.ts`), [name], env));
    const program = (name: string) => programs.get(name) as ScriptProcess;
    const untilLogs = (name: string, line: string) =>
      waitUntil(() => program(name).log.includes(line), `${name}: ${line}`);
    const status = async () => Object(await manage.data.get('/control/shop/status')).value;
    const request = (wanted: number) => manage.data.merge('/control/shop', { wanted });
    const expectApplied = async (release: number) => {
      await waitUntil(async () => (await status()) === `release ${release} is applied`, `release ${release}`);
      for (const member of ['1', '2']) await untilLogs(member, `runs release ${release}`);
    };
    /** Returns the instance that holds the lease, and the other one. */
    const roles = async (): Promise<[string, string]> => {
      let holder = '';
      await waitUntil(async () => {
        holder = (await manage.leases.get('/control/shop'))?.holder ?? '';
        return holder !== '';
      }, 'a leader');
      return holder.startsWith('a') ? ['a', 'b'] : ['b', 'a'];
    };

    for (const name of ['1', '2']) start('member', name);
    for (const name of ['a', 'b']) start('controller', name);
    await request(1);
    await expectApplied(1);

    // The leader dies between its write and the end of the wait. Its successor must still wait for the frozen member.
    const [first, second] = await roles();
    await waitUntil(
      async () =>
        (await manage.audience.requests({ host: 'shop-2' })).requests.some(({ waiting }) => waiting),
      'a long poll',
    );
    program('2').signal('SIGSTOP');
    await request(2);
    await untilLogs(first, 'rolls out release 2');
    await program(first).end('SIGKILL');
    await untilLogs(second, 'rolls out release 2');
    await request(2);
    expect(await status()).toBe('release 1 is applied');
    program('2').signal('SIGCONT');
    await expectApplied(2);

    // The frozen leader finds release 3 on its connection when it wakes up, and must not write it over release 4.
    start('controller', first);
    program(second).signal('SIGSTOP');
    await request(3);
    await expectApplied(3);
    await request(4);
    await expectApplied(4);
    const standbys = program(second).log.split('stands by').length;
    program(second).signal('SIGCONT');
    await waitUntil(() => program(second).log.split('stands by').length > standbys, 'the loss of the lease');
    expect(program(second).log).not.toContain('release 3');
    expect(await manage.data.get('/apps/shop/release')).toMatchObject({ value: '4' });

    // The loss of the standby changes nothing.
    program(second).signal('SIGSTOP');
    await request(5);
    await expectApplied(5);
    await program(second).end('SIGKILL');
    await cluster.kill9(await cluster.leader());
    await request(6);
    await expectApplied(6);
  },
);
