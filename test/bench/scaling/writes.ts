// The operations that change data or records. Each one prepares what it needs, so that `--only` can select any of them.

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { addressOf, hostOf, nameOf } from '../../../examples/learner-capacity/fleet.ts';
import { until } from '../cells.mjs';
import { after, calling, commands, each, type Operation } from './operation.ts';
import { gatewayOf, HOST_KEY, listOf, type Site, treeOf } from './site.ts';

export function writesOf(site: Site): Operation[] {
  return [dataOf, accessOf, hostsOf, reportsOf, recordsOf, identityOf, importsOf, erasesOf].flatMap((one) =>
    one(site),
  );
}

const rulesOf = ({ rules, run }: Site) => [...rules, { path: `/run/${run}`, mode: 1 as const }];
const wideFile = (site: Site) => site.file('wide.json', JSON.stringify(site.wide(site.run)));

function dataOf(site: Site): Operation[] {
  const { put, writeWide } = site;
  const wide = () => site.wide(site.run);
  const batch = () => ({
    do: listOf(site.size('rules'), (i) => ({ put: `/v1/data/batch/k${i}`, value: `${site.run}` })),
  });
  const wideBatch = () => [{ do: [{ put: '/v1/data/scratch', value: wide() }] }];
  return [
    ['manage PUT /v1/data/scratch', wide],
    ['manage POST /v1/data/scratch', wide],
    ['manage PUT /v1/data', () => ({ deep: site.deep(site.run) })],
    ['manage PUT /v1/data/wide/k2', () => `"${site.run}"`],
    ['cluster POST /write', () => ({ Put: { key: '/wide/k2', value: `${site.run}` } })],
    ...each('manage DELETE /v1/data', '/scratch ?subs=scratch', after(writeWide)),
    ...each('manage POST /v1/', 'batch batch-preview batch-preview?reach=true', batch),
    ...each('manage POST /v1/', 'undo undo-preview', async () => ({ version: await writeWide() })),
    ['manage DELETE /v1/restore-hold'],
    ...each('manage.data.', 'merge replace', () => ['/scratch', wide()]),
    ['manage.data.delete', after(writeWide, ['/scratch'])],
    ['manage.data.compareAndSet', async () => ['/scratch', { expected: await writeWide(), value: wide() }]],
    ...each('manage.', 'batch dryRun.batch', wideBatch),
    ...each('manage.', 'undo dryRun.undo', async () => [await writeWide()]),
    ...calling('confirmRestore'),
    ...commands(['put /scratch --yes -f {}'], () => wideFile(site)),
    ...commands(['put /nodes/*/rack {} --yes', 'put /nodes/*/zone {} --where role=db --yes'], () => site.run),
    ...commands(['delete /scratch --yes', 'edit /scratch --yes', 'undo {} --yes'], writeWide),
    ...commands(['delete /pairs/*/a --yes'], () =>
      put(
        'data/pairs',
        treeOf(site.size('values'), () => ({ a: '1', b: '2' })),
      ),
    ),
    ...commands(['apply --yes {}'], () => {
      const rows = listOf(site.size('hosts'), (n) => `${nameOf(n)},${addressOf(n)},${site.run}\n`);
      return site.file('hosts.csv', `name,ip,rack\n${rows.join('')}`);
    }),
  ];
}

