import { generateKeyPairSync } from 'node:crypto';
import { json, type Reply, send, versionOf } from '../harness/http.ts';
import type { Node } from '../harness/node-set.ts';
import { waitUntil } from '../harness/wait-until.ts';

export const TOKEN = 'a-token-for-compatibility-tests';
export const TOKEN_FLAGS = ['--manage_token', TOKEN, '--cluster_token', TOKEN];
export const AS_ADMIN = { Authorization: `Bearer ${TOKEN}` };

/** Also the name of a value, a credential, a host, a profile and a network, so that it fits the path parameter of every route. */
export const CLIENT = '10.0.0.1';
/** Needs a session token, in releases that have them. */
export const GUARDED_CLIENT = '10.0.0.2';

/** The status and the body for each `WHO PATH`. `WHO` is `manage`, or a metadata client: `ADDRESS` or `ADDRESS@NETWORK`. */
export type Answers = Readonly<Record<string, { readonly status: number; readonly body?: unknown }>>;

export const HISTORY = 'manage /v1/history';
export const QUESTIONS = [
  ...['data', 'mapping', 'rule', 'history'].map((name) => `manage /v1/${name}`),
  ...['/', '/self', '/nodes/web/secret'].map((path) => `${CLIENT} ${path}`),
  `${GUARDED_CLIENT} /self`,
  'fd00::3 /self',
  'manage /.well-known/openid-configuration',
  ...['hosts', 'clients', 'ranges', 'networks', 'reports', 'mapping?network=red'].map(
    (name) => `manage /v1/${name}`,
  ),
  ...['/self', '/latest/user-data', '/openstack/latest/meta_data.json'].map(
    (path) => `${CLIENT}@red ${path}`,
  ),
  '10.0.8.5@red /self',
  'manage /v1/clients?macs=true',
  'manage /v1/preview/latest/meta-data/mac?ip=52:54:00:00:00:13@lan',
  '10.0.0.4 /self',
  'manage /v1/profiles',
  ...['/self', '/nocloud/user-data', '/nocloud/meta-data'].map((path) => `10.0.0.9 ${path}`),
];

export function manage({ ports }: Node, method: string, path: string, body?: unknown): Promise<Reply> {
  return send({ port: ports.manage, method, path, headers: AS_ADMIN, body: JSON.stringify(body) });
}

/** Writes some of everything, partly before a snapshot. Returns the token of a credential, if the release has them. */
export async function writeSample(node: Node): Promise<string | null> {
  const write = writerOf(node);
  await write('PUT', '/v1/data', {
    nodes: {
      web: { name: 'Grüße, 世界 🌍', secret: 'hidden', ports: [80, 443], empty: '' },
      old: { name: 'old' },
    },
    seed: { 'meta-data': { 'instance-id': 'i-1' }, 'user-data': '#cloud-config\n\t"quoted"\n' },
    [CLIENT]: 'a value',
  });
  await write('PUT', '/v1/mapping', {
    [CLIENT]: { node: '/nodes/web', 'cloud-init': '/seed' },
    [GUARDED_CLIENT]: { name: '/nodes/web/name' },
  });
  done(await send({ port: node.ports.cluster, method: 'POST', path: '/snapshot', headers: AS_ADMIN }));
  await write('PUT', '/v1/mapping', { 'fd00::3': { group: { ports: '/nodes/web/ports' } } });
  await write('PUT', '/v1/rule', {
    [CLIENT]: [
      { path: '/', mode: 1 },
      { path: '/nodes/*/secret', mode: 0 },
    ],
  });
  await write('DELETE', '/v1/data/nodes/old');
  if ((await manage(node, 'GET', '/v1/credentials')).status === 404) return null;
  await write('PUT', '/v1/sessions', { clients: { [GUARDED_CLIENT]: 'required' } });
  const created = await write('PUT', `/v1/credentials/${CLIENT}`, { scopes: { read: true } });
  if ((await manage(node, 'GET', '/v1/hosts')).status !== 404) await writeHosts(node);
  if ((await manage(node, 'GET', '/v1/cluster/invitations')).status === 200)
    await write('POST', '/v1/cluster/invitations', { uses: null, expires: null });
  if ((await manage(node, 'GET', LAST_BACKUP)).status === 200) await recordBackup(node);
  if ((await manage(node, 'GET', '/v1/gateways')).status === 200) {
    await write('PUT', `/v1/gateways/${CLIENT}`, { networks: ['red'], publicKey: GATEWAY_KEY });
    await write('PUT', '/v1/networks/held', { holdUnregistered: true });
  }
  if ((await manage(node, 'GET', '/v1/gateway-status')).status === 200) {
    await write('PUT', `/v1/gateway-status/${CLIENT}`, { off: true });
    const publicKey = generateKeyPairSync('ed25519').publicKey.export({ type: 'spki', format: 'pem' });
    await write('PUT', '/v1/gateways/revoked', { networks: ['red'], publicKey });
    await write('DELETE', '/v1/gateways/revoked');
  }
  if ((await manage(node, 'PATCH', '/v1/gateways', { gateways: [] })).status === 200) {
    const publicKey = generateKeyPairSync('ed25519').publicKey.export({ type: 'spki', format: 'pem' });
    await write('PUT', '/v1/gateways/managed', { networks: [], managedBridges: ['br*'], publicKey });
    await write('PATCH', '/v1/gateways', {
      gateways: ['managed'],
      add: [{ network: 'red', bridge: 'br0', vlan: 20 }],
      prefer: ['https://learner:9611'],
    });
  }
  return (json(created) as { token: string }).token;
}

