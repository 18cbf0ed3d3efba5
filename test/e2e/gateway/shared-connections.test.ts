import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { connect } from 'node:net';
import { join } from 'node:path';
import { Random } from '@metad/raft-core/simulation';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { addressOf } from '../../../examples/learner-capacity/fleet.ts';
import { missingGo } from '../../harness/agent.ts';
import { useCluster } from '../../harness/cluster.ts';
import { GO_LIMIT_MS } from '../../harness/go.ts';
import {
  addGateways,
  buildFleet,
  GuestFleet,
  macOf,
  publish,
  registerGuests,
} from '../../harness/guest-fleet.ts';
import { send } from '../../harness/http.ts';
import { METAD } from '../../harness/script-process.ts';
import { writeManageCertificate } from '../../harness/test-gateway.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { isLong, seeds } from '../../runner/effort.ts';
import { skipFor } from '../../runner/skips.ts';

// Real relays against real nodes. The guests of a gateway share its connection to a node.

const GUESTS = 600;
const RELEASE = '/self/cluster/release';
const LARGE = 'x'.repeat(900_000);

const cluster = useCluster();
const tls = await writeManageCertificate(cluster.scratch('tls'));
let [program, keys, writes] = ['', [] as string[], 0];

const port = (id: number) => cluster.node(id).ports.manage;

async function metric(name: string, id: number) {
  const lines = (await send({ port: port(id), path: '/metrics' })).text.split('\n');
  return Number(lines.find((line) => line.startsWith(`${name} `))?.slice(name.length));
}

const waiting = (ids: readonly number[]) => Promise.all(ids.map((id) => metric('metad_waiters', id)));

const untilWaiting = (count: number, ids: readonly number[]) =>
  waitUntil(async () => {
    const counts = await waiting(ids);
    return counts.reduce((a, b) => a + b) === count && counts;
  }, `${count} long polls`);

const untilCurrent = (fleet: GuestFleet) =>
  waitUntil(async () => {
    const report = await fleet.report();
    return Object.keys(report.states).join() === 'current' && report;
  }, 'current nodes');

async function openFleet(ids: readonly number[], guests: number, ownKeys = keys) {
  const nodes = ids.map((id) => cluster.node(id).ports);
  const ca = readFileSync(tls.ca, 'utf8');
  const fleet = new GuestFleet(program, { nodes, keys: ownKeys, ca, guests, relay: { HasFixedNodes: true } });
  onTestFinished(() => fleet[Symbol.dispose]());
  await untilCurrent(fleet);
  return fleet;
}

async function change(id = 1) {
  const value = `release ${++writes}`;
  const write = () =>
    publish(port(id), value).then(
      () => true,
      () => false,
    );
  await waitUntil(write, 'a write');
  return value;
}

/** Resolves when the text is sent. Nothing is read from the connection. */
async function sendRaw(to: number, text: string) {
  const socket = connect(to, '127.0.0.1').on('error', () => undefined);
  onTestFinished(() => void socket.destroy());
  await new Promise((sent) => socket.write(text, 'latin1', sent));
  return socket;
}

const request = (line: string, ...headers: string[]) =>
  [`${line} HTTP/1.1`, 'Host: metad', 'Connection: close', ...headers, '', ''].join('\r\n');

/** Returns the status, or 0 if there is none. */
async function statusOf(to: number, text: string) {
  const socket = await sendRaw(to, text);
  let answer = '';
  await new Promise((closed) => socket.on('data', (chunk) => (answer += chunk)).on('close', closed));
  return Number(answer.slice(9, 12));
}

const HEADER_NAMES =
  `Accept Cookie Priority TE Host Content-Length Content-Type Transfer-Encoding Expect Upgrade User-Agent
  If-None-Match Authorization Origin Last-Event-ID X-Metad-Version X-Metad-Token HTTP2-Settings :path :method x_y`.split(
    /\s+/,
  );

