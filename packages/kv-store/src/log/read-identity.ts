import { existsSync, mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { closing } from '../files/closing.ts';
import { openForReading } from '../files/database.ts';
import { copyDatabase } from '../files/durable-file.ts';
import { namingFile } from '../files/store-error.ts';
import { LOG_FORMAT } from './log-schema.ts';
import { decodeIdentity, type NodeIdentity } from './node-identity.ts';

/**
 * Reads which node a data directory belongs to, without any change there, even while the node runs in another
 * process. Returns null if no node has saved its identity there. Throws a StoreError.
 */
export function readIdentity(dataDir: string): NodeIdentity | null {
  const file = join(dataDir, 'log.db');
  if (!existsSync(file)) return null;
  // Reads a copy, because SQLite creates side files even if it only reads. A node that starts meanwhile would use the
  // same side files, and could lose them.
  using folder = mkdtempDisposableSync(join(tmpdir(), 'metad-identity-'));
  const copy = join(folder.path, 'log.db');
  return namingFile(file, () => {
    copyDatabase(file, copy);
    return identityIn(copy);
  });
}

interface SavedIdentity {
  readonly node: number;
  readonly instance: string;
  readonly cluster: string | null;
  readonly proposal?: string | null;
}

function identityIn(file: string): NodeIdentity | null {
  using db = closing(openForReading(file, LOG_FORMAT, { busyTimeoutMs: 0, pragmas: [] }));
  // Older formats have no column for the proposal.
  const row = db.prepare<[], SavedIdentity>('SELECT * FROM identity').get();
  if (row === undefined) return null;
  const { node, instance, cluster, proposal = null } = row;
  return decodeIdentity([node, instance, cluster, proposal]);
}