function accessOf(site: Site): Operation[] {
  const { put, mapping } = site;
  const keys = () => treeOf(site.size('rules'), (i) => `/wide/k${i}/${site.run}`);
  const rules = () => ({ '10.202.0.1': rulesOf(site) });
  const putKeys = () => put('mapping/10.202.0.1', keys());
  const range = () => ({ mapping, rules: rulesOf(site) });
  const putRange = () => put('ranges/10.203.0.0%2F24', range());
  const sessions = () => ({
    clients: Object.fromEntries(
      listOf(site.size('rules'), (n) => [addressOf(n), site.run % 2 ? 'off' : 'reported']),
    ),
  });
  return [
    ['manage PUT /v1/mapping', () => ({ '10.202.0.1': keys() })],
    ...['PUT', 'POST'].flatMap((method): Operation[] => [
      [`manage ${method} /v1/mapping/10.202.0.1`, keys],
      [`manage ${method} /v1/rule`, rules],
    ]),
    ...each('manage DELETE /v1/mapping', '/10.202.0.1 ?subs=10.202.0.1', after(putKeys)),
    ['manage DELETE /v1/rule?hosts=10.202.0.1', after(() => put('rule', rules()))],
    ['manage PUT /v1/ranges/10.203.0.0%2F24', range],
    ['manage DELETE /v1/ranges/10.203.0.0%2F24', after(putRange)],
    ...each('manage PUT /v1/', 'sessions sessions-preview?reach=true', sessions),
    ...each('manage.mapping.', 'merge replace', () => ['/10.202.0.1', keys()]),
    ['manage.mapping.delete', after(putKeys, ['/10.202.0.1'])],
    [
      'manage.mapping.compareAndSet',
      () => [`/${addressOf(2 ** 23 + site.run)}`, { expected: 'absent', value: keys() }],
    ],
    ['manage.rules.set', () => [rules()]],
    ['manage.rules.delete', after(() => put('rule', rules()), [['10.202.0.1']])],
    ['manage.ranges.put', () => ['10.203.0.0/24', range()]],
    ['manage.ranges.delete', after(putRange, ['10.203.0.0/24'])],
    ['manage.dryRun.sessions', () => [sessions(), { reach: true }]],
    ...commands(
      [
        'replace 10.203.0.0/24 --path a=/wide',
        'edit 10.203.0.0/24 --allow /more',
        'remove 10.203.0.0/24',
      ].map((line) => `range ${line} --yes`),
      putRange,
    ),
  ];
}

function hostsOf(site: Site): Operation[] {
  const { put, manage, mapping, cloudInit } = site;
  const data = () => site.wide(site.run);
  const host = () => ({
    addresses: ['10.202.0.2'],
    networks: ['default'],
    mapping,
    rules: rulesOf(site),
    cloudInit,
    data: data(),
  });
  const putHost = () => put('hosts/other', host());
  const bind = after(() => putHost().then(() => manage.hosts.bind('other', '10.202.0.3')));
  const profile = () => ({ cloudInit, data: data() });
  const putProfile = () => put('profiles/spare', profile());
  const sharedFile = () => ({ cloudInit: { 'user-data': `${cloudInit['user-data']}# ${site.run}\n` } });
  return [
    ['manage PUT /v1/hosts/other', host],
    ['manage PATCH /v1/hosts/big', () => ({ rules: rulesOf(site) })],
    ['manage PUT /v1/hosts/other/addresses/10.202.0.3', after(putHost)],
    ...each('manage DELETE /v1/hosts/other', '/addresses/10.202.0.3 ?data=true', bind),
    ['manage PUT /v1/profiles/spare', profile],
    ['manage PUT /v1/profiles/p0', sharedFile],
    ['manage DELETE /v1/profiles/spare?data=true', after(putProfile)],
    ['manage.hosts.put', () => ['other', host()]],
    ['manage.hosts.patch', () => ['big', { rules: rulesOf(site) }]],
    ['manage.hosts.bind', after(putHost, ['other', '10.202.0.3'])],
    ['manage.hosts.release', after(bind, ['other', '10.202.0.3'])],
    ['manage.hosts.delete', after(putHost, ['other', { data: true }])],
    ['manage.profiles.put', () => ['spare', profile()]],
    ['manage.profiles.delete', after(putProfile, ['spare', { data: true }])],
    ...commands(['host add --yes {}'], () => `new-${site.run} ${addressOf(2 ** 22 + site.run)}`),
    // The command edits at most 1,000 hosts, and this prefix has 11 or 111.
    ...commands(
      ['host edit --prefix host-12 --yes --meta run={}', 'host edit big --yes --forbid /wide/k{}'],
      () => site.run,
    ),
    ...commands(['host bind other 10.202.0.3'], putHost),
    ...commands(['host release other 10.202.0.3', 'host remove other --data --yes'], bind),
    ...commands(['profile set p0 --yes --data {}'], () => wideFile(site)),
    ...commands(['profile remove spare --data --yes'], putProfile),
  ];
}

function reportsOf(site: Site): Operation[] {
  const { manage, request } = site;
  const reset = async () => {
    await manage.hosts.patch('big', { instanceId: `big-${site.run}` });
    return `${new URLSearchParams({ instance_id: `big-${site.run}`, pub_key_ed25519: HOST_KEY })}`;
  };
  // A host may report only ten times in a row, so each run has a new one.
  const reported = async (): Promise<string> => {
    const [name, address] = [`reporter-${site.run}`, addressOf(2 ** 21 + site.run)];
    await manage.hosts.put(name, { ...hostOf(0), addresses: [address] });
    await request('metadata POST /openstack/latest/password', 'c2VjcmV0', address);
    return name;
  };
  return [
    ['metadata POST /phone-home', reset],
    ['metadata POST /openstack/latest/password', after(reset, 'c2VjcmV0')],
    ['metadata GET /openstack/latest/password'],
    ['manage DELETE /v1/reports/{}', reported],
    ['manage.reports.delete', async () => [await reported()]],
    ...commands(['host password {}', 'host reset-report {}'], reported),
  ];
}

