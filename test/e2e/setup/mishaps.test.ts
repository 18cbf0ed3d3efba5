import { X509Certificate } from 'node:crypto';
import { symlinkSync } from 'node:fs';
import { expect, test } from 'vitest';
import { PREVIOUS_RELEASE } from '../../harness/previous-release.ts';
import { LONG_ONLY } from '../../runner/skips.ts';
import { NEEDS_ROOT, OPERATOR } from './lab.ts';
import { InstalledSite, PACKAGE, SHARE } from './site.ts';

// The `cluster` commands when the operator's picture of the cluster is wrong.

const ONE = '10.0.0.1';
const THREE = [ONE, '10.0.0.2', '10.0.0.3'];
const SLOW = { ...NEEDS_ROOT, timeout: 600_000 };
const LONG = { ...SLOW, ...LONG_ONLY };
const COPY = '--dir copy --context copy';

async function expectRefusal(site: InstalledSite, args: string, text: RegExp, code = 4): Promise<void> {
  expect(await site.run(`metadctl cluster ${args}`), args).toEqual({
    code,
    output: expect.stringMatching(text),
  });
}

/** Restarts a node with a manage port that the operator does not reach, as behind a firewall. */
async function hideManagePort({ lab }: InstalledSite, address: string): Promise<void> {
  await lab.ok(
    address,
    'systemctl kill; sed -i s/:9611/:9612/ /etc/metad/metad.yaml; systemctl enable metad',
  );
  await lab.ok(
    OPERATOR,
    `metadctl status --wait --endpoints https://${address}:9612 --ca pki/ca.crt --token_file pki/manage-token`,
  );
}

async function takeBackup(site: InstalledSite): Promise<string> {
  return /checksum +(\w+)/.exec(await site.ok('metadctl backup first.backup'))?.[1] ?? '';
}

test(
  'a restore spares a node that runs, names newer data, can be abandoned, and retires for good',
  SLOW,
  async () => {
    const site = await InstalledSite.open(ONE);
    const { lab } = site;
    const restore = `restore first.backup 10.0.0.4 ${PACKAGE} --checksum ${await takeBackup(site)}`;
    await site.ok('cp -a pki copy; cp copy/cluster-token copy/manage-token');
    await expectRefusal(
      site,
      `${restore} --yes ${COPY}`,
      /has a quorum.*node 1 runs.*its manage port failed/s,
    );
    await site.ok('cp pki/manage-token copy');

    await lab.ok(ONE, 'systemctl kill');
    await lab.crash(OPERATOR, `metadctl cluster ${restore}`, /after cluster.json .*unfinished/);
    await lab.ok(ONE, 'systemctl enable metad');
    await site.ok(
      `metadctl put /later yes --endpoints https://${ONE}:9611 --ca pki/ca.crt --token_file pki/manage-token`,
    );
    await expectRefusal(site, `${restore} --yes`, /has a quorum.*--abandon/s);
    await lab.ok(ONE, 'systemctl kill');
    await expectRefusal(
      site,
      restore,
      /Node 1 at 10\.0\.0\.1 has version \d{15}, but the backup has only version 3.*--abandon/s,
      2,
    );
    await site.ok('metadctl cluster restore --abandon');
    expect(site.record.nodes).toEqual([{ id: 1, address: ONE }]);

    expect(await site.ok(`metadctl cluster ${restore} --yes`)).toMatch(
      /last write in the backup was made \w+ ago/,
    );
    await site.ok('metadctl confirm-restore --yes');
    await site.expectWorking(['10.0.0.4']);
    await expectRefusal(site, `renew --yes ${COPY}`, /node 1 at 10\.0\.0\.1 is retired.* at 10\.0\.0\.4/);
    await expectRefusal(
      site,
      `restore first.backup --yes ${COPY}`,
      /has a quorum.*10\.0\.0\.4: node 2 runs/s,
    );
    expect(await lab.run(ONE, 'metad --config /etc/metad/metad.yaml')).toEqual({
      code: 1,
      output: expect.stringContaining('is retired'),
    });
  },
);

