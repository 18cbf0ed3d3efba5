import { once } from 'node:events';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { connect as connectTls } from 'node:tls';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { send } from '../../harness/http.ts';
import { metadctl, metadctlOk, type Ran } from '../../harness/metadctl.ts';
import { TcpProxy } from '../../harness/tcp-proxy.ts';
import { TestGateway, writeManageCertificate } from '../../harness/test-gateway.ts';
import { waitUntil } from '../../harness/wait-until.ts';

// The nodes' side of gateways, with a voter and an invited learner. The tests build on each other.

const [VOTER, LEARNER, RESTORED] = [1, 2, 3];
const MAC = '52:54:00:00:00:13';
const [RED, BLUE] = [`${MAC}@red`, `${MAC}@blue`];
const SECRET = '/self/node/secret';

const cluster = useCluster();
const files = cluster.scratch('files');
const tls = await writeManageCertificate(cluster.scratch('tls'));
const gateways: TestGateway[] = [];
let hv1: TestGateway;

const port = (node = VOTER): number => cluster.node(node).ports.manage;
const manage = () => cluster.client([VOTER]);
const ctl = (...args: string[]): Promise<Ran> =>
  metadctl(...args, '--endpoints', `https://127.0.0.1:${port()}`, '--ca', tls.ca);

async function addGateway(name: string, ...flags: string[]): Promise<TestGateway> {
  const file = join(files, `${name}-${gateways.length}.yaml`);
  expect(await ctl('gateway', 'add', name, '--out', file, ...flags)).toMatchObject({ code: 0 });
  const gateway = await TestGateway.fromFile(file);
  gateways.push(gateway);
  return gateway;
}

async function metric(name: string, node = VOTER): Promise<number> {
  const lines = (await send({ port: port(node), path: '/metrics' })).text.split('\n');
  return Number(lines.find((line) => line.startsWith(`${name} `))?.slice(name.length));
}

const untilWaiting = (count: number, node = VOTER) =>
  waitUntil(async () => (await metric('metad_waiters', node)) === count, `${count} waits at node ${node}`);

const untilKnown = (gateway: TestGateway, node: number) =>
  waitUntil(async () => (await gateway.probe(port(node))).status === 200, `node ${node} to know the key`);

beforeAll(async () => {
  await cluster.add(VOTER, ...tls.flags, '--max_waiters_per_address', '2');
  await cluster.form(1);
  const invitation = await metadctlOk('member', 'invite', '-o', 'value', ...cluster.endpoints(VOTER));
  await cluster.addInvited(LEARNER, invitation.trim(), ...tls.flags);
  await cluster.start(LEARNER);
  await manage().hosts.put('red-1', { addresses: [], macs: [RED] });
  await manage().hosts.put('blue-1', { addresses: [], macs: [BLUE] });
  await manage().hosts.put('hypervisor', { addresses: ['127.0.0.1'] });
  const nodes = { 'red-1': { secret: 'red' }, 'blue-1': { secret: 'blue' }, hypervisor: { secret: 'own' } };
  await cluster.manage(VOTER, 'PUT', '/v1/data/nodes', nodes);
  hv1 = await addGateway('hv1', '--network', 'red=br0', '--network', 'blue=br0:20', '--network', 'lan=br1');
});

afterAll(() => {
  for (const gateway of gateways) gateway.hangUp();
});

test('gateway add writes one private file, and holds early guests only in an unused network', async () => {
  const file = join(files, 'hv1-0.yaml');
  const content = readFileSync(file, 'utf8');
  expect(statSync(file).mode & 0o777).toBe(0o600);
  expect(content).toContain(`nodes: ["https://127.0.0.1:${port()}"]`);
  expect(content).toContain('  - { network: "blue", bridge: "br0", vlan: 20 }\n');
  expect(content).toContain('ca: |\n  -----BEGIN CERTIFICATE-----\n');
  expect((await manage().networks.page()).items).toMatchObject([{ name: 'lan', holdUnregistered: true }]);
  expect(await ctl('gateway', 'add', 'hv1', '--network', 'red', '--out', file)).toEqual({
    code: 4,
    output: expect.stringContaining('exists; remove it'),
  });
  expect(readFileSync(file, 'utf8')).toBe(content);
  expect((await ctl('gateway', 'list')).output).toMatch(
    /^NAME .*\nhv1 +[0-9a-f]{12} .* never +blue lan red +never installed.*\n$/,
  );
  // The key is no credential, and has not closed the port.
  expect(await manage().credentials.list()).toEqual([]);
});

