import { TENANT_DATA_LEVEL } from '@metad/kv-store/internal';
import { describe, expect, test, vi } from 'vitest';
import { hostNode } from '../../../support/host-calls.ts';

describe.each([
  { kind: 'host', route: '/v1/hosts/db', path: '/nodes/db', fields: { addresses: [] } },
  { kind: 'profile', route: '/v1/profiles/db', path: '/profiles/db', fields: {} },
])('the name of a $kind of the tenant red', ({ kind, route, path, fields }) => {
  const [PUT, DELETE, DATA] = [`PUT ${route}`, `DELETE ${route}`, `/v1/data${path}`];
  const BLUE = { ...fields, tenant: 'blue' };
  const BELONGS = new RegExp(`the ${kind} "db" belongs to the tenant "red".*"takeData": true`);
  const LEFT = new RegExp(`${path} still has the data of a removed ${kind} of the tenant "red"`);

  async function open() {
    const calls = hostNode({ level: TENANT_DATA_LEVEL });
    await calls.must(PUT, { ...fields, tenant: 'red', data: { password: 'of red' } });
    return calls;
  }

  test('passes to another tenant, or to none, only with takeData', async () => {
    const { must, refused, get } = await open();
    for (const body of [BLUE, { ...BLUE, data: {} }, { ...BLUE, takeData: false }, { ...fields, tenant: '' }])
      await refused(409, BELONGS, PUT, body);
    await refused(409, BELONGS, 'POST /v1/batch-preview', { do: [{ put: route, value: BLUE }] });
    for (const body of [fields, { ...fields, tenant: 'red' }, { ...BLUE, takeData: true }])
      await must(PUT, body);
    expect([await get(route), await get(DATA)]).toMatchObject([{ tenant: 'blue' }, { password: 'of red' }]);
  });

  test('keeps its data from the next tenant after a removal', async () => {
    const { must, refused, get } = await open();
    await must(DELETE);
    for (const body of [BLUE, fields]) await refused(409, LEFT, PUT, body);
    await refused(409, LEFT, 'POST /v1/batch-preview', { do: [{ put: route, value: BLUE }] });
    await must(PUT, { ...fields, tenant: 'red' });
    await must(DELETE);
    await must(PUT, { ...BLUE, takeData: true });
    expect(await get(DATA)).toEqual({ password: 'of red' });
    await must(DELETE);
    await refused(409, /of the tenant "blue"/, PUT, { ...fields, tenant: 'red' });
  });

  test('is free if the data are deleted or replaced', async () => {
    const { must, get } = await open();
    await must(DELETE);
    await must(PUT, { ...BLUE, data: { password: 'of blue' } });
    expect(await get(DATA)).toEqual({ password: 'of blue' });
    await must(DELETE);
    await must(`DELETE ${DATA}`);
    await must(PUT, { ...fields, tenant: 'green' });
    await must(DELETE);
    await must(`PUT ${DATA}`, { password: 'for the next one' });
    await must(PUT, BLUE);
  });

  test('is protected within a batch', async () => {
    const { must, refused } = await open();
    const again = [{ delete: route }, { put: route, value: BLUE }];
    await refused(409, LEFT, 'POST /v1/batch', { do: again });
    await must('POST /v1/batch', { do: [...again, { delete: DATA }] });
  });

  test('is protected after an undo has restored the data, or has removed the record', async () => {
    const { must, refused } = hostNode({ level: TENANT_DATA_LEVEL });
    const created = await must(PUT, { ...fields, tenant: 'red' });
    await must(`PUT ${DATA}`, { password: 'of red' });
    await must('POST /v1/undo', { version: created.version });
    const deleted = await must(`DELETE ${DATA}`);
    await must('POST /v1/undo', { version: deleted.version });
    await refused(409, LEFT, PUT, BLUE);
  });

  test('is protected from a write that was checked before the record existed', async () => {
    const { node, must, call } = hostNode({ level: TENANT_DATA_LEVEL });
    const propose = node.replica.propose.bind(node.replica);
    vi.spyOn(node.replica, 'propose').mockImplementationOnce(async (command) => {
      await must(PUT, { ...fields, tenant: 'red' });
      return await propose(command);
    });
    expect((await call(PUT, BLUE)).status).toBe(409);
  });
});

test('neither takeOver nor a host that a mapping has created gets around the check', async () => {
  const { must, refused } = hostNode({ level: TENANT_DATA_LEVEL });
  await must('PUT /v1/hosts/db', { addresses: ['10.0.0.1'], tenant: 'red', data: { password: 'of red' } });
  await refused(409, /belongs to the tenant/, 'PATCH /v1/hosts/db', { tenant: 'blue', takeOver: true });
  const mapping = { put: '/v1/mapping/10.0.0.2', value: { node: '/nodes/db' } };
  await must('POST /v1/batch', { do: [{ delete: '/v1/hosts/db' }, mapping], expose: true });
  await refused(409, /still has the data/, 'PATCH /v1/hosts/db', { tenant: 'blue' });
});

test('a host without a tenant can get one', async () => {
  const { must } = hostNode({ level: TENANT_DATA_LEVEL });
  await must('PUT /v1/hosts/db', { addresses: ['10.0.0.1'], data: { password: 'x' } });
  expect((await must('PATCH /v1/hosts/db', { tenant: 'red' })).status).toBe(200);
});
