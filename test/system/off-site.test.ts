import { randomBytes } from 'node:crypto';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { useCluster } from '../harness/cluster.ts';
import { metadctlProcess } from '../harness/metadctl.ts';
import { skipFor } from '../skips.ts';
import { APT_INSTALL, install } from './debian.ts';
import { commandsIn } from './document.ts';
import { Machines } from './machines.ts';
import { RELAY_URL, type Relay, relay, relayIn } from './relay.ts';
import { BUCKET, OWNER, type Seaweed, startSeaweed, WRITER } from './seaweed.ts';
import { RELEASE, sh } from './shell.ts';

const hasWeed = (await sh('command -v weed || true')) !== '';

describe(
  'SeaweedFS',
  skipFor(hasWeed ? null : 'weed is not on the PATH, but in conda-forge: seaweedfs'),
  () => {
    let seaweed: Seaweed;

    beforeAll(async () => {
      await install('age', 'curl', 'iproute2');
      seaweed = await startSeaweed();
      return () => seaweed.stop();
    });

    describe('and one node', () => {
      const cluster = useCluster();
      const files = cluster.scratch('files');
      const key = join(files, 'key');
      let [recipient, id] = ['', ''];
      let link: Relay;

      const runAs = (keys: typeof OWNER, ...args: string[]) =>
        metadctlProcess(
          { ...keys, AWS_ENDPOINT_URL: link.url, METADCTL_ENDPOINTS: cluster.endpoints(1)[1] },
          ...args,
        );
      const run = (...args: string[]) => runAs(OWNER, ...args);
      const at = (prefix: string): string => `s3://${BUCKET}/${prefix}`;
      const listed = async (prefix: string) =>
        (await run('backups', at(prefix), '-o', 'value')).output.match(/.+/g) ?? [];
      const ended = (code: number, text: string) => ({ code, output: expect.stringContaining(text) });

      beforeAll(async () => {
        await cluster.form(1);
        for (let i = 0; i < 20; i += 1)
          await cluster.write(1, `k${i}`, randomBytes(400_000).toString('base64'));
        id = (await cluster.client().cluster.status()).cluster ?? '';
        recipient = `--recipient=${(await sh(`age-keygen -o ${key}; age-keygen -y ${key}`)).trim()}`;
        link = await relay(seaweed.socket);
        return () => link.close();
      });

      test('it checks signatures, and each refusal has its cause', async () => {
        const wrong = await runAs({ ...OWNER, AWS_SECRET_ACCESS_KEY: 'wrong' }, 'backup', at('a'), recipient);
        expect(wrong).toEqual(ended(1, '403 SignatureDoesNotMatch'));
        expect(await runAs({ ...OWNER, AWS_ACCESS_KEY_ID: 'nobody' }, 'backups', at('a'))).toEqual(
          ended(1, '403 InvalidAccessKeyId'),
        );
        expect(await run('backups', 's3://missing/a')).toEqual(ended(1, '404 NoSuchBucket'));
        expect([await listed('a'), (await cluster.client().cluster.lastBackup()).last_backup]).toEqual([
          [],
          null,
        ]);
      });

      test.for(['', "ä b+c/r&d's (1)/%41=?"])('the prefix %j is signed and listed', async (prefix) => {
        expect(await run('backup', at(prefix), recipient, '--keep', '1')).toEqual(ended(0, 'recorded it'));
        expect(await run('backup', at(prefix), recipient, '--keep', '1')).toEqual(
          ended(0, 'removed 1 older backup'),
        );
        expect(await run('verify', at(prefix), '--identity', key)).toEqual(ended(0, 'is intact'));
      });

      test("Debian's age and gzip turn the object into the SQLite file", async () => {
        const { output } = await run('backup', at('open'), recipient);
        const [url = ''] = await listed('open');
        await seaweed.curl(`/${url.replace(at(''), '')}`, '-o', join(files, 'object'));
        expect(
          await sh(`cd ${files}; /usr/bin/age -d -i key object | gzip -d > plain; head -c 15 plain`),
        ).toBe('SQLite format 3');
        expect(await run('verify', join(files, 'plain'))).toEqual(
          ended(0, /checksum +\w+/.exec(output)?.[0] ?? 'a checksum'),
        );
      });

      test('more than 1,000 objects are listed and pruned', async () => {
        await seaweed.curl(
          `/many/metad-${id}-20200101T000000Z-v[1-1100]-00000000.backup.gz.age`,
          '-X',
          'PUT',
          '-d',
          'old',
        );
        await seaweed.curl(
          '/many/metad-other-20190101T000000Z-v1-00000000.backup.gz.age',
          '-X',
          'PUT',
          '-d',
          'old',
        );
        expect(await run('backup', at('many'), recipient)).toMatchObject({ code: 0 });
        expect(await listed('many')).toHaveLength(1102);
        expect(await run('verify', at('many'), '--identity', key, '--cluster', id)).toEqual(
          ended(0, 'is intact'),
        );
        expect(await run('backup', at('many'), recipient, '--keep', '3')).toEqual(
          ended(0, 'removed 1099 older backups'),
        );
        expect((await listed('many')).slice(0, 2)).toEqual([
          expect.stringContaining('other'),
          expect.stringContaining('-v1100-'),
        ]);
      });

      test('a broken connection leaves no object and no data directory, and an upload is repeated', async () => {
        link.cut(3, 2_000_000);
        expect(await run('backup', at('cut'), recipient)).toEqual(ended(1, 'the connection broke'));
        expect(await seaweed.curl('?list-type=2&prefix=cut')).not.toContain('<Key>');
        link.cut(2, 2_000_000);
        expect(await run('backup', at('cut'), recipient)).toEqual(ended(0, 'recorded it'));
        const parent = cluster.scratch('restored');
        const restore = () =>
          run('restore', at('cut'), '--identity', key, '--data_dir', join(parent, 'data'));
        link.cut(1, 2_000_000);
        expect([await restore(), readdirSync(parent)]).toEqual([ended(1, 'the connection broke'), []]);
        expect(await restore()).toEqual(ended(0, 'restored s3://'));
      });

      test('a bucket that forbids deletion keeps all backups, and the command says so', async () => {
        await runAs(WRITER, 'backup', at('locked'), recipient);
        const { code, output } = await runAs(WRITER, 'backup', at('locked'), recipient, '--keep', '1');
        expect([code, output]).toEqual([
          0,
          expect.stringMatching(/recorded it.*older ones remain: cannot remove .* 403 AccessDenied/s),
        ]);
        expect(await listed('locked')).toHaveLength(2);
      });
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
          commandsIn(`docs/operations/${page}`, heading)
            .join('')
            .replace('https://s3.example.com', RELAY_URL),
        );
      const guestReads = (): Promise<string> =>
        machines.run(
          GUEST,
          `for node in 1 2 3; do for path in self latest/user-data; do curl -sSf "http://10.0.0.$node/$path?consistency=linearizable"; done; done`,
        );
      const backups = async (): Promise<{ cluster: string; version: number }[]> =>
        JSON.parse(
          await operate(
            `(set -a; . <(grep ^AWS_ backup.env); metadctl backups s3://${BUCKET}/metad -o json)`,
          ),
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
        await follow('start-a-cluster.md');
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

      test('Set it up: one voter stores a backup, and the others skip', async () => {
        expect(await follow(PAGE, '## Set it up')).toMatch(/last backup: \d+s ago.*newest.*is intact/s);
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
        await onAll(`sed -i s/^EVERY=.*/EVERY=1s/ /etc/metad/backup.env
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
        await follow(PAGE, '## After a restore');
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
  },
);
