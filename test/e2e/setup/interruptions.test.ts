import { existsSync, rmSync, symlinkSync } from 'node:fs';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { isLong, seeds } from '../../runner/effort.ts';
import { NEEDS_ROOT } from './lab.ts';
import { InstalledSite, PACKAGE, SHARE } from './site.ts';

// Runs the `cluster` commands in a random order on a cluster of the previous release. Each is killed at a random moment,
// with or without the scripts that it has started, and must then complete. Whenever it has, the guests must read the last
// write.

const MACHINES = ['10.0.0.1', '10.0.0.2', '10.0.0.3', '10.0.0.4', '10.0.0.5'];
const LEARNER = '10.0.0.6';
const ACTS = ['upgrade', 'renew', 'schedule', 'learner', 'wipe', 'replace', 'move', 'restore'] as const;
/** About how long each takes. */
const SECONDS = {
  upgrade: 14,
  renew: 4,
  schedule: 6,
  learner: 5,
  wipe: 8,
  replace: 9,
  move: 14,
  restore: 18,
};

test.for(seeds(isLong ? 3 : 1))(
  'each command completes after a kill (seed %i)',
  { ...NEEDS_ROOT, timeout: 1_200_000 },
  async (seed) => {
    const site = await InstalledSite.open(undefined, 'old.deb');
    const [order = []] = await fc.sample(fc.shuffledSubarray([...ACTS], { minLength: ACTS.length }), {
      seed,
      numRuns: 1,
    });
    const dice = await fc.sample(fc.noBias(fc.nat(999)), { seed, numRuns: 100 });
    const roll = (sides: number): number => (dice.pop() ?? 0) % sides;
    let voters = MACHINES.slice(0, 3);
    let file = 'old.deb';
    const anyVoter = () => site.record.nodes[roll(3)] ?? expect.unreachable();
    const spares = () =>
      MACHINES.filter((one) => !voters.map((voter) => site.machineOf(voter)).includes(one));

    const prepare: Record<(typeof ACTS)[number], () => Promise<string> | string> = {
      upgrade: () => {
        file = 'metad.deb';
        return `upgrade ${PACKAGE} --renew`;
      },
      renew: () => 'renew',
      schedule: () => `schedule-backups ${SHARE} --every 1h --keep 3`,
      learner: () => `add-learner ${LEARNER} --package ${file} --reports`,
      async wipe() {
        const { id, address } = anyVoter();
        await site.lab.ok(address, 'systemctl kill; rm /var/lib/metad/log.db*');
        return `replace ${id}`;
      },
      async replace() {
        const [{ id, address }, spare = ''] = [anyVoter(), spares()[0]];
        await site.lose(address);
        voters = voters.map((one) => (one === address ? spare : one));
        return `replace ${id} ${spare} --package ${file}`;
      },
      move() {
        voters = voters.map((address) => {
          const further = site.machineOf(address).replace(/\d$/, '4$&');
          if (!existsSync(site.lab.path(further)))
            symlinkSync(site.machineOf(address), site.lab.path(further));
          return further;
        });
        return `move ${voters.join(' ')}`;
      },
      async restore() {
        rmSync(site.lab.path(site.machine, 'home/last.backup'), { force: true });
        const [, checksum] = /checksum +(\w+)/.exec(await site.ok('metadctl backup last.backup')) ?? [];
        await site.ok('metadctl put /nodes/red/secret lost');
        const [kept = '', ...lost] = voters;
        const added = spares().slice(0, 2);
        for (const address of lost) await site.lose(address);
        voters = roll(2) === 0 ? [kept, ...added] : [...added, kept];
        return `restore last.backup ${voters.join(' ')} --checksum ${checksum} --yes --trust-backup --package ${file}`;
      },
    };

    const interrupted: string[] = [];
    for (const act of [...order, ...(isLong ? order : [])]) {
      await site.write();
      const command = `metadctl cluster ${await prepare[act]()} --ssh admin`;
      const seconds = 0.5 + (SECONDS[act] * roll(1000)) / 1000;
      // Otherwise a command that ends just as its time is up would have the exit code of timeout.
      const killed = `timeout --preserve-status ${roll(2) === 0 ? '--foreground' : ''} -s KILL ${seconds} ${command}`;
      const first = await site.run(`${killed} > first.log 2>&1; code=$?; cat first.log; exit $code`);
      expect([0, 137], `${killed}\n${first.output}`).toContain(first.code);
      if (first.code === 137) interrupted.push(act);
      const second = await site.run(command);
      expect(second.code, `${killed}\n${first.output}\nand then\n${second.output}`).toBe(0);
      await site.expectWorking(voters);
      if (existsSync(site.lab.path(site.machine, 'home/pki/backup.env')))
        for (const address of voters)
          await site.lab.ok(address, 'systemctl start metad-backup || { cat /etc/backup.log; false; }');
    }
    expect(interrupted, 'each command has ended before its kill; lower SECONDS').not.toEqual([]);
  },
);
