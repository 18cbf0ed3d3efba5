import { StoreError } from '@metad/kv-store';

/** Whether damage in this state file can be the cause of an error. Damage never makes a system call fail. */
export function mayComeFrom(stateFile: string, error: unknown): boolean {
  if (error instanceof StoreError) return error.damagedFile === stateFile;
  return !(error instanceof Error && 'syscall' in error);
}

/** The node has failed to start with its state. It can start without that state, and then repair itself. */
export class UnusableStateError extends Error {
  override readonly name = 'UnusableStateError';
}
