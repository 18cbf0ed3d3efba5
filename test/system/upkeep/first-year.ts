import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { PREVIOUS_RELEASE } from '../../harness/previous-release.ts';
import { RELEASE, ROOT } from '../shell.ts';
import { HYPERVISOR, RECOVER, RUNNING, useServers } from './servers.ts';

const LEARNER = '10.0.0.6';
const FIRST = ['10.0.0.1', '10.0.0.2', '10.0.0.3', '10.0.0.4', LEARNER];
const LAST = ['10.0.0.41', '10.0.0.42', '10.0.0.43'];

/**
 * One story with each `cluster` command of the guide, for a cluster that the previous release has installed. `learnerIn`
 * is where the gateway's preferred learner is configured.
 */
export function tellFirstYear(learnerIn: 'assignment' | 'file'): void {
  const servers = useServers([...FIRST, ...LAST]);
  const { operate, on, commandsOf, follow, installGateway, takePackages, untilSeen, failures, expectServed } =
    servers;

  test('install the previous release', () => servers.install());

  test('Upgrade', async () => {
    await takePackages(RELEASE);
    const output = await follow(RUNNING, '## Upgrade');
    expect(output).toMatch(/install metad-gateway \S+ there: hv1\n/);
    expect(output).not.toContain('last only a year');
    expect(output).not.toContain('repair');
    expect(await operate('metadctl status')).not.toContain(` ${PREVIOUS_RELEASE.version} `);
    await expectServed();
    await installGateway();
    await expectServed();
  });

  test('Renew the certificates', async () => {
    await follow(RUNNING, '## Renew the certificates');
    await on('10.0.0.2', `openssl x509 -in /etc/metad/node-2.crt -checkend ${9 * 365 * 86_400}`);
    await expectServed();
  });

  test('Back up every day', async () => {
    expect(await follow(RUNNING, '## Back up every day')).toContain('is intact');
    expect(await operate('metadctl status')).toMatch(/last backup: \w+ ago/);
  });

  test('Add a learner', async () => {
    await follow(RUNNING, '## Add a learner');
    await operate(`metadctl gateway assign hv1 --prefer https://${LEARNER}:9611 --wait`);
    await expectServed();
    expect(await on(HYPERVISOR, 'metad-gateway status')).toMatch(/10\.0\.0\.6:9611 is current/);
    if (learnerIn === 'assignment') return;
    await operate(`metadctl gateway assign hv1 --prefer none --wait
      metadctl cluster add-learner ${LEARNER} --for ${HYPERVISOR}`);
    expect(await on(HYPERVISOR, 'grep -A1 ^prefer: /etc/metad-gateway/gateway.yaml')).toContain(LEARNER);
    await expectServed();
  });

  test('Its data is lost', async () => {
    await on('10.0.0.3', 'systemctl stop metad; rm /var/lib/metad/log.db*; systemctl start metad');
    await follow(RECOVER, '### Its data is lost');
    await expectServed();
  });

  test('Its machine is lost', async () => {
    await servers.destroy('10.0.0.3');
    await expect
      .poll(() => operate('metadctl check health || true'), { timeout: 60_000 })
      .toContain('metadctl cluster replace 3');
    await follow(RECOVER, '### Its machine is lost');
    await on('10.0.0.4', 'test -e /etc/metad/backup.env; systemctl start metad-backup');
    await expectServed();
  });

  test('Move to new addresses', async () => {
    const moves = Object.entries({
      '10.0.0.1': '10.0.0.31',
      '10.0.0.2': '10.0.0.32',
      '10.0.0.4': '10.0.0.33',
    });
    for (const [old, address] of moves)
      await on(old, `sysctl net.ipv4.conf.eth0.promote_secondaries=1; ip address add ${address}/24 dev eth0`);
    await follow(RUNNING, '## Move to new addresses');
    for (const [old, address] of moves)
      await on(address, `ip address delete ${old}/24 dev eth0; systemctl start metad-backup`);
    // The gateway must have followed the voters, and not only have its learner.
    await on(LEARNER, 'systemctl stop metad');
    await expectServed('--ignore-absent');
    await on(LEARNER, 'systemctl start metad');
    await expectServed();
  });

  test('Add a second operator', async () => {
    await follow(RUNNING, '## Add a second operator');
    const history = await operate(`export METADCTL_CONFIG=ann.yaml
      metadctl context add prod --endpoints https://10.0.0.31:9611 --ca pki/ca.crt --token_file ann.token
      metadctl context use prod; metadctl put /by ann; metadctl history /by`);
    expect(history).toMatch(/UTC +ann/);
  });

  test('All nodes are lost', async () => {
    await operate('metadctl cluster schedule-backups');
    for (const address of ['10.0.0.1', '10.0.0.2', '10.0.0.4', LEARNER]) await servers.destroy(address);
    await expect.poll(failures, { timeout: 60_000 }).not.toEqual([]);
    // The operator has only a copy of the keys, and answers the question on a terminal.
    const command = commandsOf(RECOVER, '### All nodes are lost').trim();
    const output = await operate(`rm .config/metadctl.yaml; touch log
      (until grep -q 'y/N' log; do sleep 0.2; done; echo y; until grep -q 'Script done' log; do sleep 0.2; done) | script -efc '${command}' log`);
    console.log(output);
    expect(output).toMatch(/checksum +\w{64}.*could not stop the old node 4 at 10\.0\.0\.33/s);
    await on(HYPERVISOR, /metad-gateway use \S+ --force/.exec(output)?.[0] ?? 'false');
    await operate('metadctl confirm-restore --yes');
    await untilSeen();
    await on(HYPERVISOR, ': > /root/seen');
    await expectServed();
    const status = await operate('metadctl status');
    expect(status.match(/10\.0\.0\.4\d:21001 +(leader|follower)/g)).toHaveLength(3);
    expect(await operate('metadctl check health')).not.toContain('was restored');
    for (const address of LAST) await on(address, 'systemctl start metad-backup');
  });

  test('A node survives', async () => {
    for (const address of LAST.slice(1)) await on(address, 'systemctl stop metad; rm -r /var/lib/metad');
    console.log(await operate(commandsOf(RECOVER, '### A node survives').replace('10.0.0.1', `${LAST[0]}`)));
    await operate('metadctl confirm-restore --yes');
    // The only node that served has been restarted.
    await untilSeen();
    await on(HYPERVISOR, ': > /root/seen');
    await expectServed();
  });

  test('Remove everything', async () => {
    const page = readFileSync(join(ROOT, RUNNING), 'utf8');
    const commandFor = (place: string) => new RegExp(`\\| ${place} +\\| \`(.*)\``).exec(page)?.[1] ?? 'false';
    const rest =
      'find /etc /usr /var/lib /var/cache -name "*metad" -o -name "metad[-.]*"; grep metad /etc/passwd || true';
    expect(await on(HYPERVISOR, `apt purge -y metad-gateway > /dev/null; nft list tables; ${rest}`)).toBe('');
    expect(await on('10.0.0.41', `(${commandFor('each node')}) > /dev/null; ${rest}`)).toBe('');
    await operate(`${commandFor('your machine')}; test ! -e pki`);
  });
}
