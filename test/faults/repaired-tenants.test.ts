import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { useCluster } from '../harness/cluster.ts';
import { damage, repaired, replaceUnnoticed, untilWaiting } from '../harness/disks.ts';
import { metadctlOk } from '../harness/metadctl.ts';
import { type GuestRequest, TestGateway, writeManageCertificate } from '../harness/test-gateway.ts';
import { waitUntil } from '../harness/wait-until.ts';

// Two tenants whose guests have the same MAC and IP address, behind one gateway. The test speaks the gateway's protocol,
// because the hypervisor of test/e2e/gateway has only one node.

const FLAGS = ['--drain_time', '0', '--compare_interval', '0'];
const [DAMAGED, WHOLE] = [1, 3];
const PATH = '/self/node/secret';
const RIGHT = { red: 'secret-of-red-0', blue: 'secret-of-blue-0' };
const WRONG = 'secret-of-red-1';
const TENANTS = ['red', 'blue'] as const;
type Tenant = (typeof TENANTS)[number];

const cluster = useCluster();
const tls = await writeManageCertificate(cluster.scratch('tls'));
let gateway: TestGateway;

const port = (node: number) => cluster.node(node).ports.manage;
const nicOf = (tenant: Tenant) => `52:54:00:00:00:05@${tenant}`;
const untilServed = (node: number) =>
  waitUntil(
    async () => (await gateway.probe(port(node))).status === 200,
    `node ${node} to serve the gateway`,
  );

beforeAll(async () => {
  for (const id of [1, 2, 3]) await cluster.add(id, ...tls.flags, ...FLAGS);
  await cluster.form(3);
  for (const tenant of TENANTS) {
    const host = {
      addresses: [`10.0.0.5@${tenant}`],
      macs: [nicOf(tenant)],
      data: { secret: RIGHT[tenant] },
    };
    expect(await cluster.manage(1, 'PUT', `/v1/hosts/${tenant}`, host)).toMatchObject({ status: 200 });
  }
  const file = join(cluster.scratch('gateway'), 'hv1.yaml');
  const networks = ['--network', 'red=br0', '--network', 'blue=br1'];
  const endpoints = ['--endpoints', `https://127.0.0.1:${port(1)}`, '--ca', tls.ca];
  await metadctlOk('gateway', 'add', 'hv1', ...networks, '--out', file, ...endpoints);
  gateway = await TestGateway.fromFile(file);
});

afterAll(() => gateway?.hangUp());

/** Reads a tenant's value from the node that is damaged, and returns the requests that a guest then makes. */
async function guestOf(tenant: Tenant) {
  const request = (more: GuestRequest = {}) => ({ nic: nicOf(tenant), path: PATH, ...more });
  const first = await gateway.ask(port(DAMAGED), request());
  const version = String(first.headers['x-metad-version']);
  return {
    tenant,
    value: first.text,
    revalidate: (node: number) =>
      gateway.ask(port(node), request({ headers: { 'If-None-Match': String(first.headers.etag) } })),
    poll: (node: number) =>
      gateway.ask(port(node), request({ path: `${PATH}?wait=true&timeout=600&prev_version=${version}` })),
    async stream(node: number) {
      const headers = { Accept: 'text/event-stream', 'Last-Event-ID': version };
      const response = await gateway.open(port(node), request({ headers }));
      expect(response.headers['x-metad-gateway-nic']).toBe(nicOf(tenant));
      let text = '';
      response.on('error', () => undefined).on('data', (chunk) => (text += chunk));
      return {
        response,
        data: () => [...text.matchAll(/^data: (.*)\n/gm)].map(([, data = '']) => JSON.parse(data)),
      };
    },
  };
}

test("after a repair, each tenant's guest gets its own right value by ETag, long poll and stream", async () => {
  await damage(cluster, DAMAGED, (file) => replaceUnnoticed(file, RIGHT.red, WRONG));
  await cluster.ready(DAMAGED);
  for (const node of [DAMAGED, WHOLE]) await untilServed(node);
  const guests = await Promise.all(TENANTS.map(guestOf));
  expect(guests.map(({ value }) => value)).toEqual([WRONG, RIGHT.blue]);
  const held = await Promise.all(
    guests.map(async (guest) => {
      for (const node of [DAMAGED, WHOLE]) expect((await guest.revalidate(node)).status).toBe(304);
      const [stream, otherStream] = [await guest.stream(DAMAGED), await guest.stream(WHOLE)];
      return { guest, stream, otherStream, poll: guest.poll(DAMAGED), otherPoll: guest.poll(WHOLE) };
    }),
  );
  for (const node of [DAMAGED, WHOLE]) await untilWaiting(cluster, node, 4);
  await waitUntil(
    async () => (await cluster.client([WHOLE]).cluster.compare()).result === 'outvoted',
    'a verdict',
  );
  await repaired(cluster, DAMAGED);
  await untilServed(DAMAGED);

  for (const { guest, stream, otherStream, poll, otherPoll } of held) {
    const { tenant } = guest;
    // The damaged node has sent its guests away, without a value.
    expect(await poll).toMatchObject({
      status: 503,
      nic: nicOf(tenant),
      text: expect.not.stringContaining('secret'),
    });
    await waitUntil(() => stream.response.readableEnded, 'the end of the stream');
    expect(stream.data()).toEqual([null]);

    const right = { status: 200, text: RIGHT[tenant], nic: nicOf(tenant), host: tenant };
    expect(await otherPoll).toMatchObject(right);
    expect(await guest.poll(DAMAGED)).toMatchObject(right);
    for (const node of [DAMAGED, WHOLE]) expect(await guest.revalidate(node)).toMatchObject(right);
    for (const { data } of [otherStream, await guest.stream(DAMAGED)]) {
      await waitUntil(() => data().length > 0, 'an event');
      expect(data()).toEqual([RIGHT[tenant]]);
    }
  }
});
