import { TENANT_DATA_LEVEL, TENANT_RULE_LEVEL } from '@metad/kv-store/internal';
import { describe, expect, test } from 'vitest';
import { hostNode } from '../../support/host-calls.ts';

const allow = (path: string) => ({ path, mode: 1 });
const forbid = (path: string) => ({ path, mode: 0 });
const APP = '/v1/hosts/app';
const BATCH = 'POST /v1/batch';

/** Red has the host db, the profile base, the network red, and the data of the removed host old. Blue has the host app. */
async function openAt(level: number) {
  const calls = hostNode({ level });
  for (const [name, address] of [
    ['db', '10.0.0.1'],
    ['old', '10.0.0.2'],
  ])
    await calls.must(`PUT /v1/hosts/${name}`, {
      addresses: [address],
      tenant: 'red',
      data: { key: 'of red' },
    });
  await calls.must('DELETE /v1/hosts/old');
  await calls.must('PUT /v1/profiles/base', { tenant: 'red' });
  await calls.must('PUT /v1/profiles/common', {});
  await calls.must('PUT /v1/networks/red', { tenant: 'red', enroll: ['base'] });
  await calls.must(`PUT ${APP}`, { addresses: ['10.0.0.3'], tenant: 'blue' });
  return calls;
}

test.for<[string, unknown]>([
  [`PATCH ${APP}`, { mapping: { peer: ['/sites/a', '/nodes/later/key'] } }],
  [`PATCH ${APP}`, { rules: [allow('/nodes/later')] }],
  ['PUT /v1/hosts/parked', { addresses: [], tenant: 'blue', mapping: { peer: '/nodes/later' } }],
  ['PUT /v1/mapping/10.0.0.9', { peer: '/nodes/later' }],
  ['PUT /v1/ranges/10.0.1.0/24', { mapping: { peer: '/nodes/later' } }],
])('at feature level 10, a new host needs expose after %s with %j', async ([line, grant]) => {
  const { must, refused } = await openAt(TENANT_DATA_LEVEL);
  await must(line, grant);
  const value = { addresses: ['10.0.0.7'], tenant: 'red' };
  const other = { put: '/v1/hosts/late', value: { addresses: [], tenant: 'red' } };
  const batch = { do: [other, { put: '/v1/hosts/later', value }] };
  await refused(409, /would read "\/nodes\/later" of the tenant "red"/, 'PUT /v1/hosts/later', value);
  await refused(409, /"red"/, BATCH, batch);
  await must(BATCH, { do: [other] });
  await must(BATCH, { ...batch, expose: true });
  await must('PUT /v1/hosts/later', value);
});

