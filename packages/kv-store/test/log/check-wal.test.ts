import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { logIndex, nodeId, term } from '@metad/raft-core';
import { Random } from '@metad/raft-core/simulation';
import { expect, onTestFinished, test } from 'vitest';
import { isLong, seeds } from '../../../../test/runner/effort.ts';
import { readWal, WAL_HEADER_BYTES } from '../../../../test/simulation/wal-file.ts';
import { version } from '../../src/commands/version.ts';
import { checkWal } from '../../src/log/check-wal.ts';
import { LogStore } from '../../src/log/log-store.ts';
import { commandEntry, temporaryDirectory } from '../support/fixtures.ts';

const FRAME_BYTES = 24 + 4096;
const SECTOR_BYTES = 512;
const REFUSAL = /log\.db-wal is damaged: \d+ frames were synced/;

/** An open log, and a directory for the files that a crash would leave. */
class Subject {
  readonly directory = temporaryDirectory();
  readonly crashed = temporaryDirectory();
  readonly wal = join(this.directory, 'log.db-wal');
  readonly log = LogStore.open(join(this.directory, 'log.db'));

  constructor() {
    onTestFinished(() => this.log.close());
  }

  /** The number of bytes that SQLite would recover. */
  get end(): number {
    return WAL_HEADER_BYTES + (readWal(this.wal)?.frames ?? 0) * FRAME_BYTES;
  }

  append(bytes = 10): void {
    const { lastLog, hardState } = this.log;
    const entry = commandEntry(lastLog.index + 1, {
      type: 'merge',
      tree: 'data',
      leaves: [['/a', 'x'.repeat(bytes)]],
    });
    this.log.append({ entries: [entry], hardState: { ...hardState, committed: lastLog.index }, sync: true });
  }

  vote(): void {
    const old = this.log.hardState;
    this.log.append({
      entries: [],
      hardState: { ...old, term: term(old.term + 1), votedFor: nodeId(2) },
      sync: true,
    });
  }

  refuses(wal: Buffer): boolean {
    writeFileSync(join(this.crashed, 'log.db-wal'), wal);
    try {
      checkWal(join(this.crashed, 'log.db'));
      return false;
    } catch (error) {
      if (!REFUSAL.test(String(error))) throw error;
      return true;
    }
  }

  flipped(offset: number, bit = 0): Buffer {
    const bytes = readFileSync(this.wal);
    bytes.writeUInt8(bytes.readUInt8(offset) ^ (1 << bit), offset);
    return bytes;
  }
}

test('a flip is refused exactly if a later write proves that its byte was synced', () => {
  const subject = new Subject();
  subject.log.rewrite(version(0));
  subject.vote();
  subject.log.syncNow();
  const proven = subject.end;
  subject.append();
  subject.log.syncNow();
  const { length } = readFileSync(subject.wal);
  expect(length, 'the file has unused space').toBeGreaterThan(subject.end);
  for (let offset = 0; offset < length; offset++) {
    const isInHeader = (offset - WAL_HEADER_BYTES) % FRAME_BYTES < 24;
    if (isLong || isInHeader || offset % 61 === 0)
      expect(subject.refuses(subject.flipped(offset, offset % 8)), `byte ${offset}`).toBe(offset < proven);
  }
  for (const filler of [0, 0xa5])
    expect(subject.refuses(readFileSync(subject.wal).fill(filler, 0, 4096)), 'a lost first block').toBe(true);
});

test.for(seeds(isLong ? 200 : 4))(
  'torn writes are accepted and damage is refused after any history, seed %i',
  async (seed) => {
    const random = new Random(seed);
    const subject = new Subject();
    const { log, wal } = subject;
    const writes = [
      () => subject.append(),
      () => subject.append(random.below(10_000)),
      () => subject.vote(),
      () => log.savePeerDisks(new Map()),
    ];
    const write = () => writes[random.below(writes.length)]?.();
    for (let round = 0; round < 20; round++) {
      if (random.chance(0.1)) log.rewrite(version(0));
      subject.append();
      const [durable, syncedEnd] = [readFileSync(wal), subject.end];
      const syncing = log.sync();
      if (random.chance(0.5)) write();
      await syncing;
      const restarts = random.chance(0.2);
      if (restarts) log.moveLog();
      if (random.chance(0.3)) log.compact(logIndex(log.hardState.committed));
      log.purge();
      for (let count = random.below(4); count > 0; count--) write();
      log.saveSyncMark();

      for (const share of [0.2, 0.7, 0.95]) {
        const torn = readFileSync(wal);
        const old = Buffer.concat([durable], torn.length);
        // SQLite syncs a new header before it writes a frame.
        torn.copy(old, 0, 0, WAL_HEADER_BYTES);
        for (let at = 0; at < torn.length; at += SECTOR_BYTES)
          if (!random.chance(share)) old.copy(torn, at, at, at + SECTOR_BYTES);
        expect(subject.refuses(torn), `torn writes in round ${round}`).toBe(false);
      }
      for (const offset of [WAL_HEADER_BYTES + random.below(syncedEnd - WAL_HEADER_BYTES), syncedEnd - 1])
        expect(subject.refuses(subject.flipped(offset)), `byte ${offset} in round ${round}`).toBe(!restarts);
    }
  },
);

test('a mark is found wherever SQLite splits the row of its entry', () => {
  const subject = new Subject();
  for (let bytes = 3_800; bytes < 8_400; bytes += isLong ? 1 : 19) {
    subject.log.moveLog();
    subject.vote();
    subject.log.syncNow();
    const proven = subject.end;
    subject.append(bytes);
    expect(subject.refuses(subject.flipped(proven - 1)), `a value of ${bytes} bytes`).toBe(true);
  }
});

test('an idle log records its last sync once', () => {
  const subject = new Subject();
  subject.vote();
  subject.log.syncNow();
  const synced = subject.end;
  expect(subject.refuses(subject.flipped(synced - 1))).toBe(false);
  subject.log.saveSyncMark();
  subject.log.saveSyncMark();
  expect(subject.end).toBe(synced + FRAME_BYTES);
  expect(subject.refuses(subject.flipped(synced - 1))).toBe(true);
});

test('a refusal changes no file, and a log that is in use is reported as locked', () => {
  const subject = new Subject();
  const { directory, crashed, wal } = subject;
  subject.append();
  const intact = readFileSync(wal);
  writeFileSync(wal, subject.flipped(5_000));
  expect(() => LogStore.open(join(directory, 'log.db'))).toThrow('another process is using');
  cpSync(directory, crashed, { recursive: true });
  writeFileSync(wal, intact);
  writeFileSync(join(crashed, 'log.db-shm'), 'left by another program');
  const files = () => readdirSync(crashed).map((name) => [name, readFileSync(join(crashed, name), 'hex')]);
  const before = files();
  expect(() => LogStore.open(join(crashed, 'log.db'))).toThrow(REFUSAL);
  expect(files()).toEqual(before);
});
