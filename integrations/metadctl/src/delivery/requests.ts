import type { Claim, GuestRequest, GuestRequests, UnresponsiveNode } from '@metad/metad-api/client';
import { canonicalClient, clientInAnySpelling } from '@metad/metad-api/internal';
import type { Command } from 'commander';
import { ago, printable } from '../../../operator-shared/src/text.ts';
import { statusOf, usageError } from '../framework/command-error.ts';
import { limitUpTo } from '../framework/listing.ts';
import { type ManageSession, manageCommand, withClient } from '../framework/manage-command.ts';
import { formatTable } from '../framework/output.ts';
import { OR_BY_VM, selectHost } from '../hosts/find-host.ts';
import { suggestHosts } from './suggest-hosts.ts';

interface RequestFlags {
  /** Lists only the addresses that have no host, mapping, rules or range. */
  readonly unknown?: true;
  readonly limit: number;
}

const LIMITS = { standard: 50, max: 500 };

/** `client.audience` is the part of the API that queries the request log, and has nothing to do with JWTs. */
export function requestsCommand(): Command {
  return manageCommand(
    'requests',
    'Show the latest metadata request for each client address and path, collected from all nodes.',
  )
    .argument(
      '[host]',
      'Show only requests from the host with this name, address or ID. Default: all clients',
    )
    .option(
      '--unknown',
      'Show only unregistered clients, each with its latest request. ' +
        'A client is unregistered if no host, /self mapping, access rule or IP range covers its address',
    )
    .option('--limit <number>', 'Maximum number of requests to show', limitUpTo(LIMITS.max), LIMITS.standard)
    .action((text: string | undefined, flags: RequestFlags, command: Command) => {
      if (text !== undefined && flags.unknown) throw usageError('pass either a host or --unknown');
      if (text === '') throw usageError('the name of the host is empty');
      return withClient(command, async (session) => {
        const found = await readRequests(text, flags, session);
        const { silent: unreachable, truncated } = found;
        const requests = flags.unknown ? byAddress(found.requests) : found.requests;
        const suggestions =
          flags.unknown && session.output === 'table' ? await suggestHosts(requests, session) : [];
        warnOfUnreachable(unreachable, session);
        session.show(found, {
          table: () => [formatRequests(requests), ...notesOn(found), ...suggestions].join('\n'),
          value: () => [...new Set(requests.map(({ address }) => address))].join('\n'),
        });
        if (truncated && session.output === 'value')
          session.warn('the list is truncated, so older requests are not shown');
      });
    });
}

/**
 * Unknown clients keep sending requests, and times from different nodes are not exact. Sorted by time, their rows would
 * change places with each call.
 */
function byAddress(requests: readonly GuestRequest[]): GuestRequest[] {
  const { compare } = new Intl.Collator('en', { numeric: true });
  return requests.toSorted((a, b) => compare(a.address, b.address) || +b.identified - +a.identified);
}

/**
 * Reads the requests of a host, of an address, or of all clients. The argument is looked up as an id only if the node
 * does not know it as a name, because that lookup needs a quorum.
 */
async function readRequests(
  text: string | undefined,
  { unknown, limit }: RequestFlags,
  session: ManageSession,
): Promise<GuestRequests> {
  const { client, signal } = session;
  if (text === undefined) return await client.audience.requests({ unknown, limit, signal });
  const readByAddress = () => client.audience.requests({ address: text, limit, signal });
  if (canonicalClient(text) !== null) return await readByAddress();
  return await client.audience.requests({ host: text, limit, signal }).catch(async (error: unknown) => {
    if (statusOf(error) !== 404) throw error;
    if (clientInAnySpelling(text) !== null) return await readByAddress();
    const { host } = await selectHost(text, session, OR_BY_VM);
    return await client.audience.requests({ host: host.name ?? text, limit, signal });
  });
}

/**
 * Warns of the nodes whose requests are missing from a result. The queried node collects the requests from all other
 * nodes, and lists those that don't respond as `silent`.
 */
export function warnOfUnreachable(
  unreachable: readonly UnresponsiveNode[],
  { warn }: Pick<ManageSession, 'warn'>,
): void {
  for (const { node, reason } of unreachable)
    warn(`node ${node} did not respond, so the requests that it served are missing: ${reason}`);
}

function formatRequests(requests: readonly GuestRequest[]): string {
  if (requests.length === 0) return 'No requests are recorded.';
  const hasVms = requests.some(({ gateway }) => gateway !== undefined);
  const rows = requests.map((one) => [
    ago(one.time),
    String(one.node),
    one.identified ? one.address : `via ${one.address}`,
    one.host ?? '-',
    ...(hasVms ? [formatPlace(one)] : []),
    `${one.method} ${one.path}`,
    String(one.status ?? '-'),
    String(one.version),
    String(one.count),
    [one.waiting ? `${one.kind} is open` : null, one.claim ? formatClaim(one.claim) : null, one.reason]
      .filter((note) => note !== null)
      .join('; '),
  ]);
  const headings = [
    'WHEN',
    'NODE',
    'ADDRESS',
    'HOST',
    ...(hasVms ? ['VM'] : []),
    'REQUEST',
    'STATUS',
    'VERSION',
    'COUNT',
    'NOTE',
  ];
  return formatTable([headings, ...rows.map((row) => row.map(printable))]).replace(/ +$/gm, '');
}

function formatPlace({ gateway, vm }: GuestRequest): string {
  return gateway === undefined ? '-' : `${vm ?? '?'} on ${gateway}`;
}

function formatClaim(claim: Claim): string {
  return 'applied' in claim ? `applied ${claim.applied}` : `failed ${claim.failed} at ${claim.step}`;
}

/**
 * Returns the notes on requests that are not shown: those beyond the limit, and those that nodes have lost (`gaps`).
 */
function notesOn({ truncated, gaps }: GuestRequests): string[] {
  const notes = gaps.map(({ node, cause, time }) => {
    if (cause === 'restart')
      return `Node ${node} restarted ${ago(time)}, so the requests that it served before then are missing.`;
    if (cause === 'limit')
      return `The request log of node ${node} reached its address limit ${ago(time)}, so some requests may be missing from this list.`;
    return 'A node was removed or demoted, so the requests to it may be missing.';
  });
  return [
    ...(truncated ? ['The list is truncated, so older requests are not shown.'] : []),
    ...new Set(notes),
  ];
}
