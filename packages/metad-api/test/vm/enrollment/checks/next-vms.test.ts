import { expect, test } from 'vitest';
import { WARNING_HEADER } from '../../../../src/core/http/headers.ts';
import { EnrollingCluster } from '../../../support/enrolling-cluster.ts';
import { GatewayCluster } from '../../../support/gateway-cluster.ts';
import { versionOf } from '../../../support/test-node.ts';

const having = (file: string, text: string) => ({ cloudInit: { [file]: `#cloud-config\n${text}\n` } });
const BASE = having('user-data', 'packages: [a]\nntp:\n  enabled: true\n  servers:\n  - a');
const CHOICE = { enroll: ['base'], enrollChoices: ['web'] };

test.for<[profile: object, network: object, warning: RegExp]>([
  [having('user-data', 'runcmd: [a]'), CHOICE, /tagged "web" loses the user-data of the profile "base"/],
  [
    having('vendor-data', 'packages: [b]'),
    { enroll: ['base', 'web'] },
    /"lan" loses "packages" in the vendor-data of "web"/,
  ],
  [{ ...having('user-data', 'packages: [b]'), merge: true }, CHOICE, /^$/],
  [
    { ...having('user-data', 'packages:'), merge: true },
    CHOICE,
    /tagged "web" loses "packages".*"base".*profile "web" overrides that list with an empty key/,
  ],
  [{ ...having('user-data', 'ntp:'), merge: true }, { enroll: ['base', 'web'] }, /"lan" loses "ntp"/],
  [{ ...having('user-data', 'packages: null\nruncmd:'), merge: true }, CHOICE, /^$/],
  [having('vendor-data', 'ntp: {servers: [b]}'), CHOICE, /loses "ntp.servers"/],
  [
    { tenant: 'red', ...having('vendor-data', 'ntp:\n  pools: [b]\nx: |\n  packages: [b]') },
    { ...CHOICE, tenant: 'red' },
    /^$/,
  ],
])(
  'the last write warns of %j, be it of the network, of the profile, or an undo',
  async ([profile, network, warning]) => {
    const cluster = new GatewayCluster();
    const warningsOf = async (...request: [string, string, object]) => {
      const response = await cluster.manage(...request);
      expect(response.status).toBe(200);
      return JSON.parse(response.headers.get(WARNING_HEADER) ?? '[]').join();
    };
    await cluster.manage('PUT', '/v1/profiles/base', BASE);
    await cluster.manage('PUT', '/v1/profiles/web', profile);
    expect(await warningsOf('PUT', '/v1/networks/lan', network)).toMatch(warning);
    const mend = () =>
      cluster.manage('PUT', '/v1/profiles/web', { tenant: '', takeData: true, cloudInit: {} });
    expect((await mend()).headers.get(WARNING_HEADER)).toBeNull();
    expect(await warningsOf('PUT', '/v1/profiles/web', profile)).toMatch(warning);
    expect(await warningsOf('POST', '/v1/undo', { version: versionOf(await mend()) })).toMatch(warning);
  },
);

test('giving an offered profile to another tenant warns', async () => {
  const cluster = new GatewayCluster();
  for (const name of ['base', 'web']) await cluster.manage('PUT', `/v1/profiles/${name}`, {});
  await cluster.manage('PUT', '/v1/networks/lan', { ...CHOICE, tenant: 'blue' });
  const { headers } = await cluster.manage('PUT', '/v1/profiles/web', { tenant: 'red' });
  expect(headers.get(WARNING_HEADER)).toMatch(/can read the profile ."web." of the tenant ."red/);
});

test.for(['', ' \n'])('giving a profile the user-data %j warns', async (text) => {
  const cluster = new GatewayCluster();
  await cluster.manage('PUT', '/v1/profiles/base', BASE);
  const response = await cluster.manage('PUT', '/v1/profiles/base', { cloudInit: { 'user-data': text } });
  expect(response.headers.get(WARNING_HEADER)).toContain('user-data: the file is empty');
});

test('enrollment warns of a joined file that has merge_how in JSON', async () => {
  const cluster = new GatewayCluster();
  await cluster.manage('PUT', '/v1/profiles/base', having('user-data', '{"merge_how": "list(append)"}'));
  await cluster.manage('PUT', '/v1/profiles/web', { ...BASE, merge: true });
  const { headers } = await cluster.manage('PUT', '/v1/networks/lan', CHOICE);
  expect(headers.get(WARNING_HEADER)).toMatch(/reverse order.*base\W+has merge_how/);
});

test('a host shows a nested list that both of its files have', async () => {
  const cluster = new GatewayCluster();
  const cloudInit = { ...BASE.cloudInit, ...having('vendor-data', 'ntp:\n    servers: [b]').cloudInit };
  await cluster.manage('PUT', '/v1/hosts/a', { addresses: [], cloudInit });
  expect(await (await cluster.manage('GET', '/v1/hosts/a')).text()).toContain(
    "ignores this file's ntp.servers",
  );
});

test('revoking the last valid key for a network that enrolls warns', async () => {
  const cluster = await EnrollingCluster.open();
  const revoke = async (target: string) =>
    [...(await cluster.manage('DELETE', `/v1/gateways/${target}`)).headers.values()].join();
  await cluster.addKey('hv2');
  await cluster.addKey('hv2', null, ['green']);
  await cluster.addKey('expired', '1h');
  cluster.clock.advance(3_600_001);
  expect(await revoke('hv1')).not.toContain('no gateway');
  expect(await revoke('hv2?keep=newest')).toContain('the network red has no gateway now');
});

test("a tag that would join a file which can't be joined warns", async () => {
  const cluster = new GatewayCluster();
  await cluster.manage('PUT', '/v1/profiles/base', { cloudInit: { 'user-data': '{"ignition": {}}' } });
  await cluster.manage('PUT', '/v1/profiles/web', { ...BASE, merge: true });
  const { headers } = await cluster.manage('PUT', '/v1/networks/lan', CHOICE);
  expect(headers.get(WARNING_HEADER)).toContain("which can't be joined");
});

test('the write that combines enrollment with required session tokens warns, in any order', async () => {
  const cluster = new GatewayCluster();
  const warnedNetworks = async (...request: [string, string, object]) => {
    const response = await cluster.manage(...request);
    expect(response.status).toBe(200);
    return response.headers.get(WARNING_HEADER)?.match(/\w+(?= --session reported)/g) ?? [];
  };
  const set = (name: string, settings: object) => warnedNetworks('PATCH', `/v1/networks/${name}`, settings);
  await cluster.manage('PUT', '/v1/profiles/base', BASE);
  expect(await set('a', { session: 'required' })).toEqual([]);
  expect(await set('a', { enroll: ['base'] })).toEqual(['a']);
  expect(await set('a', { enrollLimit: 5 })).toEqual([]);
  const relaxed = await cluster.manage('PATCH', '/v1/networks/a', { session: 'reported' });
  expect(await warnedNetworks('POST', '/v1/undo', { version: versionOf(relaxed) })).toEqual(['a']);
  expect(await set('a', { session: 'reported' })).toEqual([]);
  expect(await set('b', { enroll: ['base'] })).toEqual([]);
  expect(await warnedNetworks('PUT', '/v1/sessions', { default: 'required' })).toEqual(['b']);
  expect(await set('c', { enroll: ['base'] })).toEqual(['c']);
  expect(await set('a', { session: 'required' })).toEqual(['a']);
});