describe.for([TENANT_DATA_LEVEL, TENANT_RULE_LEVEL])('at feature level %i', (level) => {
  const open = () => openAt(level);

  test.for<['put' | 'patch', string, unknown]>([
    ['patch', APP, { mapping: { peer: ['/sites/a', '/nodes/db/key'] } }],
    ['patch', APP, { rules: [allow('/nodes/*/key')] }],
    ['patch', APP, { rules: [allow('/'), forbid('/nodes')] }],
    ['patch', APP, { profiles: ['common', 'base'] }],
    ['patch', APP, { rules: [allow('/profiles/*/app')] }],
    ['put', '/v1/hosts/plain', { addresses: ['10.0.0.4'], mapping: { a: '/profiles/base/app' } }],
    ['patch', APP, { macs: ['52:54:00:00:00:01@red'] }],
    ['put', `${APP}/addresses/10.0.0.3@red`, {}],
    ['put', '/v1/rule', { '10.0.0.3': [allow('/profiles/base')] }],
    ['put', '/v1/mapping/10.0.0.3', { peer: '/nodes/db' }],
    ['put', '/v1/mapping/10.0.0.9', { node: '/nodes/old' }],
    ['put', '/v1/ranges/10.0.0.0/24', { mapping: { all: '/profiles' } }],
  ])('%s %s with %j needs expose, but only once', async ([verb, target, value]) => {
    const { node, must, refused } = await open();
    const [version, line] = [node.replica.version(), `${verb.toUpperCase()} ${target}`];
    const body = target.includes('/addresses/') ? undefined : value;
    const batch = {
      do: [
        { put: '/v1/data/a', value: 'b' },
        { [verb]: target, value },
      ],
    };
    await refused(409, /of the tenant "red".*"expose": true/, line, body);
    for (const route of [BATCH, `${BATCH}-preview`]) await refused(409, /"red"/, route, batch);
    expect(node.replica.version()).toBe(version);
    await must(BATCH, { ...batch, expose: true });
    await must(line, body);
  });

  test.for<[string, unknown]>([
    [`PATCH ${APP}`, { rules: [allow('/'), forbid('/nodes'), forbid('/profiles'), allow('/nodes/app')] }],
    [`PATCH ${APP}`, { mapping: { all: '/nodes' }, rules: [allow('/nodes/app')] }],
    [`PATCH ${APP}`, { mapping: { peer: '/nodes/nobody' }, profiles: ['common'] }],
    [
      'PUT /v1/hosts/web',
      { addresses: [], tenant: 'red', mapping: { peer: '/nodes/db' }, profiles: ['base'] },
    ],
    ['PUT /v1/hosts/web', { addresses: [], profiles: ['base'] }],
    ['PUT /v1/mapping/10.0.0.9@red', { peer: '/nodes/db' }],
    [
      BATCH,
      {
        do: [
          { delete: '/v1/data/nodes/old' },
          { put: '/v1/mapping/10.0.0.9', value: { node: '/nodes/old' } },
        ],
      },
    ],
  ])('%s with %j crosses no tenant', async ([line, body]) => {
    expect((await (await open()).call(line, body)).status).toBe(200);
  });

  test('a host that was allowed to read another tenant can get addresses, but no further path', async () => {
    const { must, refused } = await open();
    const rules = [allow('/nodes/*/ip')];
    await must(BATCH, { do: [{ patch: APP, value: { rules } }], expose: true });
    await must(`PUT ${APP}`, { addresses: [], rules });
    await must(`PUT ${APP}`, { addresses: ['10.0.0.4'], rules });
    await refused(409, /"red"/, `PATCH ${APP}`, { rules: [...rules, allow('/nodes/*/key')] });
  });

  test('removing the rules that hide a foreign target needs expose, unless the target goes too', async () => {
    const { must, refused } = await open();
    const removal = { delete: '/v1/rule', hosts: ['10.0.0.3'] };
    const grant = { rules: [allow('/nodes/app')], mapping: { x: '/nodes/db' } };
    const hide = () => must(`PUT ${APP}`, { addresses: ['10.0.0.3'], tenant: 'blue', ...grant });
    await hide();
    await refused(409, /nodes.db/, 'DELETE /v1/rule?hosts=10.0.0.3');
    await refused(409, /nodes.db/, `PATCH ${APP}`, { rules: null });
    await refused(409, /nodes.db/, BATCH, { do: [removal] });
    for (const other of [
      { delete: '/v1/mapping' },
      { delete: '/v1/mapping/10.0.0.3' },
      { put: '/v1/mapping/10.0.0.3/x', value: '/nodes/app' },
    ]) {
      await must(BATCH, { do: [removal, other] });
      await hide();
    }
    await must(BATCH, { do: [removal], expose: true });
    await must('DELETE /v1/rule?hosts=10.0.0.3');
  });

  test('a tenant that the same batch sets is protected', async () => {
    const hosts = [
      { put: '/v1/hosts/a', value: { addresses: [], tenant: 'blue', rules: [allow('/nodes')] } },
      { put: '/v1/hosts/b', value: { addresses: [], tenant: 'red' } },
    ];
    await hostNode({ level }).refused(
      409,
      /"a" has the tenant "blue", but would read ".nodes" of the tenant "red"/,
      BATCH,
      { do: hosts },
    );
  });

  test("a network does not offer another tenant's profile", async () => {
    const { must, refused } = await open();
    const offers = /any new VM in the network "\w+" could read the profile "base" of the tenant "red"/;
    await refused(409, offers, 'PUT /v1/networks/blue', { tenant: 'blue', enroll: ['base'] });
    await refused(409, offers, 'PUT /v1/networks/blue', { enroll: ['common'], enrollChoices: ['base'] });
    await refused(409, offers, 'PATCH /v1/networks/red', { tenant: 'blue' });
    await must('PATCH /v1/networks/red', { tenant: 'blue', enroll: ['common'] });
  });
});