const GATEWAY_KEY = generateKeyPairSync('ed25519').publicKey.export({ type: 'spki', format: 'pem' });

const LAST_BACKUP = '/v1/cluster/last-backup';

async function recordBackup(node: Node): Promise<void> {
  const { cluster, backup_places: places } = (
    json(await manage(node, 'GET', LAST_BACKUP)) as { Ok: { cluster: string; backup_places?: unknown } }
  ).Ok;
  const backup = { location: 's3://backups/metad/sample', version: 1, checksum: 'a'.repeat(64), bytes: 2 };
  const record = { cluster, ...backup, encrypted: true, every_seconds: 3600 };
  const write = writerOf(node);
  await write('POST', LAST_BACKUP, record);
  if (places === undefined) return;
  for (const name of ['s3://backups/metad/', 'retired'])
    await write('POST', LAST_BACKUP, { ...record, place: { name, scheduled: true, checked: true } });
  await write('DELETE', '/v1/cluster/backup-places?name=retired');
}

/** Each kind of record, and each command on them. */
async function writeHosts(node: Node): Promise<void> {
  const write = writerOf(node);
  await write('PUT', '/v1/networks/red', {
    proxies: ['127.0.0.1'],
    maxLag: 60,
    session: 'reported',
    reports: true,
  });
  await write('PUT', `/v1/networks/${CLIENT}`, { neutron: true });
  await write('PUT', '/v1/ranges/10.0.8.0/24@red', {
    mapping: { ports: '/nodes/web/ports' },
    rules: [{ path: '/nodes/web/ports/0', mode: 1 }],
  });
  await write('PUT', '/v1/hosts/db', {
    addresses: [`${CLIENT}@red`, 'fd00::1@red'],
    mapping: { config: ['/nodes/web', '/nodes/db'] },
    data: { name: 'db', ports: [5432] },
    cloudInit: { 'user-data': '#cloud-config\n', 'vendor-data': { base64: 'AP8=' } },
    instanceId: 'i-2',
    tenant: 'shop',
  });
  const headers = { 'X-Forwarded-For': CLIENT, 'X-Metad-Network': 'red' };
  const report = async (path: string, body: string) =>
    done(await send({ port: node.ports.metadata, method: 'POST', path, headers, body }));
  await report('/openstack/latest/password', 'b2xk');
  await write('DELETE', '/v1/reports/db');
  await report('/openstack/latest/password', 'bmV3');
  await report(
    '/phone-home',
    'instance_id=i-2&hostname=db&pub_key_ed25519=ssh-ed25519+AAAAC3NzaC1lZDI1NTE5AAAA',
  );
  await write('PUT', '/v1/hosts/guarded', { addresses: [], session: 'required' });
  await write('PUT', '/v1/hosts/guarded/addresses/10.0.0.4');
  await write('PUT', '/v1/hosts/parked', { addresses: ['10.0.0.5'], rules: [] });
  await write('DELETE', '/v1/hosts/parked/addresses/10.0.0.5');
  await write('PUT', '/v1/hosts/leased', { addresses: ['10.0.0.8', '10.0.0.8@red'] });
  await write('PUT', '/v1/rule', { '10.0.0.8@red': [{ path: '/nodes/leased/key', mode: 0 }] });
  await write('DELETE', '/v1/hosts/leased/addresses/10.0.0.8@red');
  await write('PUT', '/v1/hosts/gone', { addresses: ['10.0.0.6'], cloudInit: { 'user-data': 'gone' } });
  await write('DELETE', '/v1/hosts/gone');
  await write('PUT', '/v1/hosts/erased', {
    addresses: [],
    data: { key: 'a' },
    cloudInit: { 'user-data': 'a' },
  });
  await write('DELETE', '/v1/hosts/erased?data=true');
  await write('POST', '/v1/erase', { path: '/nodes/erased' });
  // Only a mapping can make a host with this name.
  await write('PUT', '/v1/mapping/10.0.0.7', { node: `/nodes/${CLIENT}` });
  await write('PUT', '/v1/credentials/dhcp', { scopes: { addresses: ['red'] } });
  await writeIdentity(node);
  await writeMacs(node);
  await writeProfiles(node);
}

