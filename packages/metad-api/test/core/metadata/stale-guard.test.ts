import { once } from 'node:events';
import http from 'node:http';
import { text } from 'node:stream/consumers';
import { writeOf } from '@metad/kv-store';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import type { BarrierOutcome } from '../../../src/core/replica.ts';
import { EnrollingCluster, uuidOf, vmOf } from '../../support/enrolling-cluster.ts';
import { listening } from '../../support/listening.ts';
import {
  ADDRESS,
  NEUTRON_SECRET,
  PROXY,
  SECRET_PATH,
  TenantNode,
  viaNeutron,
  viaProxy,
} from '../../support/tenant-node.ts';
import { addGateway, VM_UUID } from '../../support/test-gateway.ts';
import { Held, type NodeParts, settle } from '../../support/test-node.ts';
import { TestStream } from '../../support/test-stream.ts';

const NO_QUORUM: BarrierOutcome = { type: 'unavailable', message: 'no quorum' };
const DIRECT = { client: ADDRESS };
const NIC = '52:54:00:00:00:01';
const USER_DATA = '/openstack/latest/user_data';

class GuardedNode extends TenantNode {
  static async open(parts: NodeParts = {}) {
    const settings = { xff: true, trustedProxies: ['127.0.0.1'], neutronSecrets: [NEUTRON_SECRET] };
    const node = new GuardedNode(settings, { staleAfterMs: 5000, ...parts });
    node.replica.applyAll([writeOf([addGateway('default')])]);
    await node.write('PUT', '/v1/networks/red', { proxies: [PROXY], neutron: true });
    await node.register('direct', ADDRESS, { cloudInit: { 'user-data': 'direct' } });
    await node.register('red', `${ADDRESS}@red`, { instanceId: 'r' });
    await node.write('PUT', '/v1/hosts/nic', { macs: [NIC], data: { secret: 'nic' } });
    await node.pass(1);
    return node;
  }

  async pass(seconds: number): Promise<void> {
    for (let second = 0; second < seconds; second += 1) {
      this.clock.advance(1000);
      await settle();
    }
  }

  cutOff(): Promise<void> {
    this.replica.barrier = NO_QUORUM;
    return this.pass(6);
  }

  /** Only release barriers pass, as during a large write. */
  lag(): Promise<void> {
    this.stall();
    Object.assign(this.replica, { releaseBarrier: async () => ({ type: 'ready' }) });
    return this.pass(6);
  }

  /** No barrier finishes until the returned function is called. */
  stall(): () => void {
    const { promise, resolve } = Promise.withResolvers<BarrierOutcome>();
    vi.spyOn(this.replica, 'readBarrier').mockReturnValue(promise);
    return () => resolve({ type: 'ready' });
  }
}

