// The operations that leave the data as it is. They run first, because large writes displace the long history.

import { hash } from 'node:crypto';
import type { Readable } from 'node:stream';
import { finished } from 'node:stream/promises';
import { calling, commands, each, type Operation, run } from './operation.ts';
import { GUEST, type Site } from './site.ts';

export function readsOf(site: Site): Operation[] {
  return [...routesOf(site), ...methodsOf(site), ...commandsOf(site)];
}

const idsOf = async ({ manage, size }: Site): Promise<string[]> =>
  (await manage.hosts.page({ pageSize: Math.ceil(size('hosts') / 100) })).items.map(({ id }) => id);

function routesOf(site: Site): Operation[] {
  const from = () => site.from;
  const digest = () => hash('sha256', site.cloudInit['user-data']);
  return [
    ['metadata GET /'],
    ...each('metadata GET /', 'wide deep nodes self self/layers'),
    ...each('metadata GET /', 'latest/user-data nocloud/user-data openstack/latest/user_data'),
    ['metadata PUT /latest/api/token'],
    ...each('manage GET /v1/', 'data?limit=1000 data/wide data/deep mapping mapping/10.0.0.1 rule'),
    ...each('manage GET /v1/', 'names names/wide hidden hidden/wide search?text=value-1 search/deep?text=k1'),
    ...each('manage GET /v1/', 'history history/wide history/long'),
    ...each('manage GET /v1/', 'data/long?version={} diff?from={} changes?from={} rollout/{}', from),
    ...each('manage GET /v1/', 'delivery?version={} delivery/clusters?version={}', from),
    ...each('manage GET /v1/', 'readers readers/wide readers/clusters requests guests'),
    ...each('manage GET /v1/', `explain?ip=${GUEST} preview?ip=${GUEST} preview/self?ip=${GUEST}`),
    ...each(
      'manage GET /v1/',
      'hosts hosts/big hosts/big/files/user-data clients orphans fleet states roster',
    ),
    ...each(
      'manage GET /v1/',
      'hosts/big/files/user-data/sha256/{} profiles/p0/files/user-data/sha256/{}',
      digest,
    ),
    ['manage GET /v1/activity?ids={}', () => idsOf(site)],
    ...each('manage GET /v1/', 'reports reports/host-1 profiles profiles/p0 profiles/p0/files/user-data'),
    ...each(
      'manage GET /v1/',
      'ranges ranges/10.201.0.0%2F24 networks networks/n0 leases leases/held sessions',
    ),
    ...each('manage GET /v1/', 'gateways gateway-status gateway-status/g0 whoami credentials'),
    ...each('manage GET /v1/cluster/', 'backup status members last-backup invitations'),
    ...each('manage GET /', 'health ready current metrics openapi.json'),
    ...each('cluster GET /', 'read-all backup metrics health openapi.json'),
    ['cluster POST /read', () => '"/wide/k1"'],
    ...each('manage POST /v1/cluster/', 'snapshot compare shrink', () => ({})),
    ...each('cluster POST /', 'snapshot compare shrink', () => ({})),
    ['manage POST /v1/cluster/debug', () => ({ duration_ms: 100 })],
  ];
}

function methodsOf(site: Site): Operation[] {
  const { from } = site;
  return [
    ...each('client.', 'get self', () => ['/']),
    ['client.watch', () => ['/self']],
    ...calling('follow', '/long', { from }),
    ...calling('data.get data.watch data.leaves data.firstLeaves data.names data.hidden', '/wide'),
    ...calling('audience.readers audience.readersPage', '/clusters'),
    ...calling(
      'mapping.get mapping.watch mapping.leaves mapping.firstLeaves mapping.names mapping.hidden',
      '/',
    ),
    ...calling('data.find mapping.find', 'host-1'),
    ...calling('history', '/'),
    ...calling(
      'rules.get hosts.orphans audience.requests fleet.counts fleet.guests fleet.states fleet.roster',
    ),
    ['manage.fleet.activity', async () => [await idsOf(site)]],
    ...['hosts', 'profiles', 'reports', 'clients', 'ranges', 'networks'].flatMap((one) =>
      calling(`${one}.list ${one}.page`),
    ),
    ...calling('leases.list gateways.list gateways.status credentials.list credentials.whoami'),
    ...calling('cluster.status cluster.members cluster.metrics cluster.invitations cluster.lastBackup'),
    ...calling('cluster.takeSnapshot cluster.compare cluster.shrink cluster.backup'),
    ...calling('cluster.withBackup', (body: Readable) => finished(body.resume())),
    ...calling('cluster.debug', 100),
    ...calling('mappingIn', 'default'),
    ...calling('networks.get', 'n0'),
    ...calling('ranges.get', '10.201.0.0/24'),
    ...calling('gateways.show', 'g0'),
    ...calling('leases.get', '/held/l1'),
    ...calling('reports.get', 'host-1'),
    ...calling('hosts.get', 'big'),
    ...calling('hosts.file', 'big', 'user-data'),
    ...calling('profiles.get', 'p0'),
    ...calling('profiles.file', 'p0', 'user-data'),
    ...calling('explain preview', { ip: GUEST, path: '/' }),
    ...calling('diff', { from }),
    ...calling('audience.rollout', from),
    ...calling('previewErase', '/long'),
  ];
}

function commandsOf(site: Site): Operation[] {
  const backup = async () => {
    await run(site, `metadctl backup backups-${site.run}/`);
    return `backups-${site.run}/`;
  };
  return [
    ...commands(['get /wide', 'get /deep', 'get / --as big', 'list /wide', 'find value-1']),
    ...commands(['watch /wide', 'history /long --limit 100000']),
    ...commands(['diff --from {}', 'rollout {}'], () => site.from),
    ...commands(['diff /wide --with {}'], () => site.file('other.json', JSON.stringify(site.wide('other')))),
    ...commands(['host list', 'host list --format ansible', 'host list --state silent', 'host show big']),
    ...commands(['host known-hosts', 'host report host-1', 'host wait host-1', 'host prune --dry-run']),
    ...commands(['explain big', 'readers /wide', 'readers /clusters', 'requests']),
    ...commands(['profile list', 'profile show p0', 'range list', 'range show 10.201.0.0/24']),
    ...commands(['network list', 'network show default', 'gateway list', 'gateway show g0']),
    ...commands(['token list', 'invitation list', 'backup-place list', 'confirm-restore --dry-run']),
    ...commands(['status', 'check data', 'check health', 'member snapshot', 'member shrink']),
    ...commands(['debug --duration 100ms debug-{}.tar.gz', 'backup backup-{}'], () => site.run),
    ...commands(['backups {}', 'verify {}'], backup),
    ...commands(['restore {}'], async () => `${await backup()} --data-dir restored-${site.run}`),
    ...commands(['export --force export']),
    ...commands(['apply --dry-run export'], () => run(site, 'metadctl export --force export')),
  ];
}