/** Each command on profiles, and a host with two of them, if the cluster knows them. */
async function writeProfiles(node: Node): Promise<void> {
  const write = writerOf(node);
  const base = { tenant: 'shop', cloudInit: { 'meta-data': 'zone: a' }, data: { ntp: 'one', port: '80' } };
  if ((await manage(node, 'PUT', '/v1/profiles/base', base)).status !== 200) return;
  const cloudInit = { 'meta-data': 'role: web', 'user-data': '#cloud-config\n' };
  await write('PUT', `/v1/profiles/${CLIENT}`, { cloudInit, data: { port: '443' } });
  await write('PUT', '/v1/hosts/shared', {
    addresses: ['10.0.0.9'],
    tenant: 'shop',
    profiles: ['base', CLIENT],
  });
  await write('PUT', '/v1/networks/enrolling', {
    enroll: ['base'],
    enrollChoices: [CLIENT],
    enrollLimit: 5,
    enrollFqdn: true,
    tenant: 'shop',
  });
  await write('PUT', `/v1/profiles/${CLIENT}`, { merge: true });
  await write('PATCH', '/v1/hosts/shared', { merge: true, cloudInit: { 'user-data': '#!/bin/sh\n' } });
  await write('PUT', '/v1/profiles/gone', { cloudInit });
  await write('DELETE', '/v1/profiles/gone');
  // The registry remembers the tenant whose data a removed profile has left.
  await write('PUT', '/v1/profiles/left', { tenant: 'shop', data: { key: 'a' } });
  await write('DELETE', '/v1/profiles/left');
  // A host of another tenant, to which those data are exposed.
  const monitor = { addresses: ['10.0.9.77'], tenant: 'ops', mapping: { left: '/profiles/left' } };
  await write('POST', '/v1/batch', { do: [{ put: '/v1/hosts/monitor', value: monitor }], expose: true });
}