test('a node that a restore has not reached is not forgotten', SLOW, async () => {
  const site = await InstalledSite.open(ONE);
  const { lab } = site;
  await takeBackup(site);
  await site.ok('cp -a pki copy');
  await lab.ok(ONE, 'systemctl kill; echo exit 255 > /etc/forced-command');
  expect(await site.ok(`metadctl cluster restore first.backup 10.0.0.4 ${PACKAGE} --yes`)).toContain(
    'not retired',
  );
  await lab.ok(ONE, 'rm /etc/forced-command');
  await expectRefusal(site, `renew --yes ${COPY}`, /another cluster with the same keys is at 10\.0\.0\.4/);

  await lab.ok('10.0.0.4', 'systemctl kill');
  await lab.ok(ONE, 'systemctl enable metad');
  await site.ok(
    `metadctl status --wait --endpoints https://${ONE}:9611 --ca pki/ca.crt --token_file pki/manage-token`,
  );
  await expectRefusal(site, 'restore pki/backups --yes', /has a quorum.*10\.0\.0\.1: node 1 runs/s);

  await hideManagePort(site, ONE);
  await expectRefusal(site, 'restore pki/backups --yes', /has a quorum.*10\.0\.0\.1: node 1 runs/s);
  await expectRefusal(site, 'renew --yes', /another cluster with the same keys is at 10\.0\.0\.1/);

  // For the old copy, only the context prod names the new cluster.
  await lab.ok(ONE, 'systemctl kill');
  await hideManagePort(site, '10.0.0.4');
  await expectRefusal(site, `restore first.backup --yes ${COPY}`, /has a quorum.*10\.0\.0\.4: node 2 runs/s);
});

test('a restore is abandoned as advised, without SSH to its first machine', SLOW, async () => {
  const site = await InstalledSite.open(ONE);
  const { lab } = site;
  await takeBackup(site);
  await site.ok('cp -a pki "a copy"');
  const flags = '--dir "a copy" --context copy';
  await lab.crash(
    OPERATOR,
    `metadctl cluster restore first.backup 10.0.0.4 10.0.0.5 ${PACKAGE} --force --yes ${flags}`,
    /to start 10\.0\.0\.5/,
  );
  await lab.ok('10.0.0.4', 'echo exit 255 > /etc/forced-command');
  const abandon = /instead, run (.*)/.exec((await site.run(`metadctl cluster renew ${flags}`)).output)?.[1];
  expect(await site.run(`${abandon}`)).toEqual({
    code: 2,
    output: expect.stringMatching(/10\.0\.0\.4 runs the new cluster.*Turn it off/),
  });
  await lab.ok('10.0.0.4', 'systemctl kill');
  expect(await site.ok(`${abandon} --yes`)).toContain('10.0.0.1 has its old data again');
  await lab.ok('10.0.0.4', 'rm /etc/forced-command; systemctl enable metad');
  await expectRefusal(site, `renew --yes ${flags}`, /another cluster with the same keys is at 10\.0\.0\.4/);
});

