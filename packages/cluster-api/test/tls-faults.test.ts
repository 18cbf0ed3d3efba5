import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { type ConfigOutcome, loadConfig } from '../src/base/config/load-config.ts';
import { planReload } from '../src/base/config/reload-plan.ts';
import { verifyStart } from '../src/base/config/verify-start.ts';
import { authority, DAY_MS, leaf, type Profile } from './own-authority.ts';

const directory = mkdtempSync(join(tmpdir(), 'metad-tls-'));
afterAll(() => rmSync(directory, { recursive: true }));

const root = authority('root');
const issuer = authority('issuer', root);
const other = authority('other');
const good = leaf('node:1', issuer);
const [OLD, NEW] = ['0a'.repeat(32), '1b'.repeat(32)];
const node = (profile: Profile, parent = issuer) => leaf('node:1', parent, profile).files;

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
  ['lacks the extended key usage clientAuth', node({ usages: ['serverAuth'] })],
  ['lacks the extended key usage serverAuth', node({ usages: ['clientAuth'] })],
  ['"CN=web" lacks the extended key usage', node({}, authority('web', root, { usages: ['serverAuth'] }))],
  ['needs the key usage digitalSignature', node({ keyUsage: 'keyEncipherment' })],
  ['may not sign certificates', node({}, leaf('client:ops', root))],
  ['append the missing intermediate', { cert: good.pem }],
  ['tls_ca has the intermediate "CN=issuer", but not', { ca: issuer.pem }],
  ['"CN=root" is not in tls_ca', { ca: other.pem }],
  ['another authority with the same name', { ca: authority('root').pem }],
  ['the certificate expired at', node({ endsInMs: -DAY_MS })],
  ['"CN=past" expired at', node({}, authority('past', root, { endsInMs: -DAY_MS }))],
  ['is not yet valid', node({ beginsInMs: DAY_MS })],
  ['has urn:metad:node:2', leaf('node:2', issuer).files],
  ['is not the private key', { key: other.files.key }],
  ['wrong order', { cert: issuer.pem + good.pem }],
  ['expected a PEM file', { cert: '' }],
])('--check and a reload say: %s', async ([cause, files]) => {
  expect(await verifyStart(load(files, '--check'))).toMatchObject({ output: expect.stringContaining(cause) });
  expect(await reload({}, { ...files, token: NEW })).toMatchObject({
    error: expect.stringContaining(cause),
    isEarly: cause === 'is not yet valid',
    config: { clusterTokens: [NEW], tls: { ca: root.pem, ports: { cluster: { certificate: good.files } } } },
  });
});

test.for<[string, Files]>([
  ['the intermediate "CN=issuer" is missing', { cert: good.pem }],
  ['no DNS name or IP address', node({ hasAddress: false })],
  ['serverAuth', node({ usages: ['clientAuth'] })],
  ['no root certificate', { ca: issuer.pem }],
  ['certificate 2 in the file is damaged', { ca: root.pem + other.pem.slice(0, 200) }],
])('a reload protects the clients of the manage port: %s', async ([cause, files]) => {
  expect((await reload({}, files, '--tls_cluster', 'off')).error).toContain(cause);
});

test.for<[string, Files, ...string[]]>([
  ['the intermediate in tls_cert', {}],
  ['the intermediate in tls_ca', { cert: good.pem, ca: issuer.pem + root.pem }],
  ['the root in tls_cert', { cert: good.files.cert + root.pem }],
  ['an unused expired authority', { ca: authority('past', null, { endsInMs: -DAY_MS }).pem + root.pem }],
  ['a tls_ca only for clients', node({ usages: ['serverAuth'] }, other), '--tls_cluster', 'off'],
])('no fault: %s', async ([, files, ...flags]) => {
  expect(await verifyStart(load(files, '--check', ...flags))).toMatchObject({ warnings: [] });
});

test('a member that can link in one direction starts, and can renew its certificate', async () => {
  const files = () => node({ usages: ['serverAuth'] });
  const warnings = [expect.stringContaining('clientAuth')];
  expect(await verifyStart(load(files(), '--standby'))).toMatchObject({ warnings });
  expect(await reload(files(), files())).toMatchObject({ error: null, warnings });
});

test.for<Files>([{ cert: good.pem }, { cert: '' }, { token: '' }])(
  'a wrong file keeps no authority trusted, and opens no port (%#)',
  async (files) => {
    const { config } = await reload({ ca: root.pem + other.pem }, files);
    expect(config).toMatchObject({ clusterTokens: [OLD], manageTokens: [OLD], tls: { ca: root.pem } });
  },
);

test('an authority that expires before the certificate causes a warning', () => {
  const files = node({}, authority('brief', root, { endsInMs: 3.5 * DAY_MS }));
  expect(load(files)).toMatchObject({ warnings: [expect.stringContaining('"CN=brief" expires in 3 days')] });
});
