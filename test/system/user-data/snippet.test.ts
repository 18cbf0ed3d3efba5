import { gzipSync } from 'node:zlib';
import { beforeAll, describe, expect, test } from 'vitest';
import { driveFiles } from '../proxmox-drive.ts';
import { ROOT, sh } from '../shell.ts';
import {
  type Boot,
  bootWithDrive,
  type Files,
  forMock,
  type Outcome,
  SNIPPET,
  SUITES,
} from './boot-with-drive.ts';

const SNIPPET_OF_0_8 = forMock(await sh('git -C "$1" show dde728c:release/gateway/metad.py', ROOT));

const archive = (...parts: string[]): string =>
  `#cloud-config-archive\n${JSON.stringify(parts.map((content) => ({ content })))}`;
const FILES: Files = {
  'meta-data':
    '{"instance-id": "ours", "local-hostname": "vm", "role": "db", "public-keys": ["of-meta-data"]}',
  'vendor-data': archive('#!/bin/sh\necho vendor', '#cloud-config\nntp: {enabled: true, servers: [vendor]}'),
  'user-data': gzipSync(
    archive(
      '## template: jinja\n#!/bin/sh\necho {{ ds.meta_data.role }} {{ v1.local_hostname }} {{ v1.instance_id | length }}',
      '#cloud-config\n{ntp: {servers: [user]}, phone_home: {url: "http://127.0.0.1/phone-home"}, hostname: ours, users: [bob], ssh_authorized_keys: [ours]}',
    ),
  ),
};

const perBoot = (word: string) =>
  `MIME-Version: 1.0\nContent-Type: text/x-shellscript-per-boot\n\n#!/bin/sh\necho ${word}`;
const PER_BOOT = { ...FILES, 'user-data': perBoot('user'), 'vendor-data': perBoot('vendor') };
const withUserData = (text: string) => ({ files: { ...FILES, 'user-data': text } });

/** Another `name` gives another instance id. */
function bootOf(
  name: string,
  { snippet = SNIPPET, drive, ...rest }: Partial<Boot> & { snippet?: string } = {},
): Boot {
  const tab = { name, key: 'of-tab', mac: '52:54:00:00:00:13', address: '10.0.0.13', router: '10.0.0.254' };
  return { files: FILES, ...rest, drive: { ...driveFiles(tab), 'vendor-data': snippet, ...drive } };
}

/** These run in order, on one disk. */
const BOOTS = {
  first: bootOf('a'),
  reboot: bootOf('a', { statuses: [503] }),
  fromCache: bootOf('a', { statuses: [503], trustsCache: true }),
  shortOutage: bootOf('b', { statuses: [200, 503, 429, 200] }),
  longOutage: bootOf('c', { statuses: [200, 200, 503] }),
  afterOutage: bootOf('c'),
  refused: bootOf('d', { statuses: [404] }),
  unreachable: bootOf('e', { snippet: SNIPPET.replace('127.0.0.1', '127.0.0.1:81') }),
  onlyMetaData: bootOf('f', { files: { 'meta-data': '{}' } }),
  withoutSnippet: bootOf('g', { snippet: '' }),
  lateSnippet: bootOf('g'),
  withTokens: bootOf('h', { statuses: [401] }),
  noVendorData: bootOf('j', {
    files: {
      ...FILES,
      'user-data':
        '#cloud-config\nvendor_data: {enabled: false}\nlocale: ours\nphone_home: {url: "http://other.example/phone-home"}',
    },
  }),
  noVendorDataAgain: bootOf('j'),
  noVendorModule: bootOf('k', { image: { cloud_final_modules: ['scripts-user'] } }),
  ownModules: bootOf(
    'l',
    withUserData(
      archive('#cloud-config\ncloud_final_modules: [[scripts_user, always]]', '#!/bin/sh\necho user'),
    ),
  ),
  ownModulesAgain: bootOf('l'),
  refusedWithFewModules: bootOf('m', {
    statuses: [404],
    image: { cloud_init_modules: ['write_files'], cloud_final_modules: ['scripts_per_once'] },
  }),
  badInclude: bootOf('n', withUserData('#include\nfile:///missing')),
  badHandler: bootOf('o', withUserData('MIME-Version: 1.0\nContent-Type: text/part-handler\n\n# grüße')),
  sameName: bootOf('p', { drive: { 'user-data': '#!/bin/sh\necho drive' } }),
  perBoot: bootOf('i', { files: PER_BOOT }),
  beforeUpgrade: bootOf('q', { files: PER_BOOT, snippet: SNIPPET_OF_0_8, hasNewDisk: true }),
  afterUpgrade: bootOf('q'),
};

