import { StoreError } from '@metad/kv-store';

/** Whether damage in this state file can be the cause of an error. An error of the operating system has another one. */
export function mayComeFrom(stateFile: string, error: unknown): boolean {
  if (error instanceof StoreError) return error.damagedFile === stateFile;
  return !(error instanceof Error && 'syscall' in error);
}

/** The node has failed to start with its state, but can start without it and get another. */
export class UnusableStateError extends Error {
  override readonly name = 'UnusableStateError';
}
