import type { GuestRequest } from '@metad/metad-api/client';
import type { Host } from '../../shared/hosts/host.ts';
import { ago } from '../../shared/text.ts';
import { statusOf } from '../command/command-error.ts';
import type { ManageSession } from '../command/manage-command.ts';

/** An open request may be older than many others. */
const MAX_REQUESTS = 500;

/** What `host show` knows of a host's requests. */
export interface LastAsked {
  readonly request: GuestRequest | null;
  /** Whether a node is silent or has lost requests. */
  readonly hasGaps: boolean;
}

/** Null if the node runs an older release, or if the host has several addresses and no record, as below feature level 3. */
export async function readLastAsked(
  { record, clients }: Host,
  session: ManageSession,
): Promise<LastAsked | null> {
  const { client, signal } = session;
  if (record === null && clients.length > 1) return null;
  const who = record === null ? { address: clients[0]?.address } : { host: record.name };
  try {
    const { requests, silent, gaps } = await client.audience.requests({
      ...who,
      limit: MAX_REQUESTS,
      signal,
    });
    const own = requests.filter(
      (one) => one.identified && (one.host === (record?.name ?? null) || one.waiting),
    );
    return {
      request: own.find(({ waiting }) => waiting) ?? own[0] ?? null,
      hasGaps: silent.length + gaps.length > 0,
    };
  } catch (error) {
    if (statusOf(error) === 404) return null;
    throw error;
  }
}

export function formatLastAsked({ request, hasGaps }: LastAsked): string {
  if (request === null) return hasGaps ? 'unknown' : 'never';
  const { time, node, path, status, waiting, kind } = request;
  return `${ago(time)} at node ${node}, for ${path}: ${waiting ? `its ${kind} is open` : status}`;
}