function oddRequest(random: Random) {
  const text = (max: number, from: number, to: number) =>
    String.fromCharCode(...Array.from({ length: random.below(max) }, () => from + random.below(to - from)));
  const value = () =>
    random.pick([
      text(9, 0, 256),
      text(30, 32, 127),
      text(9, 128, 256),
      ` \t${text(4, 33, 127)}\t `,
      'a=b;'.repeat(500),
      '0',
    ]);
  const header = () => `${random.chance(0.8) ? random.pick(HEADER_NAMES) : text(6, 33, 127)}: ${value()}`;
  const method = random.pick(['GET', 'GET', 'HEAD', 'POST', 'PUT', 'OPTIONS']);
  const target = `${random.pick(['/', '//', '/self/', '/self?', '/openstack/'])}${text(12, 33, 127)}`;
  const headers = Array.from({ length: random.chance(0.05) ? 97 : random.below(4) }, header);
  return request(
    `${method} ${target}`,
    ...headers.filter((line) => !/[\r\n]|^(content-length|transfer)/i.test(line)),
  );
}

describe('behind gateways', skipFor(missingGo), () => {
  beforeAll(async () => {
    // Node 1 has too few files for a connection for each of its long polls.
    const script = join(cluster.scratch('few-files'), 'metad.sh');
    writeFileSync(script, `ulimit -n 512\nexec '${process.execPath}' '${METAD}' "$@"\n`);
    const limits = ['--max_waiters', '2000', '--max_waiters_per_address', '100'];
    for (const id of [1, 2, 3]) await cluster.add(id, ...tls.flags, ...limits);
    cluster.install(1, script);
    [program] = await Promise.all([buildFleet(), cluster.form(3)]);
    await registerGuests(port(1), GUESTS + 3);
    await cluster.manage(1, 'PUT', `/v1/data/nodes/host-${GUESTS}`, { large: LARGE });
    keys = await addGateways(port(1), 4, ['lan', 'blue']);
    await cluster.converged();
  }, GO_LIMIT_MS);

  test.for(seeds(isLong ? 5 : 1))(
    'one guest can neither delay nor end the requests of others, seed %i',
    async (seed) => {
      const random = new Random(seed);
      const fleet = await openFleet([1], GUESTS, keys.slice(0, 1));
      const [bad, good] = [await fleet.listen(macOf(GUESTS)), await fleet.listen(macOf(GUESTS + 1))];
      await fleet.wait();
      // The gateway can't repeat these two, so they show any loss of the connection.
      const poll = send({ port: good, path: `${RELEASE}?wait=true&timeout=600`, timeoutMs: 600_000 });
      const headers = { Accept: 'text/event-stream' };
      const [stream] = await once(get({ port: good, path: RELEASE, headers, agent: false }), 'response');
      let events = '';
      stream.on('data', (chunk: Buffer) => (events += chunk)).on('error', () => undefined);
      await untilWaiting(GUESTS + 2, [1]);

      // Together far more than the windows and the memory that HTTP/2 has by default.
      for (let i = 0; i < 40; i += 1) await sendRaw(bad, request('GET /self/node/large'));
      const abandon = async () => {
        const polls = await Promise.all(
          Array.from({ length: 50 }, () => sendRaw(bad, request(`GET ${RELEASE}?wait=true&timeout=600`))),
        );
        await untilWaiting(GUESTS + 52, [1]);
        for (const socket of polls) socket.destroy();
        await untilWaiting(GUESTS + 2, [1]);
      };
      const post = async (bytes: number) => {
        const status = await statusOf(
          bad,
          request('POST /self', `Content-Length: ${bytes}`) + 'x'.repeat(bytes),
        );
        expect(bytes > 16_384 ? [0, 413] : [405]).toContain(status);
      };
      const sendOdd = async () => {
        const text = oddRequest(random);
        expect(await statusOf(bad, text), JSON.stringify(text)).toSatisfy(
          (status) => status >= 200 && status < 500,
        );
      };
      for (let round = 0; round < 40; round += 1) {
        await abandon();
        await Promise.all(
          Array.from({ length: 20 }, () => (random.chance(0.4) ? post(random.below(20_000)) : sendOdd())),
        );
        expect(await send({ port: good, path: '/self/node/ip' })).toMatchObject({
          text: addressOf(GUESTS + 1),
        });
      }

      const value = await change();
      expect(await fleet.until(value)).toMatchObject({ errors: 0, handshakes: 1 });
      expect(await poll).toMatchObject({ status: 200, text: value });
      await waitUntil(() => events.includes(value), 'the event');
      expect(await send({ port: bad, path: '/self/node/large' })).toMatchObject({ status: 200, text: LARGE });
    },
  );

  test("each request has its own NIC's data and limits, and ends with the gateway's key", async () => {
    const mac = macOf(GUESTS + 2);
    await cluster
      .client([1])
      .hosts.put('blue-1', { addresses: [], macs: [`${mac}@blue`], data: { ip: 'blue' } });
    await untilWaiting(0, [1]);
    const fleet = await openFleet([1], 0, keys.splice(3));
    const [lan, blue, red] = [
      await fleet.listen(mac),
      await fleet.listen(mac, 'blue'),
      await fleet.listen(mac, 'red'),
    ];
    const read = (at: number, query = '', more = {}) =>
      send({ port: at, path: `/self/node/ip${query}`, ...more });
    expect(await Promise.all([lan, blue, red].map((at) => read(at)))).toMatchObject([
      { status: 200, text: addressOf(GUESTS + 2) },
      { status: 200, text: 'blue' },
      { status: 503 },
    ]);
    const { headers } = await read(blue, '', { method: 'HEAD' });
    expect(headers).toMatchObject({ 'content-length': '4', date: expect.any(String) });
    expect(await read(blue, '', { headers: { 'If-None-Match': headers.etag } })).toMatchObject({
      status: 304,
    });

    const polls = [...Array.from({ length: 100 }, () => read(lan, '?wait=true')), read(blue, '?wait=true')];
    await untilWaiting(101, [1]);
    expect(await read(lan, '?wait=true')).toMatchObject({ status: 429 });
    await cluster.client([1]).gateways.remove('hv3');
    expect(new Set((await Promise.all(polls)).map(({ status }) => status))).toEqual(new Set([503]));
    await waitUntil(async () => (await fleet.report()).states.refusing, 'the refusal of the key');
    expect(await read(blue)).toMatchObject({ status: 503 });
    await untilWaiting(0, [1]);
  });

  test('a crash and a rolling restart cost no guest an error, and the fail-over needs no handshake', async () => {
    const fleet = await openFleet([1, 2, 3], GUESTS);
    await fleet.wait();
    await untilWaiting(GUESTS, [1, 2, 3]);
    const lost = await cluster.leader();
    const others = cluster.ids.filter((id) => id !== lost);
    await cluster.kill9(lost);
    expect(await fleet.until(await change(others[0]))).toMatchObject({
      errors: 0,
      handshakes: 3 * keys.length,
    });
    const isSpread = (ids: readonly number[], share: number) => async () => {
      await fleet.until(await change(ids[0]));
      return (await untilWaiting(GUESTS, ids)).every((count) => count > share * GUESTS);
    };
    await waitUntil(isSpread(others, 0.4), 'both nodes to share the guests');

    await cluster.start(lost);
    for (const id of cluster.ids) {
      await untilCurrent(fleet);
      expect(await cluster.stop(id)).toMatchObject({ code: 0 });
      await cluster.start(id);
    }
    await waitUntil(isSpread([1, 2, 3], 0.25), 'all nodes to share the guests');
    expect(await fleet.report()).toMatchObject({ errors: 0 });
  });
});
