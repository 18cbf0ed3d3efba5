import { X509Certificate } from 'node:crypto';
import { existsSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { PREVIOUS_RELEASE } from '../../harness/previous-release.ts';
import { LONG_ONLY } from '../../runner/skips.ts';
import { Lab, NEEDS_ROOT, OPERATOR } from './lab.ts';
import { InstalledSite, PACKAGE, SHARE } from './site.ts';

const THREE = ['10.0.0.1', '10.0.0.2', '10.0.0.3'];
const SLOW = { ...NEEDS_ROOT, timeout: 600_000 };
const LONG = { ...NEEDS_ROOT, ...LONG_ONLY, timeout: 1_200_000 };
const DAY_MS = 86_400_000;

function refusal(text: RegExp, code = 4): unknown {
  return { code, output: expect.stringMatching(text) };
}

function daysLeft(pem: string): number {
  return Math.round((new X509Certificate(pem).validToDate.getTime() - Date.now()) / DAY_MS);
}

/** Runs metadctl with a clock that is behind. */
function daysAgo(days: number): string {
  return `NODE_OPTIONS="--import=data:text/javascript,Date.now=(n=>()=>n()-${days * DAY_MS})(Date.now)"`;
}

test(
  'one command revives an expired cluster of the previous release, and one upgrades it',
  SLOW,
  async () => {
    const lab = await Lab.open();
    const site = new InstalledSite(lab);
    lab.buildOldRelease();
    await site.ok(`apt-get install old.deb; ${daysAgo(400)} metadctl cert ca --dir pki`);
    await site.ok(`metadctl init ${THREE.join(' ')} --ssh admin --package old.deb`);
    await site.addGuests();
    for (const [at, address] of THREE.entries()) {
      await site.ok(
        `${daysAgo(400)} metadctl cert node --dir pki --id ${at + 1} --address ${address},name.example --days 365 --force`,
      );
      await lab.ok(
        address,
        `systemctl kill; cat ${lab.path(OPERATOR, `home/pki/node-${at + 1}.crt`)} > /etc/metad/node-${at + 1}.crt`,
      );
    }
    await site.ok('apt-get install metad.deb');
    expect(await site.run(`metadctl cluster upgrade ${PACKAGE}`)).toEqual(
      refusal(/no member of the cluster responds: .*ECONNREFUSED/, 5),
    );

    expect(await site.ok('metadctl cluster renew --ssh admin --days 365')).toContain('the cluster works');
    await site.expectWorking(THREE);
    expect(
      new X509Certificate(lab.read('10.0.0.2', 'etc/metad/node-2.crt')).checkHost('name.example'),
    ).toBeDefined();

    await lab.ok('10.0.0.3', 'systemctl kill');
    const before = await site.files(...THREE);
    expect(await site.run(`metadctl cluster upgrade 10.0.0.1 ${PACKAGE}`)).toEqual(
      refusal(/restart of node 1 would cost the cluster its quorum/),
    );
    expect(await site.files(...THREE)).toBe(before);
    expect(await site.ok(`metadctl cluster upgrade ${PACKAGE}`)).toMatch(
      /^wrote pki\/backups\/.*\n10\.0\.0\.3 runs .*last only a year/ms,
    );
    expect(await site.ok('metadctl status')).not.toContain(` ${PREVIOUS_RELEASE.version} `);
    expect(await site.ok(`metadctl cluster upgrade ${PACKAGE} --renew`)).not.toContain('wrote');
    expect(daysLeft(lab.read('10.0.0.1', 'etc/metad/node-1.crt'))).toBe(3650 - 400);
    await site.expectWorking(THREE);
    expect(await site.run('metadctl cluster upgrade --package old.deb')).toEqual(
      refusal(RegExp(`which is newer than ${PREVIOUS_RELEASE.version}`)),
    );
  },
);

test(
  'an upgrade refuses a cluster below feature level 10, or of a release that is too old',
  SLOW,
  async () => {
    const [one = ''] = THREE;
    const site = new InstalledSite(await Lab.open());
    const { lab } = site;
    lab.buildOldRelease();
    await site.ok(
      `apt-get install old.deb; METAD_MAX_FEATURE_LEVEL=9 metadctl init ${one} --ssh admin --package old.deb`,
    );
    await site.ok('apt-get install metad.deb');
    const upgrade = `metadctl cluster upgrade ${PACKAGE} --force`;
    expect(await site.run(upgrade)).toEqual(
      refusal(
        /nothing was changed, because the cluster has feature level 9.*remove the setting max_feature_level/,
      ),
    );

    // No older release is built, so a server with the node's certificate reports one.
    writeFileSync(
      lab.path(one, 'home/old-node.mjs'),
      `import { readFileSync } from 'node:fs';
    import { createServer } from 'node:https';
    const [cert, key] = ['crt', 'key'].map((ending) => readFileSync('/etc/metad/node-1.' + ending));
    const status = JSON.stringify({ Ok: { id: 1, release: '0.10.0', membership_config: {} } });
    createServer({ cert, key }, (_, response) => response.end(status)).listen(9611, '${one}');`,
    );
    await lab.ok(one, 'systemctl stop metad; setsid "$NODE" old-node.mjs > /dev/null 2>&1 &');
    await site.ok(
      `curl -sS --cacert pki/ca.crt --retry 30 --retry-delay 1 --retry-connrefused https://${one}:9611`,
    );
    expect(await site.run(upgrade)).toEqual(
      refusal(
        /node 1 runs a release older than 0\.11\.0; upgrade all nodes to 0\.11\.0 first, or stop all/,
        1,
      ),
    );
    expect(lab.read(one, 'etc/metad.release').trim()).toBe(PREVIOUS_RELEASE.version);
  },
);

test('all machines are lost, and one command restores the cluster at other addresses', SLOW, async () => {
  const site = await InstalledSite.open();
  const { lab } = site;
  expect(daysLeft(lab.read('10.0.0.1', 'etc/metad/node-1.crt'))).toBe(3650);
  expect(await site.ok(`metadctl cluster add-learner 10.0.0.6 ${PACKAGE}`)).toContain(
    'metadctl gateway assign NAME... --prefer https://10.0.0.6:9611',
  );
  expect(readdirSync(lab.path('10.0.0.6', 'etc/metad')).sort()).toEqual([
    'invitation',
    'learner.crt',
    'learner.key',
    'metad.yaml',
  ]);
  const { subjectAltName, keyUsage } = new X509Certificate(lab.read('10.0.0.6', 'etc/metad/learner.crt'));
  expect([subjectAltName, keyUsage]).toEqual(['IP Address:10.0.0.6', ['1.3.6.1.5.5.7.3.1']]);
  const [, checksum] =
    /with the checksum (\w+)/.exec(await site.ok(`metadctl cluster schedule-backups ${SHARE} --keep 2`)) ??
    [];
  expect(lab.read('commands')).not.toContain(lab.read(OPERATOR, 'home/pki/backup-token').trim());

  const files = await site.files(...THREE);
  expect(await site.run(`metadctl cluster restore ${SHARE} --yes`)).toEqual(refusal(/has a quorum.*--force/));
  const restore = `metadctl cluster restore ${SHARE} 10.0.0.4 10.0.0.5 10.0.0.2 ${PACKAGE}`;
  // The leader stops last. Otherwise, an election could leave an entry on node 1 that the restore would warn about.
  const leadsSecond = /^2 +\S+ +leader/m.test(await site.ok('metadctl status'));
  for (const address of leadsSecond ? ['10.0.0.3', '10.0.0.2'] : ['10.0.0.2', '10.0.0.3'])
    await lab.ok(address, 'systemctl kill');
  await lab.ok('10.0.0.3', 'touch /etc/asks-for-password');
  expect(await site.run(restore)).toEqual(
    refusal(new RegExp(`${checksum}.*pass it with --checksum`, 's'), 2),
  );
  expect(await site.run(`${restore} --checksum ${'0'.repeat(16)}`)).toEqual(
    refusal(/nothing was changed/, 6),
  );
  await lab.ok('10.0.0.3', 'rm /etc/asks-for-password');
  expect(await site.files(...THREE)).toBe(files);
  await lab.ok('10.0.0.3', 'touch /etc/asks-for-password');

  const begun = await lab.crash(OPERATOR, `${restore} --checksum ${checksum}`, /to start 10\.0\.0\.5/);
  const { cluster } = site.record;
  expect(await site.run('metadctl cluster renew')).toEqual(refusal(/a restore is not finished/));
  expect((await site.run('metadctl check health')).output).toContain('a restore is not finished');
  // The new cluster takes a write, and loses a machine, before the restore goes on.
  await site.write();
  await site.lose('10.0.0.5');
  const output = await site.ok(`${restore} --checksum ${checksum}`);
  expect(output).toContain(
    'metad-gateway use https://10.0.0.4:9611,https://10.0.0.5:9611,https://10.0.0.2:9611 --force',
  );
  expect(output).toContain('until you run metadctl confirm-restore');
  await site.ok('metadctl confirm-restore --yes');
  expect(begun).toMatch(/stopped the old node 1\n.*serves the new cluster/s);
  expect(output).toMatch(/could not stop the old node 3 at 10\.0\.0\.3 permanently, so it is not retired/);
  expect(output).toContain('add them on each new machine too');
  expect(site.record.cluster).toBe(cluster);
  await site.expectWorking(['10.0.0.2', '10.0.0.4', '10.0.0.5']);
  expect(await lab.ok('10.0.0.2', 'metadctl verify /var/lib/metad/old-*')).toContain('is intact');
  expect(await site.ok(`metadctl backups ${SHARE}`)).toContain(cluster.slice(0, 8));
  expect(await site.ok(`${restore} --checksum ${checksum}`)).toContain('already restored from this backup');
});

test('a single machine needs no SSH to schedule, move, upgrade and restore', SLOW, async () => {
  const site = new InstalledSite(await Lab.open('10.0.0.1'), '10.0.0.1');
  await site.ok('metadctl setup');
  await site.addGuests();
  await site.ok(
    `metadctl cluster schedule-backups ${SHARE}; metadctl backup first.backup; metadctl setup --bridge br0`,
  );
  await site.ok('ip address add 10.0.0.7/24 dev br0');
  symlinkSync('10.0.0.1', site.lab.path('10.0.0.7'));
  expect(await site.run('metadctl setup --address 10.0.0.7')).toEqual(
    refusal(/metadctl cluster move 10\.0\.0\.7/),
  );
  await site.ok(`metadctl cluster move 10.0.0.7 && metadctl cluster upgrade ${PACKAGE} && metadctl setup`);
  expect(site.lab.read('commands')).toContain('metad-gateway use https://10.0.0.7:9611');
  await site.ok('systemctl start metad-backup');

  // The same backup twice must not repeat the versions.
  for (let [times, highest] = [0, 2 ** 40]; times < 2; times += 1) {
    await site.ok('metadctl cluster restore first.backup --force --yes --trust-backup');
    const version = Number(/ leader +(\d+)/.exec(await site.ok('metadctl status'))?.[1]);
    expect(version).toBeGreaterThan(highest + 10_000);
    highest = version;
  }
  await site.expectWorking(['10.0.0.7']);
  // The key of the gateway is newer than the backup.
  expect(JSON.parse(await site.ok('metadctl gateway list -o json'))).toHaveLength(1);

  const copy = site.lab.path('share');
  await site.ok(`cp -a /etc/metad/pki first.backup ${copy}`);
  await site.lose('10.0.0.1');
  await site.ok(`apt-get install; cp -a ${copy}/pki /etc/metad; metadctl cluster restore ${copy}/first.backup 10.0.0.1 --yes
    metadctl confirm-restore --yes
    metadctl setup --bridge br0`);
  await site.expectWorking(['10.0.0.1']);
  expect(site.lab.read('10.0.0.1', 'etc/metad-gateway/gateway.yaml')).toContain('["https://10.0.0.1:9611"]');
  expect(site.lab.read('commands')).not.toMatch(/^\S+ ssh /m);
});

test('a command that is refused changes no machine and no key', SLOW, async () => {
  const site = await InstalledSite.open('10.0.0.1 10.0.0.2');
  const { lab } = site;
  await lab.ok('10.0.0.3', 'apt-get install; metadctl setup --address 10.0.0.3');
  await lab.ok('10.0.0.4', 'apt-get install; mkdir /var/lib/metad; touch /var/lib/metad/state.db');
  await lab.ok('10.0.0.2', 'touch /var/lib/file');
  symlinkSync('10.0.0.1', lab.path('10.0.0.41'));
  symlinkSync('10.0.0.1', lab.path('10.0.0.77'));
  await site.ok('metadctl cert ca --dir rotated; cp -n pki/* rotated || true');
  const machines = [...THREE, '10.0.0.4'];
  const before = await site.files(...machines);
  const faults = {
    'replace 2 10.0.0.3': /10\.0\.0\.3 has a node that does not use the token and the CA in pki/,
    'replace 2 10.0.0.4': /data of another node: \/var\/lib\/metad/,
    'replace 2 10.0.0.1': /10\.0\.0\.1 already belongs to voter 1/,
    'replace 9': /has no voter 9/,
    'schedule-backups /srv/metad --every 1m': /expected at least 1h/,
    'renew --context typo': /found no cluster keys/,
    'renew --dir rotated --context rotated': /does not use the token and the CA in rotated/,
    'add-learner 10.0.0.2': /has the keys of a voter/,
    'add-learner 10.0.0.4': /has the data of another node/,
    'add-learner 10.0.0.5 --for 10.0.0.33': /Make sure that "ssh admin@10\.0\.0\.33" works/,
    'move 10.0.0.41': /would cost the cluster its quorum/,
    'move 10.0.0.77 --force':
      /10\.0\.0\.77: this machine does not have the address that the node would listen on/,
    'move 10.0.0.41 10.0.0.77': /10\.0\.0\.77 and another address that you specified both lead to node 1/,
    'renew 10.0.0.1 10.0.0.5': /10\.0\.0\.5 has no node/,
    'schedule-backups /tmp/backups': /metad-backup service can't write/,
    'schedule-backups "/srv/$(reboot)x y"': /expected an absolute path/,
    'schedule-backups /var/lib/file': /10\.0\.0\.2: the user metad must be able to write/,
    'schedule-backups s3://backups': /10\.0\.0\.1: a bucket needs AWS_ACCESS_KEY_ID/,
    [`schedule-backups ${SHARE} --recipient age1x`]: /expected a public key/,
    'restore missing.backup --force --yes': /missing\.backup/,
  };
  for (const [args, fault] of Object.entries(faults))
    expect(await site.run(`metadctl cluster ${args.replace('$', '\\$')}`), args).toEqual({
      code: expect.toSatisfy((code) => code > 0),
      output: expect.stringMatching(fault),
    });
  expect(await site.files(...machines)).toBe(before);
});

test('all voters have lost their addresses, and their learner follows the move', SLOW, async () => {
  const site = await InstalledSite.open();
  await site.ok(
    `metadctl cluster add-learner 10.0.0.6 ${PACKAGE} --reports; metadctl cluster add-learner 10.0.0.6`,
  );
  expect(await site.ok('metadctl invitation list')).toMatch(/^ID.*\n.* never +reports .*\n$/);
  const moved = THREE.map((address) => address.replace(/\d$/, '4$&'));
  for (const [at, address] of THREE.entries()) {
    symlinkSync(address, site.lab.path(moved[at] ?? ''));
    await site.lab.ok(address, 'systemctl kill');
  }
  expect(await site.ok(`metadctl cluster move ${moved.join(' ')}`)).toMatch(
    /On each hypervisor, run now:.*add-learner 10\.0\.0\.6/s,
  );
  await site.ok('metadctl cluster add-learner 10.0.0.6');
  await site.write();
  await site.expectWorking(moved);
});

test('the member commands keep the keys and the context true', LONG, async () => {
  const site = await InstalledSite.open();
  symlinkSync('10.0.0.2', site.lab.path('10.0.0.42'));
  await site.ok(
    'metadctl cert node --dir pki --id 2 --address 10.0.0.2,10.0.0.42 --force; metadctl cluster renew 10.0.0.2',
  );
  await site.lab.ok(
    '10.0.0.2',
    'systemctl stop metad; sed -i s/10.0.0.2:/10.0.0.42:/ /etc/metad/metad.yaml; systemctl enable metad',
  );
  await site.ok('metadctl member move 2=10.0.0.42:21001; metadctl member remove 3; metadctl status --wait');
  await site.expectWorking(['10.0.0.1', '10.0.0.42']);
  expect(await site.ok('cat pki/cluster.json pki/setup-[12].yaml')).not.toMatch(/10\.0\.0\.2\b/);
});

test("a lost pki is made anew by the manual's recipe", LONG, async () => {
  const site = await InstalledSite.open('10.0.0.1');
  const etc = site.lab.path('10.0.0.1', 'etc/metad');
  await site.ok(`rm -r pki; mkdir pki; cp ${etc}/ca.crt ${etc}/cluster-token ${etc}/manage-token pki
    metadctl cert ca --dir pki-new; cat pki-new/ca.crt >> ${etc}/ca.crt; cat pki-new/ca.crt >> pki/ca.crt
    metadctl cert node --dir pki-new --id 1 --address 10.0.0.1; cp pki-new/node-1.* ${etc}; cp pki-new/ca.crt ${etc}
    cp -rn pki/* pki-new/; rm -r pki; mv pki-new pki`);
  await site.lab.ok('10.0.0.1', 'systemctl reload metad');
  await site.ok(
    `metadctl status --wait; metadctl cluster renew; metadctl init --add 10.0.0.2 --ssh root ${PACKAGE}`,
  );
  await site.expectWorking(['10.0.0.1', '10.0.0.2']);
  expect(existsSync(site.lab.path(OPERATOR, 'home/pki/ca.key'))).toBe(true);
});

test('a renewal after a CA rotation gives a learner a new key', LONG, async () => {
  const site = await InstalledSite.open('10.0.0.1');
  await site.ok(`metadctl cluster add-learner 10.0.0.6 ${PACKAGE}`);
  const learnerKey = () => site.lab.read('10.0.0.6', 'etc/metad/learner.key');
  const old = learnerKey();
  const etc = site.lab.path('10.0.0.1', 'etc/metad');
  await site.ok(`metadctl cert ca --dir pki-new; metadctl cert node --dir pki-new --id 1 --address 10.0.0.1
    cp pki-new/node-1.* pki-new/ca.crt ${etc}; cp -rn pki/* pki-new/ || true; rm -r pki; mv pki-new pki`);
  await site.lab.ok('10.0.0.1', 'systemctl reload metad');
  await site.ok('metadctl status --wait; metadctl cluster renew');
  expect(learnerKey()).not.toBe(old);
  expect(await site.ok('ls pki')).not.toContain('replaced');
  await site.ok('metadctl cluster renew');
});
