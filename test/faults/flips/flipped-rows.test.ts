import { once } from 'node:events';
import { copyFileSync, cpSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { basename, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { StateDatabase, StateMachine, StoreError } from '@metad/kv-store';
import { buildSnapshot, HOLD_SETTING, hashState, type StateView } from '@metad/kv-store/internal';
import { Random } from '@metad/raft-core/simulation';
import { beforeAll, describe, expect, test } from 'vitest';
import { type Cluster, useCluster } from '../../harness/cluster.ts';
import { compareThrough } from '../../harness/comparison.ts';
import {
  compareAll,
  repaired,
  replaceBytes,
  stateFileOf,
  untilWaiting,
  verdictsOf,
} from '../../harness/disks.ts';
import { json, type Reply } from '../../harness/http.ts';
import { metadctl, metadctlOk } from '../../harness/metadctl.ts';
import { buildPreviousRelease, whyNoPreviousRelease } from '../../harness/previous-release.ts';
import { METAD } from '../../harness/script-process.ts';
import { Database } from '../../harness/sqlite.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { isLong, SEED } from '../../runner/effort.ts';
import { skipFor } from '../../runner/skips.ts';
import { untilHighestLevel } from '../feature-level.ts';
import { startLearner } from '../learner.ts';
import { inFile, inText, inTree, isInPageLinks } from './damage.ts';
import { forgetRepair } from './flip-rounds.ts';

// A flipped bit may make a read fail, but must never give a wrong value. Only a flip in the links between pages may hide
// a row from its lookup, and a consistency check must find that.

/** No scheduled consistency check finds the damage before the reads do. */
const FLAGS = ['--drain_time', '0', '--compare_interval', '0'];
const [RIGHT, WRONG] = ['10.0.0.40', '10.0.0.41'];
const GUESTS = Array.from({ length: 30 }, (_, i) => `10.1.0.${i + 1}`);
const [GUEST = ''] = GUESTS;
/** The first machine follows the wide range. A narrow range excludes the second one from that range's password. */
const [IN_RANGE, EXCLUDED] = ['10.2.0.1', '10.2.8.1'];
const RANGES = ['10.2.0.0/16', '10.2.8.0/24'] as const;
const random = new Random(SEED);

async function formWithHosts(cluster: Cluster, size: number, ...flags: string[]): Promise<void> {
  await cluster.form(size, ...FLAGS, ...flags);
  const client = cluster.client();
  await client.data.merge('/site', { dns: RIGHT, ntp: '10.0.0.90' });
  await client.data.merge('/', { pool: { password: 'secret' }, defaults: { 'key-0': 'lower layer' } });
  await client.ranges.put(RANGES[0], { mapping: { pool: '/pool' } });
  await client.ranges.put(RANGES[1], { mapping: { ntp: '/site/ntp' } });
  for (const [i, address] of GUESTS.entries())
    await client.hosts.put(`web-${i}`, {
      addresses: [address],
      data: Object.fromEntries(Array.from({ length: 12 }, (_, key) => [`key-${key}`, `Größe ${i}.${key}`])),
      mapping: { node: `/nodes/web-${i}`, site: '/site', config: ['/defaults', `/nodes/web-${i}`] },
      cloudInit: { 'user-data': `#cloud-config\nhostname: web-${i}\n` },
    });
  const rules = ['/nodes/web-0', '/site'].map((path) => ({ path, mode: 1 }));
  expect((await cluster.manage(1, 'PUT', '/v1/rule', { [GUEST]: rules })).status).toBe(200);
  await cluster.converged();
}

function edit(file: string, sql: string): void {
  const db = new Database(file);
  expect(db.prepare(sql).run(), sql).toMatchObject({ changes: 1 });
  db.close();
}

type Outcome = 'right' | 'refused' | 'absent' | 'wrong';

/** Whether `part` is `whole` without some of its values. */
function isPartOf(part: unknown, whole: unknown): boolean {
  if (part === undefined || isDeepStrictEqual(part, whole)) return true;
  if (typeof part !== 'object' || typeof whole !== 'object' || part === null || whole === null) return false;
  return Object.entries(part).every(([key, value]) => isPartOf(value, Reflect.get(whole, key)));
}

function outcomeOf(found: unknown, expected: unknown): Outcome {
  if (isDeepStrictEqual(found, expected)) return 'right';
  return isPartOf(found, expected) ? 'absent' : 'wrong';
}

/** The responses of a node: their content, undefined for 404, and null if the client must go to another node. */
function responsesOf(cluster: Cluster, id: number): Promise<unknown[]> {
  const contentOf = (reply: Reply) => {
    if (reply.status >= 500) return null;
    if (reply.status === 404) return undefined;
    return String(reply.headers['content-type']).includes('json') ? json(reply) : reply.text;
  };
  const requests = [
    ...['data', 'mapping'].map((tree) => cluster.manage(id, 'GET', `/v1/${tree}`)),
    ...[IN_RANGE, EXCLUDED].map((guest) => cluster.metadata(id, '/self', guest)),
    ...GUESTS.flatMap((guest) =>
      ['/self', '/latest/user-data'].map((path) => cluster.metadata(id, path, guest)),
    ),
  ];
  return Promise.all(requests.map((request) => request.then(contentOf, () => null)));
}

/** Starts a damaged node, and returns the outcomes of its responses. */
async function outcomesAfterStart(cluster: Cluster, id: number, expected: unknown[]): Promise<Outcome[]> {
  cluster.launch(id, ...FLAGS);
  const node = cluster.process(id);
  const hasNoticed = () => node.exit || node.log.includes('serves nothing until it is repaired');
  await waitUntil(
    async () => hasNoticed() || (await cluster.manage(id, 'GET', '/ready')).status === 200,
    `node ${id} to serve or to notice its damage`,
  );
  return (await responsesOf(cluster, id)).map((one, i) =>
    one === null ? 'refused' : outcomeOf(one, expected[i]),
  );
}

function expectRightOrRefused(outcomes: Outcome[], intact: string, flip: string): void {
  if (!isInPageLinks(intact, flip))
    expect(
      outcomes.filter((one) => one !== 'right' && one !== 'refused'),
      flip,
    ).toEqual([]);
}

const TREES = ['data', 'mapping', 'registry', 'sqlite_autoindex_data_1', 'sqlite_autoindex_registry_1'];
const ROUNDS = Array.from({ length: isLong ? 60 : 5 }, (_, round) => TREES[round % TREES.length] ?? '');

describe(`a single node, seed ${SEED}`, () => {
  const cluster = useCluster();
  const run = (...words: string[]) => metadctl(...words, ...cluster.endpoints(1));
  let [whole, expected]: [string, unknown[]] = ['', []];

  beforeAll(async () => {
    await formWithHosts(cluster, 1);
    expected = await responsesOf(cluster, 1);
    expect(expected.filter((one) => !one)).toEqual([]);
    await cluster.stop(1);
    whole = join(cluster.scratch('whole'), 'data');
    cpSync(cluster.node(1).dataDir, whole, { recursive: true });
  });

  /** Stops the node, and returns its state file as it was before any damage. */
  async function reset(): Promise<string> {
    if (!cluster.process(1).exit) await cluster.kill9(1);
    rmSync(cluster.node(1).dataDir, { recursive: true });
    cpSync(whole, cluster.node(1).dataDir, { recursive: true });
    return stateFileOf(cluster, 1);
  }

  /** Follows "A corrupt state" up to the start of the node. Returns the output of the salvage. */
  async function salvage(file: string): Promise<string> {
    const salvaged = join(cluster.scratch('salvage'), 'salvaged.backup');
    const output = await metadctlOk('backup', salvaged, '--from-state', file, '--salvage', '--force');
    for (const suffix of ['-wal', '-shm']) rmSync(file + suffix, { force: true });
    copyFileSync(salvaged, file);
    await cluster.start(1, ...FLAGS);
    return output;
  }

  test('no read of its state or of a salvaged copy gives a wrong value after any flip', {
    timeout: 1_200_000,
  }, async () => {
    const source = await reset();
    const file = join(cluster.scratch('flips'), 'state.db');
    const copy = `${file}-salvaged`;
    const state = StateDatabase.open(source);
    const reads = state.read((view): ((view: StateView) => unknown)[] => [
      (one) => one.version(),
      (one) => Object.fromEntries(one.settings('')),
      (one) =>
        Object.fromEntries(
          one
            .history({ before: null, limit: 99 })
            .flatMap(({ version, time, author, changes }) =>
              changes ? [[version, { time, author, changes }]] : [],
            ),
        ),
      ...(['data', 'mapping'] as const).flatMap((tree) => [
        (one: StateView) => Object.fromEntries(one.leaves(tree, '/')),
        ...view.leaves(tree, '/').map(
          ([path]) =>
            (one: StateView) =>
              one.value(tree, path),
        ),
      ]),
      ...RANGES.flatMap((range) => [
        (one: StateView) => one.registry().range(range),
        (one: StateView) => one.registry().names('range', { prefix: range.slice(0, 7), limit: 1 })[0],
      ]),
      ...GUESTS.flatMap((guest, i) => [
        (one: StateView) => Object.fromEntries(one.leaves('mapping', `/${guest}`)),
        (one: StateView) => Object.fromEntries(one.leaves('data', `/nodes/web-${i}`)),
        (one: StateView) => one.leaves('data', `/nodes/web-${i}/key-0`)[0],
        (one: StateView) => one.registry().files(`web-${i}`)[0],
        (one: StateView) => one.rules(guest),
        (one: StateView) => one.registry().binding(guest),
        (one: StateView) => one.registry().host(`web-${i}`),
        (one: StateView) => one.registry().file(`web-${i}`, 'user-data')?.toString(),
      ]),
    ]);
    const values = reads.map((read) => state.read(read));
    state.close();
    const unlessRefused = <T>(action: () => T): T | 'refused' => {
      try {
        return action();
      } catch (error) {
        if (error instanceof StoreError) return 'refused';
        throw error;
      }
    };
    const readAll = (from: string): Outcome[] => {
      // A node makes these checks when it starts.
      StateMachine.open(from).close();
      const flipped = StateDatabase.open(from);
      try {
        if (from === copy && flipped.read((view) => view.setting(HOLD_SETTING))) return ['refused'];
        return reads.map((read, i) => unlessRefused(() => outcomeOf(flipped.read(read), values[i])));
      } finally {
        flipped.close();
      }
    };
    const salvageAll = (flip: string): string => {
      const types = new Set<string>();
      const onFinding = ({ type }: { type: string }) => types.add(type);
      buildSnapshot({ stateFile: file, to: copy, cluster: null, salvages: true, onFinding });
      // A lost row of the history makes its changes absent.
      const allowed = types.has('held') ? 'refused' : types.has('lost') ? 'absent' : 'right';
      expect(['right', allowed], flip).toEqual(expect.arrayContaining(readAll(copy)));
      return ['held', 'lost', 'corrected'].find((type) => types.has(type)) ?? 'intact';
    };
    const counts: Record<string, number> = {};
    const count = (kind: string) => {
      counts[kind] = (counts[kind] ?? 0) + 1;
    };
    for (let round = 0; round < (isLong ? 5000 : 120); round += 1) {
      copyFileSync(source, file);
      let tree = '';
      const flip = inFile((name) => {
        tree = name;
      })(file, random);
      const outcomes = [unlessRefused(() => readAll(file))].flat();
      expect(outcomes, `${tree}: ${flip}`).not.toContain('wrong');
      const kind = (['absent', 'refused'] as const).find((one) => outcomes.includes(one)) ?? 'right';
      if (kind === 'absent') {
        expectRightOrRefused(outcomes, source, `${tree}: ${flip}`);
        expect(hashState(file).type, `${tree}: ${flip}`).toBe('damaged');
      }
      count(kind);
      if (kind !== 'right' || round % 10 === 0)
        count(`salvage ${unlessRefused(() => salvageAll(`${tree}: ${flip}`))}`);
    }
    console.info('flips by their effect on reads and on a salvage:', counts);
    expect(counts['salvage corrected']).toBeGreaterThan(0);
    expect(counts.refused).toBeGreaterThan(0);
  });

  test.for(ROUNDS)('no response has a wrong value after a flip in %s', async (tree) => {
    const file = await reset();
    const flip = inTree(tree)(file, random);
    expectRightOrRefused(await outcomesAfterStart(cluster, 1, expected), join(whole, basename(file)), flip);
  });

  test.for([
    ['a narrow range', 'sqlite_autoindex_registry_1', RANGES[1], EXCLUDED, '/self'],
    ['an upper layer', 'sqlite_autoindex_data_1', '/nodes/web-1/key-0', '10.1.0.2', '/self/config/key-0'],
  ] as const)('a damaged index entry of %s gives status 503', async ([, index, key, guest, path]) => {
    inText(index, key, 1)(await reset(), random);
    await cluster.start(1, ...FLAGS);
    const { status, headers } = await cluster.metadata(1, path, guest);
    expect([status, headers['x-metad-error']]).toEqual([503, 'damaged']);
  });

  test('it refuses reads and writes of a damaged value, serves the others, and can be salvaged', async () => {
    const file = await reset();
    replaceBytes(file, RIGHT, WRONG);
    await cluster.start(1, ...FLAGS);
    const refusal = await cluster.metadata(1, '/self/site/dns', GUEST);
    expect([refusal.status, refusal.headers['x-metad-error']]).toEqual([503, 'damaged']);
    expect((await cluster.manage(1, 'GET', '/v1/data/site')).status).toBe(503);
    expect(json(await cluster.metadata(1, '/self/site/ntp', GUEST))).toBe('10.0.0.90');
    expect((await run('check', 'data')).code).toBe(1);
    expect((await run('check', 'health')).output).toMatch(/^FAILED +data: .*corrupt.*\n.*"A corrupt state"/m);

    const write = await cluster.manage(1, 'PUT', '/v1/data/site/dns', '10.0.0.42');
    expect([write.status, write.text]).toEqual([503, expect.stringContaining('needs a damaged row')]);
    await cluster.client().data.merge('/site', { ntp: '10.0.0.91' });
    await cluster.kill9(1);
    await cluster.start(1, ...FLAGS);
    expect(json(await cluster.metadata(1, '/self/site/ntp', GUEST))).toBe('10.0.0.91');
    await cluster.client().data.merge('/site', { ntp: '10.0.0.90' });
    expect(await cluster.stop(1)).toMatchObject({ code: 0 });

    expect(await salvage(file)).toContain('corrected a flipped bit in the row "/site/dns" of the table data');
    expect(await responsesOf(cluster, 1)).toEqual(expected);
    expect((await run('check', 'data')).code).toBe(0);
  });

  test('a salvage closes the grants that it cannot correct, and serves no guest before a confirmation', async () => {
    const file = await reset();
    edit(file, `UPDATE rules SET rules = '[["/",1]]' WHERE host = '${GUEST}'`);
    edit(file, `UPDATE registry SET value = '{}' WHERE name = '${RANGES[1]}'`);
    edit(file, "UPDATE data SET value = 'wrong' WHERE path = '/nodes/web-1/key-0'");
    edit(file, `UPDATE registry SET name = '10.2.0.3/16' WHERE name = '${RANGES[0]}'`);
    expect(await salvage(file)).toMatch(
      /"\/nodes\/web-1\/key-0" of the table data is damaged.*its name may be damaged too.*confirm-restore/s,
    );
    const layered = () => cluster.metadata(1, '/self/config/key-0', '10.1.0.2');
    expect((await layered()).status).toBe(503);
    expect((await run('range', 'list', '-o', 'value')).output).toBe(`${RANGES[1]}\n`);
    await cluster.client().ranges.put(RANGES[0], { mapping: { pool: '/pool' } });
    await cluster.client().data.merge('/nodes/web-1', { 'key-0': 'again' });
    expect((await run('check', 'health')).output).toMatch(/^FAILED +restore: .*lost rows in a salvage/m);
    expect(await run('confirm-restore', '--yes')).toEqual({
      code: 0,
      output: expect.stringMatching(/^The state was salvaged/),
    });
    expect(json(await layered())).toBe('again');
    expect((await cluster.metadata(1, '/self/site/dns', GUEST)).status).toBe(404);
    expect((await cluster.metadata(1, '/self/pool/password', EXCLUDED)).status).toBe(404);
    expect((await run('check', 'data')).code).toBe(0);
  });

  const userData = Buffer.from('#cloud-config\nhostname: web-0\n').toString('base64');
  test.for([
    ['boot file', (file: string) => replaceBytes(file, userData, `J${userData.slice(1)}`)],
    ['rules', (file: string) => edit(file, `UPDATE rules SET rules = '[["/",1]]' WHERE host = '${GUEST}'`)],
    ['mapping', (file: string) => edit(file, `UPDATE mapping SET value = '/' WHERE path = '/${GUEST}/node'`)],
  ] as const)('it survives the reads of a guest with a damaged row: %s', async ([row, change]) => {
    change(await reset());
    await cluster.start(1, ...FLAGS);
    const isOfGrant = row !== 'boot file';
    // A boot file depends on neither the rules nor the mapping.
    if (isOfGrant)
      expect(await cluster.metadata(1, '/latest/user-data', GUEST)).toMatchObject({
        status: 200,
        text: Buffer.from(userData, 'base64').toString(),
      });
    const refused = isOfGrant
      ? ['/self/node/key-0', '/self?wait=true&prev_version=1']
      : ['/latest/user-data'];
    for (const path of refused) {
      const { status, headers } = await cluster.metadata(1, path, GUEST);
      expect([status, headers['x-metad-error']], path).toEqual([503, 'damaged']);
    }
    expect((await cluster.manage(1, 'GET', '/metrics')).status).toBe(200);
    expect((await run('check', 'data')).code).toBe(1);
    expect((await run('check', 'health')).output).toMatch(/^FAILED +data: .*corrupt/m);
    expect(json(await cluster.metadata(1, '/self/site/dns', '10.1.0.2'))).toBe(RIGHT);
    expect(await cluster.stop(1)).toMatchObject({ code: 0 });
  });

  test('it survives a damaged row that it finds while it checks an open long poll', async () => {
    const file = await reset();
    await cluster.start(1, ...FLAGS);
    for (const name of ['web-0', 'web-2', 'web-3'])
      await cluster.client().hosts.patch(name, { session: 'reported' });
    const longPoll = cluster.metadata(1, '/self/site/dns?wait=true', '10.1.0.4');
    await untilWaiting(cluster, 1, 1);
    edit(file, "UPDATE registry SET version = 0 WHERE kind = 'session' AND name = 'web-3'");
    await cluster.client().mapping.merge('/10.1.0.4', { more: '/site' });
    await cluster.client().data.merge('/site', { dns: 'new' });
    expect((await longPoll).status).toBe(503);
    expect(json(await cluster.metadata(1, '/self/site/dns', '10.1.0.2'))).toBe('new');
    expect(await cluster.stop(1)).toMatchObject({ code: 0 });
  });

  test('an address whose mapping is hidden does not get its range instead', async () => {
    const file = await reset();
    await cluster.start(1, ...FLAGS);
    await cluster.client().mapping.merge(`/${IN_RANGE}`, { site: '/site' });
    await cluster.stop(1);
    edit(file, `DELETE FROM mapping WHERE path = '/${IN_RANGE}/site'`);
    await cluster.start(1, ...FLAGS);
    expect((await cluster.metadata(1, '/self/pool/password', IN_RANGE)).status).toBe(503);
  });

  test('it starts with a damaged network, and refuses only what needs that network', async () => {
    const file = await reset();
    await cluster.start(1, ...FLAGS);
    await cluster.client().networks.put('red', { proxies: ['10.3.0.1'] });
    await cluster.stop(1);
    edit(file, "UPDATE registry SET value = '{}' WHERE kind = 'network'");
    await cluster.start(1, ...FLAGS);
    expect(json(await cluster.metadata(1, '/self/site/dns', GUEST))).toBe(RIGHT);
    expect((await cluster.metadata(1, '/self', GUEST, { 'X-Metad-Network': 'red' })).status).toBe(503);
    await once(
      connect(cluster.node(1).ports.metadata, '127.0.0.1').end('malformed\r\n\r\n').resume(),
      'close',
    );
    expect((await run('check', 'data')).code).toBe(1);
    expect(await cluster.stop(1)).toMatchObject({ code: 0 });
  });

  test('it refuses guests once it knows of a lost row, until it is salvaged', async () => {
    const file = await reset();
    edit(file, `DELETE FROM rules WHERE host = '${GUEST}'`);
    await cluster.start(1, ...FLAGS);
    const { headers } = await cluster.metadata(1, '/self', '10.1.0.2');
    const query = `wait=true&prev_version=${headers['x-metad-version']}`;
    const longPoll = cluster.metadata(1, `/self?${query}`, '10.1.0.2');
    await untilWaiting(cluster, 1, 1);
    expect((await run('check', 'data')).code).toBe(1);
    const ready = await waitUntil(async () => {
      const reply = await cluster.manage(1, 'GET', '/ready');
      return reply.status === 503 && reply;
    }, 'the node to fail /ready');
    expect(ready.text).toMatch(/refuses guests.*A corrupt state/);
    expect((await cluster.manage(1, 'GET', '/current')).status).toBe(503);
    await cluster.client().data.merge('/site', { late: 'write' });
    const reads = ['/self', '/latest/user-data'].map((path) => cluster.metadata(1, path, GUEST));
    const stream = cluster.metadata(1, '/self', GUEST, { Accept: 'text/event-stream' });
    for (const reply of await Promise.all([...reads, stream, longPoll]))
      expect([reply.status, reply.headers['x-metad-error']]).toEqual([503, 'damaged']);
    expect((await run('check', 'health')).output).toMatch(/^FAILED +data: .*corrupt.*\n.*"A corrupt state"/m);
    expect(await cluster.stop(1)).toMatchObject({ code: 0 });

    await cluster.launch(1, ...FLAGS);
    const afterRestart = await waitUntil(
      () => cluster.metadata(1, '/self', GUEST).catch(() => false as const),
      'the metadata port to open',
    );
    expect([afterRestart.status, afterRestart.headers['x-metad-error']]).toEqual([503, 'damaged']);
    expect(await cluster.stop(1)).toMatchObject({ code: 0 });

    expect(await salvage(file)).toContain('may be missing');
    expect((await cluster.metadata(1, '/self', GUEST)).status).toBe(503);
    expect((await run('confirm-restore', '--yes')).code).toBe(0);
    expect(json(await cluster.metadata(1, '/self/site/late', '10.1.0.2'))).toBe('write');
    expect((await run('check', 'data')).code).toBe(0);
  });

  test('a consistency check, a backup and verify find a lost row', async () => {
    edit(await reset(), "DELETE FROM data WHERE path = '/site/ntp'");
    const lost = { code: expect.toBeOneOf([1, 5]), output: expect.stringContaining('rows may be missing') };
    expect(await metadctl('verify', cluster.node(1).dataDir)).toEqual(lost);
    await cluster.start(1, ...FLAGS);
    expect((await run('check', 'data')).code).toBe(1);
    expect(await run('backup', join(cluster.scratch('lost'), 'backup'))).toEqual(lost);
  });

  test('with learners, it refuses every write that needs a damaged row, and no learner applies one', async () => {
    const file = await reset();
    await cluster.start(1, ...FLAGS);
    for (const id of [2, 3]) await startLearner(cluster, id, { flags: FLAGS });
    const { token } = json(await cluster.manage(1, 'POST', '/v1/leases/member', { ttl: 3600 })) as {
      token: number;
    };
    await cluster.client().data.replace('/member', RIGHT, { lease: { id: `${token}/member` } });
    await cluster.converged();
    for (const id of [3, 1]) await cluster.stop(id);
    replaceBytes(file, RIGHT, WRONG);
    await cluster.start(1, ...FLAGS);
    await cluster.converged();
    const many = Object.fromEntries(Array.from({ length: 12_000 }, (_, i) => [i, '']));
    for (const id of [1, 2])
      for (const [method, path, body] of [
        ['PUT', '/v1/data/site/dns', 'new'],
        ['PUT', '/v1/data', { many, site: { dns: 'new' } }],
        ['DELETE', `/v1/leases/member?token=${token}`, undefined],
      ] as const) {
        const { status, text } = await cluster.manage(id, method, path, body);
        expect([status, text], path).toEqual([503, expect.stringContaining('needs a damaged row')]);
      }
    // The second learner gets the entries from the log on the voter's disk.
    await cluster.kill9(1);
    await cluster.start(1, ...FLAGS);
    await cluster.start(3);
    await cluster.client([2]).data.merge('/site', { ntp: '10.0.0.91' });
    await cluster.converged();
    expect(json(await cluster.metadata(1, '/self/site/ntp', GUEST))).toBe('10.0.0.91');
    for (const id of [2, 3])
      expect(json(await cluster.metadata(id, '/self/site', GUEST))).toEqual({ dns: RIGHT, ntp: '10.0.0.91' });
    await cluster.stop(1);
    await salvage(file);
    await cluster.converged();
    expect(verdictsOf(await compareAll(cluster))).toEqual({ 1: 'agrees', 2: 'agrees', 3: 'agrees' });
    for (const id of [2, 3]) await cluster.stop(id);
  });

  test('an acknowledged write that meets a damaged row in the replay waits for the salvage', async () => {
    const file = await reset();
    await cluster.start(1, ...FLAGS);
    await cluster.client().data.merge('/site', { dns: 'new' });
    await cluster.kill9(1);
    // A power failure has lost the latest changes of the state.
    for (const suffix of ['-wal', '-shm']) rmSync(file + suffix);
    copyFileSync(join(whole, basename(file)), file);
    replaceBytes(file, RIGHT, WRONG);
    cluster.launch(1, ...FLAGS);
    const hasStalled = () =>
      ['needs a damaged row', 'metad is up'].every((text) => cluster.process(1).log.includes(text));
    await waitUntil(hasStalled, 'the restarted node to reach the write');
    expect((await run('check', 'health')).output).toContain('"A corrupt state"');
    expect(await cluster.stop(1)).toMatchObject({ code: 0 });
    await salvage(file);
    expect(json(await cluster.metadata(1, '/self/site/dns', GUEST))).toBe('new');
  });
});

describe(`three nodes, seed ${SEED}`, () => {
  const cluster = useCluster();
  let expected: unknown[] = [];

  beforeAll(async () => {
    await formWithHosts(cluster, 3);
    expected = await responsesOf(cluster, 1);
  });

  test('a read of a damaged value is refused, and starts the repair', async () => {
    await cluster.converged();
    await cluster.stop(3);
    replaceBytes(stateFileOf(cluster, 3), RIGHT, WRONG);
    expect(await metadctl('verify', cluster.node(3).dataDir)).toEqual({
      code: 1,
      output: expect.stringMatching(
        /its checksum; if a quorum .* start this node, which then repairs itself/,
      ),
    });
    await cluster.start(3, ...FLAGS);
    expect((await cluster.metadata(3, '/self/site/dns?consistency=linearizable', GUEST)).status).toBe(503);
    expect((await repaired(cluster, 3)).last_repair?.reason).toContain(
      'table data does not match its checksum',
    );
    expect(await responsesOf(cluster, 3)).toEqual(expected);
  });

  test.for(ROUNDS)(
    'no response has a wrong value after a flip in %s, and the node recovers',
    async (tree) => {
      await cluster.stop(3);
      forgetRepair(cluster.node(3).dataDir);
      const [file, intact] = [stateFileOf(cluster, 3), join(cluster.scratch('intact'), 'state.db')];
      copyFileSync(file, intact);
      const flip = inTree(tree)(file, random);
      expectRightOrRefused(await outcomesAfterStart(cluster, 3, expected), intact, flip);
      await waitUntil(async () => {
        const { nodes } = await compareThrough(cluster, 1);
        return nodes[3]?.verdict === 'agrees' && isDeepStrictEqual(await responsesOf(cluster, 3), expected);
      }, `node 3 to have the right data after ${flip}`);
    },
  );
});

describe('the migration of three nodes', skipFor(whyNoPreviousRelease()), () => {
  const cluster = useCluster();
  const waiting = (id: number) => {
    const db = new Database(stateFileOf(cluster, id), { readonly: true });
    try {
      return Number(db.prepare('SELECT count(*) FROM data WHERE checksum IS NULL').pluck().get());
    } finally {
      db.close();
    }
  };

  test('survives a crash, lets writes continue, and leaves earlier damage to the consistency check', {
    timeout: 900_000,
  }, async () => {
    // This release always has checksums, but the previous one can be held at a level without them.
    for (const id of [1, 2, 3]) cluster.install(id, buildPreviousRelease().metad);
    await formWithHosts(cluster, 3, '--max_feature_level', '9');
    await cluster
      .client()
      .data.merge('/many', Object.fromEntries(Array.from({ length: 30_000 }, (_, i) => [i, ''])));
    await cluster.converged();
    for (const id of cluster.ids) await cluster.stop(id);
    replaceBytes(stateFileOf(cluster, 3), RIGHT, WRONG);
    for (const id of cluster.ids) {
      cluster.install(id, METAD);
      cluster.launch(id, ...FLAGS);
    }
    for (const id of cluster.ids) await cluster.ready(id);
    await untilHighestLevel(cluster);
    await cluster.kill9(2);
    expect(waiting(2)).toBeGreaterThan(0);
    await cluster.start(2, ...FLAGS);
    await waitUntil(async () => {
      await cluster.write(1, 'during', `${waiting(2)}`);
      return cluster.ids.every((id) => waiting(id) === 0);
    }, 'the end of the migration');
    expect(verdictsOf(await compareAll(cluster))).toEqual({ 1: 'agrees', 2: 'agrees', 3: 'outvoted' });
    await repaired(cluster, 3);
    expect(json(await cluster.metadata(3, '/self/site/dns', GUEST))).toBe(RIGHT);
  });
});
