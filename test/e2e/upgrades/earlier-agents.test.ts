import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { isLong, isShortPass } from '../../effort.ts';
import { buildEarlierAgent, missingGo } from '../../harness/agent.ts';
import { Guest } from '../../harness/agent-guest.ts';
import { useCluster } from '../../harness/cluster.ts';
import { buildRelease, whyNoReleases } from '../../harness/earlier-releases.ts';
import { addGateways, buildFleet, GuestFleet, macOf } from '../../harness/guest-fleet.ts';
import { json, send } from '../../harness/http.ts';
import { METAD } from '../../harness/script-process.ts';
import { writeManageCertificate } from '../../harness/test-gateway.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { LINUX_ONLY, LONG_RUN, skipFor } from '../../skips.ts';

// Nodes, agents and gateways of 0.9.0 know no patches.

const cluster = useCluster();
const TEMPLATE = '{{range lsdir "/hosts"}}{{.}}={{getv (printf "/hosts/%s/ip" .)}} {{end}}';

test('agents of 0.9.0 and new ones render the right files during an upgrade, directly and behind both gateways', {
  ...LINUX_ONLY,
  ...skipFor(isLong || isShortPass ? (whyNoReleases() ?? missingGo) : LONG_RUN),
  timeout: 20 * 60_000,
}, async () => {
  const agents = [await buildEarlierAgent('0.9.0'), undefined];
  const relays = [await buildFleet('0.9.0'), await buildFleet()];
  const tls = await writeManageCertificate(cluster.scratch('tls'));
  for (const id of [1, 2, 3]) {
    await cluster.add(id, ...tls.flags);
    cluster.install(id, buildRelease('0.9.0'));
  }
  await cluster.form(3);
  const manage = cluster.client(cluster.ids);
  await waitUntil(async () => (await manage.cluster.status()).feature_level >= 9, 'feature level 9');
  const nodes = cluster.ids.map((id) => cluster.node(id).ports);
  const keys = await addGateways(cluster.node(1).ports.manage, 1);
  const hosts = new Map([['fixed', '0']]);
  await manage.data.merge('/hosts/fixed', { ip: '0', note: 'x'.repeat(2000) });
  const addresses = [0, 1, 2, 3, 4, 5, 6].map((n) => `127.0.7.${n + 1}`);
  for (const [n, address] of addresses.entries())
    await manage.hosts.put(`guest-${n}`, {
      addresses: [address],
      macs: [`${macOf(n)}@lan`],
      mapping: { hosts: '/hosts' },
    });
  await cluster.converged();
  const fleets = relays.map(
    (program) => new GuestFleet(program, { nodes, keys, ca: readFileSync(tls.ca, 'utf8'), guests: 0 }),
  );
  for (const fleet of fleets) onTestFinished(() => fleet[Symbol.dispose]());

  const guests: Guest[] = [];
  for (const program of agents) {
    for (const fleet of [null, ...fleets]) {
      const n = guests.length;
      const guest = new Guest(cluster.scratch(`guest-${n}`), addresses[n] ?? '');
      guests.push(guest);
      onTestFinished(() => guest.close());
      guest.program = program;
      guest.keep('members', { prefix: '/self', keys: ['/'] }, TEMPLATE);
      await guest.connect(
        fleet === null ? nodes.map(({ metadata }) => metadata) : [await fleet.listen(macOf(n))],
      );
      await guest.start('-watch');
    }
  }
  let changes = 0;
  /** Adds a member, changes one and removes one. */
  const change = async (): Promise<void> => {
    changes += 1;
    for (const [name, ip] of [
      [`m${changes}`, '1'],
      ['fixed', `${changes}`],
      [`m${changes - 1}`, null],
    ] as const) {
      await (ip === null ? manage.data.delete(`/hosts/${name}`) : manage.data.merge(`/hosts/${name}/ip`, ip));
      if (ip === null) hosts.delete(name);
      else hosts.set(name, ip);
      const wanted = [...hosts.keys()]
        .sort()
        .map((one) => `${one}=${hosts.get(one)} `)
        .join('');
      for (const [n, guest] of guests.entries())
        await waitUntil(() => guest.read('members') === wanted, `"${wanted}" at guest ${n}`);
    }
  };
  await change();
  for (const id of cluster.ids) {
    await cluster.stop(id);
    await change();
    cluster.install(id, METAD);
    await cluster.start(id);
    await change();
  }

  const sent = guests.map((): string[] => []);
  for (const [n, guest] of guests.entries()) guest.onSent = (text) => sent[n]?.push(text);
  await change();
  expect(sent.map((texts) => texts.join('').includes('base='))).toEqual([
    false,
    false,
    false,
    true,
    true,
    true,
  ]);
  // A patch passes through both gateways.
  for (const fleet of fleets) {
    const port = await fleet.listen(macOf(6));
    const { cursor } = Object(json(await send({ port, path: '/self?patch=true' })));
    await manage.data.merge('/hosts/fixed/ip', `${port}`);
    const reply = await send({ port, path: `/self?patch=true&wait=true&base=${cursor}` });
    expect(json(reply)).toMatchObject({ base: cursor, patch: { hosts: { fixed: { ip: `${port}` } } } });
  }
});
