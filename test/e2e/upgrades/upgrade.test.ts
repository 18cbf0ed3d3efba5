import { execFileSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { agreedState, useCluster } from '../../harness/cluster.ts';
import { json, send } from '../../harness/http.ts';
import { metadctlOk } from '../../harness/metadctl.ts';
import { METAD } from '../../harness/script-process.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { findLoss, WriteStream } from '../../harness/write-stream.ts';
import { LONG_ONLY } from '../../runner/skips.ts';

// A cluster is upgraded, one node at a time and under load, to a release with a higher feature level. After
// that, nodes with the earlier release are refused.

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
const LEVEL = /^export const MAX_FEATURE_LEVEL = (\d+);$/m;
const LEVEL_FILE = join(ROOT, 'packages', 'kv-store', 'src', 'commands', 'feature-level.ts');

const cluster = useCluster();
const before = knownLevel();
const releases: OtherRelease[] = [];
let newer: OtherRelease;

beforeAll(async () => {
  newer = build(before + 1);
  await cluster.form(3);
});

afterAll(() => {
  for (const release of releases) release.dispose();
});

function build(level: number): OtherRelease {
  const release = releaseWithLevel(level);
  releases.push(release);
  return release;
}

async function level(id: number): Promise<number> {
  return (await cluster.metrics(id)).Ok.feature_level;
}

function levels(ids = cluster.runningIds): Promise<number[]> {
  return Promise.all(ids.map(level));
}

function atLevel(wanted: number, ids = cluster.runningIds): Promise<true> {
  return waitUntil(
    async () => (await levels(ids)).every((found) => found === wanted),
    `nodes ${ids} at feature level ${wanted}`,
  );
}

async function upgrade(id: number, release: OtherRelease): Promise<void> {
  await cluster.stop(id);
  cluster.install(id, release.metad);
  await cluster.start(id);
}

/** Waits until `count` more writes are acknowledged. */
async function served(stream: WriteStream, count: number): Promise<void> {
  const enough = stream.acknowledged.length + count;
  await waitUntil(() => stream.acknowledged.length >= enough, `${count} more writes`);
}

test('the feature level rises once the last node is upgraded, and no write is lost', async () => {
  await atLevel(before);
  const stream = new WriteStream(cluster, 'upgrade', 3);
  for (const id of [1, 2]) {
    await served(stream, 20);
    await upgrade(id, newer);
    await served(stream, 20);
    expect(await levels()).toEqual([before, before, before]);
  }
  const shown = await Promise.all(
    cluster.ids.map(async (id) => (await cluster.metrics(id)).Ok.max_feature_level),
  );
  expect(shown).toEqual([newer.level, newer.level, before]);

  const status = await metadctlOk('status', ...cluster.endpoints(3));
  expect(status.match(new RegExp(` ${before}, allows ${newer.level} `, 'gm'))).toHaveLength(2);

  await upgrade(3, newer);
  await atLevel(newer.level);
  await served(stream, 20);
  await stream.stop();
  const { content } = await agreedState(cluster);
  expect(findLoss(stream.writes, content)).toEqual([]);
  for (const id of cluster.ids) {
    await expect
      .poll(() => cluster.process(id).log)
      .toContain(`the cluster has risen to feature level ${newer.level}`);
    const metrics = await send({ port: cluster.node(id).ports.manage, path: '/metrics' });
    expect(metrics.text).toMatch(new RegExp(`^metad_feature_level ${newer.level}$`, 'm'));
  }
});

test('the earlier release does not start on the data of an upgraded node', async () => {
  await cluster.stop(3);
  cluster.install(3, METAD);
  const { code } = await cluster.launch(3).exited;
  expect(code).toBe(1);
  await expect
    .poll(() => cluster.process(3).log)
    .toContain(
      `has feature level ${newer.level}, but this release knows feature levels up to ${before}: start this node with the release`,
    );
  cluster.install(3, newer.metad);
  await cluster.start(3);
});

test('a node with the earlier release is not added, and is told why', async () => {
  const { addr } = await cluster.add(4);
  cluster.launch(4, '--standby');
  await cluster.listening(4);
  const refused = await cluster.post(1, '/add-learner', [4, addr]);
  expect([refused.status, refused.text]).toEqual([
    409,
    expect.stringContaining(
      `node 4 at ${addr} runs an older release: it supports feature levels up to ${before}, and this cluster is at level ${newer.level}`,
    ),
  ]);
  await cluster.stop(4);
  cluster.install(4, newer.metad);
  cluster.launch(4, '--standby');
  await cluster.listening(4);
  expect(await cluster.addLearner(1, 4)).toHaveProperty('Ok');
  await cluster.ready(4);
  expect(await level(4)).toBe(newer.level);
});

// A store that meets an unsupported entry is tested in packages/kv-store/test/commands/feature-level.test.ts.
test('a node that is downgraded while the level rises stops at that entry', LONG_ONLY, async () => {
  const newest = build(before + 2);
  for (const id of [1, 2, 4]) await upgrade(id, newest);
  await cluster.converged();
  expect(await levels()).toEqual([newer.level, newer.level, newer.level, newer.level]);

  // Node 4 has reported its upgrade, but does not receive the next entries. Node 3, which is not upgraded,
  // leaves.
  cluster.pause(4);
  expect(await cluster.changeMembership(1, [1, 2])).toHaveProperty('Ok');
  await atLevel(newest.level, [1, 2]);
  await cluster.kill9(4);
  cluster.install(4, newer.metad);
  expect(await cluster.launch(4).exited).toMatchObject({ code: 1 });
  await expect
    .poll(() => cluster.process(4).log)
    .toMatch(
      new RegExp(
        `raises the cluster to feature level ${newest.level}, but this release knows feature levels up to`,
      ),
    );
  cluster.install(4, newest.metad);
  await cluster.start(4);
  await atLevel(newest.level, [1, 2, 4]);
  await cluster.stop(3);
  await agreedState(cluster);
});

// packages/cluster-api/test/node/calls/feature-levels.test.ts covers this with nodes in one process.
test('max_feature_level on one node keeps the level of the whole cluster', LONG_ONLY, async () => {
  const pair = [11, 12];
  for (const id of pair) {
    await cluster.add(id);
    cluster.install(id, newer.metad);
  }
  const members = pair.map((id) => `${id}=${cluster.node(id).addr}`).join(',');
  const held = ['--max_feature_level', String(before)];
  cluster.launch(11, '--initial_cluster', members);
  cluster.launch(12, '--initial_cluster', members, ...held);
  for (const id of pair) await cluster.ready(id);
  const reason = new RegExp(`level stays at ${before}, .*node 12 is held at ${before} by max_feature_level`);
  await waitUntil(async () => {
    // Only a leader that could raise the level reports which node prevents it.
    if ((await cluster.leader(pair)) === 12) await cluster.post(12, '/transfer-leader', 11);
    return reason.test(cluster.process(11).log);
  }, 'node 11 to report which node keeps the level');
  expect(await levels(pair)).toEqual([before, before]);

  // The earlier release can therefore run a node again.
  await cluster.stop(11);
  cluster.install(11, METAD);
  await cluster.start(11);
  await cluster.write(11, 'downgraded', 'yes');
  await cluster.stop(11);
  cluster.install(11, newer.metad);
  await cluster.start(11);
  await cluster.stop(12);
  await cluster.start(12);
  await atLevel(newer.level, pair);
  expect(json(await cluster.post(12, '/read', 'downgraded'))).toEqual({ OK: 'yes' });
});

/** A build of metad that supports another highest feature level than the one under test. */
export interface OtherRelease {
  /** The highest feature level that it supports. */
  readonly level: number;
  /** The path of its `metad` script. */
  readonly metad: string;
  dispose(): void;
}

/** The highest feature level that the release under test supports. */
export function knownLevel(): number {
  return Number(LEVEL.exec(readFileSync(LEVEL_FILE, 'utf8'))?.[1]);
}

/** Builds the same programs with another highest feature level, in a temporary directory. */
export function releaseWithLevel(level: number): OtherRelease {
  const directory = mkdtempSync(join(tmpdir(), `metad-level-${level}-`));
  const dispose = () => rmSync(directory, { recursive: true, force: true });
  const [own, other] = [join(ROOT, 'packages', 'cluster-api'), join(directory, 'cluster-api')];
  try {
    for (const name of ['bin', 'package.json'])
      cpSync(join(own, name), join(other, name), { recursive: true });
    symlinkSync(join(ROOT, 'node_modules'), join(directory, 'node_modules'));
    symlinkSync(join(own, 'node_modules'), join(other, 'node_modules'));
    const text = readFileSync(LEVEL_FILE, 'utf8');
    if (!LEVEL.test(text)) throw new Error(`${LEVEL_FILE} does not define MAX_FEATURE_LEVEL`);
    const changed = text.replace(LEVEL, `export const MAX_FEATURE_LEVEL = ${level};`);
    const args = ['--input-type=module', '--eval', BUILD, join(other, 'dist'), LEVEL_FILE, changed];
    execFileSync(process.execPath, args, { cwd: ROOT });
  } catch (error) {
    dispose();
    throw error;
  }
  return { level, metad: join(other, 'bin', 'metad.js'), dispose };
}

/** Bundles the programs into a folder, with another text for one source file. */
const BUILD = `
  import { bundlePrograms } from './release/bundle.mjs';
  const [dir, id, text] = process.argv.slice(1);
  await bundlePrograms(dir, false, [{ name: 'other-text', load: { filter: { id }, handler: () => text } }]);
`;
