import { execFileSync, spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { mkdtempSync, readFileSync, rmdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { useCluster } from '../harness/cluster.ts';
import { json, type Reply } from '../harness/http.ts';
import { metadctl } from '../harness/metadctl.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { LONG_ONLY, skipFor } from '../runner/skips.ts';
import { FULL_RESERVE, SmallDisk, whyNoSmallDisk } from './causes/small-disk.ts';
import { agreedContent } from './load/agreement.ts';
import { Load } from './load/load.ts';

// Three nodes on small disks, which are filled by data or by other programs.

const VALUE = 'x'.repeat(128 * 1024);
const IDS = [1, 2, 3];
const folder = mkdtempSync(join(tmpdir(), 'metad-mount-'));
const missing = whyNoSmallDisk(folder);
rmdirSync(folder);

const cluster = useCluster();
const disks = new Map<number, SmallDisk>();

// Runs before the hook of `useCluster`, which removes the directories. Vitest runs the last of these hooks
// first.
afterAll(async () => {
  await cluster.kill9(...cluster.runningIds);
  for (const disk of disks.values()) disk.unmount();
});

beforeAll(async () => {
  if (missing) return;
  for (const id of IDS) disks.set(id, new SmallDisk((await cluster.add(id, ...FULL_RESERVE)).dataDir, '40m'));
  await cluster.form(3);
});

/** A leader with a full disk hands over at any moment, so the outcome of a write may be unknown. Then it is repeated. */
async function write(id: number, method: string, path: string, body?: string): Promise<Reply> {
  const reply = await cluster.manage(id, method, path, body);
  return reply.status === 504 ? cluster.manage(id, method, path, body) : reply;
}

async function put(id: number, path: string, value = VALUE): Promise<number> {
  return (await write(id, 'PUT', `/v1/data${path}`, value)).status;
}

async function fillWithData(): Promise<number> {
  for (let count = 0; count < 1000; count += 1) {
    const status = await put(1 + (count % 3), `/bulk/${count}`);
    if (status !== 200) return status;
  }
  throw new Error('the disks are too large');
}

/** A few more writes may fit after a refusal: a node with little room compacts its log and truncates its WAL. */
async function nextRefusal(id: number): Promise<Reply> {
  for (let count = 0; count < 50; count += 1) {
    const reply = await write(id, 'PUT', `/v1/data/bulk/${randomUUID()}`, VALUE);
    if (reply.status !== 200) return reply;
  }
  throw new Error(`node ${id} still accepts writes`);
}

/** Expects the nodes to run and serve reads with full disks, and to refuse writes. */
async function expectService(): Promise<void> {
  for (const id of IDS) {
    expect(cluster.process(id).exit, `node ${id} runs`).toBeNull();
    // A node is not ready while the leadership moves to a disk with more room.
    await cluster.ready(id);
    expect(await cluster.read(id, 'bulk/0')).toBe(VALUE);
    const refused = await nextRefusal(id);
    expect([refused.status, refused.headers['retry-after']]).toEqual([507, '30']);
    expect(refused.text).toMatch(/nearly full: node \d.*free up space on those nodes, or delete data/);
  }
}

describe('nodes with disks filled by data', skipFor(missing), () => {
  test('refuse writes, and continue otherwise', async () => {
    expect(await fillWithData()).toBe(507);
    await expectService();
    const { text } = await cluster.manage(1, 'GET', '/metrics');
    expect(text).toMatch(/^metad_disk_short 1$/m);
    const { code, output } = await metadctl('status', ...cluster.endpoints(1));
    expect([code, output]).toEqual([
      0,
      expect.stringMatching(/ MiB +(\d+ ms|-) +\d+% +\d+ +\d+ +disk nearly full$/m),
    ]);
    expect(output).not.toContain('can lose');
  });

  test('restart after a stop or a kill', async () => {
    await cluster.kill9(2);
    await cluster.start(2);
    expect(await cluster.stop(1)).toEqual({ code: 0, signal: null });
    await cluster.kill9(2, 3);
    for (const id of IDS) cluster.launch(id);
    for (const id of IDS) await cluster.ready(id);
    expect(await fillWithData(), 'space that a stop has freed is filled again').toBe(507);
    await expectService();
  });

  test('accept writes again after deletions', async () => {
    expect((await write(2, 'DELETE', '/v1/data/bulk')).status).toBe(200);
    await waitUntil(async () => (await put(3, '/bulk/0')) === 200, 'a write');
    for (let count = 0; count < 20; count += 1) expect(await put(1, `/bulk/${count % 5}`)).toBe(200);
  });
});

describe('nodes with disks filled by another program', skipFor(missing), () => {
  test('accept only deletions until there is space', async () => {
    for (const disk of disks.values()) disk.fill();
    await waitUntil(async () => (await put(1, '/more')) === 507, 'a refusal');
    await expectService();
    expect((await write(1, 'DELETE', '/v1/data/bulk/4')).status).toBe(200);
    await cluster.kill9(...IDS);
    for (const disk of disks.values()) disk.fill();
    for (const id of IDS) cluster.launch(id);
    for (const id of IDS) await cluster.ready(id);
    expect((await write(2, 'DELETE', '/v1/data/bulk/3')).status).toBe(200);
    for (const disk of disks.values()) disk.clear();
    await waitUntil(async () => (await put(3, '/more')) === 200, 'a write');
  });

  test('do not count toward the quorum', async () => {
    for (const disk of disks.values()) disk.resize('96m');
    const status = async () => (await metadctl('status', ...cluster.endpoints(1))).output;
    await waitUntil(async () => (await status()).includes('can lose 1 more voter'), 'a spare voter');
    disks.get(3)?.fill();
    await waitUntil(async () => (await status()).includes('stops if another voter fails'), 'no spare voter');
    await waitUntil(
      async () => /^metad_fault_tolerance 0$/m.test((await cluster.manage(2, 'GET', '/metrics')).text),
      'the metric',
    );
    expect(await metadctl('member', 'remove', '2', ...cluster.endpoints(1))).toEqual({
      code: 1,
      output: expect.stringMatching(/this would stop the cluster, because .*node 3 /),
    });
    disks.get(3)?.clear();
    await waitUntil(async () => (await status()).includes('can lose 1 more voter'), 'a spare voter');
  });

  test('do not affect the cluster if only one disk is full, and catch up later', LONG_ONLY, async () => {
    for (const disk of disks.values()) disk.resize('256m');
    const load = await Load.start(cluster, 'load');
    const full = await cluster.leader();
    disks.get(full)?.fill();
    await waitUntil(async () => (await cluster.leader()) !== full, 'another leader');
    for (let count = 0; count < 60; count += 1)
      await cluster.write((full % 3) + 1, `bulk/${count % 3}`, VALUE);
    await load.moreWrites();
    expect(cluster.process(full).exit).toBeNull();
    disks.get(full)?.clear();
    expect(await load.problems()).toEqual([]);
    expect((await agreedContent(cluster)).get('bulk/2')).toBe(VALUE);
    expect(json(await cluster.manage(full, 'GET', '/v1/data/bulk/2'))).toBe(VALUE);
  });
});

test('the disk of a killed test is removed by the next test', skipFor(missing), () => {
  const left = mkdtempSync(join(tmpdir(), 'metad-left-'));
  const { pid } = spawnSync('true');
  execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=1m', `metad-test-${pid}`, left]);
  const own = cluster.scratch('own');
  new SmallDisk(own, '1m').unmount();
  expect(readFileSync('/proc/self/mounts', 'utf8')).not.toContain(left);
  rmdirSync(left);
});
