import type { MetadError } from '@metad/metad-api/client';
import type { Command } from 'commander';

/** Returns the sentences to append to the error of a request to `--endpoints`: the outcome and the next step. */
export function failureAdvice(command: Command, error: MetadError, hasSentWrite: boolean): string[] {
  const isLock = command.name() === 'lock';
  if (error.kind === 'unknownOutcome' && error.mayHaveApplied)
    return [
      isLock
        ? 'The command was not started. If the cluster still grants the lease, it expires after its duration'
        : 'The outcome is unknown, because the request may have been applied; check the result before you run the command again',
    ];
  if (error.status === 403 && hasSentWrite && !isLock && process.env.METAD_LEASE_ID)
    return [
      'Inside metadctl lock, a write also needs the scope "write" for the name of the lease. If only that scope is missing, unset METAD_LEASE_ID to write without the lease',
    ];
  if (error.kind !== 'unavailable') return [];
  // These commands read before they write, so without a quorum their error is about a read.
  const isWriteCommand = command.options.some(({ long }) => long === '--dry_run');
  const outcome = isWriteCommand && !hasSentWrite ? ['Nothing was written'] : [];
  const step = nextStep(command, error);
  return step === null ? outcome : [...outcome, step];
}

function nextStep(command: Command, { status, cause }: MetadError): string | null {
  if (status === 503 && command.name() !== 'health') return 'To find the cause, run metadctl check health';
  if (Object(cause).code === 'ECONNREFUSED')
    return 'Nothing is listening at that address; start the node, or pass the manage port of a running node (9611 by default) in --endpoints';
  if (Object(cause).code === 'EPROTO')
    return 'The TLS handshake failed. If that port does not use TLS, write http:// instead of https:// in --endpoints';
  return null;
}
