import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { type ConfigOutcome, loadConfig } from '../../src/config/load-config.ts';
import { planReload } from '../../src/config/reload-plan.ts';
import { verifyStart } from '../../src/config/verify-start.ts';
import { authority, DAY_MS, leaf, type Profile } from '../support/own-authority.ts';

const directory = mkdtempSync(join(tmpdir(), 'metad-tls-'));
afterAll(() => rmSync(directory, { recursive: true }));

const root = await authority('root');
const issuer = await authority('issuer', root);
const other = await authority('other');
const good = await leaf('node:1', issuer);
const [OLD, NEW] = ['0a'.repeat(32), '1b'.repeat(32)];
const node = async (profile: Profile, parent = issuer) => (await leaf('node:1', parent, profile)).files;

type Files = Partial<Record<'cert' | 'key' | 'ca' | 'token', string>>;

function load(files: Files, ...flags: string[]): ConfigOutcome {
  const args = Object.entries({ ...good.files, ca: root.pem, token: OLD, ...files }).flatMap(
    ([name, text]) => {
      const file = join(directory, name);
      writeFileSync(file, text, { mode: 0o600 });
      return name === 'token'
        ? ['--cluster_token_file', file, '--manage_token_file', file]
        : [`--tls_${name}`, file];
    },
  );
  return loadConfig([...args, '--data_dir', directory, ...flags], {});
}

function reload(before: Files, after: Files, ...flags: string[]) {
  const running = load(before, ...flags);
  if (running.type === 'exit') throw new Error(running.output);
  return planReload(running.config, structuredClone(load(after, ...flags)));
}

test.for<[string, Files]>([
  ['does not have the extended key usage clientAuth', await node({ usages: ['serverAuth'] })],
  ['does not have the extended key usage serverAuth', await node({ usages: ['clientAuth'] })],
  [
    '"CN=web" does not have the extended key usage',
    await node({}, await authority('web', root, { usages: ['serverAuth'] })),
  ],
  ['needs the key usage digitalSignature', await node({ keyUsage: 'keyEncipherment' })],
  ['is not allowed to sign certificates', await node({}, await leaf('client:ops', root))],
  ['append the missing intermediate', { cert: good.pem }],
  ['tls_ca has the intermediate "CN=issuer", but not', { ca: issuer.pem }],
  ['"CN=root" is not in tls_ca', { ca: other.pem }],
  ['another authority with the same name', { ca: (await authority('root')).pem }],
  ['the certificate expired at', await node({ endsInMs: -DAY_MS })],
  ['"CN=past" expired at', await node({}, await authority('past', root, { endsInMs: -DAY_MS }))],
  ['is not yet valid', await node({ beginsInMs: DAY_MS })],
  ['has urn:metad:node:2', (await leaf('node:2', issuer)).files],
  ['is not the private key', { key: other.files.key }],
  ['wrong order', { cert: issuer.pem + good.pem }],
  ['expected a PEM file', { cert: '' }],
])('--check and a reload say: %s', async ([cause, files]) => {
  expect(await verifyStart(load(files, '--check'))).toMatchObject({ output: expect.stringContaining(cause) });
  expect(await reload({}, { ...files, token: NEW })).toMatchObject({
    error: expect.stringContaining(cause),
    isNotYetValid: cause === 'is not yet valid',
    config: { clusterTokens: [NEW], tls: { ca: root.pem, ports: { cluster: { certificate: good.files } } } },
  });
});

test.for<[string, Files]>([
  ['the intermediate "CN=issuer" is missing', { cert: good.pem }],
  ['no DNS name or IP address', await node({ hasAddress: false })],
  ['serverAuth', await node({ usages: ['clientAuth'] })],
  ['no root certificate', { ca: issuer.pem }],
  ['certificate 2 in the file is damaged', { ca: root.pem + other.pem.slice(0, 200) }],
])('a reload protects the clients of the manage port: %s', async ([cause, files]) => {
  expect((await reload({}, files, '--tls_cluster', 'off')).error).toContain(cause);
});

test.for<[string, Files, ...string[]]>([
  ['the intermediate in tls_cert', {}],
  ['the intermediate in tls_ca', { cert: good.pem, ca: issuer.pem + root.pem }],
  ['the root in tls_cert', { cert: good.files.cert + root.pem }],
  [
    'an unused expired authority',
    { ca: (await authority('past', null, { endsInMs: -DAY_MS })).pem + root.pem },
  ],
  ['a tls_ca only for clients', await node({ usages: ['serverAuth'] }, other), '--tls_cluster', 'off'],
])('no fault: %s', async ([, files, ...flags]) => {
  expect(await verifyStart(load(files, '--check', ...flags))).toMatchObject({ warnings: [] });
});

test('a member that can link in one direction starts, and can renew its certificate', async () => {
  const files = () => node({ usages: ['serverAuth'] });
  const warnings = [expect.stringContaining('clientAuth')];
  expect(await verifyStart(load(await files(), '--standby'))).toMatchObject({ warnings });
  expect(await reload(await files(), await files())).toMatchObject({ error: null, warnings });
});

test.for<Files>([{ cert: good.pem }, { cert: '' }, { token: '' }])(
  'a wrong file keeps no authority trusted, and opens no port (%#)',
  async (files) => {
    const { config } = await reload({ ca: root.pem + other.pem }, files);
    expect(config).toMatchObject({ clusterTokens: [OLD], manageTokens: [OLD], tls: { ca: root.pem } });
  },
);

test('an authority that expires before the certificate causes a warning', async () => {
  const files = await node({}, await authority('brief', root, { endsInMs: 3.5 * DAY_MS }));
  expect(load(files)).toMatchObject({ warnings: [expect.stringContaining('"CN=brief" expires in 3 days')] });
});

test('only an expired tls_cert with a valid authority is to be renewed by a command', async () => {
  const said = async (files: Files, ...flags: string[]) =>
    JSON.stringify(await verifyStart(load(files, '--check', ...flags)));
  const expired = await node({ endsInMs: -DAY_MS });
  expect(await said(expired)).toMatch(/expired on [\d-]+; run metadctl cluster renew/);
  expect(await said(expired)).toMatch(/expired at \S+; run metadctl cluster renew/);

  const manage = join(directory, 'manage');
  writeFileSync(manage, expired.cert + expired.key, { mode: 0o600 });
  const past = await authority('past', null, { endsInMs: -DAY_MS });
  const together = await node({ endsInMs: past.certificate.validToDate.getTime() - Date.now() }, past);
  for (const text of [
    await said({}, '--tls_manage_cert', manage, '--tls_manage_key', manage),
    await said({ ...together, ca: past.pem }),
  ]) {
    expect(text).toContain('expired at');
    expect(text).not.toContain('cluster renew');
  }
});

test.for([
  ['127.0.0.1:9611', []],
  ['10.0.0.9:9611', [expect.stringMatching(/^advertise_manage .* is not valid for 10\.0\.0\.9,/)]],
  ['metad.example:9611', [expect.stringContaining('is not valid for metad.example,')]],
] as const)('--check looks for advertise_manage %s in the certificate', async ([address, warnings]) => {
  const outcome = await verifyStart(load({}, '--check', '--advertise_manage', address));
  expect(outcome).toMatchObject({ type: 'config', warnings });
});
