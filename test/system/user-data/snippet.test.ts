import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { beforeAll, describe, expect, test } from 'vitest';
import { CLOUD_IMAGE, debianRoot } from '../debian.ts';
import { driveFiles } from '../proxmox-drive.ts';
import { ROOT, sh } from '../shell.ts';

// Real cloud-init runs the snippet against a mock on loopback, in a network namespace without a way out.

const RUNNER = readFileSync(join(import.meta.dirname, 'boot-with-drive.py'), 'utf8');
const SNIPPET = readFileSync(join(ROOT, 'release/gateway/metad.py'), 'utf8')
  .replace('169.254.169.254', '127.0.0.1')
  .replace('WAIT_SECONDS = 120', 'WAIT_SECONDS = 2')
  .replace('PAUSE_SECONDS = 2', 'PAUSE_SECONDS = 0.1');

const archive = (...parts: string[]): string =>
  `#cloud-config-archive\n${JSON.stringify(parts.map((content) => ({ content })))}`;
const FILES: Record<string, string | Buffer> = {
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

/** Another `name` gives another instance id. The last of the `statuses` repeats. */
function bootOf(
  name: string,
  { statuses = [200], files = FILES, snippet = SNIPPET, trustsCache = false } = {},
) {
  const tab = { name, key: 'of-tab', mac: '52:54:00:00:00:13', address: '10.0.0.13', router: '10.0.0.254' };
  const encoded = Object.entries(files).map(([file, bytes]) => [file, Buffer.from(bytes).toString('base64')]);
  const drive = { ...driveFiles(tab), 'vendor-data': snippet };
  return { drive, statuses, trustsCache, files: Object.fromEntries(encoded) };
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
  perBoot: bootOf('i', {
    files: {
      'meta-data': '{}',
      'user-data': 'MIME-Version: 1.0\nContent-Type: text/x-shellscript-per-boot\n\n#!/bin/sh\necho again',
    },
  }),
};

interface Outcome {
  readonly config: object;
  readonly scripts: readonly [exitCode: number, output: string][];
  readonly requests: number;
}

describe.each(['bookworm', 'trixie'])('the snippet in the cloud-init of %s', (suite) => {
  let after: (boot: keyof typeof BOOTS) => Outcome;

  beforeAll(async () => {
    const isolated = `ip link set lo up; mount -t proc proc $0/proc
      for folder in run tmp var/log var/lib etc/cloud/cloud.cfg.d; do mount -t tmpfs none $0/$folder; done
      chroot $0 python3 -B -c "$@"`;
    // One argument can have only 128 KiB.
    const boots = Object.values(BOOTS).map((boot) => JSON.stringify(boot));
    const args = [await debianRoot(suite, CLOUD_IMAGE), RUNNER, ...boots];
    const lines = (await sh('unshare --net --mount --uts bash -ec "$@"', isolated, ...args)).split('\n');
    after = (boot) => JSON.parse(lines[Object.keys(BOOTS).indexOf(boot)] ?? '');
  });

  test("ranks the drive over the host's user-data, and that over its vendor-data", () => {
    const ofDrive = { hostname: 'a', users: ['default'], ssh_authorized_keys: ['of-tab'] };
    const config = { ...ofDrive, ntp: { enabled: true, servers: ['user'] } };
    expect(after('first')).toMatchObject({ config, keys: ['of-meta-data'], requests: 3, warnings: [] });
  });

  test("runs the scripts of both files, and gives jinja the host's meta-data", () => {
    expect(after('first').scripts.map(([, output]) => output)).toEqual(['vendor', 'db vm 40']);
  });

  test.each(['reboot', 'fromCache'] as const)('has the same files without a request: %s', (boot) => {
    expect(after(boot)).toEqual({ ...after('first'), requests: 0 });
  });

  test("gives the host's instance id to a report for metad, and to no other", () => {
    expect(after('first').config).toHaveProperty(
      'phone_home.url',
      'http://127.0.0.1/phone-home?instance_id=ours',
    );
    expect(after('noVendorData').config).toHaveProperty('phone_home.url', 'http://other.example/phone-home');
  });

  test('outlasts a short outage', () => {
    expect(after('shortOutage')).toMatchObject({ scripts: after('first').scripts, warnings: [] });
  });

  test.each(['longOutage', 'refused', 'unreachable'] as const)(
    'applies only the drive, and fails: %s',
    (boot) => {
      expect(after(boot).config).toMatchObject({ user: 'ann', ssh_authorized_keys: ['of-tab'] });
      expect(after(boot).config).not.toHaveProperty('ntp');
      expect(after(boot).scripts).toEqual([[1, expect.stringContaining('cloud-init clean --reboot')]]);
    },
  );

  test('does not repeat a refused request', () => expect(after('refused').requests).toBe(1));

  test('accepts a host that has only meta-data', () => {
    expect(after('onlyMetaData')).toMatchObject({ scripts: [], requests: 3, warnings: [] });
  });

  test('gets a session token if it needs one, and another if that is refused', () => {
    expect(after('withTokens')).toMatchObject({ scripts: after('first').scripts, warnings: [] });
  });

  test.each(['noVendorData', 'noVendorDataAgain'] as const)(
    "lets the host's user-data disable its vendor-data: %s",
    (boot) => {
      expect(after(boot)).toMatchObject({
        config: { locale: 'ours', vendor_data: { enabled: true } },
        scripts: [],
        warnings: [],
      });
      expect(after(boot).config).not.toHaveProperty('ntp');
    },
  );

  test('puts a script for each boot where cloud-init runs it', () => {
    expect(after('perBoot').scripts).toEqual([[0, 'again']]);
  });

  test('warns at each boot after a failure, but asks no more', () => {
    const warnings = [expect.stringContaining('cloud-init clean --reboot')];
    expect(after('afterOutage')).toMatchObject({ requests: 0, warnings });
  });

  test('leaves a VM alone that is set up', () => {
    expect(after('lateSnippet')).toMatchObject({ requests: 0, warnings: [] });
  });
});
