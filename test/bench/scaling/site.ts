import { generateKeyPairSync } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { MetadClient, MetadManageClient } from '@metad/metad-api/client';
import {
  addressOf,
  batchesOf,
  hostOf,
  nameOf,
  SHARED_PATH,
  SHARED_VALUES,
} from '../../../examples/learner-capacity/fleet.ts';
import { CpuClock } from '../cpu-clock.ts';
import { FleetNode, urlOf } from '../fleet/servers.ts';

/** The address of the host `big`, which has many rules and sees every shape. */
export const GUEST = '10.200.0.1';
export const HOST_KEY = `ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI${'A'.repeat(43)}`;
/** The usual input. Each shape has this many items, times the site's factor. */
const USUAL = { hosts: 1000, reports: 200, values: 2000, depth: 5, versions: 500, rules: 50, records: 20 };
const CONCURRENT_REQUESTS = 50;
const TOKENS = { manage: 'm'.repeat(32), cluster: 'c'.repeat(32) };

export const listOf = <T>(length: number, item: (i: number) => T): T[] =>
  Array.from({ length }, (_, i) => item(i));
export const treeOf = <T>(length: number, value: (i: number) => T): Record<string, T> =>
  Object.fromEntries(listOf(length, (i) => [`k${i}`, value(i)]));

export const gatewayOf = (network: string) => ({
  networks: [network],
  managedBridges: ['br*'],
  publicKey: generateKeyPairSync('ed25519').publicKey.export({ type: 'spki', format: 'pem' }),
});

export type Site = Awaited<ReturnType<typeof startSite>>;

/** Starts a node with many hosts, a wide branch, a deep tree, a long history, many rules, and wildcards. */
export async function startSite(dir: string, factor: number, scale: number) {
  const size = (name: keyof typeof USUAL): number => factor * Math.max(2, Math.ceil(USUAL[name] * scale));
  /** Returns the path of a new file with this content. */
  const file = (name: string, text: string): string => {
    writeFileSync(join(dir, name), text, { mode: 0o600 });
    return join(dir, name);
  };
  mkdirSync(dir, { recursive: true });
  const flags = Object.entries(TOKENS).flatMap(([port, token]) => [
    `--${port}_token_file`,
    file(port, token),
  ]);
  const node = await FleetNode.start(dir, 1, flags);
  const client = new MetadClient({ endpoints: [urlOf(node.port)], headers: { 'X-Forwarded-For': GUEST } });
  const manage = new MetadManageClient({ endpoints: [urlOf(node.manage)], token: TOKENS.manage });

  /** Sends `PORT METHOD PATH`. A string is sent as it is, and any other body as JSON. */
  async function request(line: string, body?: unknown, guest = GUEST): Promise<Buffer> {
    const [port = '', method = '', path = ''] = line.split(' ');
    const headers: Record<string, string> =
      port === 'metadata'
        ? { 'X-Forwarded-For': guest, 'X-aws-ec2-metadata-token-ttl-seconds': '60' }
        : { Authorization: `Bearer ${Object(TOKENS)[port]}` };
    if (typeof body === 'object') headers['Content-Type'] = 'application/json';
    const sent = typeof body === 'string' ? body : (JSON.stringify(body) ?? null);
    const response = await fetch(urlOf(Object(node)[port]) + path, { method, headers, body: sent });
    if (!response.ok) throw new Error(`${line}: ${response.status} ${await response.text()}`);
    return Buffer.from(await response.arrayBuffer());
  }
  const put = (path: string, value: unknown) => request(`manage PUT /v1/${path}`, JSON.stringify(value));
  const repeat = async (name: keyof typeof USUAL, send: (i: number) => Promise<unknown>): Promise<void> => {
    for (const numbers of batchesOf({ from: 0, count: size(name) }, CONCURRENT_REQUESTS))
      await Promise.all(numbers.map(send));
  };

  const wide = (mark: unknown) => treeOf(size('values'), (i) => `value-${i}-${mark}`);
  const deep = (mark: unknown) =>
    listOf(size('depth'), String).reduce<object>((below) => ({ ...treeOf(40, () => `${mark}`), below }), {});
  const rules = [
    ...['/wide', '/deep', '/long', '/nodes/*/ip'].map((path) => ({ path, mode: 1 as const })),
    ...listOf(size('rules'), (i) => ({ path: i % 2 ? `/wide/k${i}` : `/nodes/*/k${i}`, mode: 0 as const })),
  ];
  const mapping = { wide: '/wide', deep: '/deep', nodes: '/nodes', layers: ['/wide', '/long'] };
  const cloudInit = { 'user-data': `#cloud-config\n${'# a comment\n'.repeat(size('values'))}` };

  await put(`data${SHARED_PATH}`, SHARED_VALUES);
  await put('networks/default', { reports: true });
  await repeat('records', async (i) => {
    await put(`profiles/p${i}`, { cloudInit: i === 0 ? cloudInit : {} });
    await put(`networks/n${i}`, {});
    await put(`ranges/${encodeURIComponent(`10.201.${i}.0/24`)}`, { mapping: { wide: '/wide' } });
    await put(`gateways/g${i}`, gatewayOf(`n${i}`));
    await put(`credentials/c${i}`, { scopes: { read: [`/nodes/${nameOf(i)}`] } });
    await request(`manage POST /v1/leases/held/l${i}`, { ttl: 86_400 });
    await manage.cluster.invite({ expires: null });
  });
  for (const numbers of batchesOf({ from: 0, count: size('hosts') })) {
    const described = (n: number) => ({ ...hostOf(n), instanceId: nameOf(n), profiles: ['p0'] });
    await manage.batch({ do: numbers.map((n) => ({ put: `/v1/hosts/${nameOf(n)}`, value: described(n) })) });
  }
  await repeat('hosts', (n) => request('metadata GET /self', undefined, addressOf(n)));
  const report = (n: number) => new URLSearchParams({ instance_id: nameOf(n), pub_key_ed25519: HOST_KEY });
  await repeat('reports', (n) => request('metadata POST /phone-home', `${report(n)}`, addressOf(n)));
  await put('data', { wide: wide(0), deep: deep(0) });
  await put('hosts/big', {
    addresses: [GUEST],
    mapping,
    rules,
    cloudInit,
    identity: { audiences: ['vault'] },
  });
  const { version: from } = await manage.data.merge('/long/first', '1');
  await repeat('versions', (i) => put(`data/long/k${i % (size('versions') / 2)}`, `${i}`));

  const site = {
    ...{ node, flags, client, manage, request, put, file, dir },
    ...{ size, wide, deep, rules, mapping, cloudInit },
    clock: new CpuClock(node.child),
    /** The environment with which `metadctl` connects. */
    connection: { METADCTL_ENDPOINTS: urlOf(node.manage), METADCTL_TOKEN_FILE: join(dir, 'manage') },
    /** The version before the long history. */
    from,
    /** Changes with each run, so that every write changes something. */
    run: 0,
    /** Waits for the work that this run's operation leaves to the background. */
    untilDone: null as (() => Promise<void>) | null,
    /** Begins a run. It changes one value in each shape, so that no read is served whole from a cache. */
    async nextRun(): Promise<void> {
      site.run += 1;
      site.untilDone = null;
      const value = `run-${site.run}`;
      await put('data', { wide: { k0: value }, deep: { k0: value }, nodes: { [nameOf(0)]: { ip: value } } });
    },
    /** Writes a wide branch, and returns the version. */
    writeWide: async () => (await manage.data.merge('/scratch', wide(`w${site.run}`))).version,
  };
  return site;
}
