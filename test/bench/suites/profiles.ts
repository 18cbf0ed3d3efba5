import { join } from 'node:path';
import { type FleetHost, nameOf, send } from '../../../examples/learner-capacity/fleet.ts';
import { ask, repeated, type SuiteOptions, type Work, warmUp } from '../fleet/comparison.ts';
import { type Question, sourceOf } from '../fleet/requests.ts';
import { FleetNode, type Server, urlOf } from '../fleet/servers.ts';
import { end } from '../processes.mjs';
import { digits, printTable } from '../report.mjs';
import { timeOf } from './operator.ts';

const HOSTS = 100_000;
const BOOTING_HOSTS = 80_000;
const CHANGES_PER_PASS = 15;
const PROFILE = '/v1/profiles/web';
const USER_DATA = '/nocloud/user-data';
const PATHS = ['/nocloud/meta-data', USER_DATA, '/nocloud/vendor-data'];
const BOOT: Question = { type: 'crawl', paths: PATHS };

/** About 2 kB. It is a script, because checking 100,000 copies of a cloud-config would take minutes. */
function filesOf(release: number) {
  const lines = Array.from({ length: 120 }, (_, i) => `echo package-${i}\n`).join('');
  return { 'user-data': `#!/bin/sh\necho release ${release}\n${lines}` };
}

function hostWith(more: object): (n: number) => FleetHost {
  return (n) => ({
    addresses: [sourceOf(n)],
    mapping: { node: `/nodes/${nameOf(n)}` },
    rules: [],
    data: {},
    ...more,
  });
}

/** Compares a node whose hosts share one profile with a node whose hosts each have a copy of its boot files. */
export async function measureProfiles({ dir, passes, scale }: SuiteOptions): Promise<void> {
  const [shared, copied] = [
    await FleetNode.start(join(dir, 'shared')),
    await FleetNode.start(join(dir, 'copied')),
  ];
  // A host boots once, so each pass has other hosts. The last block warms up.
  const size = Math.ceil((BOOTING_HOSTS * scale) / (passes + 1));
  const booting = size * (passes + 1);
  const hosts = { from: 0, count: Math.max(Math.ceil(HOSTS * scale), booting + 1) };
  await send('PUT', urlOf(shared.manage) + PROFILE, { cloudInit: filesOf(0) });
  const registrationMs = [
    await timeOf(() => shared.register(hosts, hostWith({ profiles: ['web'] }))),
    await timeOf(() => copied.register(hosts, hostWith({ cloudInit: filesOf(0) }))),
  ];
  console.log(`Registering took ${registrationMs.map((ms) => digits(ms / 1000, 1)).join(' and ')} s.\n`);

  const servers: Server[] = [
    { name: 'a profile', port: shared.port, child: shared.child },
    { name: 'own files', port: copied.port, child: copied.child },
  ];
  const part = (pass: number) => bootsOf(pass, size);
  await warmUp(servers, part(passes));
  const cpuMs = await measureBoots(servers, repeated(passes, part));

  const mib = [];
  for (const node of [shared, copied]) mib.push((await node.metric('metad_state_bytes')) / 2 ** 20);
  const changeMs = await measureChanges(shared, copied, { host: booting, count: passes * CHANGES_PER_PASS });
  const row = (name: string, [one = 0, other = 0]: number[], goal: string) => [
    name,
    ...[one, other, one / other].map((value) => digits(value, 2)),
    goal,
  ];
  printTable(
    [`${hosts.count} hosts`, ...servers.map(({ name }) => name), 'ratio', 'goal'],
    [
      row('a change of user-data, median ms', changeMs, 'at most 3'),
      row("the node's CPU for a first boot, ms", cpuMs, 'at most 1'),
      row('the state, MiB', mib, 'one copy'),
    ],
  );
  console.log('After each change, the next request for user-data got the new file.\n');
  for (const { child } of servers) await end(child, 'SIGTERM');
}

