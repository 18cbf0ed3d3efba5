import { expect, onTestFinished, test } from 'vitest';
import { buildPreviousProgram, missingGo } from '../../harness/agent.ts';
import { Guest } from '../../harness/agent-guest.ts';
import { useCluster } from '../../harness/cluster.ts';
import { metadctl, metadctlOk } from '../../harness/metadctl.ts';
import { buildPreviousRelease, whyNoPreviousRelease } from '../../harness/previous-release.ts';
import { METAD } from '../../harness/script-process.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { isLong, isShortPass } from '../../runner/effort.ts';
import { LINUX_ONLY, LONG_RUN, skipFor } from '../../runner/skips.ts';

const NODES = [1, 2, 3];
const cluster = useCluster();

const words = (node: number, line: string) => [...line.split(' '), ...cluster.endpoints(node)];
const write = async (tenant: string, value: string) =>
  Number(await metadctlOk(...words(1, `put /tenants/${tenant}/release ${value} -o value`)));
const rollout = (node: number, version: number) =>
  metadctl(...words(node, `rollout ${version} --applied --timeout 2m`));

/** One guest at each node. Its check refuses the value `bad`. */
async function startGuests(tenant: string, subnet: number, program?: string): Promise<Guest[]> {
  await write(tenant, 'first');
  const start = async (node: number) => {
    const guest = new Guest(cluster.scratch('guest'), `127.0.${subnet}.${node}`);
    onTestFinished(() => guest.close());
    guest.program = program;
    const host = { addresses: [guest.address], mapping: { app: `/tenants/${tenant}` } };
    await cluster.client().hosts.put(`${tenant}-${node}`, host);
    guest.keep('release', { keys: ['/self/app/release'], check_cmd: '! grep bad {{.src}}' });
    await guest.connect([cluster.node(node).ports.metadata]);
    await guest.start('--watch');
    return guest;
  };
  return await Promise.all(NODES.map(start));
}

const filesOf = (guests: readonly Guest[]) => [...new Set(guests.map((guest) => guest.read('release')))];
const allHave = (guests: readonly Guest[], value: string) =>
  waitUntil(() => filesOf(guests).join() === value, `${value} in each file`);

test('agents follow a cluster through its upgrade, and then two operators roll out at once', {
  ...LINUX_ONLY,
  ...skipFor(isLong || isShortPass ? (missingGo ?? whyNoPreviousRelease()) : LONG_RUN),
  timeout: 20 * 60_000,
}, async () => {
  for (const id of NODES) cluster.install(id, buildPreviousRelease().metad);
  await cluster.form(3);
  await cluster.manage(1, 'PUT', '/v1/sessions', { default: 'required' });
  const red = await startGuests('red', 1, await buildPreviousProgram('metad-agent'));
  const blue = await startGuests('blue', 2);
  await allHave([...red, ...blue], 'first');

  for (const id of NODES) {
    const version = await write('red', `before-${id}`);
    await allHave(red, `before-${id}`);
    expect(await rollout(id, version)).toMatchObject({ code: 0 });
    await cluster.stop(id);
    cluster.install(id, METAD);
    await cluster.start(id);
  }

  const operate = async (node: number, tenant: string, value: string) =>
    rollout(node, await write(tenant, value));
  const [good, bad] = await Promise.all([operate(2, 'red', 'last'), operate(3, 'blue', 'bad')]);
  expect(good).toMatchObject({ code: 0, output: expect.stringContaining('3 applied') });
  expect(bad).toMatchObject({
    code: 1,
    output: expect.stringMatching(/failed on blue-\d at the step check/),
  });
  expect([filesOf(red), filesOf(blue)]).toEqual([['last'], ['first']]);
});
