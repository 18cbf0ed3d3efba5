import { writeOf } from '@metad/kv-store';
import { expect, test, vi } from 'vitest';
import { waitFor } from '../../../../../../test/harness/wait-for.ts';
import { UNREGISTERED_HEADER } from '../../../../src/core/http/headers.ts';
import { ENROLLMENT_RATE } from '../../../../src/vm/enrollment/requests/enroller.ts';
import { MAX_TEXT_CHARACTERS } from '../../../../src/vm/request-log/recorder.ts';
import {
  type Asking,
  EnrollingCluster,
  hostIn,
  nicOf,
  reasonIn,
  type TestVm,
  USER_DATA,
  uuidOf,
  vmOf,
} from '../../../support/enrolling-cluster.ts';
import { type GatewayCluster, LEARNER, type RelayedAnswer } from '../../../support/gateway-cluster.ts';

const EC2_TOKEN = { method: 'PUT', headers: { 'x-aws-ec2-metadata-token-ttl-seconds': '60' } };

const enrollments = ({ replica }: GatewayCluster) =>
  replica.commands.filter(({ type }) => type === 'enrollHost').length;

/** Enrolls a VM during the next read barrier, as if another node had done so, and this one had been behind. */
function enrollDuringBarrier({ replica }: GatewayCluster, { name: vm, uuid, nics }: TestVm): void {
  vi.spyOn(replica, 'readBarrier').mockImplementationOnce(async () => {
    await Promise.resolve();
    replica.applyAll([
      writeOf([{ type: 'enrollHost', network: 'red', uuid, vm, nics, tags: [], files: [] }]),
    ]);
    return { type: 'ready' };
  });
}

/** `mayMoveOn`: whether the gateway asks the next node. */
async function expectToWait(
  cluster: EnrollingCluster,
  answer: RelayedAnswer,
  reason: RegExp,
  mayMoveOn = true,
) {
  expect([answer.status, answer.headers.has(UNREGISTERED_HEADER)]).toEqual([503, !mayMoveOn]);
  expect(answer.text).toBe('this machine has no host yet; try again\n');
  expect(reasonIn(answer)).toMatch(reason);
  expect(reasonIn(answer).length).toBeLessThanOrEqual(MAX_TEXT_CHARACTERS);
  expect(await cluster.unknown()).toMatchObject([{ reason: reasonIn(answer) }]);
}

test("the host has the VM's NICs in the network, its UUID, its name, and the listed profiles of its tags", async () => {
  const cluster = await EnrollingCluster.open();
  const nics = [nicOf(1), nicOf(2), nicOf(3, 'blue'), nicOf(4, 'forbidden'), 'no NIC'];
  const vm = vmOf(1, { name: 'Büro "1"', nics, tags: ['unlisted', 'WEB', '../base'] });
  const answer = await cluster.ask(vm);
  expect([answer.status, answer.text, reasonIn(answer)]).toEqual([200, 'web', '']);
  const [host] = await cluster.hosts();
  expect(host).toMatchObject({
    name: hostIn(answer),
    instanceId: vm.uuid,
    enrolled: { network: 'red', uuid: vm.uuid, vm: vm.name },
    macs: nics.slice(0, 2),
    profiles: ['base', 'web'],
    rules: null,
  });
  expect([host?.identity, host?.tenant]).toEqual([undefined, undefined]);
  const metaData = await cluster.ask({ ...vm, nics: [nicOf(2)] }, '/openstack/latest/meta_data.json', {
    at: 2,
  });
  expect(JSON.parse(metaData.text)).toMatchObject({ uuid: vm.uuid, hostname: 'buro-1' });
  expect(await cluster.get('/v1/history?limit=1')).toMatchObject({
    changes: [{ author: 'the gateway hv1' }],
  });
  // Later changes of tags are not followed.
  expect((await cluster.ask({ ...vm, tags: [] })).text).toBe('web');
  expect(enrollments(cluster)).toBe(1);
});

test.for<[string, Asking]>([
  ['/openstack', {}],
  ['/openstack/latest/meta_data.json', { method: 'HEAD' }],
  ['/nocloud/meta-data', {}],
  ['/latest/meta-data/instance-id', {}],
  ['/latest/api/token', EC2_TOKEN],
])('a first request for %s is answered for the new host', async ([path, asking]) => {
  const cluster = await EnrollingCluster.open();
  // Nothing is left of this name, so the host has an empty file of its own.
  const answer = await cluster.ask(vmOf(1, { name: '世界' }), path, asking);
  expect(answer.status).toBe(200);
  expect(await cluster.hosts()).toMatchObject([{ name: hostIn(answer) }]);
});

test("the token of EC2's first request is valid for the new host", async () => {
  const cluster = await EnrollingCluster.open();
  await cluster.write('PATCH', '/v1/networks/red', { session: 'required' });
  const { text: token } = await cluster.ask(vmOf(1), '/latest/api/token', EC2_TOKEN);
  const headers = { 'x-aws-ec2-metadata-token': token };
  expect((await cluster.ask(vmOf(1), '/latest/user-data', { headers })).text).toBe('base');
});

