import { expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { buildPreviousRelease, whyNoPreviousRelease } from '../../harness/previous-release.ts';
import { METADCTL, ScriptProcess } from '../../harness/script-process.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { isLong, isShortPass } from '../../runner/effort.ts';
import { LONG_RUN, skipFor } from '../../runner/skips.ts';

const cluster = useCluster();
const [NEW, OLD] = [1, 2];
const HOSTS = [1, 2, 3];
const BOOT = '/nocloud/meta-data';

/** Returns the output. `check health` exits with 1 here, because the releases differ. */
async function run(program: string, node: number, line: string): Promise<string> {
  const process = new ScriptProcess(program, [...line.split(' '), ...cluster.endpoints(node)]);
  await process.exited;
  return process.log;
}

test('nodes and metadctl of this and the previous release report the same refused guests', {
  ...skipFor(isLong || isShortPass ? whyNoPreviousRelease() : LONG_RUN),
  timeout: 20 * 60_000,
}, async () => {
  const oldCtl = buildPreviousRelease().metadctl;
  await cluster.add(OLD);
  cluster.install(OLD, buildPreviousRelease().metad);
  await cluster.form(2);
  const { hosts } = cluster.client([NEW]);
  const askAll = async (node: number, subnet: number, path: string, status: number) => {
    const version = await cluster.version(NEW);
    const query = `?min_version=${version}${path === '/self' ? `&failed=${version}&step=check` : ''}`;
    for (const host of HOSTS)
      expect((await cluster.metadata(node, path + query, `10.0.${subnet}.${host}`)).status).toBe(status);
  };
  for (const host of HOSTS) {
    await hosts.put(`bare-${host}`, { addresses: [`10.0.1.${host}`] });
    await hosts.put(`lost-${host}`, { addresses: [`10.0.2.${host}`], cloudInit: { 'user-data': '#!' } });
    await hosts.put(`probing-${host}`, { addresses: [`10.0.3.${host}`] });
  }
  await askAll(NEW, 2, BOOT, 200);
  for (const host of HOSTS) await hosts.put(`lost-${host}`, { addresses: [`10.0.2.${host}`], cloudInit: {} });
  await askAll(OLD, 3, '/self', 200);
  for (const subnet of [3, 2, 1]) await askAll(NEW, subnet, BOOT, 404);

  const until = (node: number, refused: number) =>
    waitUntil(async () => {
      const counts = await cluster.client([node]).fleet.guests();
      return counts.networks[0]?.refused === refused && counts;
    }, `${refused} refused guests at node ${node}`);
  for (const node of [NEW, OLD])
    expect(await until(node, 6)).toMatchObject({
      networks: [{ served: 3, failed: 3, causes: [{ cause: 'noBootFiles', count: 6 }] }],
      silent: [],
    });
  expect(await run(oldCtl, NEW, 'check health')).toMatch(/guests: network default: 6 of 9 hosts .* refused/);
  expect(await run(oldCtl, NEW, `explain bare-1 ${BOOT}`)).toContain('this host has no boot files');
  expect(await run(METADCTL, OLD, 'check health')).toMatch(/network default: 6 of 9 hosts .* refused/);
});
