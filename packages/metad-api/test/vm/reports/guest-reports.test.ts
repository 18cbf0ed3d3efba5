import { expect, test, vi } from 'vitest';
import { hostNode } from '../../support/host-calls.ts';
import {
  ADDRESS,
  NEUTRON_SECRET,
  PROXY,
  TenantNode,
  viaNeutron,
  viaProxy,
} from '../../support/tenant-node.ts';
import { JSON_TYPE, type Sent } from '../../support/test-node.ts';

const GUEST: Sent = { client: ADDRESS };
const PASSWORD = '/openstack/2013-04-04/password';

function keyOf(text: string): string {
  return `ssh-ed25519 ${Buffer.from(`\0\0\0\vssh-ed25519${text}`).toString('base64')}`;
}

class ReportNode extends TenantNode {
  static async open(): Promise<ReportNode> {
    const node = new ReportNode({ neutronSecrets: [NEUTRON_SECRET] });
    await node.write('PUT', '/v1/networks/default', { reports: true });
    await node.register('web', ADDRESS, { instanceId: 'i-1' });
    return node;
  }

  async post(path: string, rawBody: NonNullable<Sent['rawBody']>, sent = GUEST): Promise<number> {
    return (await this.metadata(path, { ...sent, method: 'POST', rawBody })).status;
  }

  phone(fields: Record<string, string> = {}, sent = GUEST): Promise<number> {
    return this.post('/phone-home/', String(new URLSearchParams({ instance_id: 'i-1', ...fields })), sent);
  }

  async password(sent = GUEST): Promise<string | number> {
    const response = await this.metadata(PASSWORD, sent);
    return response.ok ? response.text() : response.status;
  }

  async report(path = '/web') {
    const response = await this.manage('GET', `/v1/reports${path}`, undefined, { headers: JSON_TYPE });
    return (await response.json()) as Readonly<Record<string, unknown>>;
  }
}

test('a boot is stored once, without a version, until it is reset', async () => {
  const node = await ReportNode.open();
  const version = node.replica.version();
  const fields = {
    hostname: 'a\nb',
    pub_key_rsa: 'N/A',
    pub_key_ed25519: `${keyOf('1')} root@a\n* ${keyOf('2')}\n`,
  };
  expect([await node.phone(fields), await node.phone(fields), await node.phone()]).toEqual([200, 200, 409]);
  expect(await node.report()).toMatchObject({
    allowed: true,
    boot: { address: ADDRESS, hostname: 'a\nb', fqdn: '', keys: [keyOf('1')] },
    password: null,
  });
  await node.write('DELETE', '/v1/reports/web');
  expect(await node.report('')).toEqual({ reports: [], cursor: null });
  expect(await node.phone()).toBe(200);
  expect(node.replica.version()).toBe(version);
});

test('the password is empty until it is posted, and after a reset', async () => {
  const node = await ReportNode.open();
  expect([await node.password(), await node.post(PASSWORD, 'b25l'), await node.password()]).toEqual([
    '',
    200,
    'b25l',
  ]);
  expect([await node.post('/openstack/latest/password', 'dHdv'), await node.phone()]).toEqual([409, 200]);
  expect(await node.report()).toMatchObject({ password: { encrypted: 'b25l' }, boot: { keys: [] } });
  await node.write('DELETE', '/v1/reports/web');
  expect(await node.password()).toBe('');
});

test('of two reports at once, one is stored', async () => {
  const node = await ReportNode.open();
  expect(await Promise.all([node.post(PASSWORD, 'b25l'), node.post(PASSWORD, 'dHdv')])).toEqual([200, 409]);
  expect(await node.password()).toBe('b25l');
});

test('only a host in a network with reports can report, and only for itself', async () => {
  const node = await ReportNode.open();
  await node.write('PUT', '/v1/networks/red', { proxies: [PROXY] });
  await node.register('red', `${ADDRESS}@red`, { instanceId: 'i-1' });
  expect([await node.phone({}, viaProxy('red')), await node.password(viaProxy('red'))]).toEqual([405, 404]);
  expect(await node.phone({}, { client: '10.0.0.99' })).toBe(405);
  expect(await node.phone({ instance_id: 'i-2' })).toBe(409);
  for (const headers of [{ origin: 'http://page.example' }, { 'x-forwarded-for': '10.9.9.9' }])
    expect(await node.phone({}, { ...GUEST, headers })).toBe(403);
  await node.write('PUT', '/v1/networks/red', { proxies: [PROXY], reports: true });
  expect(await node.phone({}, viaProxy('red'))).toBe(200);
  expect((await node.report('')).reports).toMatchObject([
    { name: 'red', boot: { address: `${ADDRESS}@red` } },
  ]);
});

