import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { PREVIOUS_RELEASE } from '../../harness/previous-release.ts';
import { RELAY_URL } from '../relay.ts';
import { READER, WITH_SEAWEED } from '../seaweed.ts';
import { RELEASE, ROOT } from '../shell.ts';
import { HYPERVISOR, OPERATOR, RECOVER, RUNNING, useServers } from './servers.ts';

// This release's metadctl looks after nodes of the previous release, while things go wrong.

const OLD = ['10.0.0.1', '10.0.0.2', '10.0.0.3'];
const MOVED = ['10.0.0.31', '10.0.0.32', '10.0.0.33'];
const NEW = '10.0.0.41';
const RESTORE = `metadctl cluster restore s3://backups/metad ${NEW} --yes --package metad_*_amd64.deb`;
const COPY = '--dir copy --context copy';
const [RETIRE = 'false', TAKE_BACK = 'false'] =
  readFileSync(join(ROOT, 'docs/operations/backup-and-restore.md'), 'utf8')
    .split('## Retired nodes')[1]
    ?.match(/(?<=```text\n)[^`]+/g) ?? [];

describe('mishaps', WITH_SEAWEED, () => {
  const servers = useServers([...OLD, NEW]);
  const { operate, on, follow, expectServed } = servers;
  const onAll = async (script: string) => {
    for (const address of OLD) await on(address, script);
  };
  /** After an outage on purpose. */
  const expectServedAgain = async () => {
    await operate('metadctl status --wait; metadctl put /nodes/web-3/secret value-back');
    await on(
      HYPERVISOR,
      ': > /root/seen; timeout 120 sh -c "until grep -q value-back /root/seen; do sleep 0.2; done"; : > /root/seen',
    );
    await expectServed();
  };

  test('install', async () => {
    await servers.install();
    await operate('mkdir old; mv *.deb old');
    await servers.takePackages(RELEASE);
    await operate('apt install -y ./metad_*_amd64.deb');
    await follow(RUNNING, '## Back up every day');
    await operate('cp -a pki copy');
    await expectServed();
  });

  test('a key that may only read does not replace the schedule', async () => {
    const settings = async () => [
      await operate('cat pki/backup.env'),
      await on('10.0.0.1', 'cat /etc/metad/backup.env'),
    ];
    const before = await settings();
    const variables = Object.entries({ ...READER, AWS_ENDPOINT_URL: RELAY_URL }).map((pair) =>
      pair.join('='),
    );
    const command = `${variables.join(' ')} metadctl cluster schedule-backups s3://backups/metad`;
    await expect(operate(command)).rejects.toThrow(/403.*no schedule was changed/s);
    await expect(operate(`AWS_SESSION_TOKEN=x ${command}`)).rejects.toThrow(/belongs to a temporary key/);
    expect(await settings()).toEqual(before);
    await onAll('systemctl start metad-backup');
  });

  test('neither a blocked port nor an old token lets a restore split the cluster', async () => {
    const refusal = /exit code 4.*has a quorum.*node 3 runs/s;
    await onAll(`iptables -A INPUT -s ${OPERATOR} -p tcp --dport 9611 -j DROP`);
    await expect(operate('metadctl cluster restore s3://backups/metad --yes')).rejects.toThrow(refusal);
    await onAll('iptables -F INPUT');
    await operate(
      'cp -a pki stale; for name in manage cluster; do openssl rand -hex 32 > stale/$name-token; done',
    );
    await expect(operate(`${RESTORE} --dir stale --context stale`)).rejects.toThrow(refusal);
    await expectServed();
  });

  test('the old voters return during a restore, which is then abandoned', async () => {
    await onAll('systemctl stop metad');
    await operate(
      `${RESTORE} & until grep -q unfinished pki/cluster.json; do kill -0 $!; sleep 0.02; done; kill -KILL $!`,
    );
    await onAll('systemctl start metad');
    await operate(
      'metadctl put /later yes --endpoints https://10.0.0.1:9611 --ca pki/ca.crt --token_file pki/manage-token',
    );
    await expect(operate('metadctl cluster renew')).rejects.toThrow(/not finished.*--abandon/);
    await expect(operate(RESTORE)).rejects.toThrow(/has a quorum.*--abandon/s);
    await follow(RECOVER, '### Abandon a restore');
    expect(await operate('metadctl get /later -o value')).toBe('yes\n');
    await expectServedAgain();
  });

  test('retired nodes stay retired, until the manual takes that back', async () => {
    await onAll('systemctl stop metad');
    console.log(await operate(RESTORE));
    await expect(operate(`metadctl cluster renew --yes ${COPY}`)).rejects.toThrow(/exit code 4.*is retired/s);
    await on('10.0.0.1', 'systemctl enable metad');
    await servers.reboot('10.0.0.1');
    await expect
      .poll(() => on('10.0.0.1', 'journalctl -n 20 -u metad'), { timeout: 60_000 })
      .toContain('is retired');
    await expect(operate('curl -sS http://10.0.0.1/')).rejects.toThrow(/exit code 7/);

    await on(NEW, RETIRE);
    await onAll(TAKE_BACK);
    await operate('rm -r pki .config/metadctl.yaml; cp -a copy pki; metadctl cluster renew');
    expect(await operate('metadctl get /later -o value')).toBe('yes\n');
    await expectServedAgain();
  });

  test('an upgrade waits for apt, refuses a second one, and is rolled back', async () => {
    const upgrade = 'metadctl cluster upgrade 10.0.0.2 --package metad_*_amd64.deb';
    await on(
      '10.0.0.2',
      'apt-mark hold metad; mount --bind /var/cache /var/cache; mount -o remount,bind,noexec /var/cache',
    );
    await expect(operate(upgrade)).rejects.toThrow(/the package is on hold/);
    // apt locks with fcntl. The structure is that of a write lock on the whole file.
    await on(
      '10.0.0.2',
      `apt-mark unhold metad
      perl -e 'open F, ">>/var/cache/apt/archives/lock"; $lock = pack "sx30", 1; fcntl F, 6, $lock or die; sleep 1 until -e "/run/go"' &> /dev/null < /dev/null &`,
    );
    const output = await operate(`${upgrade} > first.log 2>&1 &
      until ssh ann@10.0.0.2 "sudo sh -c 'grep -qs archives/lock /usr/lib/tmp.*/log'"; do kill -0 $!; sleep 0.2; done
      timeout 60 ${upgrade} ${COPY} || echo "exit code $?"
      ssh ann@10.0.0.2 sudo touch /run/go; wait $!`);
    expect(output).toMatch(/another metadctl cluster command is working.*exit code 4/s);
    const previous = new RegExp(`:21001 .* ${PREVIOUS_RELEASE.version} `, 'g');
    expect((await operate('metadctl status')).match(previous)).toHaveLength(2);
    expect((await follow(RUNNING, '## Roll back an upgrade')).match(previous)).toHaveLength(3);
    await expectServed();
  });

  test('a move stops before the last voter that a gateway reaches', async () => {
    for (const [at, address] of OLD.entries()) await on(address, `ip address add ${MOVED[at]}/24 dev eth0`);
    await on(HYPERVISOR, `iptables -A OUTPUT -d ${MOVED.join()} -j DROP`);
    await expect(follow(RUNNING, '## Move to new addresses')).rejects.toThrow(
      /exit code 4.*node 3 was not moved.*hv1/s,
    );
    await expectServed();
    await on(HYPERVISOR, 'iptables -F OUTPUT');
    expect(await follow(RUNNING, '## Move to new addresses')).toContain('node 3 runs at 10.0.0.33');
    await expectServed();
  });
});
