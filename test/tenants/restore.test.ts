import { version as versionOf } from '@metad/kv-store';
import { MIN_SKIP, SkippedVersions } from '@metad/kv-store/internal';
import { expect, test } from 'vitest';
import { acceptEdits } from '../../packages/kv-store/test/support/checksums.ts';
import { WARNING_HEADER } from '../../packages/metad-api/src/core/http/headers.ts';
import { MARK_HEADER } from '../../packages/metad-api/src/vm/records/gateway-protocol.ts';
import { MAX_MARK_LENGTH } from '../../packages/metad-api/src/vm/records/tenant-mark.ts';
import {
  EnrollingCluster,
  type TestVm,
  USER_DATA,
  vmOf,
} from '../../packages/metad-api/test/support/enrolling-cluster.ts';
import { InProcessReplica } from '../../packages/metad-api/test/support/in-process-replica.ts';
import { Database } from '../harness/sqlite.ts';

// A restore reverts the changes of tenants since the backup. e2e/gateway/tenant-rule.test.ts does the same with real processes.

const NETWORK = '/v1/networks/red';
const [OF_RED, NEW, COPY] = [vmOf(1), vmOf(2), vmOf(3)];
const TO_BLUE = { tenant: 'blue', enroll: ['blue'] };

/** The network belongs to red, and has red's host `db` with the MAC address of `COPY`. The gateway keeps the marks. */
async function openSite() {
  const cluster = await EnrollingCluster.open();
  const marks = new Map<TestVm, string>();
  for (const tenant of ['red', 'blue'])
    await cluster.write('PUT', `/v1/profiles/${tenant}`, { tenant, cloudInit: { 'user-data': tenant } });
  await cluster.write('PUT', NETWORK, { tenant: 'red', enroll: ['red'] });
  await cluster.write('PUT', '/v1/hosts/db', { addresses: [], macs: COPY.nics, profiles: ['red'] });
  const report = async () => {
    const vms = [...marks].map(([{ name, uuid, nics }, mark]) => ({
      nic: nics[0],
      name,
      uuid,
      tags: '',
      mark,
    }));
    cluster.hypervisor.report = { vms };
    await cluster.probe(cluster.hypervisor, 1);
  };
  /** Returns the tenant whose user-data each VM gets, or null. */
  const read = async (...vms: TestVm[]) => {
    const tenants = [];
    for (const vm of vms) {
      const mark = marks.get(vm);
      const response = await cluster.ask(vm, USER_DATA, { headers: mark ? { [MARK_HEADER]: mark } : {} });
      marks.set(vm, response.headers.get(MARK_HEADER) ?? mark ?? '');
      tenants.push(response.status === 200 ? response.text : null);
    }
    await report();
    return tenants;
  };
  const restore = async (backup: Uint8Array) => {
    const copy = new InProcessReplica(backup);
    const db = new Database(copy.file);
    const version = versionOf(cluster.replica.version() + MIN_SKIP);
    db.prepare('UPDATE state SET version = ?').run(version);
    const skipped = JSON.stringify(new SkippedVersions(version));
    db.prepare("INSERT OR REPLACE INTO settings (name, value) VALUES ('versions/skipped', ?)").run(skipped);
    db.close();
    acceptEdits(copy.file);
    cluster.replaceState(copy.stored());
    copy.close();
    await report();
  };
  const refused = async () => (await cluster.list()).enrollment?.flatMap(({ examples }) => examples);
  return { cluster, marks, read, restore, refused, backUp: () => cluster.replica.stored() };
}

test('the VMs of the new tenant get nothing from the previous tenant, until the change is repeated', async () => {
  const { cluster, read, restore, refused, backUp } = await openSite();
  await read(OF_RED);
  const backup = backUp();
  await cluster.write('PUT', NETWORK, TO_BLUE);
  expect(await read(OF_RED, NEW, COPY)).toEqual(['red', 'blue', null]);
  // The second restore must not find that the first has replaced the marks.
  for (let restores = 0; restores < 2; restores++) {
    await restore(backup);
    expect(await refused()).toMatchObject([
      { vm: NEW.name, problem: expect.stringContaining('a network of another tenant') },
      { vm: COPY.name, problem: expect.stringContaining('db, which belongs to another tenant') },
    ]);
    expect(await read(OF_RED, NEW, COPY)).toEqual(['red', null, null]);
  }
  const response = await cluster.manage('PUT', NETWORK, TO_BLUE);
  expect(response.headers.get(WARNING_HEADER)).toMatch(/^(?!.*running VMs).*behind the hosts/);
  expect(await read(OF_RED, NEW, COPY)).toEqual(['red', 'blue', null]);
});

test('a VM that was waiting for its registration is not enrolled for the previous tenant', async () => {
  const { cluster, read, restore, backUp } = await openSite();
  const backup = backUp();
  await cluster.write('PUT', NETWORK, {
    tenant: 'blue',
    enroll: [],
    enrollChoices: [],
    holdUnregistered: true,
  });
  expect(await read(NEW)).toEqual([null]);
  await restore(backup);
  expect(await read(NEW)).toEqual([null]);
  await cluster.write('PUT', `/v1/enrollments/${NEW.nics[0]}`);
  expect(await read(NEW)).toEqual(['red']);
});

test('a host that was handed over since the backup refuses its VM until it is handed over again', async () => {
  const { cluster, read, restore, refused, backUp } = await openSite();
  await read(OF_RED);
  const host = await cluster.boot(OF_RED);
  const handOver = () =>
    cluster.write('PATCH', `/v1/hosts/${host}`, { tenant: 'blue', profiles: ['blue'], takeData: true });
  const backup = backUp();
  await handOver();
  expect(await read(OF_RED)).toEqual(['blue']);
  await restore(backup);
  expect(await read(OF_RED)).toEqual([null]);
  expect(await refused()).toMatchObject([{ problem: expect.stringContaining('belongs to another tenant') }]);
  await handOver();
  expect(await read(OF_RED)).toEqual(['blue']);
});

test('a restore that reverts no change of a tenant refuses no VM, even if a mark is outdated', async () => {
  const { cluster, read, restore, refused, backUp } = await openSite();
  await read(OF_RED, COPY);
  await cluster.write('PATCH', '/v1/hosts/db', { tenant: 'blue', profiles: ['blue'], takeData: true });
  const backup = backUp();
  await read(NEW);
  await restore(backup);
  expect(await refused()).toEqual([]);
  expect(await read(OF_RED, COPY, NEW)).toEqual(['red', 'blue', 'red']);
});

test('the longest tenant fits into a mark, and a malformed mark is replaced', async () => {
  const { cluster, marks, read } = await openSite();
  await cluster.write('PATCH', '/v1/hosts/db', {
    tenant: '\u{1f3e0}'.repeat(255),
    takeData: true,
    cloudInit: { 'user-data': 'red' },
  });
  for (const mark of [':', 'x', '-5', '9'.repeat(400)]) {
    marks.set(COPY, mark);
    expect(await read(COPY)).toEqual(['red']);
    expect(marks.get(COPY)).toMatch(/^\d+:[\w-]{1360}$/);
  }
  expect(`${Number.MAX_SAFE_INTEGER}:`.length + 1360).toBeLessThanOrEqual(MAX_MARK_LENGTH);
});
