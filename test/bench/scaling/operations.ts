// What the suite runs. A function prepares the body or the arguments of an operation, outside the measurement.

import { GUEST, listOf, type Site } from './site.ts';

/** The first word is the port. A body may follow. */
export function routesOf(site: Site): (string | readonly [string, () => unknown])[] {
  const { wide, deep, rules, mapping, cloudInit, from } = site;
  const each = (start: string, ends: string) => ends.split(' ').map((end) => start + end);
  const withBody = (starts: string[], body: () => unknown) => starts.map((one) => [one, body] as const);
  const changed = () => [...rules, { path: `/run/${site.run}`, mode: 1 }];
  const batch = () => ({
    do: listOf(site.size('rules'), (i) => ({ put: `/v1/data/batch/k${i}`, value: `${site.run}` })),
  });
  return [
    ...each(
      'metadata GET /',
      ' wide deep nodes self self/layers latest/user-data nocloud/user-data openstack/latest/user_data',
    ),
    ...each(
      'manage GET /v1/',
      'data data/wide data/deep mapping mapping/10.0.0.1 rule names names/wide hidden hidden/wide',
    ),
    ...each(
      'manage GET /v1/',
      `data/long?version=${from + 1} search?text=value-1 search/deep?text=k1 history history/wide`,
    ),
    ...each(
      'manage GET /v1/',
      `diff?from=${from} changes?from=${from} rollout/${from} readers readers/wide requests guests`,
    ),
    ...each('manage GET /v1/', `explain?ip=${GUEST} preview?ip=${GUEST} preview/self?ip=${GUEST}`),
    ...each(
      'manage GET /v1/',
      'hosts hosts/big hosts/big/files/user-data clients orphans fleet states roster reports',
    ),
    ...each(
      'manage GET /v1/',
      'profiles profiles/p0 profiles/p0/files/user-data ranges networks networks/n0',
    ),
    ...each('manage GET /', 'v1/cluster/backup v1/cluster/status metrics'),
    ...each('cluster GET /', 'read-all backup metrics'),
    ...each('manage POST /v1/cluster/', 'snapshot compare shrink'),
    ...withBody(
      each('manage ', 'PUT POST').map((one) => `${one} /v1/data/scratch`),
      () => wide(site.run),
    ),
    ['manage PUT /v1/data', () => ({ deep: deep(site.run) })],
    ['manage DELETE /v1/data/scratch', site.writeWide],
    [
      'manage PUT /v1/mapping',
      () => ({
        '10.202.0.1': Object.fromEntries(changed().map(({ path }, i) => [`k${i}`, path.replace('*', 'big')])),
      }),
    ],
    ...withBody(['manage PUT /v1/rule', 'manage POST /v1/rule'], () => ({ '10.202.0.1': changed() })),
    [
      'manage PUT /v1/hosts/other',
      () => ({ addresses: ['10.202.0.2'], mapping, rules: changed(), cloudInit }),
    ],
    ['manage PATCH /v1/hosts/big', () => ({ rules: changed() })],
    ['manage PUT /v1/profiles/p1', () => ({ cloudInit, data: wide(site.run) })],
    ['manage PUT /v1/ranges/10.203.0.0%2F24', () => ({ mapping, rules: changed() })],
    ...withBody(each('manage POST /v1/', 'batch batch-preview batch-preview?reach=true'), batch),
    ...withBody(each('manage POST /v1/', 'undo undo-preview'), async () => ({
      version: await site.writeWide(),
    })),
    ...withBody(each('manage PUT /v1/', 'networks/n0 networks-preview/n0'), () => ({
      maxLag: 10 + site.run,
    })),
    ...withBody(each('manage POST /v1/', 'erase erase-preview'), () => ({ path: '/scratch' })),
  ];
}