describe('a stale node refuses', () => {
  test('each kind of request that has only an address, until it is current again', async () => {
    const onStaleRefusal = vi.fn();
    const node = await GuardedNode.open({ onStaleRefusal });
    const senders = [DIRECT, viaProxy('red'), { client: NIC }];
    const secrets = () => Promise.all(senders.map((sent) => node.secret(sent)));
    expect(await secrets()).toEqual(['direct', 'red', 'nic']);
    await node.cutOff();
    for (const sent of [...senders, { client: '10.0.0.99' }]) {
      for (const query of ['', '?consistency=local', '?max_lag=600', '?wait=true', '?patch=true'])
        expect(await node.secret(sent, query), query).toBe(503);
      expect((await node.metadata(USER_DATA, sent)).status).toBe(503);
      expect((await node.askToken(sent)).status).toBe(503);
      await expect(TestStream.open(node, SECRET_PATH, sent)).rejects.toThrow('503');
    }
    expect(onStaleRefusal).toHaveBeenCalledWith(`${ADDRESS}@red`);
    expect((await node.metadata('/favicon.ico', DIRECT)).status).toBe(404);
    expect((await node.manage('GET', '/ready')).status).toBe(503);
    const explained = await node.manage('GET', `/v1/explain?ip=${ADDRESS}&path=/self&consistency=local`);
    expect(await explained.text()).toContain('because the node is stale');

    node.replica.barrier = { type: 'ready' };
    expect(await secrets()).toEqual(['direct', 'red', 'nic']);
    expect((await node.manage('GET', '/ready')).status).toBe(200);
  });

  test('a guest with a session token, and a network with a higher maxLag', async () => {
    const node = await GuardedNode.open();
    await node.write('PUT', '/v1/networks/default', { session: 'required', maxLag: 600 });
    const withToken = await node.withToken(DIRECT);
    expect(await node.secret(withToken)).toBe('direct');
    await node.cutOff();
    expect(await node.secret(withToken)).toBe(503);
  });

  test('the requests that were already open', async () => {
    const node = await GuardedNode.open();
    const poll = await node.hold(`${SECRET_PATH}?wait=true`, DIRECT);
    const stream = await TestStream.open(node, SECRET_PATH, DIRECT);
    node.replica.barrier = NO_QUORUM;
    await node.pass(3);
    const early = node.secret(DIRECT, `?min_version=${node.replica.version() + 1}`);
    await node.pass(3);
    await node.write('PUT', '/v1/data/nodes/direct/secret', 'late');
    expect([(await poll.response).status, await early]).toEqual([503, 503]);
    expect(await stream.events()).toMatchObject([{ data: 'direct' }, { event: 'stopping' }]);
  });

  test('after a pause, before any timer runs', async () => {
    const node = await GuardedNode.open();
    node.replica.barrier = NO_QUORUM;
    vi.spyOn(node.clock, 'now').mockReturnValue(node.clock.now() + 5001);
    expect(await node.secret(DIRECT)).toBe(503);
  });

  test('after a suspend, which only the wall clock shows', async () => {
    const node = await GuardedNode.open();
    node.replica.barrier = NO_QUORUM;
    Object.assign(node.clock, { suspendedMs: () => 5001 });
    expect(await node.secret(DIRECT)).toBe(503);
    node.replica.barrier = { type: 'ready' };
    expect(await node.secret(DIRECT)).toBe('direct');
  });

  test("confd's long polls by resetting their connections, also one that it has served", async () => {
    const node = await GuardedNode.open();
    await node.register('local', '127.0.0.1');
    const { port } = await listening(node.apps.metadataListener);
    const agent = new http.Agent({ keepAlive: true });
    onTestFinished(() => agent.destroy());
    const poll = async (userAgent: string) => {
      const path = `/self?wait=true&prev_version=${node.replica.version()}`;
      const request = http.get({
        host: '127.0.0.1',
        port,
        path,
        agent,
        headers: { 'user-agent': userAgent },
      });
      return await once(request, 'response').then(
        ([response]) => response.resume().statusCode,
        ({ code }) => code,
      );
    };
    const held = poll('Go-http-client/1.1');
    await vi.waitFor(() => expect(node.apps.budgets().waits.used).toBe(1));
    await node.cutOff();
    expect([await held, await poll('Go-http-client/1.1')]).toEqual(['ECONNRESET', 'ECONNRESET']);
    expect(await poll('curl/8.0')).toBe(503);
  });

  test('after 5 s, even if a long election timeout delays the mark', async () => {
    const node = await GuardedNode.open({ staleAfterMs: 60_000 });
    await node.cutOff();
    expect(await node.secret(DIRECT)).toBe(503);
  });

  test('from its start, until its first barrier', async () => {
    const node = new TenantNode({}, { staleAfterMs: 5000 });
    node.replica.barrier = NO_QUORUM;
    expect(await node.secret(DIRECT)).toBe(503);
  });

  test("cloud-init's later files by dropping the connection", async () => {
    const node = await GuardedNode.open();
    expect((await node.metadata('/openstack/latest/meta_data.json', DIRECT)).status).toBe(200);
    await node.cutOff();
    const held = new Held(node.metadata(USER_DATA, DIRECT));
    await settle();
    await node.pass(7);
    expect(await held.isAnswered()).toBe(false);
    await node.pass(1);
    // In this process, a dropped connection looks like an empty 503.
    expect(await (await held.response).text()).toBe('');
  });
});

describe('a stale node holds a request', () => {
  test.each([
    ['a large write', true],
    ['an election', false],
  ])('through %s, and then serves the new owner', async (_, hasLeader) => {
    const node = await GuardedNode.open();
    const resume = node.stall();
    await node.pass(4);
    node.replica.hasLeader = hasLeader;
    await node.pass(2);
    const held = [SECRET_PATH, USER_DATA].map((path) => new Held(node.metadata(path, DIRECT)));
    await node.pass(2);
    await node.register('next', ADDRESS, { takeOver: true, cloudInit: { 'user-data': 'next' } });
    for (const one of held) expect(await one.isAnswered()).toBe(false);
    resume();
    for (const { response } of held) expect(await (await response).text()).toBe('next');
  });

  test('for at most 7 s, without barriers of its own', async () => {
    const node = await GuardedNode.open();
    node.stall();
    await node.pass(6);
    const held = new Held(node.metadata(SECRET_PATH, DIRECT));
    await node.pass(6);
    expect(await held.isAnswered()).toBe(false);
    await node.pass(1);
    expect((await held.response).status).toBe(503);
    expect(node.replica.readBarrier).toHaveBeenCalledTimes(13);
  });

  test('but not for a barrier that began too long before the request', async () => {
    const node = await GuardedNode.open();
    const resumeFirst = node.stall();
    await node.pass(1);
    node.stall();
    await node.pass(6);
    const held = new Held(node.metadata(SECRET_PATH, DIRECT));
    resumeFirst();
    expect(await held.isAnswered()).toBe(false);
  });

  test('but not once it has had no leader for longer than an election takes', async () => {
    const node = await GuardedNode.open();
    node.stall();
    node.replica.hasLeader = false;
    await node.pass(6);
    expect(await node.secret(DIRECT)).toBe(503);
  });
});