test.each([
  ['--network Red', 2, 'lower-case'],
  ['--network red=br0:4095', 2, 'VLAN tag from 1 to 4094'],
  ['--network red=br0 --network blue=br0', 2, 'already assigned to the network red'],
  ['--network red --network blue', 2, 'name the bridge of each'],
  ['--network red --nodes http://127.0.0.1:1', 2, 'only to a manage port with TLS'],
  ['--network red --expires 2001-01-01', 1, 'is in the past'],
])('gateway add refuses %s, and leaves no file', async (flags, code, reason) => {
  const before = readdirSync(files);
  const ran = await ctl('gateway', 'add', 'hv9', '--out', join(files, 'refused'), ...flags.split(' '));
  expect(ran).toEqual({ code, output: expect.stringContaining(reason) });
  expect(readdirSync(files)).toEqual(before);
});

test('two tenants with one MAC address get their own data, whatever else the request says', async () => {
  const headers = { 'X-Forwarded-For': '127.0.0.1', 'X-Metad-Network': 'default' };
  for (const node of [VOTER, LEARNER]) {
    await untilKnown(hv1, node);
    const red = await hv1.ask(port(node), { nic: RED, path: SECRET, headers });
    expect(red).toMatchObject({ status: 200, text: 'red', nic: RED, host: 'red-1' });
    const blue = await hv1.ask(port(node), { nic: BLUE, path: SECRET });
    expect(blue).toMatchObject({ status: 200, text: 'blue', nic: BLUE, host: 'blue-1' });
  }
  expect(JSON.parse((await hv1.probe(port(), BLUE)).text)).toEqual({
    name: 'hv1',
    networks: ['blue', 'lan', 'red'],
    current: true,
    host: 'blue-1',
  });
});

test('no other connection can name a NIC', async () => {
  const { metadata } = cluster.node(VOTER).ports;
  const own = await send({ port: metadata, path: SECRET, headers: { 'X-Metad-Gateway-Nic': RED } });
  expect(own.text).toBe('own');
  expect(own.headers).not.toHaveProperty('x-metad-gateway-nic');
  for (const forwarded of [MAC, RED, `[${MAC}]`]) {
    const headers = { 'X-Forwarded-For': forwarded, 'X-Metad-Gateway-Nic': RED, 'X-Metad-Network': 'red' };
    expect((await send({ port: metadata, path: SECRET, headers })).status).toBe(404);
  }
  const atManagePort = await send({ port: port(), path: SECRET, headers: { 'X-Metad-Gateway-Nic': RED } });
  expect(atManagePort.status).toBe(404);
});

test("a gateway gets neither another network, nor its own address's data, nor the manage API", async () => {
  const refused = { nic: undefined, host: undefined };
  expect(await hv1.ask(port(), { nic: `${MAC}@default`, path: SECRET })).toMatchObject({
    ...refused,
    status: 403,
    text: expect.stringContaining('hv1 is not allowed to serve the network default'),
  });
  for (const nic of [undefined, MAC, '127.0.0.1@red', `${RED}, ${BLUE}`])
    expect(await hv1.ask(port(), { ...(nic && { nic }), path: SECRET })).toMatchObject({
      ...refused,
      status: 400,
    });
  expect(await hv1.ask(port(), { nic: RED, path: '/v1/hosts' })).toMatchObject({ status: 404, nic: RED });
  const write = { nic: RED, method: 'PUT', path: '/v1/data/x', body: '1' };
  expect(await hv1.ask(port(), write)).toMatchObject({ status: 405, nic: RED });
});

test('an unknown key, or none, gets 401 and loses its connection', async () => {
  for (const unknown of [await TestGateway.withKey(), new TestGateway('', null)])
    expect(await unknown.ask(port(), { nic: RED, path: `${SECRET}?wait=true` })).toMatchObject({
      status: 401,
      nic: undefined,
    });
  const socket = connectTls(port(), '127.0.0.1', {
    ALPNProtocols: ['metad-gateway/2'],
    ca: readFileSync(tls.ca),
  });
  await new Promise((closed) =>
    socket
      .on('error', () => undefined)
      .resume()
      .on('close', closed),
  );
  expect((await ctl('requests', '--unknown')).output).toMatch(/via 127\.0\.0\.1 .* 401 .*unknown or revoked/);
});

