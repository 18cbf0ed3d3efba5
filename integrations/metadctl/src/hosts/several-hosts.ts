import { type Host, hostOf } from '../../../operator-shared/src/hosts/host.ts';
import { joinPlans } from '../../../operator-shared/src/previews.ts';
import { printable } from '../../../operator-shared/src/text.ts';
import { type BootFiles, hostNameIn, instanceIdIn } from '../framework/boot-files.ts';
import { type CommandError, notFound, statusOf, usageError } from '../framework/command-error.ts';
import type { ManageSession } from '../framework/manage-command.ts';
import type { PlannedWrite } from '../framework/write.ts';
import { type SelectedHost, selectExistingHost } from './find-host.ts';

// Selects several hosts for `host edit`, and joins their changes into one write, which one undo reverses.

/** The flags that select hosts in place of their names. */
export interface HostFilter {
  readonly prefix?: string;
  /** `--tenant` sets the tenant, so the filter has another name. */
  readonly of_tenant?: string;
}

/** The limit of a batch, for its operations and for its conditions. */
const MAX_EDITED_HOSTS = 1000;
/** The highest `max_body_size` of a node. */
const MAX_WRITE_BYTES = 64 * 1024 * 1024;
const ADVICE = 'select fewer hosts, or use metadctl apply, which splits a large change';

/** Refuses what can't be the same for several hosts. Throws a CommandError. */
export function expectShareable(
  flags: { readonly address?: string; readonly like?: string; readonly instance_id?: string },
  files: BootFiles | null,
): void {
  const flag = (['address', 'like', 'instance_id'] as const).find((one) => flags[one] !== undefined);
  if (flag !== undefined)
    throw usageError(`--${flag.replace('_', '-')} can be used only when you edit a single host`);
  if (files !== null && instanceIdIn(files.content) !== null)
    throw usageError(
      `the meta-data of ${files.source} would give all hosts the same instance-id; remove the instance-id line from that file`,
    );
}

/** Finds the hosts that the arguments name, or else those that match the filter. Throws a CommandError for none. */
export async function selectSeveral(
  texts: readonly string[],
  filter: HostFilter,
  session: ManageSession,
): Promise<SelectedHost[]> {
  if (texts.length > MAX_EDITED_HOSTS) throw tooMany();
  if (texts.length === 0)
    return (await findMatching(filter, session)).map((host) => ({
      host,
      addressGrants: host.addressGrants,
      isByAddress: false,
    }));
  const selected = new Map<string, SelectedHost>();
  for (const text of new Set(texts)) {
    const one = await selectExistingHost(text, session);
    const name = one.host.name ?? one.host.addressGrants[0]?.address ?? text;
    if (selected.has(name))
      throw usageError(
        `${printable(text)} selects ${printable(name)} a second time; list each host only once`,
      );
    selected.set(name, one);
  }
  return [...selected.values()];
}

async function findMatching(
  { prefix, of_tenant: tenant }: HostFilter,
  { client, signal }: ManageSession,
): Promise<Host[]> {
  const hosts: Host[] = [];
  let cursor: string | null = null;
  do {
    const page = await client.hosts.page({ prefix, cursor, pageSize: MAX_EDITED_HOSTS, signal });
    for (const record of page.items)
      if (tenant === undefined || record.tenant === tenant) hosts.push(hostOf(record, page.version));
    if (hosts.length > MAX_EDITED_HOSTS) throw tooMany();
    cursor = page.cursor;
  } while (cursor !== null);
  if (hosts.length > 0) return hosts;
  throw notFound('no host matches; metadctl host list shows all hosts');
}

/** Adds advice to the node's refusal of a write that is too large, and throws it. */
export function adviseOnSize(error: unknown): never {
  if (error instanceof Error && statusOf(error) === 413) error.message += `; ${ADVICE}`;
  throw error;
}

function tooMany(): CommandError {
  return usageError(`one write can change at most ${MAX_EDITED_HOSTS} hosts; ${ADVICE}`);
}

/** Plans each host, and joins the plans. The write needs the user's consent, and fails if one of its hosts has changed. */
export async function planTogether(
  hosts: readonly SelectedHost[],
  planOne: (host: SelectedHost) => Promise<PlannedWrite>,
  files: BootFiles | null,
): Promise<PlannedWrite> {
  const plans: PlannedWrite[] = [];
  const warnings = new Set<string>();
  if (files !== null && hosts.length > 1 && hostNameIn(files.content) !== null)
    warnings.add(
      `the meta-data of ${files.source} gives all these guests the same hostname; remove the hostname from that file, so that each guest is named after its host`,
    );
  let [operations, bytes] = [0, 0];
  for (const host of hosts) {
    const plan = await planOne(host);
    for (const warning of plan.warnings ?? []) warnings.add(warning);
    if (plan.differences.length === 0) continue;
    plans.push(plan);
    operations += plan.batch.do.length;
    bytes += JSON.stringify(plan.batch).length;
    if (operations > MAX_EDITED_HOSTS || bytes > MAX_WRITE_BYTES)
      throw usageError(`this change is too large for one write; ${ADVICE}`);
  }
  return { ...joinPlans(plans), warnings: [...warnings], needsConsent: true };
}
