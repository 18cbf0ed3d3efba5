import { spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { useCluster } from '../harness/cluster.ts';
import { metadctlOk } from '../harness/metadctl.ts';
import { ETCD_KEYS } from '../harness/other-stores.ts';
import { reservePorts } from '../harness/ports.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { install } from './debian.ts';
import { sh } from './shell.ts';

// A real etcd is imported, and a real Ansible reads the inventory. Programs on the PATH are used, else those of Debian.

const cluster = useCluster();
beforeAll(() => cluster.form(1));

async function need(program: string, debianPackage: string): Promise<void> {
  if ((await sh('command -v "$1" || true', program)).trim() === '') await install(debianPackage);
}

test('an etcd with two groups, many keys and a password is imported', async () => {
  await need('etcd', 'etcd-server');
  const [url = '', peer = ''] = (await reservePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  const urls = `--listen-client-urls ${url} --advertise-client-urls ${url} --listen-peer-urls ${peer} --initial-advertise-peer-urls ${peer} --initial-cluster default=${peer}`;
  const etcd = spawn('etcd', ['--data-dir', cluster.scratch('etcd'), ...urls.split(' ')], {
    stdio: 'ignore',
  });
  onTestFinished(() => void etcd.kill('SIGKILL'));
  const post = async (path: string, body: object) =>
    (await fetch(`${url}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) })).ok;
  await waitUntil(() => post('kv/range', { key: 'AA==' }).catch(() => false), 'etcd');
  const keys = [
    ...Object.entries(ETCD_KEYS),
    ...Array.from({ length: 4500 }, (_, at) => [`/prod/many/k${at}`, '']),
  ];
  while (keys.length > 0) {
    const success = keys
      .splice(0, 100)
      .map(([key = '', value = '']) => ({ requestPut: { key: btoa(key), value: btoa(value) } }));
    expect(await post('kv/txn', { success })).toBe(true);
  }
  await post('auth/user/add', { name: 'root', password: 'open sesame' });
  await post('auth/user/grant', { user: 'root', role: 'root' });
  expect(await post('auth/enable', {})).toBe(true);
  const password = join(cluster.scratch('login'), 'password');
  writeFileSync(password, 'open sesame\n');

  const command = ['import', 'etcd', url, '--prefix', '/prod', '--yes', ...cluster.endpoints(1)];
  await expect(metadctlOk(...command)).rejects.toThrow('user name is empty');
  const output = await metadctlOk(...command, '--source-user', 'root', '--source-password-file', password);
  expect(output).toContain('Compared 4,503 values and 2 addresses');
  expect(output).toContain('left out 1 other key');
  for (const [ip, zone] of [
    ['10.0.1.5', 'a'],
    ['10.0.1.5@blue', 'b'],
  ] as const)
    expect(await cluster.client().preview({ ip, path: '/self' })).toMatchObject({
      value: { host: { zone } },
    });
});

test('Ansible reads the inventory, and runs no template in it', async () => {
  await need('ansible', 'ansible-core');
  await cluster.client().hosts.put('web-1', { addresses: ['10.0.0.1@red'], data: { note: '{{ 6 * 7 }}' } });
  const file = join(cluster.scratch('ansible'), 'inventory.yaml');
  writeFileSync(
    file,
    await metadctlOk('host', 'list', '--format', 'ansible', '--column', 'note', ...cluster.endpoints(1)),
  );
  // The module debug connects to no host.
  const script = `LC_ALL=C.UTF-8 ansible -i "$1" network_red -c local -m debug -a 'msg="{{ ansible_host }} {{ metad_note }}"' </dev/null 2>&1 | cat`;
  expect(await sh(script, file)).toContain('10.0.0.1 {{ 6 * 7 }}');
});
