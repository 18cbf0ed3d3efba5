import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { encodeCommand, Store } from '@metad/kv-store';
import { buildSnapshot } from '@metad/kv-store/internal';
import { logIndex, nodeId, term } from '@metad/raft-core';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { backupNameOf, markerOf } from '../../../../src/tools/metadctl/backups/catalogue.ts';
import { restore } from '../../../../src/tools/metadctl/backups/restore.ts';
import { verify } from '../../../../src/tools/metadctl/backups/verify.ts';

const OPTIONS = { print: () => undefined, interruption: () => new AbortController().signal };
let dir: string;
let folder: string;

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'metad-unconfirmed-'));
  folder = join(dir, 'backups');
  mkdirSync(folder);
});

afterEach(() => {
  vi.restoreAllMocks();
  rmSync(dir, { recursive: true });
});

/** Stores a backup without a marker, and returns its path. */
function store(day: number, confirmedBy: number[], level = 6): string {
  const node = Store.open(join(dir, `data-${day}`));
  const payload = { type: 'command', data: encodeCommand({ type: 'setFeatureLevel', level }) } as const;
  node.state.apply([{ term: term(1), leader: nodeId(1), index: logIndex(1), payload }]);
  const { stateFile } = node;
  node.close();
  const to = join(dir, 'copy');
  const manifest = buildSnapshot({ stateFile, to, cluster: 'one', confirmedBy });
  const file = join(
    folder,
    backupNameOf(manifest, { time: day * 86_400_000, isLocal: false, isEncrypted: false }),
  );
  writeFileSync(file, gzipSync(readFileSync(to)));
  return file;
}

const COMMANDS = {
  verify: (source: string) => verify([source], {}, OPTIONS),
  restore: (source: string) =>
    restore(source, { data_dir: join(dir, 'new'), id: nodeId(1), advertise_cluster: '127.0.0.1:1' }, OPTIONS),
};

describe.for(['verify', 'restore'] as const)('%s', (command) => {
  async function warnings(source = folder): Promise<string[]> {
    const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
    await COMMANDS[command](source);
    return write.mock.calls.map(([text]) => String(text));
  }

  test('warns of an unconfirmed backup that has lost its marker, and names an older one without a marker', async () => {
    const older = store(1, [1, 2]);
    writeFileSync(markerOf(store(2, [])), '');
    store(3, []);
    const found = await warnings();
    expect(found).toEqual([expect.stringContaining('the newest backup is unconfirmed')]);
    expect(found[0]).toContain(older);
  });

  test('warns once of one that has its marker', async () => {
    store(1, [1, 2]);
    writeFileSync(markerOf(store(2, [])), '');
    expect(await warnings()).toEqual([expect.stringContaining('to use the last confirmed backup')]);
  });

  test.for([
    ['is confirmed', [[], [1, 2]], 6],
    ['is the only one', [[]], 6],
    ['is of a level without comparisons', [[], []], 5],
  ] as const)('does not warn if the backup %s', async ([, confirmations, level]) => {
    for (const [day, confirmedBy] of confirmations.entries()) store(day, [...confirmedBy], level);
    expect(await warnings()).toEqual([]);
  });

  test('does not warn if the backup is named', async () => {
    store(1, [1, 2]);
    expect(await warnings(store(2, []))).toEqual([]);
  });
});
