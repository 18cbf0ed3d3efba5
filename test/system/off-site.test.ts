import { beforeAll, describe, expect, test } from 'vitest';
import { APT_INSTALL, install } from './debian.ts';
import { commandsIn, commandsToStartCluster } from './document.ts';
import { Machines } from './machines.ts';
import { RELAY_URL, relayIn } from './relay.ts';
import { BUCKET, type S3Server } from './s3-server.ts';
import { startSeaweed, WITH_SEAWEED } from './seaweed.ts';
import { RELEASE, sh } from './shell.ts';

describe('SeaweedFS', WITH_SEAWEED, () => {
  let seaweed: S3Server;

  beforeAll(async () => {
    await install('age', 'curl', 'iproute2');
    seaweed = await startSeaweed();
    return () => seaweed.stop();
  });

  // One story, on Debian servers with systemd. The commands of the pages run as they are written, but for the endpoint.
  describe('and the page on off-site backups', () => {
    const PAGE = 'off-site-backups.md';
    const SERVERS = ['10.0.0.1', '10.0.0.2', '10.0.0.3'];
    const [OPERATOR, GUEST] = ['10.0.0.9', '10.0.0.11'];
    let machines: Machines;

    const operate = (commands: string): Promise<string> => machines.run(OPERATOR, commands);
    const onAll = (commands: string) =>
      operate(`for node in 1 2 3; do ssh root@10.0.0.$node '${commands}'; done`);
    const follow = (page: string, heading?: string): Promise<string> =>
      operate(
        commandsIn(`docs/operations/${page}`, heading).join('').replace('https://s3.example.com', RELAY_URL),
      );
    const guestReads = (): Promise<string> =>
      machines.run(
        GUEST,
        `for node in 1 2 3; do for path in self latest/user-data; do curl -sSf "http://10.0.0.$node/$path?consistency=linearizable"; done; done`,
      );
    const backups = async (): Promise<{ cluster: string; version: number }[]> =>
      JSON.parse(
        await operate(`(set -a; . <(grep ^AWS_ backup.env); metadctl backups s3://${BUCKET}/metad -o json)`),
      );

    const relays = new Map<string, () => void>();
    const plugIn = async (address: string): Promise<void> => {
      relays.get(address)?.();
      relays.set(address, await relayIn(machines.networkOf(address), seaweed.socket));
    };
    const untilUp = () =>
      operate(
        'for node in 1 2 3; do until ssh -o ConnectTimeout=1 root@10.0.0.$node true; do sleep 0.2; done; done',
      );

    beforeAll(async () => {
      machines = await Machines.connect(`${APT_INSTALL} --download-only age`);
      return () => {
        for (const end of relays.values()) end();
        return machines.stop();
      };
    });

    beforeAll(async () => {
      for (const address of [...SERVERS, OPERATOR, GUEST]) await machines.add(address);
      for (const address of SERVERS) machines.start(address);
      for (const address of [...SERVERS, OPERATOR]) await plugIn(address);
      await sh(`cp ${RELEASE}/*_amd64.deb ${machines.rootOf(OPERATOR)}/root`);
      await untilUp();
      await operate(commandsToStartCluster().join(''));
      await operate(
        `mkdir seed; printf '#cloud-config\\nhostname: web-1\\n' > seed/user-data; metadctl host edit web-1 --cloud_init seed`,
      );
    });

    test('the timer runs, and does nothing without its settings', async () => {
      expect(
        await onAll(
          'systemctl is-active metad-backup.timer; systemctl start metad-backup; systemctl show -P ConditionResult metad-backup',
        ),
      ).toBe('active\nno\n'.repeat(3));
    });

    test('Set up the timer by hand: one voter stores a backup, and the others skip', async () => {
      await follow(PAGE, '## Set up the timer by hand');
      await follow('backup-and-restore.md', '## After a restore');
      expect(await operate('metadctl status')).toMatch(/last backup: \d+s ago/);
      expect(await backups()).toHaveLength(1);
      expect((await onAll('journalctl -u metad-backup')).match(/skipped: this period/g)).toHaveLength(2);
    });

    test('without a recipient the service fails, and stores nothing', async () => {
      const output = await operate(
        `ssh root@10.0.0.3 'sed -i /RECIPIENT/d /etc/metad/backup.env; systemctl start metad-backup; journalctl -u metad-backup'`,
      );
      expect([output, (await backups()).length]).toEqual([
        expect.stringContaining('--recipient: expected a public key'),
        1,
      ]);
    });

    test('a folder that would vanish with the service is refused', async () => {
      expect(
        await operate(`sed s,^TARGET=.*,TARGET=/var/tmp/backups/, backup.env | ssh root@10.0.0.3 'cat > /etc/metad/backup.env
          systemctl start metad-backup; journalctl -u metad-backup'`),
      ).toContain('TARGET: /var/tmp/backups/ is temporary');
    });

    test('a backup that the timers make under writes brings back what guests read, on empty servers', async () => {
      await operate('scp backup.env root@10.0.0.3:/etc/metad/');
      await onAll(`sed -i s/^KEEP=.*/EVERY=1s/ /etc/metad/backup.env
        mkdir /etc/systemd/system/metad-backup.timer.d
        printf "[Timer]\\nOnActiveSec=3\\nAccuracySec=1\\nRandomizedDelaySec=0\\n" > /etc/systemd/system/metad-backup.timer.d/soon.conf`);
      const acknowledged = await operate(`
        metadctl put /nodes/web-1/motd 'Grüße' > /dev/null
        put() { curl -sSf --cacert pki/ca.crt -H "Authorization: Bearer $(cat pki/manage-token)" -X PUT -d $1 -o /dev/null \\
          -w "$1 %header{x-metad-version}\\n" https://10.0.0.$(($1 % 3 + 1)):9611/v1/data/writes/$1; }
        (n=0; until [ -e enough ]; do put $((++n)); done) &
        before=$(metadctl status -o json | grep '"location"')
        for node in 1 2 3; do ssh root@10.0.0.$node 'systemctl daemon-reload && systemctl restart metad-backup.timer'; done
        while [ "$(metadctl status -o json | grep '"location"')" = "$before" ]; do sleep 1; done
        sleep 10
        touch enough && wait $!`);
      const before = await guestReads();
      expect(before).toMatch(/Grüße.*hostname: web-1/s);

      for (const address of SERVERS) {
        await machines.replace(address);
        await plugIn(address);
      }
      await untilUp();
      // systemd allows quotes, so the page's commands must too.
      await operate(`sed -i 's/^\\(AWS_SECRET_ACCESS_KEY=\\)\\(.*\\)/\\1"\\2"/' backup.env`);
      expect(await onAll('ls -d /var/lib/metad /etc/metad 2> /dev/null || true')).toBe('');
      for (const step of ['## 1. Install the package', '## 3. Configure the nodes'])
        await follow('start-a-cluster.md', step);
      const output = await follow(PAGE, '## Restore from the bucket');
      await operate('metadctl confirm-restore --yes');
      const version = Number(/\(version (\d+)\) to \S+\n {2}checksum \w{64}/.exec(output)?.[1]);
      expect(await guestReads()).toBe(before);

      const writes = acknowledged.match(/.+/g)?.map((line) => line.split(' ')) ?? [];
      const included = writes.filter(([, made]) => Number(made) <= version).map(([name]) => name);
      console.log(`the backup has ${included.length} of ${writes.length} writes`);
      expect([included.length > 0, included.length < writes.length]).toEqual([true, true]);
      expect(Object.keys(JSON.parse(await operate('metadctl get /writes -o json')))).toEqual(included);
    });

    test("After a restore: the timer works again, and the old cluster's backups stay", async () => {
      const before = await backups();
      expect(await operate('metadctl check health')).toContain('this cluster was restored');
      await operate('sed -i s/^KEEP=.*/KEEP=1/ backup.env');
      await follow('backup-and-restore.md', '## After a restore');
      expect(await operate('metadctl check health && metadctl status')).toMatch(/last backup: \d+s ago/);
      const after = await backups();
      expect(after).toEqual([
        ...before,
        expect.objectContaining({ version: expect.toSatisfy((one: number) => one >= 2 ** 40) }),
      ]);
    });

    test('a purge stops the timer', async () => {
      expect(
        await operate(
          `ssh root@10.0.0.3 'apt purge -y metad > /dev/null; systemctl is-active metad-backup.timer || true'`,
        ),
      ).toBe('inactive\n');
    });
  });
});
