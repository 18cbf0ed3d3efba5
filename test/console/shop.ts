import type { MetadManageClient } from '@metad/metad-api/client';

export const USER_DATA =
  '#cloud-config\npackages:\n  - nginx\nphone_home:\n  url: http://169.254.169.254/phone-home\n';

/** Writes a small fleet with layers, rules, boot files, a range and a second network. */
export async function writeShop({ data, hosts, networks, ranges }: MetadManageClient): Promise<void> {
  await networks.put('default', { reports: true });
  await networks.put('staging', {});
  await data.merge('/', {
    clusters: { shop: { name: 'shop', release: '2.4.1', registry: 'registry.shop.internal' } },
    sites: { fra: { dns: '10.0.0.2', ntp: 'ntp.fra.shop.internal', workers: '4' } },
    roles: {
      web: { port: '8443', workers: '16', secret: 'web-tls-key' },
      db: { port: '5432', max_connections: '400', secret: 'db-password' },
    },
  });
  const mappingOf = (name: string, role: string) => ({
    node: `/nodes/${name}`,
    cluster: '/clusters/shop',
    config: ['/sites/fra', `/roles/${role}`],
  });
  await hosts.put('web-1', {
    addresses: ['10.0.0.11', 'fd00::11'],
    mapping: mappingOf('web-1', 'web'),
    rules: [
      { path: '/nodes/web-1', mode: 1 },
      { path: '/clusters/shop', mode: 1 },
      { path: '/sites', mode: 1 },
      { path: '/roles/web', mode: 1 },
      { path: '/roles/web/secret', mode: 0 },
    ],
    data: { hostname: 'web-1.shop.internal', zone: 'fra-a' },
    cloudInit: { 'user-data': USER_DATA },
    identity: { audiences: ['vault'] },
  });
  for (const [name, role, address] of [
    ['web-2', 'web', '10.0.0.12'],
    ['db-1', 'db', '10.0.0.21'],
    ['canary-1', 'web', '10.0.0.31@staging'],
  ] as const) {
    const own = { hostname: `${name}.shop.internal`, zone: 'fra-b' };
    await hosts.put(name, { addresses: [address], mapping: mappingOf(name, role), data: own });
  }
  await ranges.put('10.0.8.0/24', { mapping: { cluster: '/clusters/shop' } });
}

/** Removes all that a flow can make. */
export async function removeEverything(client: MetadManageClient): Promise<void> {
  const { hosts, profiles, ranges, networks, credentials, cluster } = client;
  const targets = ['/v1/mapping', '/v1/data'];
  for await (const { name } of hosts.list()) targets.unshift(`/v1/hosts/${encodeURIComponent(name)}`);
  await client.batch({ do: targets.map((target) => ({ delete: target })) });
  for await (const { name } of profiles.list()) await profiles.delete(name);
  for await (const { range } of ranges.list()) await ranges.delete(range);
  for await (const { name } of networks.list()) await networks.delete(name);
  for (const { name } of await credentials.list()) await credentials.revoke(name);
  for (const { id, state } of await cluster.invitations())
    if (state === 'valid') await cluster.revokeInvitation(id);
}