/** Compares first boots from three profiles that add up with boots from one profile that has the same bytes. */
export async function measureMergedProfiles({ dir, passes, scale }: SuiteOptions): Promise<void> {
  const [merged, single] = [
    await FleetNode.start(join(dir, 'merged')),
    await FleetNode.start(join(dir, 'single')),
  ];
  const size = Math.ceil((BOOTING_HOSTS * scale) / (passes + 1));
  const hosts = { from: 0, count: size * (passes + 1) };
  const profiles = ['base', 'site', 'web'];
  for (const [i, name] of profiles.entries())
    await send('PUT', `${urlOf(merged.manage)}/v1/profiles/${name}`, { cloudInit: filesOf(i), merge: true });
  await merged.register(hosts, hostWith({ profiles }));
  const boot = await fetch(urlOf(merged.port) + USER_DATA, { headers: { 'X-Forwarded-For': sourceOf(0) } });
  const joined = await boot.text();
  if (!profiles.every((_, i) => joined.includes(`release ${i}`))) throw new Error('a boot lacks a profile');
  await send('PUT', urlOf(single.manage) + PROFILE, { cloudInit: { 'user-data': joined } });
  await single.register(hosts, hostWith({ profiles: ['web'] }));

  const servers: Server[] = [
    { name: 'three profiles', port: merged.port, child: merged.child },
    { name: 'one profile', port: single.port, child: single.child },
  ];
  await warmUp(servers, bootsOf(passes, size));
  const [three = 0, one = 0] = await measureBoots(
    servers,
    repeated(passes, (pass) => bootsOf(pass, size)),
  );
  printTable(
    [`${joined.length} bytes of user-data`, ...servers.map(({ name }) => name), 'ratio'],
    [["the node's CPU for a first boot, ms", ...[three, one, three / one].map((value) => digits(value, 2))]],
  );
  for (const { child } of servers) await end(child, 'SIGTERM');
}

function bootsOf(pass: number, size: number) {
  return { hosts: { from: pass * size, count: size }, question: BOOT, seconds: null };
}

/**
 * Returns each server's CPU time for a boot. The servers get their load at the same time, because a machine's speed can
 * vary by more than they differ. It is the mean of all passes, so that each major garbage collection counts.
 */
async function measureBoots(servers: readonly Server[], passes: readonly Work[]): Promise<number[]> {
  const meanOf = async (server: Server): Promise<number> => {
    let ms = 0;
    for (const work of passes) {
      const { perCpuSecond, firstFailure } = await ask(server, work);
      if (firstFailure !== null) throw new Error(`a boot has failed: ${firstFailure}`);
      ms += (1000 * PATHS.length) / perCpuSecond;
    }
    return ms / passes.length;
  };
  return await Promise.all(servers.map(meanOf));
}

/** Changes the profile and one host's own files in turns. Returns the median time of each. */
async function measureChanges(
  shared: FleetNode,
  copied: FleetNode,
  { host, count }: { readonly host: number; readonly count: number },
): Promise<number[]> {
  const ways = [
    { node: shared, method: 'PUT', path: PROFILE, times: [] as number[] },
    { node: copied, method: 'PATCH', path: `/v1/hosts/${nameOf(host)}`, times: [] as number[] },
  ];
  for (let release = 1; release <= count; release += 1) {
    const cloudInit = filesOf(release);
    for (const { node, method, path, times } of ways) {
      const start = performance.now();
      await send(method, urlOf(node.manage) + path, { cloudInit });
      times.push(performance.now() - start);
      const boot = await fetch(urlOf(node.port) + USER_DATA, {
        headers: { 'X-Forwarded-For': sourceOf(host) },
      });
      if ((await boot.text()) !== cloudInit['user-data'])
        throw new Error(`a boot has missed the change of ${path}`);
    }
  }
  return ways.map(({ times }) => times.toSorted((a, b) => a - b)[count >> 1] ?? 0);
}