/** Each place where a MAC address is stored, if the cluster knows them. */
async function writeMacs(node: Node): Promise<void> {
  const write = writerOf(node);
  const [first, second, nameless] = ['52:54:00:00:00:13@lan', '52:54:00:00:00:14', '52:54:00:00:00:15@lan'];
  const host = { addresses: [], macs: [first], cloudInit: { 'user-data': '#cloud-config\n' } };
  if ((await manage(node, 'PUT', '/v1/hosts/nic', host)).status !== 200) return;
  await write('PUT', `/v1/hosts/nic/addresses/${second}`);
  await write('PUT', '/v1/rule', { [second]: [] });
  await write('PUT', `/v1/mapping/${nameless}`, { name: '/nodes/web/name' });
  await write('PUT', '/v1/sessions', { clients: { [nameless]: 'required' } });
}

/** An issuer, a host with an identity, and each command on keys. The node makes no further key for months. */
async function writeIdentity(node: Node): Promise<void> {
  const write = writerOf(node);
  const untilKeys = (count: number) =>
    waitUntil(
      async () =>
        (json(await manage(node, 'GET', '/v1/identity')) as { keys: unknown[] }).keys.length === count,
      'a signing key',
    );
  await write('PATCH', '/v1/hosts/db', { identity: { audiences: ['vault'], claims: { role: 'db' } } });
  await write('PUT', '/v1/identity', { issuer: 'https://id.example.com', algorithms: ['ES256'] });
  await untilKeys(1);
  await write('DELETE', '/v1/identity/keys/all');
  await untilKeys(1);
  await write('POST', '/v1/identity/rotate', { after: 0 });
  await untilKeys(2);
}

function writerOf(node: Node) {
  return async (method: string, path: string, body?: unknown) => done(await manage(node, method, path, body));
}

/** A write with an idempotency key. Returns the version that it made the first time. */
export async function writeOnce({ ports }: Node): Promise<number> {
  const headers = { ...AS_ADMIN, 'Idempotency-Key': 'the-last-write' };
  return versionOf(
    done(await send({ port: ports.manage, method: 'PUT', path: '/v1/data/last', headers, body: '"1"' })),
  );
}

/** The path of the value that belongs to the lease of `writeLease`. */
export const LEASED_VALUE = '/v1/data/leased';

/**
 * Acquires and renews a lease with a value. Returns the URL path that renews or releases it, or null if the release has no
 * leases. It is not part of `writeSample`, because the rows of a state with a lease change all the time.
 */
export async function writeLease(node: Node): Promise<string | null> {
  const reply = await manage(node, 'POST', '/v1/leases/sample', { ttl: 86_400, holder: 'Grüße' });
  if (reply.status === 404) return null;
  const { id, token } = json(done(reply)) as { id: string; token: number };
  const headers = { ...AS_ADMIN, 'X-Metad-Lease': id };
  for (const body of ['"replaced"', '"held"'])
    done(await send({ port: node.ports.manage, method: 'PUT', path: LEASED_VALUE, headers, body }));
  const path = `/v1/leases/sample?token=${token}`;
  done(await manage(node, 'PUT', path));
  // A waiter joins the queue and withdraws, so that the recorded log has both commands.
  const waiter = { ...AS_ADMIN, 'Idempotency-Key': 'waiter', 'X-Metad-Queue': 'stay' };
  const waiting = { method: 'POST', path: '/v1/leases/sample', headers: waiter, body: '{"ttl":60}' };
  await send({ ...waiting, port: node.ports.manage });
  await manage(node, 'DELETE', '/v1/leases/sample?waiter=waiter');
  return path;
}

export async function readAnswer(node: Node, question: string): Promise<Answers[string]> {
  const [who = '', path = ''] = question.split(' ');
  const port = who === 'manage' ? node.ports.manage : node.ports.metadata;
  const [address, network] = who.split('@');
  const sender =
    who === 'manage'
      ? AS_ADMIN
      : { 'X-Forwarded-For': address, ...(network && { 'X-Metad-Network': network }) };
  const reply = await send({ port, path, headers: { ...sender, Accept: 'application/json' } });
  if (reply.status !== 200) return { status: reply.status };
  return { status: 200, body: reply.headers['content-type']?.includes('json') ? json(reply) : reply.text };
}

function done(reply: Reply): Reply {
  if (reply.status !== 200) throw new Error(`the node answers ${reply.status}: ${reply.text}`);
  return reply;
}
