import { execFile } from 'node:child_process';
import { mkdirSync, readdirSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { verifyBackup } from '@metad/kv-store/internal';
import { MetadClient, type MetadManageClient } from '@metad/metad-api/client';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { BUILD_FLAGS, missingGo } from '../../../release/go.ts';
import { useCluster } from '../../harness/cluster.ts';
import { GO_LIMIT_MS, runGo } from '../../harness/go.ts';
import { metadctl, metadctlProcess, type Ran } from '../../harness/metadctl.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { isLong } from '../../runner/effort.ts';
import { ROOT } from '../../runner/parts.ts';
import { skipFor } from '../../runner/skips.ts';
import { BadEndpoints, GUEST, type Sender, STATES, type State } from './bad-endpoints.ts';

// No single endpoint can stop a command. Only the long tests have the whole table; the others have the bad endpoint
// first, where it does most harm.

const cluster = useCluster();
const site = new BadEndpoints(cluster);
const GO_CALL = join(ROOT, 'node_modules/.cache/go-call/call');

type List = readonly (State | number)[];

interface Cell {
  readonly name: string;
  readonly list: List;
  readonly sender: Sender;
}

function cellsOf(lists: readonly List[], senders: readonly Sender[]): Cell[] {
  return lists.flatMap((list) =>
    senders.map((sender) => ({ name: `${list.join(', ')}; ${sender}`, list, sender })),
  );
}

/** A client can't tell this state from a large request, so each of its cells waits for ten seconds or more. */
const SLOW_STATE = 'answers only probes';

const CELLS = STATES.filter((bad) => isLong || bad !== SLOW_STATE).flatMap((bad) => {
  const others: List[] = [
    [1, bad, 2],
    [1, 2, bad],
    ['down', bad, 2],
  ];
  const lacksCredential = bad === 'wiped' || (bad === 'stale' && isLong);
  return cellsOf(
    [[bad, 1, 2], ...(isLong ? others : [])],
    lacksCredential ? ['manage token', 'credential'] : ['manage token'],
  );
});

/** The version that a backup must have at least. */
let newVersion = 0;

beforeAll(async () => {
  if (missingGo === null) {
    mkdirSync(join(GO_CALL, '..'), { recursive: true });
    await runGo('go', 'build', ...BUILD_FLAGS, '-o', GO_CALL, './client/testdata/call');
  }
  await site.start();
  newVersion = await cluster.version(1);
}, GO_LIMIT_MS);

afterAll(() => site.close());

function flagsOf({ list, sender }: Cell): string[] {
  return ['--endpoints', site.urls(list).join(), '--token_file', site.tokenFile(sender)];
}

/** Starts the program, so that cells can run at the same time. */
function run(cell: Cell, ...words: string[]): Promise<Ran> {
  return metadctlProcess({}, ...words, ...flagsOf(cell));
}

/** On a busy machine, node 2 may not get the status of node 1 in time, and then reports a lost quorum. */
function atLeader(cell: Cell): Cell {
  return { ...cell, list: cell.list.map((one) => (one === 2 ? 1 : one)) };
}

function manage({ list, sender }: Pick<Cell, 'list' | 'sender'>): MetadManageClient {
  return cluster.client([], { endpoints: site.urls(list), token: site.token(sender) });
}

async function go({ list, sender }: Cell, ...words: string[]): Promise<string> {
  return (await promisify(execFile)(GO_CALL, [site.urls(list).join(), site.token(sender), ...words])).stdout;
}

let writes = 0;

async function expectWrittenOnce(write: (path: string) => Promise<unknown>): Promise<void> {
  writes += 1;
  const path = `/written/${writes}`;
  await write(path);
  const client = manage({ list: [1], sender: 'manage token' });
  expect(await client.data.get(path)).toMatchObject({ value: 'once' });
  expect((await client.history(path)).changes).toHaveLength(1);
}

const ok = (output: string | RegExp) => ({ code: 0, output: expect.stringMatching(output) });

describe.concurrent.for(CELLS)('$name', (cell) => {
  test('metadctl reads', async () => {
    expect(await run(cell, 'get', '/value')).toEqual({ code: 0, output: 'new\n' });
  });

  test('metadctl writes', () =>
    expectWrittenOnce(async (path) => expect(await run(cell, 'put', path, 'once')).toEqual(ok(/^Done/m))));

  test('metadctl shows the status', async () => {
    expect(await run(atLeader(cell), 'status')).toEqual(ok(/leader/));
  });

  if (isLong) {
    test('metadctl checks the health', async () => {
      expect((await run(atLeader(cell), 'check', 'health')).output).toMatch(/^ok +leader$/m);
    });

    test('metadctl changes the members', async () => {
      expect(await run(atLeader(cell), 'member', 'remove', '99')).toEqual(ok(/^node 99 is not a member\n/));
    });
  }

  test('the manage client reads', async () => {
    expect(await manage(cell).data.get('/value')).toMatchObject({ value: 'new' });
  });

  test('the manage client writes', () => expectWrittenOnce((path) => manage(cell).data.merge(path, 'once')));

  test('the manage client watches', async () => {
    const watch = manage(cell).data.watch('/value');
    expect((await watch.next()).value).toMatchObject({ value: 'new' });
    await watch.return();
  });

  test('the metadata client reads', async ({ onTestFinished }) => {
    const client = new MetadClient({
      endpoints: site.urls(cell.list, 'metadata'),
      startAt: 'first',
      headers: { 'x-forwarded-for': GUEST },
    });
    onTestFinished(() => client.close());
    expect(await client.get('/value')).toMatchObject({ value: 'new' });
  });

  test('the Go client reads', skipFor(missingGo), async () => {
    expect(await go(cell, '/v1/data/value')).toBe('"new"');
  });

  test('the Go client writes', skipFor(missingGo), () =>
    expectWrittenOnce((path) => go(cell, `/v1/data${path}`, 'once')),
  );
});

describe.concurrent('a wiped node does not blame the credential while the others are down', () => {
  const cell = { name: '', list: ['wiped', 'down', 'down'], sender: 'credential' } as const;
  const CAUSE = /may not know the credential/;

  test('the manage client', async () => {
    await expect(manage(cell).data.get('/value', { timeoutMs: 2000 })).rejects.toMatchObject({
      kind: 'unavailable',
    });
  });

  if (isLong) {
    test('metadctl', async () => {
      expect(await run(cell, 'get', '/value')).toEqual({ code: 5, output: expect.stringMatching(CAUSE) });
    });

    test('the Go client', skipFor(missingGo), () =>
      expect(go(cell, '/v1/data/value')).rejects.toThrow(CAUSE),
    );
  }
});

test('no write has got a second version', async () => {
  await cluster.converged([1, 2]);
  expect(await cluster.version(1)).toBe(newVersion + writes);
});

function expectNewBackup(file: string): void {
  expect(verifyBackup(file).version).toBeGreaterThanOrEqual(newVersion);
}

// A node makes one backup at a time, so these don't run concurrently.
describe.for(CELLS)('$name', (cell) => {
  test('metadctl backs up', async () => {
    const file = join(cluster.scratch('backup'), 'metad.backup');
    expect(await metadctl('backup', file, ...flagsOf(cell))).toEqual(ok(/^wrote .* verified\n/));
    expectNewBackup(file);
  });

  if (isLong)
    test('the manage client backs up', async () => {
      const file = join(cluster.scratch('backup'), 'metad.backup');
      await manage(cell).cluster.withBackup((body) => writeFile(file, body));
      expectNewBackup(file);
    });
});

describe('without a quorum', () => {
  beforeAll(async () => {
    await cluster.kill9(1);
    await waitUntil(
      async () => (await cluster.manage(2, 'GET', '/current')).status === 503,
      'a stale survivor',
    );
  });

  const WARNING =
    /warning: this is a local backup: it was taken from one node without a quorum, so it may be missing recent writes/;
  const lists = isLong
    ? STATES.filter((bad) => bad !== 'stops in a body' && bad !== SLOW_STATE).flatMap((bad): List[] => [
        [2, bad, 'down'],
        ['down', 2, bad],
        [bad, 'down', 2],
      ])
    : [['wiped', 'down', 2] as const];

  describe.for(cellsOf(lists, ['credential']))('$name', (cell) => {
    test('a folder gets a backup of the survivor', async () => {
      const folder = cluster.scratch('backups');
      expect(await metadctl('backup', folder, ...flagsOf(cell))).toEqual(ok(WARNING));
      const [name = ''] = readdirSync(folder);
      expect(name).toContain('local');
      expect(await metadctl('verify', join(folder, name))).toEqual(ok(`version +${newVersion + writes}\\b`));
    });

    if (isLong)
      test('so does a file, with the manage token', async () => {
        const file = join(cluster.scratch('backup'), 'metad.backup');
        expect(await metadctl('backup', file, ...flagsOf({ ...cell, sender: 'manage token' }))).toEqual(
          ok(WARNING),
        );
        expectNewBackup(file);
      });
  });
});
