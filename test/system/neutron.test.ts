import { spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { Guest } from '../harness/agent-guest.ts';
import { useCluster } from '../harness/cluster.ts';
import { send, versionOf } from '../harness/http.ts';
import { keySetOf, verified } from '../harness/identity-verifier.ts';
import { metadctlOk } from '../harness/metadctl.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { sh } from './shell.ts';

// Two tenants have the same address. The test sends what the HAProxy in each tenant's namespace sends to Neutron's handler.

const NEUTRON = 'neutron==29.0.0';
const PYTHON = '/var/cache/metad-tests/neutron';
/** It drops the headers of a response. It runs with the libraries of the other one. */
const EARLIER = { package: 'neutron==27.0.0', folder: `${PYTHON}-27` };
const SECRET = 'shared-between-neutron-and-metad';
const SCRIPT = '#!/bin/sh\necho Grüße 🔑\n';
const BINARY = Buffer.from(Array.from({ length: 256 }, (_, i) => i));
const USER_DATA = { red: Buffer.from(SCRIPT), blue: gzipSync(SCRIPT), green: BINARY };

const cluster = useCluster();
const ports: number[] = [];

beforeAll(async () => {
  await sh('python3 -m venv "$1" && "$1/bin/pip" install --no-compile "$2" eventlet', PYTHON, NEUTRON);
  await sh(
    '[ -d "$2" ] || "$1/bin/pip" install --no-compile --no-deps --target "$2" "$3"',
    PYTHON,
    EARLIER.folder,
    EARLIER.package,
  );
  cluster.setEnvironment(1, { METAD_NEUTRON_SECRET: SECRET });
  await cluster.form(1);
  for (const [name, bytes] of Object.entries(USER_DATA)) {
    await cluster.manage(1, 'PUT', `/v1/networks/${name}`, { neutron: true });
    const registered = await cluster.manage(1, 'PUT', `/v1/hosts/${name}`, {
      addresses: [`10.0.0.5@${name}`],
      instanceId: `instance-${name}`,
      tenant: `project-${name}`,
      data: { secret: name },
      identity: { audiences: ['vault'] },
      cloudInit: { 'user-data': { base64: bytes.toString('base64') } },
    });
    expect(registered).toMatchObject({ status: 200 });
  }
  await metadctlOk('identity', 'setup', '--issuer', 'https://id.example.com', ...cluster.endpoints(1));
  const config = join(cluster.scratch('neutron'), 'metadata_agent.ini');
  const lines = [
    '[DEFAULT]',
    'nova_metadata_host = 127.0.0.1',
    `nova_metadata_port = ${cluster.node(1).ports.metadata}`,
    `metadata_proxy_shared_secret = ${SECRET}`,
  ];
  writeFileSync(config, lines.join('\n'));
  const proxies = [
    await startHandlers(config, {}),
    await startHandlers(config, { PYTHONPATH: EARLIER.folder }),
  ];
  return () => proxies.map((proxy) => proxy.kill());
}, 900_000);

/** Without the rest of the environment, Python uses no HTTP proxy. */
async function startHandlers(config: string, env: NodeJS.ProcessEnv) {
  const own = await cluster.ports(2);
  ports.push(...own);
  const args = [join(import.meta.dirname, 'neutron-proxy.py'), config, ...own.map(String)];
  const proxy = spawn(`${PYTHON}/bin/python`, args, { env, stdio: ['ignore', 'pipe', 'inherit'] });
  await new Promise((resolve, reject) => {
    proxy.stdout.once('data', resolve);
    proxy.once('exit', (code) => reject(new Error(`the proxy ended with code ${code}`)));
  });
  return proxy;
}

/** The HAProxy in the namespace of the network `red`, with Neutron's options. Returns its port. */
async function startHaproxy(header: string, handlerPort: number | undefined): Promise<number> {
  const [port = 0] = await cluster.ports(1);
  const file = join(cluster.scratch('haproxy'), 'haproxy.cfg');
  const lines = [
    'listen guests',
    `bind 127.0.0.1:${port}`,
    'mode http',
    'option http-server-close',
    ...['connect 30s', 'client 32s', 'server 32s'].map((limit) => `timeout ${limit}`),
    `http-request set-header ${header} red`,
    'http-request set-header X-Forwarded-For 10.0.0.5',
    `server metadata 127.0.0.1:${handlerPort}`,
  ];
  writeFileSync(file, `${lines.join('\n  ')}\n`);
  const haproxy = spawn('haproxy', ['-db', '-f', file], { stdio: 'inherit' });
  onTestFinished(() => void haproxy.kill());
  await waitUntil(() => send({ port, path: '/favicon.ico' }), 'HAProxy');
  return port;
}

const HANDLERS = [29, 27].flatMap((release) =>
  ['X-Neutron-Network-ID', 'X-OVN-Network-ID'].map((header) => ({ release, header })),
);

describe.each(HANDLERS.map((handler, i) => ({ ...handler, i })))(
  'the handler of Neutron $release for $header',
  ({ release, header, i }) => {
    const ask = (
      network: string,
      path: string,
      method = 'GET',
      body: string | null = null,
    ): Promise<Response> =>
      fetch(`http://127.0.0.1:${ports[i]}${path}`, {
        method,
        body,
        headers: { [header]: network, 'X-Forwarded-For': '10.0.0.5', Connection: 'close' },
      });

    test.each([
      ['red', 'blue'],
      ['blue', 'red'],
    ])('gives %s its own data, and not those of %s', async (own, other) => {
      expect(await (await ask(own, '/self/node/secret')).text()).toBe(own);
      expect((await ask(own, `/nodes/${other}/secret`)).status).toBe(404);
      expect(await (await ask(own, '/openstack/latest/meta_data.json')).json()).toMatchObject({
        uuid: `instance-${own}`,
      });
    });

    test('passes on text and binary user-data, and in 29 unpacks gzip', async () => {
      const bytesOf = async (network: string) =>
        Buffer.from(await (await ask(network, '/openstack/latest/user_data')).arrayBuffer());
      expect(String(await bytesOf('red'))).toBe(SCRIPT);
      expect(await bytesOf('blue')).toEqual(release === 29 ? Buffer.from(SCRIPT) : USER_DATA.blue);
      expect(await bytesOf('green')).toEqual(BINARY);
    });

    test.each(['red', 'blue'])('gives %s its own identity token', async (own) => {
      const token = await (await ask(own, '/identity/token', 'POST', '{"audience": "vault"}')).text();
      expect(verified(token, await keySetOf(cluster, 1))).toMatchObject({ name: own, network: own });
      expect((await ask(own, '/identity/token', 'POST', '{"audience": "aws"}')).status).toBe(403);
    });

    test('passes on a long poll with its version in the body, also in a 404', async () => {
      const { version } = await cluster.client().data.merge('/nodes/red', { motd: 'two\nlines 🔑' });
      const first = await ask('red', '/self/node/motd?envelope=true');
      expect(first.headers.has('x-metad-version')).toBe(release === 29);
      expect(await first.json()).toEqual({ version, stale: false, access: 'own', value: 'two\nlines 🔑' });
      const held = ask('red', `/self/node/motd?envelope=true&wait=true&prev_version=${version}`);
      await cluster.manage(1, 'DELETE', '/v1/data/nodes/red/motd');
      expect((await held).status).toBe(404);
      expect(await (await held).json()).toEqual({
        version: version + 1,
        stale: false,
        access: 'own',
        value: null,
      });
    });

    test('lets metad-agent keep a file, and say so', async () => {
      const guest = new Guest(cluster.scratch('guest'), '127.0.0.1');
      onTestFinished(() => guest.close());
      guest.keep('keys', { prefix: '/self/node', keys: ['/keys'] }, '{{range getvs "/keys/*"}}{{.}};{{end}}');
      await guest.connect([await startHaproxy(header, ports[i])]);
      await cluster.client().data.merge('/nodes/red', { keys: ['ann'] });
      await guest.start('--watch');
      await waitUntil(() => guest.read('keys') === 'ann;', 'the first file');
      for (const [method, keys, file] of [
        ['POST', ['ann', 'bö\nb'], 'ann;bö\nb;'],
        ['DELETE', undefined, ''],
      ] as const) {
        const version = versionOf(await cluster.manage(1, method, '/v1/data/nodes/red/keys', keys));
        await metadctlOk(
          'rollout',
          `${version}`,
          '--wait',
          '--applied',
          '--active',
          '1s',
          ...cluster.endpoints(1),
        );
        expect(guest.read('keys')).toBe(file);
      }
    });

    test('passes on refusals', async () => {
      expect((await ask('unknown', '/self')).status).toBe(404);
      expect((await ask('red', '/latest/api/token', 'PUT')).status).toBe(404);
      expect((await ask('red', '/self', 'DELETE')).status).toBe(404);
    });
  },
);