function recordsOf(site: Site): Operation[] {
  const { put, manage, request } = site;
  const lag = () => ({ maxLag: 10 + site.run });
  const network = () => put('networks/spare', lag());
  const gateway = () => put('gateways/spare', gatewayOf('n0'));
  const segment = () => ({ network: 'n0', bridge: 'br0', vlan: site.run });
  const assignment = () => ({ gateways: 'all' as const, add: [segment()] });
  const scopes = () => ({ scopes: { read: listOf(site.size('records') / 2, (i) => `/wide/k${i}`) } });
  const credential = () => put('credentials/spare', scopes());
  const invitation = async () => (await manage.cluster.invite()).id;
  const lease = async () => {
    const held = JSON.parse(`${await request(`manage POST /v1/leases/run/${site.run}`, { ttl: 600 })}`);
    const values = treeOf(site.size('rules'), String);
    await manage.data.merge(`/leased/${site.run}`, values, { lease: held });
    return `${site.run}?token=${held.token}`;
  };
  const backup = async () => ({
    ...{
      cluster: (await manage.cluster.lastBackup()).cluster ?? '',
      location: '/backups/one',
      version: site.from,
    },
    ...{ checksum: 'a'.repeat(64), bytes: 1, encrypted: true, every_seconds: 3600 },
    place: { name: 'spare', scheduled: false, checked: true },
  });
  const place = async () => manage.cluster.recordBackup(await backup());
  return [
    ...['PUT', 'PATCH'].flatMap((method) => each(`manage ${method} /v1/`, 'networks/n0', lag)),
    ...['PUT', 'PATCH'].flatMap((method) =>
      each(`manage ${method} /v1/`, 'networks-preview/default?reach=true', lag),
    ),
    ...each('manage DELETE /v1/', 'networks/spare networks-preview/spare', after(network)),
    ...each('manage.', 'networks.put networks.patch', () => ['n0', lag()]),
    ...each('manage.dryRun.', 'network networkPatch', () => ['default', lag(), { reach: true }]),
    ['manage.networks.delete', after(network, ['spare'])],
    ...commands(['network set default --yes --max-lag {}'], () => lag().maxLag),
    ...commands(['network remove spare --yes'], network),

    ['manage PUT /v1/gateways/spare', () => gatewayOf('n0')],
    ['manage DELETE /v1/gateways/spare', after(gateway)],
    ['manage PATCH /v1/gateways', assignment],
    ['manage PUT /v1/gateway-status/g1', () => ({ off: site.run % 2 === 0 })],
    ['manage.gateways.add', () => ['spare', gatewayOf('n0')]],
    ['manage.gateways.remove', after(gateway, ['spare'])],
    ['manage.gateways.assign', () => [assignment()]],
    ['manage.gateways.setOff', () => ['g1', site.run % 2 === 0]],
    [
      'manage.gateways.waitUntilApplied',
      async () => {
        await manage.gateways.setOff('g1', true);
        return [await manage.gateways.assign({ gateways: ['g1'], add: [segment()] })];
      },
    ],
    ...commands(
      [
        'gateway add g-{} --network n0 --nodes https://127.0.0.1:1',
        'gateway assign --all --yes --network n0=br0:{}',
      ],
      () => site.run,
    ),
    ...commands(['gateway mute spare', 'gateway unmute spare', 'gateway remove spare --yes'], gateway),

    ['manage PUT /v1/credentials/spare', scopes],
    ['manage DELETE /v1/credentials/spare', after(credential)],
    ['manage.credentials.make', () => ['spare', scopes()]],
    ['manage.credentials.revoke', after(credential, ['spare'])],
    ...commands(['token create spare --scope read', 'token revoke spare'], credential),

    ['manage POST /v1/cluster/invitations', () => ({})],
    ['manage DELETE /v1/cluster/invitations/{}', invitation],
    ...calling('cluster.invite'),
    ['manage.cluster.revokeInvitation', async () => [await invitation()]],
    ...commands(['member invite', 'invitation revoke {}'], invitation),

    [
      'manage POST /v1/leases/again',
      after(() => until(async () => !(await manage.leases.get('/again')), { what: 'the end of a lease' }), {
        ttl: 1,
      }),
    ],
    ...each('manage PUT /v1/leases/run/', '{}', lease),
    ...each('manage DELETE /v1/leases/run/', '{}', lease),
    ...calling('leases.acquire', '/spare', { ttlMs: 60_000 }),
    ...commands(['lock /spare -- true']),

    ['manage POST /v1/cluster/last-backup', backup],
    ['manage DELETE /v1/cluster/backup-places?name=spare', after(place)],
    ['manage.cluster.recordBackup', async () => [await backup()]],
    ['manage.cluster.retireBackupPlace', after(place, ['spare'])],
    ...commands(['backup-place retire spare'], place),
  ];
}

