import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { isLong, isShortPass } from '../../effort.ts';
import { missingGo } from '../../harness/agent.ts';
import { Cluster, useCluster } from '../../harness/cluster.ts';
import { buildMetadctl, buildRelease, whyNoReleases } from '../../harness/earlier-releases.ts';
import {
  addGateways,
  buildFleet,
  type FleetOptions,
  GuestFleet,
  publish,
  registerGuests,
} from '../../harness/guest-fleet.ts';
import { metadctl, metadctlOk } from '../../harness/metadctl.ts';
import { METAD, ScriptProcess } from '../../harness/script-process.ts';
import { TestGateway, writeManageCertificate } from '../../harness/test-gateway.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { LONG_RUN, skipFor } from '../../skips.ts';

// Release 0.5.0 ignores unknown headers. If it got a gateway's request, it would answer with the hypervisor's own data.

const cluster = useCluster();
const [NEW, OLD] = [1, 2];
const NIC = '52:54:00:00:00:13@lan';
const UUID = '5e1f0000-0000-4000-8000-000000000001';

test('a node of 0.5.0 never answers a gateway, and serves it after its upgrade', {
  ...skipFor(isLong || isShortPass ? whyNoReleases() : LONG_RUN),
  timeout: 20 * 60_000,
}, async () => {
  const oldCtl = buildMetadctl('0.5.0');
  const files = cluster.scratch('files');
  const file = join(files, 'hv1.yaml');
  const tls = await writeManageCertificate(cluster.scratch('tls'));
  for (const id of [NEW, OLD]) await cluster.add(id, ...tls.flags);
  cluster.install(OLD, buildRelease('0.5.0'));
  await cluster.form(2);
  const port = (id: number): number => cluster.node(id).ports.manage;
  const add = (id: number) =>
    metadctl(
      ...['gateway', 'add', 'hv1', '--network', 'lan', '--out', file],
      ...['--endpoints', `https://127.0.0.1:${port(id)}`, '--ca', tls.ca],
    );

  for (const id of [NEW, OLD])
    expect(await add(id)).toEqual({ code: 1, output: expect.stringContaining('need feature level 6') });
  expect(readdirSync(files)).toEqual([]);
  const early = await TestGateway.withKey();
  await expect(early.ask(port(OLD), { nic: NIC })).rejects.toThrow(/no application protocol/);
  // The refusal is in the request log, which the older node must still be able to read.
  expect(await early.ask(port(NEW), { nic: NIC })).toMatchObject({ status: 401 });
  expect(await cluster.client([OLD]).audience.requests({ unknown: true })).toMatchObject({
    requests: [{ node: NEW, status: 401 }],
    silent: [],
  });

  await cluster.stop(OLD);
  cluster.install(OLD, METAD);
  await cluster.start(OLD);
  const manage = cluster.client([OLD]);
  await waitUntil(async () => (await manage.cluster.status()).feature_level >= 6, 'feature level 6');
  expect(await add(OLD)).toMatchObject({ code: 0 });
  const gateway = await TestGateway.fromFile(file);
  onTestFinished(() => gateway.hangUp());
  const answer = await gateway.ask(port(OLD), {
    nic: NIC,
    path: '/self',
    headers: { 'X-Metad-Gateway-Vm': 'web' },
  });
  expect(answer).toMatchObject({ nic: NIC });
  expect((await manage.networks.page()).items).toMatchObject([{ name: 'lan', holdUnregistered: true }]);
  for (const [line, shown] of [
    [`export ${join(files, 'exported')}`, ''],
    ['requests --unknown', NIC],
    ['token list', 'NAME'],
  ] as const) {
    const process = new ScriptProcess(oldCtl, [...line.split(' '), ...cluster.endpoints(NEW)]);
    expect(await process.exited).toMatchObject({ code: 0 });
    expect(process.log).toContain(shown);
    expect(process.log).not.toContain('hv1');
  }
});

