import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { missingGo } from '../../harness/agent.ts';
import { Guest } from '../../harness/agent-guest.ts';
import { useCluster } from '../../harness/cluster.ts';
import { GO_LIMIT_MS } from '../../harness/go.ts';
import { addGateways, buildFleet, buildPreviousFleet, GuestFleet, macOf } from '../../harness/guest-fleet.ts';
import { send } from '../../harness/http.ts';
import { whyNoPreviousRelease } from '../../harness/previous-release.ts';
import { writeManageCertificate } from '../../harness/test-gateway.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { skipFor } from '../../runner/skips.ts';
import { ConfdClient } from '../api/confd-client.ts';

// What each kind of guest gets from the one voter that is left of two.

const cluster = useCluster();
const [CONFD, AGENT] = ['127.0.0.1', '127.0.1.1'];
const VALUE = '/self/app/value';
const OPTIONS = { ...skipFor(missingGo ?? whyNoPreviousRelease()), timeout: GO_LIMIT_MS };

const vmOf = (n: number) => ({ name: `vm-${n}`, uuid: `5e1f0000-0000-4000-8000-00000000000${n}` });

/** The gateways of this release and of the previous one. VM 0 is enrolled, and VM 1 is registered by its MAC address. */
async function startGateways(ca: string): Promise<() => Promise<unknown[]>> {
  const manage = cluster.client();
  const cloudInit = { 'user-data': '#!boot' };
  await cluster.manage(1, 'PUT', '/v1/profiles/base', { cloudInit });
  await cluster.manage(1, 'PUT', '/v1/networks/lan', { enroll: ['base'] });
  await manage.hosts.put('registered', { addresses: [], macs: [`${macOf(1)}@lan`], cloudInit });
  const { ports } = cluster.node(1);
  const keys = await addGateways(ports.manage, 2);
  const fleets = [await buildFleet(), await buildPreviousFleet()].map((program, n) => {
    const options = { nodes: [ports], keys: keys.slice(n, n + 1), ca, guests: 2, vmOf };
    return new GuestFleet(program, { ...options, relay: { HasFixedNodes: true } });
  });
  for (const fleet of fleets) {
    onTestFinished(() => fleet[Symbol.dispose]());
    await waitUntil(async () => (await fleet.report()).states.current === 1, 'a current node');
  }
  return async () => {
    const boots = await Promise.all(fleets.map((fleet) => fleet.bootOnce(['/openstack/latest/user_data'])));
    return boots.flat(2).map(({ status, body }) => (status === 200 ? body : status));
  };
}

test('an enrolled VM boots, and confd and the agent keep their files and recover', OPTIONS, async () => {
  const tls = await writeManageCertificate(cluster.scratch('tls'));
  for (const id of [1, 2]) await cluster.add(id, ...tls.flags, '--wait_timeout', '1s');
  await cluster.form(2);
  const [manage, { ports, dataDir }] = [cluster.client(), cluster.node(1)];
  await manage.data.merge('/app/value', 'first');
  await manage.hosts.put('web', { addresses: [CONFD, AGENT], mapping: { app: '/app' } });
  const boot = await startGateways(readFileSync(tls.ca, 'utf8'));
  expect(await boot()).toEqual(Array(4).fill('#!boot'));

  const ending = new AbortController();
  const confd = new ConfdClient({
    ports: [ports.metadata],
    prefix: '/self',
    keys: [VALUE],
    signal: ending.signal,
  });
  const agent = new Guest(cluster.scratch('guest'), AGENT);
  onTestFinished(async () => {
    ending.abort();
    await Promise.all([confd.ended, agent.close()]);
  });
  agent.keep('value', { keys: [VALUE] });
  await agent.connect([ports.metadata]);
  await agent.start('--watch');
  const files = () => [confd.rendered.at(-1)?.[VALUE], agent.read('value')];
  await waitUntil(() => files().every((file) => file === 'first'), 'the files');

  await cluster.kill9(2);
  const logs = (text: string) => waitUntil(() => cluster.process(1).log.includes(text), text);
  await logs(`refused a request from ${CONFD}`);
  await logs(`create the file ${join(dataDir, 'serve-stale')}`);
  expect(await boot()).toEqual(['#!boot', 503, '#!boot', 503]);
  // A new process has no connection from before the outage.
  await agent.kill();
  await agent.start('--watch');
  await waitUntil(() => agent.log.includes('this node is stale'), "the agent's refusal");
  expect(files()).toEqual(['first', 'first']);

  const read = () => send({ port: ports.metadata, path: VALUE });
  const switchOff = cluster.serveStale(1);
  expect(await read()).toMatchObject({ text: 'first', headers: { 'x-metad-stale': 'true' } });
  expect(await boot()).toEqual(Array(4).fill('#!boot'));
  expect((await cluster.manage(1, 'GET', '/v1/cluster/status')).text).toMatch(/"serve_stale": ?true/);
  switchOff();
  expect(await read()).toMatchObject({ status: 503, headers: { 'retry-after': '1' } });

  await cluster.start(2);
  await manage.data.merge('/app/value', 'second');
  await waitUntil(() => files().every((file) => file === 'second'), 'the new files');
  expect(confd.rendered).toEqual([{ [VALUE]: 'first' }, { [VALUE]: 'second' }]);
});