describe.each(SUITES)('the snippet in the cloud-init of %s', (suite) => {
  let after: (boot: keyof typeof BOOTS) => Outcome;

  beforeAll(async () => {
    const outcomes = await bootWithDrive(suite, Object.values(BOOTS));
    after = (boot) => outcomes[Object.keys(BOOTS).indexOf(boot)] as Outcome;
  });

  test("ranks the drive over the host's user-data, and that over its vendor-data", () => {
    const ofDrive = { hostname: 'a', users: ['default'], ssh_authorized_keys: ['of-tab'] };
    const config = { ...ofDrive, ntp: { enabled: true, servers: ['user'] } };
    expect(after('first')).toMatchObject({ config, keys: ['of-meta-data'], requests: 3, warnings: [] });
  });

  test("runs the scripts of both files, and gives jinja the host's meta-data", () => {
    expect(after('first').output).toEqual(['vendor', 'db vm 40']);
  });

  test.each(['reboot', 'fromCache'] as const)('has the same files without a request: %s', (boot) => {
    expect(after(boot)).toEqual({ ...after('first'), output: [], requests: 0 });
  });

  test("gives the host's instance id to a report for metad, and to no other", () => {
    expect(after('first').config).toHaveProperty(
      'phone_home.url',
      'http://127.0.0.1/phone-home?instance_id=ours',
    );
    expect(after('noVendorData').config).toHaveProperty('phone_home.url', 'http://other.example/phone-home');
  });

  test('outlasts a short outage', () => {
    expect(after('shortOutage')).toMatchObject({ output: after('first').output, warnings: [] });
  });

  test.each(['longOutage', 'refused', 'unreachable', 'refusedWithFewModules', 'badInclude'] as const)(
    'applies only the drive, and fails: %s',
    (boot) => {
      expect(after(boot).config).toMatchObject({ user: 'ann', ssh_authorized_keys: ['of-tab'] });
      expect(after(boot).config).not.toHaveProperty('ntp');
      expect(after(boot)).toMatchObject({ status: 'error', output: [] });
      expect(after(boot).warnings).toContainEqual(expect.stringContaining('cloud-init clean --reboot'));
    },
  );

  test('does not repeat a refused request', () => expect(after('refused').requests).toBe(1));

  test('accepts a host that has only meta-data', () => {
    expect(after('onlyMetaData')).toMatchObject({ output: [], requests: 3, warnings: [] });
  });

  test('gets a session token if it needs one, and another if that is refused', () => {
    expect(after('withTokens')).toMatchObject({ output: after('first').output, warnings: [] });
  });

  test.each(['noVendorData', 'noVendorDataAgain'] as const)(
    "lets the host's user-data disable its vendor-data: %s",
    (boot) => {
      expect(after(boot)).toMatchObject({
        config: { locale: 'ours', vendor_data: { enabled: true } },
        output: [],
        warnings: [],
      });
      expect(after(boot).config).not.toHaveProperty('ntp');
    },
  );

  test('runs the scripts of both files without the module scripts_vendor', () => {
    expect(after('noVendorModule')).toMatchObject({ output: after('first').output, warnings: [] });
    expect(after('ownModules')).toMatchObject({ output: ['vendor', 'user'], status: 'done' });
    expect(after('ownModulesAgain').output).toEqual(['user']);
  });

  test('skips only the part handler that cloud-init cannot store', () => {
    const warnings = [expect.stringContaining('skipping the part handler')];
    expect(after('badHandler')).toMatchObject({ output: ['vendor'], warnings });
  });

  test('runs scripts of the drive and of the host that have the same name', () => {
    expect(after('sameName').output).toEqual(['vendor', 'drive', 'db vm 40']);
  });

  // cloud-init 20.4 does not have this type of script.
  if (suite !== 'bullseye')
    test.each(['perBoot', 'beforeUpgrade', 'afterUpgrade'] as const)(
      'runs each per-boot script once: %s',
      (boot) => {
        expect(after(boot)).toMatchObject({ output: ['vendor', 'user'], status: 'done' });
      },
    );

  test('reports a failure at each later boot, but sends no more requests', () => {
    expect(after('afterOutage')).toMatchObject({ requests: 0, status: 'error' });
    expect(after('afterOutage').warnings).toContainEqual(
      expect.stringContaining('cloud-init clean --reboot'),
    );
  });

  test('leaves a VM alone that is set up', () => {
    expect(after('lateSnippet')).toMatchObject({ requests: 0, warnings: [] });
  });
});
