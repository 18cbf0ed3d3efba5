import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { useCluster } from '../harness/cluster.ts';
import { metadctlOk } from '../harness/metadctl.ts';
import { ETCD_KEYS } from '../harness/other-stores.ts';
import { reservePorts } from '../harness/ports.ts';
import { Program } from '../harness/script-process.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { install } from './debian.ts';
import { sh } from './shell.ts';

// A real etcd is imported, and a real Ansible reads the inventory. An etcd on the PATH is used, else that of Debian.

const cluster = useCluster();
beforeAll(() => cluster.form(1));

async function need(program: string, debianPackage: string): Promise<void> {
  if ((await sh('command -v "$1" || true', program)).trim() === '') await install(debianPackage);
}

/** Starts an etcd for one test. Returns its URLs: the second one has TLS if `tls` gives the flags for it. */
async function startEtcd(name: string, tls: readonly string[] = []) {
  await need('etcd', 'etcd-server');
  const [url = '', peer = '', other = ''] = (await reservePorts(3)).map((port) => `http://127.0.0.1:${port}`);
  const secure = tls.length > 0 ? other.replace('http', 'https') : other;
  const urls = `--listen-client-urls ${url},${secure} --advertise-client-urls ${url} --listen-peer-urls ${peer} --initial-advertise-peer-urls ${peer} --initial-cluster default=${peer}`;
  const etcd = new Program('etcd', ['--data-dir', cluster.scratch(name), ...urls.split(' '), ...tls]);
  onTestFinished(() => void etcd.signal('SIGKILL'));
  const post = async (path: string, body: object) =>
    (await fetch(`${url}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) })).ok;
  await waitUntil(() => post('kv/range', { key: 'AA==' }).catch(() => false), 'etcd');
  return { url, secure, post };
}

test('an etcd with two groups, many keys and a password is imported', async () => {
  const { url, post } = await startEtcd('etcd');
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

test('a user who may read one prefix imports it, by a password or by the name in a certificate', async () => {
  const folder = cluster.scratch('secured');
  await sh(
    `cd "$1"; printf sesame > password
     new() { openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=$1 -keyout $1.key -out $1.crt "\${@:2}"; }
     new ca
     for name in etcd shop; do
       new $name -CA ca.crt -CAkey ca.key -addext basicConstraints=CA:FALSE -addext subjectAltName=IP:127.0.0.1
     done`,
    folder,
  );
  const words = (line: string) => line.replaceAll('@', `${folder}/`).split(' ');
  const tls = words(
    '--client-cert-auth --trusted-ca-file @ca.crt --cert-file @etcd.crt --key-file @etcd.key',
  );
  const { url, secure, post } = await startEtcd('secured-etcd', tls);
  for (let at = 0; at < 100; at += 1)
    await post('kv/put', { key: btoa(`/shop/items/k${at}`), value: btoa(`v${at}`) });
  await post('auth/role/add', { name: 'shop' });
  await post('auth/role/grant', {
    name: 'shop',
    perm: { permType: 'READ', key: btoa('/shop/'), range_end: btoa('/shop0') },
  });
  for (const name of ['root', 'shop']) {
    await post('auth/user/add', { name, password: 'sesame' });
    await post('auth/user/grant', { user: name, role: name });
  }
  expect(await post('auth/enable', {})).toBe(true);

  const login = '--source-user shop --source-password-file @password';
  const certificate = `${secure} --source-ca @ca.crt --source-cert @shop.crt --source-key @shop.key`;
  for (const source of [certificate, `${certificate} ${login}`, `${url} ${login}`]) {
    const command = ['import', 'etcd', ...words(source), '--merge', '--yes', ...cluster.endpoints(1)];
    const output = await metadctlOk(...command, '--prefix', '/shop');
    expect(output).toContain('may not read /_metad/');
    expect(output).toContain('The cluster has the 100 values');
    await expect(metadctlOk(...command)).rejects.toThrow('choose a --prefix');
  }
  expect(await cluster.client().data.get('/items/k99')).toMatchObject({ value: 'v99' });
});

const TEXTS = [
  'NO',
  'True',
  '1.10',
  '010',
  '+4930',
  '52:54:00:10:20:30',
  '2031-01-02',
  'null',
  '~',
  '',
  '=',
  '7\n',
  '[1]',
  'é',
];
const TEMPLATES = ['{{ 6 * 7 }}', '{% if x %}', 'a{# b #}', '#jinja2:variable_start_string:"<"\n< 6 * 7 }}'];

// The tag !unsafe has another meaning from 2.19 on.
test.for(['ansible-core', 'ansible-core<2.19'])(
  '%s reads each value as its text, and runs no template',
  async (release) => {
    const python = `/var/cache/metad-tests/${release.replace('<', '-before-')}`;
    await sh('python3 -m venv "$1" && "$1/bin/pip" install --upgrade "$2"', python, release);
    const data = Object.fromEntries([...TEXTS, ...TEMPLATES].map((text, at) => [`k${at}`, text]));
    await cluster.client().hosts.put('web-1', { addresses: ['10.0.0.1@red'], data });
    const folder = cluster.scratch(`ansible-${release.length}`);
    const columns = Object.keys(data).flatMap((key) => ['--column', key]);
    writeFileSync(
      join(folder, 'inventory.yaml'),
      await metadctlOk('host', 'list', '--format', 'ansible', ...columns, ...cluster.endpoints(1)),
    );
    const variables = ['ansible_host', ...Object.keys(data).map((key) => `metad_${key}`)];
    // The module debug connects to no host.
    const script = `cd "$1"; export LC_ALL=C.UTF-8 ANSIBLE_HOME=$1
    "$2/bin/ansible" -i inventory.yaml network_red -c local -m debug -a "$3" </dev/null 2>errors | cat`;
    const output = await sh(
      script,
      folder,
      python,
      JSON.stringify({ msg: `{{ [${variables.join(', ')}] }}` }),
    );
    expect(JSON.parse(output.slice(output.indexOf('=> {') + 3)).msg).toEqual([
      '10.0.0.1',
      ...Object.values(data),
    ]);
  },
);
