import Database from 'better-sqlite3';
import { resetChecksums } from '../../src/apply/checksums/checksum-faults.ts';

/** Gives the edited rows of a state valid checksums, as if they had been wrong when the node wrote them. */
export function acceptEdits(file: string): void {
  const db = new Database(file, { fileMustExist: true });
  try {
    resetChecksums(db);
  } finally {
    db.close();
  }
}
