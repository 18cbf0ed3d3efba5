import { chmodSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { authority, leaf } from '../../../packages/cluster-api/test/support/own-authority.ts';
import { useCluster } from '../../harness/cluster.ts';
import { metadctlOk } from '../../harness/metadctl.ts';
import { waitUntil } from '../../harness/wait-until.ts';

const cluster = useCluster();
const folder = cluster.scratch('settings');
const root = await authority('root');
const own = await leaf('node:1', root);
const at = (name: string) => join(folder, name);
const write = (name: string, text: string) => writeFileSync(at(name), text, { mode: 0o600 });
const SETTINGS = `tls_cert: ${at('cert')}\ntls_key: ${at('key')}\nneutron_secret_file: ${at('token')}\n`;

beforeAll(async () => {
  const files = { ...own.files, token: '0a'.repeat(32), 'metad.yaml': SETTINGS };
  for (const [name, text] of Object.entries(files)) write(name, text);
  await cluster.form(1, '--config', at('metad.yaml'), '--tls_manage', 'both');
});

async function healthOnce(isInvalid: boolean): Promise<string> {
  const line = `\nmetad_config_invalid ${Number(isInvalid)}\n`;
  await waitUntil(async () => (await cluster.manage(1, 'GET', '/metrics')).text.includes(line), line);
  return metadctlOk('check', 'health', ...cluster.endpoints(1));
}

test.for<[string, string, () => void, () => void]>([
  [
    'a key does not match',
    'is not the private key',
    () => write('key', root.files.key),
    () => write('key', own.files.key),
  ],
  [
    'a token file is missing',
    'neutron_secret_file',
    () => renameSync(at('token'), at('gone')),
    () => renameSync(at('gone'), at('token')),
  ],
  [
    'the configuration file is invalid',
    'log_levle',
    () => write('metad.yaml', `${SETTINGS}log_levle: info\n`),
    () => write('metad.yaml', SETTINGS),
  ],
])('health warns while %s', async ([, reason, spoil, mend]) => {
  spoil();
  expect(await healthOnce(true)).toMatch(/^WARNING +config: node 1: .*would fail at the next start/m);
  const logged = new RegExp(`the next start may fail.*${reason}`);
  await waitUntil(() => logged.test(cluster.process(1).log), 'the reason');
  mend();
  expect(await healthOnce(false)).not.toContain('config:');
});

test('a change of the mode alone is noticed', async () => {
  // Root can read any file, so the test looks for the warning about a mode that is too open.
  chmodSync(at('key'), 0o644);
  await waitUntil(() => /tls_key.*chmod/.test(cluster.process(1).log), 'a warning');
});

test('an edit of the configuration file is not applied without a reload', () => {
  expect(cluster.process(1).log).not.toMatch(/cannot reload.*log_levle/);
});
