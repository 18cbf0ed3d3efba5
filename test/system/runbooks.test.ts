import { afterEach, beforeAll, describe, expect, test } from 'vitest';
import { waitUntil } from '../harness/wait-until.ts';
import { commandsIn, commandsToStartCluster } from './document.ts';
import { Machines } from './machines.ts';
import { RELEASE, ROOT, sh } from './shell.ts';
import { printTimeToServe, UNTIL_READY } from './time-to-serve.ts';

/** The addresses in the documents. */
const SERVERS = ['10.0.0.1', '10.0.0.2', '10.0.0.3', '10.0.0.4', '10.0.0.5', '10.0.0.6'];
const OPERATOR = '10.0.0.9';
const WEB_1 = '10.0.0.11';
const RUNNING = '../guide/keep-it-running.md';

// Each command of these pages runs as it is written, on the machine of an operator who begins with bare Debian servers.
describe('the runbooks', () => {
  let machines: Machines;
  const operate = (commands: string): Promise<string> => machines.run(OPERATOR, commands);
  const onNode = (commands: string): Promise<string> => operate(`ssh root@10.0.0.1 '${commands}'`);
  const pidOfNode = async (): Promise<number> => Number(await onNode('systemctl show -P MainPID metad'));
  const follow = async (page: string, heading?: string): Promise<void> => {
    for (const commands of commandsIn(`docs/operations/${page}`, heading)) await operate(commands);
  };

  beforeAll(async () => {
    machines = await Machines.connect();
    return () => machines.stop();
  });

  beforeAll(async () => {
    for (const address of [...SERVERS, OPERATOR, WEB_1]) await machines.add(address);
    for (const address of SERVERS) machines.start(address);
    await sh(`cp ${RELEASE}/*_amd64.deb ${machines.rootOf(OPERATOR)}/root`);
    for (const address of SERVERS)
      await operate(`until ssh -o ConnectTimeout=1 root@${address} true; do sleep 0.2; done`);
  });

  afterEach(async () => {
    await operate('metadctl status --wait && metadctl check health');
    expect(await machines.run(WEB_1, 'curl --silent http://10.0.0.1/self')).toBe('/node/role\tweb\n');
  });

  test('Start a cluster', async () => {
    for (const commands of commandsToStartCluster()) await operate(commands);
  });

  test('the service has no privilege but port 80, survives a reload, and starts again after a crash', async () => {
    const pid = await pidOfNode();
    expect(await onNode(`stat -c %U /proc/${pid}; grep CapEff /proc/${pid}/status`)).toMatch(
      /^metad\nCapEff:\t0+400\n$/,
    );
    await onNode('systemctl reload metad');
    await waitUntil(() => onNode('journalctl --unit metad | grep reloaded'), 'the reload');
    expect(await pidOfNode()).toBe(pid);
    await onNode(`kill -9 ${pid}`);
    await waitUntil(async () => ![0, pid].includes(await pidOfNode()), 'a new process');
  });

  test('a leader that systemd stops hands over the lead', async () => {
    await operate('metadctl transfer-leader 1');
    const pid = await pidOfNode();
    expect(await onNode(`systemctl restart metad; journalctl -o cat _PID=${pid}`)).toMatch(
      /"stopping".*"node [23] leads".*"stopped"/s,
    );
  });

  test('a single node serves from the package, and starts again if its exit hangs', async () => {
    const address = '10.0.0.5';
    const onServer = (commands: string): Promise<string> =>
      operate(`ssh root@${address} 'set -e; ${commands}'`);
    await sh(
      `install -m 644 ${RELEASE}/*_amd64.deb ${ROOT}/test/system/hanging-exit.cjs ${machines.rootOf(address)}/opt`,
    );
    await onServer('systemctl set-environment NODE_OPTIONS=--require=/opt/hanging-exit.cjs');
    await printTimeToServe('the Debian package', () =>
      onServer(`
        apt install -y /opt/metad_*.deb
        echo id: 1 >> /etc/metad/metad.yaml
        systemctl enable --now metad
        ${UNTIL_READY}
      `),
    );
    await onServer('systemctl kill --kill-whom main --signal USR2 metad');
    await waitUntil(
      async () =>
        /a fault for the test.*status=9\/KILL.*metad is up/s.test(await onServer('journalctl --unit metad')),
      'the reason, the kill and a new start in the log',
    );
    await onServer('apt purge -y metad');
  });

  test('Monitoring', async () => {
    await follow(RUNNING, '## Set up alerts');
    const ask = (path: string): Promise<string> => operate(`curl -sS 'http://10.0.0.5:9090/api/v1/${path}'`);
    await waitUntil(
      async () => (await ask('targets')).match(/"health":"up"/g)?.length === 3,
      'three nodes',
      5 * 60_000,
    );
    expect(await ask('rules')).toContain('MetadNodeDown');
  });

  test('Certificates', async () => {
    await follow('learners.md', '### TLS on the manage port');
    await follow('certificates.md');
  });

  test('Hosts, credentials and a full disk', async () => {
    // The page's examples assume these hosts and tenants.
    await operate(`
      metadctl host add db-1 10.0.0.21 --tenant red
      metadctl host add db-2 10.0.0.22 --tenant blue
      metadctl host add monitor 10.0.0.90 --allow /nodes --no-expose`);
    await follow('hosts.md');
    await follow('access.md', '## Credentials');
    await follow('incidents.md', '## A full disk');
  });

  test('Back up and restore', async () => {
    for (const heading of ['## Back up', '## Restore']) await follow('backup-and-restore.md', heading);
    await operate('metadctl confirm-restore --yes');
  });

  test('Upgrade', async () => {
    await operate(`
      dpkg-deb --raw-extract metad_*.deb new
      sed -i 's/^Version: .*/Version: 99.0.0/' new/DEBIAN/control
      sed -i 's/PACKAGE_VERSION = .*/PACKAGE_VERSION = "99.0.0";/' new/usr/lib/metad/lib/metad/dist/*.js
      echo '# a new comment' >> new/usr/share/metad/metad.yaml
      rm metad_*.deb
      dpkg-deb -Znone --build new metad_99.0.0_amd64.deb
      rm -r new
    `);
    await follow(RUNNING, '## Upgrade');
    expect((await operate('metadctl status')).match(/ 99\.0\.0 /g)).toHaveLength(3);
  });

  test('an upgrade leaves a node running if the new release would refuse its settings', async () => {
    const pid = await pidOfNode();
    await onNode('echo election_timeout: 5ms >> /etc/metad/metad.yaml');
    await operate('scp metad_*.deb root@10.0.0.1:/tmp/metad.deb');
    expect(await onNode('dpkg --install /tmp/metad.deb 2>&1')).toMatch(
      /expected a duration .*still runs the old one/s,
    );
    expect(await pidOfNode()).toBe(pid);
    await onNode('sed -i /election_timeout/d /etc/metad/metad.yaml');
  });

  test('Restore a new backup', async () => {
    await operate('metadctl backup metad.backup --force');
    await follow('backup-and-restore.md', '## Restore');
    await operate('metadctl confirm-restore --yes');
  });

  test('Add or replace a node', async () => {
    await follow('add-a-node.md');
    expect(await machines.run(WEB_1, `curl --silent 'http://10.0.0.6/self?consistency=linearizable'`)).toBe(
      '/node/role\tweb\n',
    );
  });

  test('Incidents', () => follow('incidents.md', '## Find the cause'));

  test('the data outlives the package', async () => {
    expect(await operate(`ssh root@10.0.0.3 'apt purge -y metad && ls /var/lib/metad'`)).toContain('log.db');
  });
});