test('a gateway that is too old is told to upgrade, and the log says so at a limited rate', async () => {
  const step = 'the gateway is too old for this node; upgrade the gateway to 0.11.0 or later';
  const options = { ALPNProtocols: ['metad-gateway/1'], ca: readFileSync(tls.ca) };
  for (let attempt = 0; attempt < 15; attempt += 1) {
    const socket = connectTls(port(), '127.0.0.1', options);
    socket.write(`GET ${SECRET} HTTP/1.1\r\nHost: x\r\nX-Metad-Gateway-Nic: ${RED}\r\n\r\n`);
    expect((await text(socket)).split('\r\n')).toMatchObject([
      'HTTP/1.1 403 Forbidden',
      'Connection: close',
      `Content-Length: ${step.length}`,
      '',
      step,
    ]);
  }
  // The node also closes a connection on which no request arrives.
  expect(await text(connectTls(port(), '127.0.0.1', options))).toBe('');
  expect(cluster.process(VOTER).log.split(`refused a gateway: ${step}`).length - 1).toBe(10);
});

test('a gateway that offers both protocols gets HTTP/2', async () => {
  const options = { ALPNProtocols: ['metad-gateway/2', 'metad-gateway/1'], ca: readFileSync(tls.ca) };
  const socket = connectTls(port(), '127.0.0.1', options);
  await once(socket, 'secureConnect');
  expect(socket.alpnProtocol).toBe('metad-gateway/2');
  socket.destroy();
});

test('whoever records a whole conversation of a gateway gets nothing by repeating it', async () => {
  const recorded: Buffer[] = [];
  const tap = new TcpProxy({ port: port() }, (client, connectToNode) => {
    client.on('data', (chunk: Buffer) => recorded.push(chunk));
    client.pipe(connectToNode()).pipe(client);
  });
  const [tapPort = 0] = await cluster.ports(1);
  await tap.listen(tapPort);
  const request = { nic: RED, path: '/self/node/once' };
  expect(await hv1.ask(tapPort, request)).toMatchObject({ status: 404, nic: RED });
  hv1.hangUp();
  tap.stopListening();
  const replay = connect(port(), '127.0.0.1').on('error', () => undefined);
  await new Promise((closed) => replay.end(Buffer.concat(recorded)).resume().on('close', closed));
  const { requests } = await manage().audience.requests({ address: RED });
  expect(requests.filter(({ path }) => path === request.path)).toMatchObject([{ count: 1 }]);
});

test('a ClientHello in several packets is recognised', async () => {
  const splitter = new TcpProxy({ port: port() }, (client, connectToNode) => {
    const node = connectToNode().setNoDelay(true);
    node.pipe(client);
    client.once('data', async (hello: Buffer) => {
      client.pause();
      for (const part of [hello.subarray(0, 2), hello.subarray(2, 60), hello.subarray(60)]) {
        node.write(part);
        // An answer on another connection shows that the node has had its turn to read.
        await send({ port: port(), path: '/health' });
      }
      client.pipe(node);
    });
  });
  const [splitterPort = 0] = await cluster.ports(1);
  await splitter.listen(splitterPort);
  const request = { nic: RED, path: SECRET };
  expect(await hv1.ask(splitterPort, request)).toMatchObject({ text: 'red' });
  hv1.hangUp();
  splitter.stopListening();
});

test('session tokens belong to the NIC, and a request that the guest has forwarded gets none', async () => {
  await manage().networks.put('blue', { session: 'required' });
  const put = (nic: string, more = {}) =>
    hv1.ask(port(), {
      nic,
      method: 'PUT',
      path: '/latest/api/token',
      headers: { 'X-Metad-Token-TTL-Seconds': '60', ...more },
    });
  const readWith = (token: string) =>
    hv1.ask(port(), { nic: BLUE, path: SECRET, headers: { 'X-Metad-Token': token } });
  expect(await put(BLUE, { 'X-Metad-Gateway-Forwarded': '1' })).toMatchObject({ status: 403, nic: BLUE });
  expect(await readWith((await put(RED)).text)).toMatchObject({ status: 401, nic: BLUE });
  expect(await readWith((await put(BLUE)).text)).toMatchObject({ status: 200, text: 'blue' });
  await manage().networks.delete('blue');
});