describe('a lagging node that has applied the last release', () => {
  test('serves the guests that it knows, marks its responses, and is ready', async () => {
    const node = await GuardedNode.open();
    await node.write('PUT', '/v1/ranges/10.9.0.0/24', { mapping: { node: '/nodes/direct' } });
    await node.lag();
    await node.pass(60);
    for (const sent of [DIRECT, viaProxy('red'), { client: NIC }, { client: '10.9.0.7' }]) {
      const { status, headers } = await node.metadata(SECRET_PATH, sent);
      expect([status, headers.get('x-metad-stale')], JSON.stringify(sent)).toEqual([200, 'true']);
    }
    expect(await (await node.metadata(USER_DATA, DIRECT)).text()).toBe('direct');
    expect((await node.manage('GET', '/ready')).status).toBe(200);
    expect((await node.manage('GET', '/current')).status).toBe(503);
  });

  test('does not tell a guest that may just have been registered that it is unknown', async () => {
    const node = await GuardedNode.open();
    await node.lag();
    const held = [SECRET_PATH, USER_DATA].map((path) => node.metadata(path, { client: '10.0.0.99' }));
    await settle();
    await node.pass(8);
    for (const response of held) expect((await response).status).toBe(503);
  });

  test('refuses again when its release barriers fail', async () => {
    const node = await GuardedNode.open();
    await node.lag();
    Object.assign(node.replica, { releaseBarrier: async () => NO_QUORUM });
    await node.pass(6);
    const held = node.secret(DIRECT);
    await node.pass(8);
    expect([await held, (await node.manage('GET', '/ready')).status]).toEqual([503, 503]);
  });
});

describe('a stale node still serves', () => {
  test('an instance id that Neutron has signed, up to the maxLag of its network', async () => {
    const node = await GuardedNode.open();
    await node.write('PATCH', '/v1/networks/red', { maxLag: 10 });
    await node.cutOff();
    const response = await node.metadata(SECRET_PATH, viaNeutron('r'));
    expect([await response.text(), response.headers.get('x-metad-stale')]).toEqual(['red', 'true']);
    await node.pass(5);
    expect(await node.secret(viaNeutron('r'))).toBe(503);
  });

  test('a VM whose UUID is the instance id of its host', async () => {
    const node = await GuardedNode.open();
    await node.write('PATCH', '/v1/hosts/nic', { instanceId: VM_UUID.toUpperCase() });
    await node.cutOff();
    expect(await node.secret({ client: NIC })).toBe('nic');
  });

  test('an enrolled VM, but not another VM with its MAC address', async () => {
    const cluster = await EnrollingCluster.open({ staleAfterMs: 5000 });
    await cluster.boot(vmOf(1));
    cluster.replica.barrier = NO_QUORUM;
    cluster.clock.advance(6000);
    expect(await cluster.ask(vmOf(1))).toMatchObject({ status: 200, text: 'base' });
    for (const uuid of [uuidOf(2), ''])
      expect(await cluster.ask(vmOf(1, { uuid }))).toMatchObject({ status: 503 });
  });

  test('a connection that it served while it was current, unless that is from a proxy', async () => {
    const node = await GuardedNode.open();
    await node.register('local', '127.0.0.1');
    const { port } = await listening(node.apps.metadataListener);
    const connect = () => {
      const agent = new http.Agent({ keepAlive: true });
      onTestFinished(() => agent.destroy());
      return async (headers = {}) => {
        const request = http.get({ host: '127.0.0.1', port, path: SECRET_PATH, agent, headers });
        const [response] = await once(request, 'response');
        const body = await text(response);
        return response.statusCode === 200 ? body : response.statusCode;
      };
    };
    const [early, late, forwarded] = [connect(), connect(), { 'x-forwarded-for': ADDRESS }];
    expect([await early(), await early(forwarded)]).toEqual(['local', 'direct']);
    await node.cutOff();
    expect([await early(), await early(forwarded), await late(), await late()]).toEqual([
      'local',
      503,
      503,
      503,
    ]);
  });

  test('everybody if it is a sole voter that has applied its whole log', async () => {
    const node = await GuardedNode.open();
    await node.cutOff();
    Object.assign(node.replica, { hasAllWrites: () => true });
    expect(await node.secret(DIRECT)).toBe('direct');
  });

  test('everybody while the switch is on, and is then ready', async () => {
    let isOn = true;
    const node = await GuardedNode.open({ servesStale: () => isOn });
    await node.cutOff();
    const stream = await TestStream.open(node, SECRET_PATH, DIRECT);
    expect([await node.secret(DIRECT), (await node.manage('GET', '/ready')).status]).toEqual(['direct', 200]);
    isOn = false;
    await node.write('PUT', '/v1/data/nodes/direct/secret', 'late');
    expect(await node.secret(DIRECT)).toBe(503);
    expect(await stream.events()).toMatchObject([{ data: 'direct' }, { event: 'stopping' }]);
  });
});
