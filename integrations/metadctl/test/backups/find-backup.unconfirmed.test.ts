import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { encodeCommand, Store } from '@metad/kv-store';
import { buildSnapshot } from '@metad/kv-store/internal';
import { logIndex, nodeId, term } from '@metad/raft-core';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { backupNameOf, markerOf } from '../../src/backups/catalogue.ts';
import { restore } from '../../src/backups/restore.ts';
import { verify } from '../../src/backups/verify.ts';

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

  test.for(['has', 'has lost'])(
    'names an unconfirmed newest backup that %s its marker, and an older one',
    async (has) => {
      const older = store(1, [1, 2]);
      writeFileSync(markerOf(store(2, [])), '');
      const newest = store(3, []);
      if (has === 'has') writeFileSync(markerOf(newest), '');
      const message = expect.stringMatching(`the newest backup is unconfirmed.*: ${newest}\\. .*: ${older}`);
      if (command === 'verify') expect(await warnings()).toEqual([message]);
      else await expect(warnings()).rejects.toMatchObject({ message });
      expect(existsSync(join(dir, 'new'))).toBe(false);
    },
  );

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