test('an unregistered NIC is listed with its VM, its gateway and the command that registers it', async () => {
  const vms = {
    '52:54:00:00:01:01@red': 'web-3',
    '52:54:00:00:01:02@red': "Bob's $(box)\u001b[2J",
    '52:54:00:00:01:03@red': 'blue-1',
    '52:54:00:00:01:04@red': 'web 3',
  };
  for (const [nic, vm] of Object.entries(vms)) {
    const headers = { 'X-Metad-Gateway-Vm': encodeURIComponent(vm) };
    const answer = await hv1.ask(port(LEARNER), { nic, path: SECRET, headers });
    expect(answer).toMatchObject({ status: 404, nic, host: undefined });
  }
  const { requests } = await manage().audience.requests({ unknown: true });
  expect(
    requests.filter(({ identified }) => identified).sort((a, b) => a.address.localeCompare(b.address)),
  ).toMatchObject(Object.entries(vms).map(([address, vm]) => ({ address, vm, gateway: 'hv1' })));
  await hv1.ask(port(LEARNER), { nic: '52:54:00:00:01:05@red', path: '/nocloud/meta-data' });
  const { output } = await ctl('requests', '--unknown');
  // Without boot files, a VM that waits would start unconfigured.
  expect(output).toContain('host add vm-525400000105 52:54:00:00:01:05@red --cloud-init FILE\n');
  expect(output).toMatch(/01:01@red .* web-3 on hv1 .*no host has this MAC address\n/);
  expect(output).toContain("Bob's $(box)\\u{1b}[2J on hv1");
  expect(output).toContain('\n  metadctl host add web-3 52:54:00:00:01:01@red\n');
  expect(output).toContain('\n  metadctl host add Bob-s-box-2J 52:54:00:00:01:02@red\n');
  // The name of a VM must not be enough to get the data of another host.
  expect(output).toContain(
    '\n  # only if it is the existing host: metadctl host add blue-1 52:54:00:00:01:03@red\n',
  );
  expect(output).toContain(
    '\n  # only if it is the same VM as above: metadctl host add web-3 52:54:00:00:01:04@red\n',
  );
});

test('250 guests wait through one gateway at once, each within its own limit, and none on the manage port', async () => {
  const nics = Array.from({ length: 250 }, (_, i) => `52:54:00:00:02:${i.toString(16).padStart(2, '0')}@red`);
  await cluster.manage(VOTER, 'PUT', '/v1/data/crowd', { color: 'old' });
  const mappings = Object.fromEntries(nics.map((nic) => [nic, { color: '/crowd/color' }]));
  expect(await cluster.manage(VOTER, 'PUT', '/v1/mapping', mappings)).toMatchObject({ status: 200 });
  const wait = (nic: string) => hv1.ask(port(), { nic, path: '/self/color?wait=true' });
  const [first = ''] = nics;
  const waits = [first, ...nics].map(wait);
  await untilWaiting(251);
  expect(await wait(first)).toMatchObject({ status: 429, nic: first });
  expect(await metric('metad_http_connections{port="metadata"}')).toBeGreaterThan(0);
  expect(await metric('metad_http_connections{port="manage"}')).toBeLessThan(20);
  await cluster.manage(VOTER, 'PUT', '/v1/data/crowd', { color: 'new' });
  expect((await Promise.all(waits)).map(({ text, nic }) => [text, nic])).toEqual(
    [first, ...nics].map((nic) => ['new', nic]),
  );
  hv1.hangUp();
  await waitUntil(
    async () => (await metric('metad_http_connections{port="metadata"}')) === 0,
    'no connection',
  );
});