test('other requests enroll nothing, nor do those of other networks', async () => {
  const cluster = await EnrollingCluster.open();
  for (const path of ['/', '/self', '/favicon.ico', '/%']) await cluster.ask(vmOf(1), path);
  for (const path of ['/phone-home', '/identity/token', '/openstack/latest/password'])
    await cluster.ask(vmOf(1), path, { method: 'POST' });
  const headers = { 'x-metad-token-ttl-seconds': '60' };
  await cluster.ask(vmOf(1), '/latest/api/token', { method: 'PUT', headers });
  await cluster.ask(vmOf(1), USER_DATA, { headers: { 'x-metad-gateway-query': 'status' } });
  const barriers = cluster.replica.barriers;
  const answer = await cluster.ask(vmOf(1, { nics: [nicOf(1, 'blue'), nicOf(1)] }));
  expect([answer.status, reasonIn(answer), cluster.replica.barriers]).toEqual([404, '', barriers + 1]);
  expect(enrollments(cluster)).toBe(0);
});

test('simultaneous requests of one VM make one write at each node, and one host', async () => {
  const cluster = await EnrollingCluster.open();
  const propose = cluster.replica.propose.bind(cluster.replica);
  const commit = Promise.withResolvers<void>();
  const proposals = vi
    .spyOn(cluster.replica, 'propose')
    .mockImplementation((write) => commit.promise.then(() => propose(write)));
  const asking = [1, 1, 2, 2].map((at) => cluster.boot(vmOf(1), { at }));
  // Each loses the race, one for the UUID and one for the MAC address.
  const rivals = [vmOf(2, { uuid: uuidOf(1) }), vmOf(3, { nics: [nicOf(1)] })].map((vm) => cluster.ask(vm));
  await waitFor(() => expect(proposals).toHaveBeenCalledTimes(3));
  commit.resolve();
  const names = await Promise.all(asking);
  expect(await cluster.hosts()).toMatchObject([...new Set(names)].map((name) => ({ name })));
  expect((await Promise.all(rivals)).map((one) => `${one.status} ${reasonIn(one)}`)).toEqual([
    expect.stringMatching(/^404 not enrolled: an existing host has the VM's UUID/),
    expect.stringMatching(/^404 not enrolled: the VM's MAC address is enrolled for another VM/),
  ]);
  expect(proposals).toHaveBeenCalledTimes(3);
});

test.for([USER_DATA, '/self'])('a node that lags catches up before it answers %s', async (path) => {
  const cluster = await EnrollingCluster.open();
  enrollDuringBarrier(cluster, vmOf(1));
  const answer = await cluster.ask(vmOf(1), path);
  expect([answer.status, hostIn(answer)]).toEqual([200, (await cluster.hosts())[0]?.name]);
  expect(enrollments(cluster)).toBe(0);
});

test('a node that cannot pass a barrier sends the gateway on, but serves the hosts that it has', async () => {
  const cluster = await EnrollingCluster.open();
  await cluster.boot(vmOf(1));
  cluster.replica.barrier = { type: 'unavailable', message: 'node 7 does not answer' };
  for (const path of [USER_DATA, '/self'])
    await expectToWait(cluster, await cluster.ask(vmOf(2), path), /cannot reach a quorum/);
  await cluster.boot(vmOf(1));
});

test('a stale node does not even try', async () => {
  const cluster = await EnrollingCluster.open();
  cluster.cutOff.add(1);
  await cluster.pass(60_000);
  const barriers = cluster.replica.barriers;
  const answer = await cluster.ask(vmOf(1));
  expect(cluster.replica.barriers).toBe(barriers);
  await expectToWait(cluster, answer, /cannot reach a quorum/);
  await cluster.boot(vmOf(1), { at: 2 });
});

test('an invited learner enrolls nothing, but serves what a voter has enrolled', async () => {
  const cluster = await EnrollingCluster.open();
  cluster.isLearnerInvited = true;
  await expectToWait(cluster, await cluster.ask(vmOf(1), USER_DATA, { at: LEARNER }), /an invited learner/);
  expect(enrollments(cluster)).toBe(0);
  expect(await cluster.boot(vmOf(1))).toBe(await cluster.boot(vmOf(1), { at: LEARNER }));
});

test('a write that fails is tried three times', async () => {
  const cluster = await EnrollingCluster.open();
  const failure = { type: 'refused', reason: 'unavailable', message: 'the leader has changed' } as const;
  cluster.replica.outcome = failure;
  await expectToWait(cluster, await cluster.ask(vmOf(1)), /the write has failed: the leader has changed$/);
  expect(enrollments(cluster)).toBe(3);
  cluster.replica.outcome = null;
  vi.spyOn(cluster.replica, 'propose').mockResolvedValueOnce(failure);
  await cluster.boot(vmOf(1));
});

test('a gateway that is revoked during the barrier enrolls nothing', async () => {
  const cluster = await EnrollingCluster.open();
  vi.spyOn(cluster.replica, 'readBarrier').mockImplementationOnce(async () => {
    await cluster.write('DELETE', '/v1/gateways/hv1');
    return { type: 'ready' };
  });
  expect((await cluster.ask(vmOf(1))).status).toBe(0);
  expect(enrollments(cluster)).toBe(0);
});

test('each gateway has a rate, which refusals do not use up', async () => {
  const cluster = await EnrollingCluster.open();
  const { burst, intervalMs } = ENROLLMENT_RATE;
  await cluster.ask(vmOf(1, { uuid: '' }));
  for (let n = 1; n <= burst; n++) await cluster.boot(vmOf(n));
  await expectToWait(cluster, await cluster.ask(vmOf(burst + 1)), /more than 250 VMs at once/, false);
  await cluster.boot(vmOf(burst + 2), { via: cluster.start(await cluster.addKey('hv2')) });
  cluster.clock.advance(intervalMs);
  await cluster.boot(vmOf(burst + 1));
  expect((await cluster.ask(vmOf(burst + 3))).status).toBe(503);
});

test('the open requests of a VM go on when it is enrolled, and end when another VM is enrolled with its MAC address', async () => {
  const cluster = await EnrollingCluster.open();
  await cluster.write('PUT', '/v1/data/profiles/base/key', 'secret');
  const follow = (vm: TestVm) =>
    [
      cluster.begin(vm, '/self/profile/key?wait=true'),
      cluster.begin(vm, '/self/profile/key?wait=true&consistency=linearizable'),
      cluster.begin(vm, '/self/profile/key', { headers: { accept: 'text/event-stream' } }),
    ] as const;
  const [own, others] = [follow(vmOf(1)), follow(vmOf(2, { nics: [nicOf(1)] }))];
  await waitFor(() => expect(cluster.apps(1).waiters()).toBe(6));
  await cluster.boot(vmOf(1), { at: 2 });
  await waitFor(() => {
    for (const { answer } of own) expect(answer.text).toContain('secret');
  });
  const ends = await Promise.all(others.map(({ ended }) => ended));
  expect(ends.map(({ status }) => status)).toEqual([404, 404, 200]);
  expect(JSON.stringify(ends)).not.toContain('secret');
  own[2].leave();
});

test('a linearizable read gets no data of a host that its barrier shows to be for another VM', async () => {
  const cluster = await EnrollingCluster.open();
  await cluster.write('PUT', '/v1/data/profiles/base/key', 'secret');
  // The first barrier is that of the enroller.
  vi.spyOn(cluster.replica, 'readBarrier').mockResolvedValueOnce({ type: 'ready' });
  enrollDuringBarrier(cluster, vmOf(1));
  const answer = await cluster.ask(vmOf(2, { nics: [nicOf(1)] }), '/self?consistency=linearizable');
  expect([answer.status, answer.text, (await cluster.hosts()).length]).toEqual([0, '', 1]);
});

test("lists find a host by any part of its VM's name, host name or UUID, in any case", async () => {
  const cluster = await EnrollingCluster.open();
  const name = await cluster.boot(vmOf(1, { name: 'Shop "Web" 1' }));
  await cluster.boot(vmOf(2));
  for (const list of ['hosts', 'roster']) {
    for (const text of ['P%20%22web', 'Shop-web-1', uuidOf(1).slice(8)])
      expect(await cluster.get(`/v1/${list}?search=${text}`), text).toMatchObject({ hosts: [{ name }] });
    expect(await cluster.get(`/v1/${list}?search=enrolled`)).toMatchObject({ hosts: [] });
  }
  expect((await cluster.manage('GET', '/v1/hosts/guest2')).status).toBe(404);
});

test('no write sets or removes the mark of an enrolled host', async () => {
  const cluster = await EnrollingCluster.open();
  const name = await cluster.boot(vmOf(1));
  const enrolled = { network: 'red', uuid: uuidOf(2), vm: 'forged' };
  for (const one of [name, 'other'])
    await cluster.write('PUT', `/v1/hosts/${one}`, { addresses: [], enrolled });
  await cluster.write('PUT', `/v1/hosts/${name}`, { addresses: [] });
  expect((await cluster.hosts()).map((host) => host.enrolled?.vm)).toEqual([undefined, 'guest1']);
});

test("a network's profiles must exist, and one of another tenant is refused", async () => {
  const cluster = await EnrollingCluster.open();
  const answerTo = async (method: string, path: string, body?: object) => {
    const response = await cluster.manage(method, path, body);
    return `${response.status} ${[...response.headers.values()]} ${await response.text()}`;
  };
  const set = (body: object) => answerTo('PATCH', '/v1/networks/red', body);
  expect(await set({ enrollChoices: ['typo'] })).toMatch(/^409 .*the network red cannot enroll/);
  expect(await set({ enroll: Array.from({ length: 17 }, (_, i) => `p${i}`) })).toMatch(/^400 .*at most 16/);
  expect(await answerTo('DELETE', '/v1/profiles/web')).toMatch(/^409 .*the network red enrolls VMs with/);
  await cluster.write('PUT', '/v1/profiles/shop', { tenant: 'shop' });
  expect(await set({ enrollChoices: ['web'] })).not.toContain('tenant');
  expect(await set({ enrollChoices: ['shop'] })).toMatch(/^409 .*any new VM in .*red.* of the tenant .*shop/);
});