/** Node 1 is new, and node 3 is old. */
async function enrollEarly(mixed: Cluster): Promise<void> {
  for (const id of [1, 3]) {
    const run = (line: string) => metadctl(...line.split(' '), ...mixed.endpoints(id));
    for (const line of ['network set lan --enroll base', 'network set lan --enroll-limit 5', 'host prune']) {
      const { code, output } = await run(line);
      expect([code === 0, output], `${line} at ${id}`).toEqual([false, expect.stringMatching(/upgrade/i)]);
    }
    expect(await run(`network set lan --max_lag ${id}00`)).toMatchObject({ code: 0 });
    expect(await mixed.client([1]).networks.get('lan')).toMatchObject({ value: { maxLag: id * 100 } });
  }
}

/** All nodes are new. Only a new gateway enrolls one more guest. Returns the name of its host. */
async function enrollLate(
  mixed: Cluster,
  programs: readonly string[],
  options: FleetOptions,
): Promise<string> {
  const ctl = (line: string) => metadctlOk(...line.split(' '), ...mixed.endpoints(1));
  const manage = mixed.client([1]);
  await waitUntil(async () => (await manage.cluster.status()).feature_level >= 7, 'feature level 7');
  await manage.profiles.put('base', { cloudInit: { 'user-data': '#!base' } });
  await ctl('network set lan --enroll base --enroll-choices base --enroll-limit 5');
  await mixed.converged();
  const { guests } = options;
  const vmOf = (n: number) => (n === guests ? { name: 'late', uuid: UUID } : {});
  const bootBehind = async (program = '') => {
    using fleet = new GuestFleet(program, { ...options, guests: guests + 1, vmOf });
    await waitUntil(async () => (await fleet.report()).states.current === 6, 'current nodes');
    return (await fleet.bootOnce(['/openstack/latest/user_data'])).at(-1)?.[0];
  };
  const [older, newer] = programs;
  expect(await bootBehind(older)).toMatchObject({ status: 404 });
  expect(await ctl('requests --unknown')).toContain('upgrade the gateway if it runs 0.6.0');
  expect(await bootBehind(newer)).toEqual({ status: 200, body: '#!base' });
  await mixed.converged();
  expect(await bootBehind(older)).toMatchObject({ status: 404 });
  expect(await ctl('requests --unknown')).toContain('is bound to the UUID of one VM');
  return (await manage.hosts.page({ prefix: 'vm-' })).items[0]?.name ?? '';
}

/** The old metadctl erases neither the enrollment of a network, nor the mark of a host. */
async function useOlderTool(mixed: Cluster, host: string): Promise<void> {
  const folder = mixed.scratch('older-tool');
  const state = { networks: { lan: { maxLag: 500 } }, hosts: { [host]: { tenant: 'red' } } };
  writeFileSync(join(folder, 'state.json'), JSON.stringify(state));
  for (const line of [
    'host list',
    `host edit ${host} --path role=/roles/web`,
    'network set lan --reports true',
    `apply ${folder}/state.json --yes`,
  ]) {
    const tool = new ScriptProcess(buildMetadctl('0.6.0'), [...line.split(' '), ...mixed.endpoints(2)]);
    expect((await tool.exited).code, `${line}: ${tool.log}`).toBe(0);
  }
  const manage = mixed.client([2]);
  expect(await manage.networks.get('lan')).toMatchObject({
    value: { enroll: ['base'], enrollChoices: ['base'], enrollLimit: 5, reports: true, maxLag: 500 },
  });
  expect(await manage.hosts.get(host)).toMatchObject({
    value: { enrolled: { uuid: UUID }, instanceId: UUID, profiles: ['base'], tenant: 'red' },
  });
}