export function commandsOf(site: Site): (string | readonly [string, () => unknown])[] {
  const { from, dir } = site;
  return [
    ...[
      'get /wide',
      'get /deep',
      'get / --as big',
      'list /wide',
      'find value-1',
      'history /long --limit 100000',
    ],
    ...[
      `diff --from ${from}`,
      'host list',
      'host show big',
      'host known-hosts',
      'explain big',
      'readers /wide',
      'requests',
    ],
    ...[
      'profile list',
      'profile show p0',
      'range list',
      'network list',
      'network show default',
      `rollout ${from}`,
    ],
    ...['status', 'check data', 'member snapshot', 'member shrink', 'host prune --dry-run'],
    ['put /scratch --yes -f', () => site.file('wide.json', JSON.stringify(site.wide(site.run)))],
    ['delete --yes', () => site.writeWide().then(() => '/scratch')],
    ['undo --yes', site.writeWide],
    ['host edit --prefix host- --yes --meta', () => `run=${site.run}`],
    ['host add --yes', () => `new-${site.run} 10.204.${site.run >> 8}.${site.run & 255}`],
    ['profile set p2 --yes --data', () => site.file('wide.json', JSON.stringify(site.wide(site.run)))],
    ['export --force', () => `${dir}/export`],
    ['apply --dry-run', () => `${dir}/export`],
    ['backup', () => `${dir}/backup-${site.run}`],
    'erase /scratch --yes --force',
  ];
}

/** A method's name, and its arguments. An iterator is read to its end, or for as many items as a last number says. */
export function methodsOf(site: Site): (readonly [string, () => unknown, number?])[] {
  const { wide, rules, from } = site;
  const calling = (names: string, ...args: unknown[]) =>
    names.split(' ').map((name) => [`manage.${name}`, () => args] as const);
  const batch = () => [{ do: [{ put: '/v1/data/scratch', value: wide(site.run) }] }];
  return [
    ['client.get', () => ['/']],
    ['client.self', () => ['/']],
    ['client.watch', () => ['/self'], 1],
    ['manage.data.watch', () => ['/wide'], 1],
    ['manage.follow', () => ['/long', { from }], site.size('versions')],
    ...calling(
      'data.get data.leaves data.firstLeaves data.names data.hidden audience.readers audience.readersPage',
      '/wide',
    ),
    ...calling('mapping.get mapping.leaves mapping.firstLeaves mapping.names mapping.hidden history', '/'),
    ...calling('data.find mapping.find', 'host-1'),
    ...calling(
      'rules.get hosts.orphans audience.requests fleet.counts fleet.guests fleet.states fleet.roster',
    ),
    ...['hosts', 'profiles', 'reports', 'clients', 'ranges', 'networks'].flatMap((one) =>
      calling(`${one}.list ${one}.page`),
    ),
    ...calling('cluster.status cluster.metrics cluster.takeSnapshot cluster.compare cluster.shrink'),
    ...calling('mappingIn', 'default'),
    ...calling('networks.get', 'n0'),
    ...calling('hosts.get', 'big'),
    ...calling('hosts.file', 'big', 'user-data'),
    ...calling('explain preview', { ip: GUEST, path: '/' }),
    ...calling('diff', { from }),
    ...calling('audience.rollout', from),
    ...calling('previewErase', '/long'),
    ['manage.data.merge', () => ['/scratch', wide(site.run)]],
    ['manage.data.replace', () => ['/scratch', wide(site.run)]],
    ['manage.data.delete', () => site.writeWide().then(() => ['/scratch'])],
    ['manage.rules.set', () => [{ '10.202.0.1': [...rules, { path: `/run/${site.run}`, mode: 1 }] }]],
    ['manage.hosts.put', () => ['third', { addresses: [], data: wide(site.run) }]],
    ['manage.batch', batch],
    ['manage.dryRun.batch', batch],
    ['manage.undo', async () => [await site.writeWide()]],
    ['manage.dryRun.undo', async () => [await site.writeWide()]],
  ];
}