test('a fault is named before it replaces what works', SLOW, async () => {
  const site = await InstalledSite.open(ONE);
  const { lab } = site;
  await site.ok(`metadctl cluster schedule-backups ${SHARE}`);
  // The system's age must be able to use the key that the schedule has generated.
  expect(await site.ok('age-keygen -y pki/backup.key')).toMatch(/^age1\w{58}$/m);
  const before = await site.files(ONE);
  await lab.ok(
    ONE,
    'echo Authorized use only > /etc/banner; echo the disk is read-only > /etc/sandbox-fault',
  );
  await expectRefusal(
    site,
    `schedule-backups ${SHARE}-2`,
    /10\.0\.0\.1: the backup has failed.*the disk is read-only/s,
    1,
  );

  await lab.ok(ONE, 'echo "xff: perhaps" >> /etc/metad/metad.yaml');
  await expectRefusal(site, `restore ${SHARE} --force --yes`, /would not start with its settings: .*xff/, 1);
  await lab.ok(ONE, 'sed -i /xff/d /etc/metad/metad.yaml');

  // The first command waits at its question, until it is killed.
  await site.ok(`cp -a pki copy; touch log; exec > /dev/null 2>&1
    tail -f /dev/null | script -fc 'echo $$ > pid; exec metadctl cluster restore ${SHARE} --force' log &`);
  await expect.poll(() => lab.read(OPERATOR, 'home/log'), { timeout: 120_000 }).toContain('y/N');
  await expectRefusal(
    site,
    `renew ${COPY}`,
    /another metadctl cluster command is working on this machine \(process \d+/,
  );
  for (const args of [`--add 10.0.0.2 --ssh admin ${PACKAGE}`, '--add 10.0.0.2', `${ONE} --ssh admin`])
    expect(await site.run(`metadctl init ${args} ${COPY}`), args).toEqual({
      code: 4,
      output: expect.stringContaining('another metadctl cluster command is working'),
    });
  expect(await site.ok('metadctl cluster renew --dry-run')).toContain('1. give 10.0.0.1 a new certificate');
  await site.ok('kill -KILL $(cat pid)');
  expect(await site.files(ONE)).toBe(before);
  await site.ok(`metadctl cert node --dir copy --id 1 --address ${ONE},lb.example --force`);
  const [made, etc] = [lab.path(OPERATOR, 'home/copy'), lab.path(ONE, 'etc/metad')];
  await site.ok(`cp ${made}/node-1.crt ${made}/node-1.key ${etc}`);
  await site.ok('metadctl cluster renew');
  expect(new X509Certificate(lab.read(OPERATOR, 'home/pki/node-1.crt')).subjectAltName).toContain(
    'lb.example',
  );

  await lab.ok(ONE, `echo 'echo Log in as debian.; exit 142' > /etc/forced-command`);
  await expectRefusal(site, 'renew --ssh root', /10\.0\.0\.1: Log in as debian\.\n.*--ssh USER/, 5);
});

test('dry runs and unanswered questions change nothing', LONG, async () => {
  const site = await InstalledSite.open();
  const { lab } = site;
  await site.ok(`metadctl cluster schedule-backups ${SHARE}; age-keygen -o other.key`);
  symlinkSync(ONE, lab.path('10.0.0.41'));
  const before = await site.files(...THREE, '10.0.0.4');
  const plans = {
    [`upgrade ${PACKAGE}`]: 'make sure that 10.0.0.2 is healthy',
    [`schedule-backups ${SHARE}-2`]: `store one backup in ${SHARE}-2`,
    [`add-learner 10.0.0.4 ${PACKAGE}`]: 'set up an invited learner at 10.0.0.4',
    [`replace 2 10.0.0.4 ${PACKAGE}`]: 'let node 4 vote in place of node 2',
    'move 10.0.0.41': 'restart node 1 at 10.0.0.41',
    [`restore ${SHARE} 10.0.0.4 --force ${PACKAGE}`]: 'stop node 3 at 10.0.0.3, and mark its data as retired',
  };
  for (const [args, step] of Object.entries(plans))
    expect(await site.ok(`metadctl cluster ${args} --dry-run`)).toContain(step);
  expect((await site.ok('metadctl cluster move 10.0.0.41 --dry-run')).match(/.*node 1 runs/g)).toEqual([
    '  10.0.0.1 = 10.0.0.41: node 1 runs',
  ]);
  const newKey = 'schedule-backups --recipient $(age-keygen -y other.key)';
  await expectRefusal(
    site,
    newKey,
    /backup\.key decrypts the existing backups, but will not decrypt the new ones/,
    2,
  );
  await expectRefusal(site, `${newKey} --identity pki/backup.key`, /none of these keys/, 2);
  await lab.ok('10.0.0.3', 'systemctl kill; touch /etc/metad.held');
  await expectRefusal(
    site,
    `replace 2 10.0.0.4 ${PACKAGE}`,
    /Node 2 is healthy, but will be removed.*node 3/,
    2,
  );
  await expectRefusal(site, `upgrade ${PACKAGE}`, /10\.0\.0\.3: the package is on hold/);
  await lab.ok('10.0.0.3', 'echo "xff: [" >> /etc/metad/metad.yaml');
  await expectRefusal(site, 'replace 3', /would not start with its settings/, 1);
  await lab.ok('10.0.0.3', 'sed -i "s/xff.*/listen: 10.0.0.99:80/" /etc/metad/metad.yaml');
  await expectRefusal(
    site,
    'replace 3',
    /does not have the address that the node would listen on \(listen: 10\.0\.0\.99\)/,
    1,
  );
  await lab.ok('10.0.0.3', 'sed -i /^listen:/d /etc/metad/metad.yaml; systemctl enable metad');
  await lab.ok(ONE, 'sed -i s,lib/metad,lib/typo, /etc/metad/metad.yaml');
  await expectRefusal(
    site,
    `restore ${SHARE} --force --yes`,
    /lib\/typo does not contain the data of the running node/,
    1,
  );
  await lab.ok(ONE, 'sed -i s,lib/typo,lib/metad, /etc/metad/metad.yaml');
  expect(await site.files(...THREE, '10.0.0.4')).toBe(before);
  await site.ok('metadctl status --wait');
  await site.expectWorking(THREE);
  await site.ok(
    `metadctl cluster ${newKey} --identity other.key && metadctl verify ${SHARE} --identity other.key`,
  );

  const second =
    await site.run(`mkdir ann; cd ann; metadctl token create ann --scope admin -o value > token; export METADCTL_CONFIG=contexts
    metadctl context add prod --endpoints https://${ONE}:9611 --ca ../pki/ca.crt --token_file token
    metadctl context use prod; metadctl init --add 10.0.0.4`);
  expect(second.output).toMatch(
    /needs ca\.key, cluster-token and manage-token.*personal token is not enough/,
  );

  for (const address of THREE) await lab.ok(address, 'systemctl disable metad');
  await lab.ok('10.0.0.2', 'echo damaged > /var/lib/metad/quarantined.txt');
  await expectRefusal(
    site,
    `upgrade ${PACKAGE}`,
    /^(?!.*restore).*node 3 is stopped.*Start the stopped nodes at 10\.0\.0\.1, 10\.0\.0\.3 with.*firewall/s,
    5,
  );
  await lab.ok('10.0.0.2', 'rm /var/lib/metad/quarantined.txt');
  await expectRefusal(site, 'renew', /The service at 10\.0\.0\.1 is disabled/, 2);
});

test(
  'a restore that has emptied voters is abandoned, and the old cluster has all its writes',
  LONG,
  async () => {
    const site = await InstalledSite.open();
    await takeBackup(site);
    await site.write();
    await site.lab.crash(
      OPERATOR,
      'metadctl cluster restore first.backup --force --yes',
      /to start 10\.0\.0\.2/,
    );
    await expectRefusal(site, 'restore --abandon', /The new cluster has started at 10\.0\.0\.1/, 2);
    const output = await site.ok('metadctl cluster restore --abandon --yes');
    for (const [, address = '', command = ''] of output.matchAll(
      /^(\S+) has its old data again.*there: (.*)/gm,
    ))
      await site.lab.ok(address, command);
    await site.ok('metadctl status --wait');
    await site.expectWorking(THREE);
    await expectRefusal(site, 'restore --abandon', /nothing to abandon/);
  },
);

test(
  "a restore needs no ca.key, takes any spelling of data_dir, and finds metadctl's own backups",
  LONG,
  async () => {
    const site = await InstalledSite.open(ONE);
    await takeBackup(site);
    await site.lab.ok(ONE, `systemctl kill; sed -i 's|^data_dir.*|&/|' /etc/metad/metad.yaml`);
    const etc = site.lab.path(ONE, 'etc/metad');
    await site.ok(`rm -r pki; mkdir pki; cp ${etc}/ca.crt ${etc}/cluster-token ${etc}/manage-token pki`);
    await expectRefusal(
      site,
      `restore first.backup 10.0.0.4 --yes ${PACKAGE}`,
      /ca\.key is missing.*CA rotation/,
      1,
    );
    await site.ok(`metadctl cluster restore first.backup ${ONE} --yes`);
    await site.ok('metadctl confirm-restore --yes');
    await site.expectWorking([ONE]);
    expect(await site.ok('metadctl cluster restore first.backup --force --dry-run')).toMatch(
      /The backup is from the cluster \S+, but pki records a different cluster/,
    );
    await site.ok('age-keygen -o pki/backup.key && metadctl verify pki/backups');
    expect(await site.ok('metadctl cluster restore pki/backups --force --yes')).toMatch(
      /after-restore\.backup is intact.*The backup was taken \w+ ago/s,
    );
    await site.ok('metadctl confirm-restore --yes');
    await site.expectWorking([ONE]);
  },
);

test('after an upgrade, a restore goes back to the previous release', LONG, async () => {
  const site = await InstalledSite.open(ONE, 'old.deb');
  await site.ok(`metadctl cluster upgrade ${PACKAGE}`);
  await site.lab.ok(ONE, 'systemctl stop metad; apt-get install old.deb');
  await site.ok('metadctl cluster restore pki/backups --yes');
  expect(await site.ok('metadctl status')).toContain(` ${PREVIOUS_RELEASE.version} `);
  await site.expectWorking([ONE]);
});
