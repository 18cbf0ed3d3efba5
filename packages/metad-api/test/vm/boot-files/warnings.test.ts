import { gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { finish } from '../../../src/core/steps.ts';
import { bootWarnings } from '../../../src/vm/boot-files/warnings.ts';
import { CLOUD_CONFIGS } from '../../support/cloud-configs.ts';
import { ManagePort } from '../../support/manage-port.ts';

function warningsOf(files: Record<string, string | Buffer>): string[] {
  return finish(bootWarnings((name) => (files[name] === undefined ? undefined : Buffer.from(files[name]))));
}

test.for<[string, string | Buffer, string]>([
  ['user-data', '\ufeff#cloud-config\n', 'byte order mark'],
  ['user-data', Buffer.from('\ufeff#cloud-config\n', 'utf16le'), 'byte order mark'],
  ['user-data', gzipSync('packages: [nginx]\n'), 'no first line'],
  ['user-data', gzipSync('#cloud-config\n').subarray(0, 20), 'damaged gzip'],
  ['user-data', Buffer.from('#!/bin/sh\necho ü\n', 'latin1'), 'not UTF-8'],
  ['user-data', btoa('#cloud-config\n'), 'is base64'],
  ['user-data', '{"ignition": {"version": "3.3.0"},\n}', 'not valid JSON in line 2'],
  ['user-data', '#cloud-config\na: b: c\n', 'line 2'],
  ['user-data', '#cloud-config\nruncmd: [a]\nruncmd: [b]\n', 'twice .line 3: runcmd'],
  [
    'user-data',
    '#cloud-config\npackages:\n\u00a0\u00a0- nginx\n',
    'no-break space or a similar character in line 3',
  ],
  ['meta-data', 'a: 1\nb: {c:\u00a02}', 'no-break space or a similar character in line 2'],
  ['vendor-data', gzipSync('#'.repeat(1024 * 1024 + 1)), 'OpenStack data source do not get this file'],
  ['meta-data', 'public-keys: ~/.ssh/id_rsa.pub', 'line 1: public-keys.0.: expected a public key'],
  ['meta-data', 'public_keys: []', 'write public-keys'],
  ['meta-data', 'local-hostname: web 1', 'local-hostname: expected'],
  ['meta-data', `local-hostname: ${'a'.repeat(64)}`, 'host name in this file is too long'],
  ['meta-data', `hostname: ${'a.'.repeat(32)}a`, 'host name in this file is too long'],
  ['user-data', '#systemd-userdata\n{"a": 1,\n}', 'not valid JSON in line 3'],
  ['user-data', '#systemd-userdata\r\n{}', 'needs LF'],
  ['meta-data', 'dsmode: disabled', 'line 1: dsmode: this can switch NoCloud off'],
  ['meta-data', 'dsmode: local', 'switch NoCloud off'],
  [
    'meta-data',
    'meta:\n  dsmode: disabled',
    'line 2: meta.dsmode: this switches the OpenStack data source off',
  ],
  ['meta-data', 'meta: text', 'meta: this key is omitted from OpenStack'],
  ['meta-data', 'network: {name: red}', 'EC2 source fails'],
  ['meta-data', 'a: {"..": 1}', 'a...: this key is omitted from the EC2 meta-data'],
  [
    'network-config',
    'version: 1\nconfig: [{type: physical, name: lan, mac_address: "52:54:00:00:00:0A"}]',
    'line 2: config.0..mac_address: .* lower case',
  ],
  [
    'network-config',
    'version: 2\nethernets: {lan: {match: {macaddress: "52:54:00:00:00:0A"}, set-name: lan}}',
    'lower case',
  ],
  ['network_data.json', '\n', 'only white space'],
  ['network_data.json', 'links: []', 'not valid JSON in line 1'],
  ['network_data.json', 'null', 'no list "links"'],
  ['meta-data', 'public-keys:\n  ann: ssh-rsa AAAA\n  bob: [x]', 'line 3: public-keys.bob: expected'],
])('%s (%#)', ([name, content, warning]) => {
  expect(warningsOf({ [name]: content })).toEqual([expect.stringMatching(`^${name}: .*${warning}`)]);
});

test.for([
  '',
  '#cloud-config\r\npackages: [nginx]\r\n',
  '#cloud-config\n',
  '#cloud-config\na: 5\u00a0GB\nb: |\n  Note:\u00a0text\n',
  '## template: jinja\n#cloud-config\nfqdn: {{ ds.meta_data.role }}\n',
  '#ps1_sysnative\r\n',
  '#systemd-userdata\n{"systemd.credentials": []}',
  '### https://nixos.org/channels/nixos-unstable nixos\n{ pkgs, ... }: { }\n',
  '# Bottlerocket\n[settings.kubernetes]\ncluster-name = "a"\n',
  '{"ignition": {"version": "3.3.0"}}',
  'version: v1alpha1\nmachine: {}\n',
])('user-data %j gets no warning', (content) => {
  expect(warningsOf({ 'user-data': content })).toEqual([]);
});

test.for(CLOUD_CONFIGS)('cloud-config %j is accepted or refused as by PyYAML', ([text, fault]) => {
  expect(warningsOf({ 'user-data': `#cloud-config\n${text}\n` })).toEqual(
    fault === null ? [] : [expect.stringContaining(fault)],
  );
});

test('a name that is too long for a guest gets a warning, unless meta-data has a shorter one', async () => {
  const port = ManagePort.open();
  const warningOf = async (length: number, cloudInit: object) =>
    (await port.must(`PUT /v1/hosts/${'a'.repeat(length)}`, { addresses: [], cloudInit })).headers.get(
      'x-metad-warning',
    );
  expect(await warningOf(70, { 'user-data': '#!/bin/sh' })).toContain('the name of the host is too long');
  expect(await port.get(`/v1/hosts/${'a'.repeat(70)}`)).toMatchObject({
    warnings: [expect.stringContaining('too long')],
  });
  expect(await warningOf(63, { 'user-data': '#!/bin/sh' })).toBeNull();
  expect(await warningOf(71, { 'meta-data': 'local-hostname: a' })).toBeNull();
  expect(await warningOf(72, {})).toBeNull();
});

test('with its own network_data.json, a host is warned only of mistakes', () => {
  const config = 'version: 2\nethernets: {eth0: {optional: true, mtu: big}}';
  expect(warningsOf({ 'network-config': config, 'network_data.json': '' })).toEqual([
    expect.stringContaining('mtu'),
  ]);
});

test('a write and a host have the warnings, but only for senders that may read the files', async () => {
  const port = ManagePort.open();
  const keys = Array.from({ length: 60 }, (_, i) => `key${i}: 1`).join('\n');
  const host = { addresses: [], cloudInit: { 'network-config': `version: 2\n${keys}` } };
  const written = await port.must('PUT /v1/hosts/web', host);
  const header = JSON.parse(written.headers.get('x-metad-warning') ?? '');
  expect([header[0], header.at(-1)]).toEqual([
    expect.stringContaining('network-config: line 2: key0: '),
    expect.stringContaining('more warnings'),
  ]);
  const shown = await port.get<{ warnings: string[] }>('/v1/hosts/web');
  expect(shown.warnings.slice(49)).toEqual([expect.any(String), 'network-config: 11 more warnings']);
  await port.must('PUT /v1/hosts/web', shown);
  expect(await (await port.withScopes({ rules: true })).get('/v1/hosts/web')).not.toHaveProperty('warnings');
  const batch = await port.must('POST /v1/batch', {
    do: ['a', 'b'].map((name) => ({
      put: `/v1/hosts/${name}`,
      value: { ...host, cloudInit: { 'user-data': 'x' } },
    })),
  });
  expect(batch.headers.get('x-metad-warning')).toContain(String.raw`\"b\": user-data: `);
});
