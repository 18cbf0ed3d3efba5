import type Database from 'better-sqlite3';
import { type ContentCommand, isUndo, type WriteCommand } from '../../commands/command.ts';
import { contentOf } from '../../commands/command-codec.ts';
import { CORRECTED_TIME_LEVEL } from '../../commands/feature-level.ts';
import type { WriteLease } from '../../commands/lease.ts';
import { type Version, version } from '../../commands/version.ts';
import { RowInserter } from '../checksums/row-inserter.ts';
import { sha256 } from './position.ts';

/** How long idempotency keys are kept. All nodes must have the same limits, or their rows would differ. */
export interface RequestLimits {
  /** The age is measured by the times that the leaders stamp into writes. */
  readonly maxAgeMs: number;
  readonly maxRequests: number;
}

export const REQUEST_LIMITS: RequestLimits = { maxAgeMs: 24 * 60 * 60 * 1000, maxRequests: 100_000 };

/** Old requests are removed each time this many new ones were added. */
const trimInterval = 64;

/**
 * This many of the newest rows are never trimmed by age. The state's time may be wrongly ahead, which would make recent
 * requests look expired. After the time is corrected, their retries must still be recognized.
 */
const spareRequests = 10_000;

/** The size of a row without its key. The key is counted twice, because it is also stored in an index. */
const rowBytes = 80;

/** Returns the lease that is a part of a write's identity, as text. */
type OwnerOf = (lease: WriteLease, featureLevel: number) => string;

interface RequestRow {
  readonly number: number;
  readonly digest: Buffer;
  readonly version: number;
  readonly time: number;
}

/**
 * The requests with an idempotency key that were applied, so that none is applied twice. They are numbered in the order
 * of their application. Their times decrease only where a clock was corrected. Must run inside a transaction.
 */
export class RequestTable {
  readonly #limits: RequestLimits;
  readonly #statements: ReturnType<typeof prepareStatements>;
  readonly #ownerOf: OwnerOf;
  #last: number;
  #bytes: number;

  constructor(db: Database.Database, limits: RequestLimits, ownerOf: OwnerOf) {
    this.#limits = limits;
    this.#statements = prepareStatements(db);
    this.#ownerOf = ownerOf;
    this.#last = this.#statements.last.get() ?? 0;
    this.#bytes = this.#statements.bytes.get(Number.MAX_SAFE_INTEGER) ?? 0;
  }

  /** Approximate size of the rows. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Finds an earlier request with the key of this write. `hasSameContent`: it had the same content. Null if there is none. */
  find(
    write: WriteCommand,
    time: number,
    featureLevel: number,
  ): { readonly hasSameContent: boolean; readonly version: Version } | null {
    const row = this.#rowOf(write.idempotencyKey, time);
    return (
      row && {
        hasSameContent: row.digest.equals(this.#digestOf(write, featureLevel)),
        version: version(row.version),
      }
    );
  }

  /** Whether `find` would find this key. */
  has(idempotencyKey: string, time: number): boolean {
    return this.#rowOf(idempotencyKey, time) !== null;
  }

  add(
    write: WriteCommand,
    result: { readonly version: Version; readonly time: number },
    featureLevel: number,
  ): void {
    this.#last += 1;
    const { idempotencyKey } = write;
    // An expired request may still have the key.
    this.#bytes -= this.#statements.remove.run(idempotencyKey).changes * bytesOf(idempotencyKey.length);
    this.#statements.rows.insert(
      this.#last,
      idempotencyKey,
      this.#digestOf(write, featureLevel),
      result.version,
      result.time,
    );
    this.#bytes += bytesOf(idempotencyKey.length);
    if (this.#last % trimInterval === 0) this.#trim(result.time, featureLevel);
  }

  /**
   * Removes the digests of the requests whose result was one of these versions. A retry of such a request then is
   * treated as a reuse of its key: it is refused, not applied again.
   */
  forgetContent(versions: readonly Version[]): void {
    this.#statements.forget.run(JSON.stringify(versions));
  }

  #digestOf(write: WriteCommand, featureLevel: number): Buffer {
    return digestOf(write, write.lease ? this.#ownerOf(write.lease, featureLevel) : '');
  }

  #rowOf(idempotencyKey: string, time: number): RequestRow | null {
    const row = this.#statements.find.get(idempotencyKey);
    const oldest = time - this.#limits.maxAgeMs;
    if (row === undefined || row.time < oldest) return null;
    // A request with a time in the future was stamped by a wrong clock. It keeps that time, but is treated as expired
    // as soon as a request that was applied after it has expired.
    return row.time > time && this.#statements.laterBefore.get(row.number, oldest) !== undefined ? null : row;
  }

  /**
   * Removes the requests that are too old, except the newest `spareRequests`. Also removes enough of the oldest that
   * the table stays within `maxRequests` until the next trim.
   */
  #trim(time: number, featureLevel: number): void {
    const { maxAgeMs, maxRequests } = this.#limits;
    const firstSpare = this.#last + 1 - (featureLevel >= CORRECTED_TIME_LEVEL ? spareRequests : 0);
    const firstKept = this.#statements.firstSince.get(time - maxAgeMs, firstSpare) ?? firstSpare;
    const first = Math.max(firstKept, this.#last - maxRequests + trimInterval);
    this.#bytes -= this.#statements.bytes.get(first) ?? 0;
    this.#statements.removeBefore.run(first);
  }
}

function bytesOf(keyBytes: number): number {
  return rowBytes + 2 * keyBytes;
}

/**
 * A hash of the preconditions, the operations and the lease, independent of the sender and the time. Leaves out `initSettings`, which
 * a retry may change.
 */
function digestOf(write: WriteCommand, lease: string): Buffer {
  const operations = isUndo(write.operations)
    ? write.operations
    : write.operations.filter(({ type }) => type !== 'initSettings').map(withoutWaiter);
  const content = JSON.stringify(contentOf({ ...write, operations }));
  return sha256(content + lease);
}

/** An acquisition is the same request whether or not it has waited, and on whichever node. */
function withoutWaiter(operation: ContentCommand): ContentCommand {
  return operation.type === 'awaitLease' ? { ...operation, type: 'acquireLease' } : operation;
}

function prepareStatements(db: Database.Database) {
  const bytes = `${rowBytes} + 2 * length(key)`;
  return {
    last: db.prepare<[], number>('SELECT number FROM requests ORDER BY number DESC LIMIT 1').pluck(),
    bytes: db
      .prepare<[before: number], number>(
        `SELECT coalesce(sum(${bytes}), 0) FROM main.requests WHERE number < ?`,
      )
      .pluck(),
    find: db.prepare<[key: string], RequestRow>(
      'SELECT number, digest, version, time FROM requests WHERE key = ?',
    ),
    remove: db.prepare<[key: string]>('DELETE FROM main.requests WHERE key = ?'),
    rows: new RowInserter<[number: number, key: string, digest: Buffer, version: number, time: number]>(
      db,
      'requests',
    ),
    firstSince: db
      .prepare<[time: number, before: number], number>(
        'SELECT number FROM requests WHERE time >= ? AND number < ? ORDER BY number LIMIT 1',
      )
      .pluck(),
    laterBefore: db.prepare<[number: number, time: number]>(
      'SELECT 1 FROM requests WHERE number > ? AND time < ? LIMIT 1',
    ),
    forget: db.prepare<[versions: string]>(
      "UPDATE main.requests SET digest = x'' WHERE version IN (SELECT value FROM json_each(?))",
    ),
    removeBefore: db.prepare<[number: number]>('DELETE FROM main.requests WHERE number < ?'),
  };
}