function identityOf(site: Site): Operation[] {
  const { identity } = site.manage;
  const settings = () => ({
    issuer: 'https://issuer.example',
    algorithms: ['ES256' as const],
    lifetime: 300 + site.run,
  });
  const token = () => site.request('metadata POST /identity/token', { audience: 'vault' });
  const enable = async () => {
    await identity.put(settings());
    const isSigning = async () => (await identity.get()).keys.some(({ state }) => state === 'signing');
    await until(isSigning, { what: 'a signing key' });
  };
  return [
    ['manage PUT /v1/identity', settings],
    ['metadata POST /identity/token', after(enable, { audience: 'vault' })],
    ['client.identityToken', after(enable, ['vault'])],
    ...each(
      'manage GET /',
      'v1/identity .well-known/openid-configuration .well-known/jwks.json',
      after(enable),
    ),
    ...commands(['identity verify {}'], async () => site.file('token', `${await enable().then(token)}`)),
    ['manage POST /v1/identity/rotate', after(enable, {})],
    ...each('manage DELETE /v1/identity', '/keys/all ', after(enable)),
    ['manage.identity.put', () => [settings()]],
    ...each('manage.identity.', 'get discovery rotate delete', after(enable)),
    ['manage.identity.withdraw', after(enable, ['all'])],
    ...commands(
      [
        'setup --lifetime 1m',
        'show',
        'keys',
        'rotate',
        'export keys',
        'withdraw all --yes',
        'disable --yes',
      ].map((line) => `identity ${line}`),
      enable,
    ),
  ];
}

function importsOf(site: Site): Operation[] {
  const pairs = () =>
    Object.entries(site.wide(site.run)).map(([name, value]) => [`imported/${name}`, btoa(value)] as const);
  /** Responds like the original Metad and like etcd, with one page. */
  const serve = async (): Promise<string> => {
    const kvs = pairs().map(([name, value]) => ({ key: btoa(`/${name}`), value }));
    const data = { imported: site.wide(site.run) };
    const server = createServer(async (request, response) => {
      const range = request.method === 'POST' && atob(Object(await json(request)).key);
      const found = kvs.filter(() => range !== false && !range.startsWith('/_metad'));
      const ofMetad = request.url === '/v1/data' ? data : {};
      response.end(JSON.stringify(range === false ? ofMetad : { header: { revision: '1' }, kvs: found }));
    });
    await once(server.listen(0, '127.0.0.1').unref(), 'listening');
    return `127.0.0.1:${(server.address() as AddressInfo).port}`;
  };
  return [
    ...commands(['import metad {} --merge --yes', 'import etcd {} --merge --yes'], serve),
    ...commands(['import consul {} --merge --yes'], () =>
      site.file('consul.json', JSON.stringify(pairs().map(([key, value]) => ({ key, flags: 0, value })))),
    ),
  ];
}

/** These replace whole trees, so they must be the last operations. */
export function replacementsOf(site: Site): Operation[] {
  const mappings = () =>
    listOf(site.size('hosts'), (n) => [addressOf(2 ** 20 + n), { node: `/nodes/${site.run}` }]);
  return [
    ['manage POST /v1/data', () => ({ wide: site.wide(site.run) })],
    ['manage POST /v1/mapping', () => Object.fromEntries(mappings())],
  ];
}

function erasesOf({ writeWide }: Site): Operation[] {
  return [
    ...each('manage POST /v1/', 'erase-preview erase', after(writeWide, { path: '/scratch' })),
    ['manage.erase', after(writeWide, ['/scratch'])],
    ...commands(['erase /scratch --yes --force'], writeWide),
  ];
}
