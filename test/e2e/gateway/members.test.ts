import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { missingGo } from '../../harness/agent.ts';
import { useCluster } from '../../harness/cluster.ts';
import { GO_LIMIT_MS } from '../../harness/go.ts';
import { addGateways, buildFleet, GuestFleet, publish, registerGuests } from '../../harness/guest-fleet.ts';
import { send } from '../../harness/http.ts';
import { metadctl } from '../../harness/metadctl.ts';
import { writeManageCertificate } from '../../harness/test-gateway.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { skipFor } from '../../runner/skips.ts';

// A real relay follows real nodes. Its file names only node 1. The tests build on each other.

const GUESTS = 60;
const INVITED = 11;

const cluster = useCluster();
const tls = await writeManageCertificate(cluster.scratch('tls'));
const memory = join(cluster.scratch('gateway'), 'members.json');
let [program, keys, writes] = ['', [] as string[], 0];

const port = (id: number) => cluster.node(id).ports.manage;

async function ok(id: number, ...args: string[]) {
  const ran = await metadctl(...args, ...cluster.endpoints(id));
  expect(ran).toMatchObject({ code: 0 });
  return ran.output;
}

async function openGateway(ids: readonly number[], relay: object) {
  const nodes = ids.map((id) => cluster.node(id).ports);
  const fleet = new GuestFleet(program, {
    nodes,
    keys,
    ca: readFileSync(tls.ca, 'utf8'),
    guests: GUESTS,
    relay,
  });
  onTestFinished(() => fleet[Symbol.dispose]());
  await fleet.wait();
  return fleet;
}

const untilStates = (fleet: GuestFleet, states: object) =>
  expect.poll(async () => (await fleet.report()).states, { timeout: 60_000 }).toEqual(states);

async function untilWaitingAt(...ids: number[]) {
  const waiting = async (id: number) =>
    Number(/^metad_waiters (\d+)/m.exec((await send({ port: port(id), path: '/metrics' })).text)?.[1]);
  const total = async () => (await Promise.all(ids.map(waiting))).reduce((a, b) => a + b);
  await expect.poll(total, { timeout: 60_000 }).toBe(GUESTS);
}

/** Returns the errors of all guests, once each has a new value. */
async function deliver(fleet: GuestFleet, id: number) {
  const value = `release ${++writes}`;
  await waitUntil(() => publish(port(id), value).then(() => true), 'a write');
  return (await fleet.until(value)).lastError;
}

describe('a gateway', skipFor(missingGo), () => {
  beforeAll(async () => {
    for (const id of [1, 2, 3]) await cluster.add(id, ...tls.flags);
    [program] = await Promise.all([buildFleet(), cluster.form(3)]);
    await registerGuests(port(1), GUESTS);
    keys = await addGateways(port(1), 1);
    await cluster.converged();
  }, GO_LIMIT_MS);

  test('follows the replacement of all voters, also over its restart', async () => {
    const fleet = await openGateway([1], { MemoryFile: memory });
    await untilStates(fleet, { current: 3 });
    for (const id of [4, 5, 6]) {
      // Gateways must take the advertised address, whatever its form.
      await cluster.add(id, ...tls.flags, '--standby');
      cluster.launch(id, ...(id === 6 ? ['--advertise_manage', `localhost:${port(id)}`] : []));
      await cluster.listening(id);
      await ok(id - 1, 'member', 'replace', `${id - 3}`, `${id}`, cluster.node(id).addr);
      expect(await deliver(fleet, id)).toBeNull();
      await cluster.stop(id - 3);
    }
    await untilStates(fleet, { current: 3, unused: 1 });
    await untilWaitingAt(4, 5, 6);
    const stored = () => existsSync(memory) && readFileSync(memory, 'utf8').includes(`localhost:${port(6)}`);
    await waitUntil(stored, 'the memory');
    fleet[Symbol.dispose]();

    const restarted = await openGateway([1], { MemoryFile: memory });
    expect(await deliver(restarted, 4)).toBeNull();
    await untilStates(restarted, { current: 3, unused: 1 });
  });

  test('uses an invited learner only if its file names it, and learns nothing from it', async () => {
    await cluster.addInvited(INVITED, await ok(4, 'member', 'invite', '-o', 'value'), ...tls.flags);
    await cluster.start(INVITED);
    const preferring = await openGateway([4], { Prefer: [`https://127.0.0.1:${port(INVITED)}`] });
    await untilStates(preferring, { current: 4 });
    expect(await deliver(preferring, 4)).toBeNull();
    await untilWaitingAt(INVITED);
    preferring[Symbol.dispose]();

    const [plain, alone] = [await openGateway([4], {}), await openGateway([INVITED], {})];
    await untilStates(plain, { current: 3 });
    expect(await deliver(alone, 4)).toBeNull();
    await untilStates(alone, { current: 1 });
  });

  test('keeps to a restored cluster when the old voters return', async () => {
    const backup = join(cluster.scratch('backups'), 'metad.backup');
    await ok(4, 'backup', backup);
    for (const id of [4, 5, 6]) await cluster.stop(id);
    await cluster.add(7, ...tls.flags);
    await cluster.start(7, '--trust_backup', '--restore', backup);
    // As in the file of a hypervisor that has got the new address.
    const fleet = await openGateway([7], { MemoryFile: memory });
    await deliver(fleet, 7);
    await Promise.all([5, 6].map((id) => cluster.start(id)));
    await publish(port(5), 'of the old cluster');
    await untilStates(fleet, { current: 1, unused: 3 });
    await deliver(fleet, 7);
    await untilWaitingAt(7);

    // The restore was a mistake.
    await cluster.stop(7);
    await fleet.until('of the old cluster');
    await untilWaitingAt(5, 6);
  });
});