test('invalid and large bodies store nothing, and a host that posts too often must wait', async () => {
  const node = await ReportNode.open();
  const manyKeys = Object.fromEntries([...'123456789'].map((n) => [`pub_key_${n}`, keyOf(n)]));
  expect([
    await node.post('/phone-home', 'hostname=a'),
    await node.phone({ pub_key_rsa: keyOf('1').replace('ssh-ed25519', 'ssh-rsa') }),
    await node.phone({ pub_key_rsa: `@cert-authority * ${keyOf('1')}` }),
    await node.phone(manyKeys),
    await node.phone({ fqdn: 'a'.repeat(256) }),
    await node.phone({ other: 'a'.repeat(8192) }),
    await node.post(PASSWORD, ''),
    await node.post(PASSWORD, 'not base64!'),
    await node.post(PASSWORD, new Uint8Array([0xff])),
    await node.post(PASSWORD, 'a'.repeat(1024)),
  ]).toEqual(Array(10).fill(400));
  expect(await node.report()).toMatchObject({ boot: null, password: null });
  expect(await node.phone()).toBe(429);
  node.clock.advance(3000);
  expect([await node.post(PASSWORD, 'a'.repeat(1020)), await node.phone()]).toEqual([200, 429]);
});

test('required session tokens guard the password, but not phone_home', async () => {
  const node = await ReportNode.open();
  await node.write('PUT', '/v1/sessions', { default: 'required' });
  expect([await node.password(), await node.post(PASSWORD, 'b25l'), await node.phone()]).toEqual([
    401, 401, 200,
  ]);
  const sent = await node.withToken(GUEST);
  expect([await node.post(PASSWORD, 'b25l', sent), await node.password(sent)]).toEqual([200, 'b25l']);
});

test("reports pass Neutron's proxy", async () => {
  const node = await ReportNode.open();
  await node.write('PUT', '/v1/networks/red', { neutron: true, reports: true });
  await node.register('red', `${ADDRESS}@red`, { instanceId: 'r' });
  const sent = viaNeutron('r');
  expect([await node.phone({ instance_id: 'r' }, sent), await node.post(PASSWORD, 'b25l', sent)]).toEqual([
    200, 200,
  ]);
  expect([await node.password(sent), await node.password()]).toEqual(['b25l', '']);
});

test('a report stays with new addresses, and ends with the instance id or the host', async () => {
  const node = await ReportNode.open();
  await node.phone();
  await node.write('PATCH', '/v1/hosts/web', { addresses: ['10.0.0.6', ADDRESS] });
  expect((await node.report()).boot).not.toBeNull();
  for (const [method, body] of [['PATCH', { instanceId: 'i-2' }], ['DELETE']] as const) {
    await node.write('POST', '/v1/undo', { version: await node.write(method, '/v1/hosts/web', body) });
    expect(await node.report()).toMatchObject({ instanceId: 'i-1', boot: null });
    expect(await node.phone()).toBe(200);
  }
});

test('a new instance id in a mapped seed ends the report', async () => {
  const node = await ReportNode.open();
  await node.write('PUT', '/v1/data/seed/meta-data/instance-id', 's-1');
  await node.write('PUT', '/v1/mapping/10.0.0.7', { node: '/nodes/old', 'cloud-init': '/seed' });
  expect(await node.phone({ instance_id: 's-1' }, { client: '10.0.0.7' })).toBe(200);
  await node.write('PUT', '/v1/data/seed/meta-data/instance-id', 's-2');
  expect((await node.report('')).reports).toEqual([]);
  expect(await node.phone({ instance_id: 's-2' }, { client: '10.0.0.7' })).toBe(200);
});

test.for(['readBarrier', 'propose'] as const)(
  'an address that changes hands before %s reports for nobody',
  async (step) => {
    const node = await ReportNode.open();
    const original = node.replica[step].bind(node.replica) as (write?: unknown) => Promise<never>;
    vi.spyOn(node.replica, step).mockImplementationOnce(async (write?: unknown) => {
      await node.register('next', ADDRESS, { instanceId: 'i-1', takeOver: true });
      return original(write);
    });
    expect(await node.post(PASSWORD, 'b25l')).toBe(503);
    expect((await node.report('')).reports).toEqual([]);
  },
);

test('a node without a quorum neither takes nor shows a password', async () => {
  const node = await ReportNode.open();
  vi.spyOn(node.replica, 'readBarrier').mockResolvedValue({ type: 'unavailable', message: 'no leader' });
  expect([await node.post(PASSWORD, 'b25l'), await node.password()]).toEqual([503, 503]);
});

test('reports are listed in pages', async () => {
  const node = await ReportNode.open();
  await node.register('db', '10.0.0.6');
  for (const client of [ADDRESS, '10.0.0.6']) await node.post(PASSWORD, 'b25l', { client });
  const { reports, cursor } = await node.report('?limit=1');
  expect(reports).toMatchObject([{ name: 'db' }]);
  expect(await node.report(`?cursor=${cursor}`)).toMatchObject({ reports: [{ name: 'web' }], cursor: null });
});

test('a reset needs the scope rules', async () => {
  const { as } = hostNode();
  expect((await (await as({ write: true }))('DELETE /v1/reports/web')).status).toBe(403);
  expect((await (await as({ rules: true }))('DELETE /v1/reports/web')).status).toBe(200);
});
