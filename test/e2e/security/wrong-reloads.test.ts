import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { loadConfig } from '@metad/cluster-api';
import { beforeAll, expect, test } from 'vitest';
import { planReload } from '../../../packages/cluster-api/src/config/reload-plan.ts';
import { useCluster } from '../../harness/cluster.ts';
import { send } from '../../harness/http.ts';
import { metadctlOk } from '../../harness/metadctl.ts';
import { waitUntil } from '../../harness/wait-until.ts';

const cluster = useCluster();
const folder = cluster.scratch('settings');
const config = join(folder, 'metad.yaml');
const tokens = (digit: string) => `manage_token: a${digit.repeat(31)}\ncluster_token: a${digit.repeat(31)}\n`;
const tls = (name: string) => `tls_cert: ${folder}/${name}.crt\ntls_key: ${folder}/${name}.key\n`;

async function reload(settings: string, expected: string) {
  const node = cluster.process(1);
  const start = node.log.length;
  writeFileSync(config, settings);
  node.signal('SIGHUP');
  await waitUntil(() => node.log.includes(expected, start), expected);
}

function statuses(digit: string) {
  const { manage, cluster: other } = cluster.node(1).ports;
  const headers = { Authorization: `Bearer a${digit.repeat(31)}` };
  return Promise.all(
    [manage, other].map(async (port) => (await send({ port, path: '/metrics', headers })).status),
  );
}

beforeAll(async () => {
  writeFileSync(config, tokens('1'), { mode: 0o600 });
  await cluster.form(1, '--config', config);
  await metadctlOk('cert', 'ca', '--dir', folder);
  await metadctlOk('cert', 'node', '--dir', folder, '--id', '1', '--address', '127.0.0.5');
  await metadctlOk('cert', 'node', '--dir', folder, '--id', '2', '--address', '127.0.0.6');
});

test('an empty file does not open the ports', async () => {
  await reload('', 'would remove the manage token');
  expect([await statuses('0'), await statuses('1')].flat()).toEqual([401, 401, 200, 200]);
});

test.for([
  ['log_levle: info', '2'],
  ['log_level: loud', '3'],
] as const)('"%s" does not keep a replaced token valid', async ([mistake, digit]) => {
  await reload(tokens(digit) + mistake, 'applied: cluster_token, manage_token');
  await waitUntil(async () => String(await statuses(digit)) === '200,200', 'the new token');
  expect(await statuses('1')).toEqual([401, 401]);
});

test('TLS for a plain port is said to need a restart', async () => {
  await reload(tokens('3') + tls('node-1'), 'the manage port has no TLS until');
  expect(await statuses('3')).toEqual([200, 200]);
});

test('the id and the certificate of another node are refused', async () => {
  const load = (id: number) => {
    writeFileSync(config, `id: ${id}\nlisten_manage: 127.0.0.5:9611\n${tls(`node-${id}`)}`);
    const outcome = loadConfig(['--config', config], {});
    if (outcome.type === 'exit') throw new Error(outcome.output);
    return outcome;
  };
  const running = load(1).config;
  const plan = await planReload(running, load(2));
  expect(plan.error).toMatch(/change the id to 2, .*without a certificate for 127\.0\.0\.5/);
  expect(plan.config.tls).toEqual(running.tls);
});