test('revoking an old key ends its open requests on every node without an answer; the new key goes on', async () => {
  const old = await addGateway('hv2', '--network', 'red');
  const next = await addGateway('hv2', '--network', 'red');
  await untilKnown(next, LEARNER);
  const poll = { nic: RED, path: `${SECRET}?wait=true` };
  const stream = await old.open(port(LEARNER), {
    nic: RED,
    path: SECRET,
    headers: { Accept: 'text/event-stream' },
  });
  expect(stream.headers).toMatchObject({ 'x-metad-gateway-nic': RED });
  const ended = Promise.allSettled([old.ask(port(), poll), old.ask(port(LEARNER), poll), text(stream)]);
  const kept = next.ask(port(), poll);
  await untilWaiting(2);
  await untilWaiting(2, LEARNER);
  const removal = await ctl('gateway', 'remove', 'hv2', '--keep_newest');
  const [, key] = /^hv2 +(\w{12}) /m.exec((await ctl('gateway', 'list')).output) ?? [];
  expect(removal).toMatchObject({ code: 0, output: expect.stringContaining(`only the key ${key};`) });
  expect(await ctl('gateway', 'add', 'hv2', '--network', 'red', '--out', '-')).toMatchObject({ code: 2 });
  expect((await ended).map(({ status }) => status)).toEqual(['rejected', 'rejected', 'rejected']);
  for (const node of [VOTER, LEARNER]) {
    old.hangUp();
    expect(await old.ask(port(node), poll)).toMatchObject({ status: 401, nic: undefined });
  }
  await cluster.manage(VOTER, 'PUT', '/v1/data/nodes/red-1', { secret: 'new red' });
  expect(await kept).toMatchObject({ status: 200, text: 'new red' });
  expect(await ctl('gateway', 'remove', 'hv2')).toMatchObject({ code: 0 });
  expect(await ctl('gateway', 'remove', 'hv2')).toMatchObject({ code: 3 });
  await waitUntil(() => /DELETE.*\/v1\/gateways\/hv2/.test(cluster.process(VOTER).log), 'the audit line');
});

test('a new certificate of the manage port serves gateways too', async () => {
  const serial = async (): Promise<string | undefined> => {
    const options = { ALPNProtocols: ['metad-gateway/2'], ca: readFileSync(tls.ca) };
    const socket = connectTls(port(), '127.0.0.1', options);
    await once(socket, 'secureConnect');
    const found = socket.getPeerX509Certificate()?.serialNumber;
    socket.destroy();
    return found;
  };
  const before = await serial();
  await writeManageCertificate(join(tls.ca, '..'));
  await waitUntil(async () => (await serial()) !== before, 'the new certificate');
  expect(await hv1.ask(port(), { nic: BLUE, path: SECRET })).toMatchObject({ text: 'blue' });
});

test('a restored cluster serves the same gateway', async () => {
  const backup = join(files, 'backup');
  await metadctlOk('backup', backup, ...cluster.endpoints(VOTER));
  await cluster.add(RESTORED, ...tls.flags);
  await cluster.start(RESTORED, '--trust_backup', '--restore', backup);
  expect(await hv1.ask(port(RESTORED), { nic: BLUE, path: SECRET })).toMatchObject({ text: 'blue' });
});

test('a node that stops answers the long polls of gateways, and a stale one tells them', async () => {
  await manage().networks.put('red', { maxLag: 0 });
  await waitUntil(async () => (await metric('metad_waiters')) === 0, 'no wait');
  const poll = hv1.ask(port(), { nic: BLUE, path: `${SECRET}?wait=true` });
  await untilWaiting(1);
  // An idle connection, and one that never completes its handshake, must not keep the node running.
  await hv1.probe(port());
  const silent = connect(port(), '127.0.0.1').on('error', () => undefined);
  silent.write(Buffer.from('\x16\x03\x01\x00\x14\x01\x00\x10\x00\x0fmetad-gateway/2', 'latin1'));
  const version = (await manage().networks.get('red')).version;
  await waitUntil(async () => (await cluster.version(LEARNER)) >= version, 'the learner to know the limit');
  expect(await cluster.stop(VOTER)).toMatchObject({ code: 0 });
  expect(await poll).toMatchObject({ status: 200, text: 'blue', nic: BLUE });
  await waitUntil(async () => !JSON.parse((await hv1.probe(port(LEARNER))).text).current, 'a stale learner');
  expect(await hv1.ask(port(LEARNER), { nic: BLUE, path: SECRET })).toMatchObject({ status: 503, nic: BLUE });
  cluster.serveStale(LEARNER);
  const stale = await hv1.ask(port(LEARNER), { nic: BLUE, path: SECRET });
  expect(stale).toMatchObject({ text: 'blue', headers: { 'x-metad-stale': 'true' } });
  expect(await hv1.ask(port(LEARNER), { nic: RED, path: SECRET })).toMatchObject({ status: 503, nic: RED });
});