test('guests behind gateways of 0.6.0 and new ones get no error while the nodes are upgraded, and enrollment follows', {
  ...skipFor(isLong || isShortPass ? (whyNoReleases() ?? missingGo) : LONG_RUN),
  timeout: 20 * 60_000,
}, async () => {
  const programs = [await buildFleet('0.6.0'), await buildFleet()];
  const mixed = new Cluster();
  onTestFinished(() => mixed.close());
  const tls = await writeManageCertificate(mixed.scratch('tls'));
  for (const id of [1, 2, 3]) {
    await mixed.add(id, ...tls.flags);
    mixed.install(id, buildRelease('0.6.0'));
  }
  await mixed.form(3);
  await waitUntil(
    async () => (await mixed.client([1]).cluster.status()).feature_level >= 6,
    'feature level 6',
  );
  const nodes = mixed.ids.map((id) => mixed.node(id).ports);
  const { manage } = mixed.node(1).ports;
  await registerGuests(manage, 30);
  const options = { nodes, keys: await addGateways(manage, 2), ca: readFileSync(tls.ca, 'utf8'), guests: 30 };
  await mixed.converged();
  const fleets = programs.map((program) => new GuestFleet(program, options));
  for (const fleet of fleets) {
    onTestFinished(() => fleet[Symbol.dispose]());
    await fleet.boot();
    await fleet.wait();
  }
  for (const id of mixed.ids) {
    await mixed.stop(id);
    mixed.install(id, METAD);
    await mixed.start(id);
    for (const fleet of fleets)
      await waitUntil(async () => (await fleet.report()).states.current === 6, 'current nodes');
    await publish(manage, `after ${id}`);
    for (const fleet of fleets)
      expect(await fleet.until(`after ${id}`)).toMatchObject({ errors: 0, lastError: null });
    if (id === 2) await enrollEarly(mixed);
  }
  for (const fleet of fleets) fleet[Symbol.dispose]();
  await useOlderTool(mixed, await enrollLate(mixed, programs, options));
});

test('beside a node of 0.6.0, no request is shown as that of another VM, and the tools work with both', {
  ...skipFor(isLong || isShortPass ? whyNoReleases() : LONG_RUN),
  timeout: 20 * 60_000,
}, async () => {
  const mixed = new Cluster();
  onTestFinished(() => mixed.close());
  const tls = await writeManageCertificate(mixed.scratch('tls'));
  for (const id of [NEW, OLD]) await mixed.add(id, ...tls.flags);
  mixed.install(OLD, buildRelease('0.6.0'));
  await mixed.form(2);
  await waitUntil(
    async () => (await mixed.client([NEW]).cluster.status()).feature_level >= 6,
    'feature level 6',
  );
  const run = (id: number, line: string) => metadctl(...line.split(' '), ...mixed.endpoints(id));
  await run(NEW, `host add web ${NIC}`);
  for (const name of ['hv1', 'hv2']) {
    const file = join(mixed.scratch(name), 'gateway.yaml');
    await run(NEW, `gateway add ${name} --network lan --nodes https://node:9611 --out ${file}`);
    await mixed.converged();
    const gateway = await TestGateway.fromFile(file);
    onTestFinished(() => gateway.hangUp());
    for (const id of [NEW, OLD])
      await gateway.ask(mixed.node(id).ports.manage, { nic: NIC, path: `/${name}` });
  }
  const linesAt = async (id: number) => {
    const { requests } = await mixed.client([id]).audience.requests({ host: 'web' });
    return requests.map(({ node, path, gateway }) => `${node} ${path} ${gateway}`).sort();
  };
  const exact = [`${NEW} /hv1 hv1`, `${NEW} /hv2 hv2`];
  expect(await linesAt(NEW)).toEqual([...exact, `${OLD} /hv1 undefined`, `${OLD} /hv2 hv2`]);
  expect((await linesAt(OLD)).slice(0, 2)).toEqual(exact);

  for (const id of [NEW, OLD]) {
    expect((await run(id, 'check health')).output).not.toMatch(/WARNING +gateways/);
    for (const line of ['gateway list', 'gateway remove hv1 --keep_newest'])
      expect(await run(id, line)).toEqual({ code: 0, output: expect.not.stringContaining('warning') });
    expect(await run(id, `check ca ${tls.ca}`)).toMatchObject({ code: 1 });
    expect(await run(id, 'gateway off hv1')).toEqual({
      code: expect.any(Number),
      output: expect.stringContaining('upgrade'),
    });
  }
});
