import type { UnconfirmedRestore } from '@metad/metad-api/client';
import { type Command, Option } from 'commander';
import { ago, plural, printable, shortTime } from '../../../operator-shared/src/text.ts';
import { unconfirmedRestoreOf } from '../../../operator-shared/src/unconfirmed-restore.ts';
import { readStartingCluster } from '../admin/read-cluster.ts';
import { confirm } from '../framework/confirm.ts';
import { type ManageSession, manageCommand } from '../framework/manage-command.ts';

interface ConfirmFlags {
  readonly yes?: true;
  readonly dry_run?: true;
}

const MAX_LISTED = 50;

export const CONFIRM_ADVICE =
  'The restored cluster serves no guest or gateway until you run metadctl confirm-restore, which shows the access that becomes valid again.';

export function trustBackupOption(): Option {
  return new Option(
    '--trust_backup',
    'Confirm the restore in advance, so that the gateway keys and addresses in the backup are valid without metadctl confirm-restore',
  );
}

export function confirmRestoreCommand(): Command {
  return manageCommand(
    'confirm-restore',
    'Show the age of a restored backup and the access that it grants, and let the cluster serve guests and gateways.',
  )
    .option('--yes', 'Do not ask for confirmation')
    .option('--dry_run', 'Show what would become valid, and change nothing')
    .sessionAction((session, flags: ConfirmFlags) => confirmRestore(flags, session));
}

async function confirmRestore(flags: ConfirmFlags, session: ManageSession): Promise<void> {
  const { client, signal, output, print, show } = session;
  const view = await readStartingCluster(session);
  const backup = unconfirmedRestoreOf(view);
  if (backup === undefined) {
    const text = printable(`The cluster ${view.asked.cluster} has no restore that needs a confirmation.`);
    return show({ confirmed: true }, { table: () => text, value: () => 'true' });
  }
  const grants = await readGrants(session);
  const text = describe(backup, grants);
  if (flags.dry_run)
    return show({ confirmed: false, backup, ...grants }, { table: () => text, value: () => 'false' });
  if (output === 'table') print(text);
  if (!flags.yes) await confirm('Serve guests and gateways with this access?', signal);
  await client.confirmRestore({ signal });
  const done = 'Confirmed. The cluster now serves guests and gateways.';
  show({ confirmed: true, backup, ...grants }, { table: () => done, value: () => 'true' });
}

/** Reads the current state, so the result reflects the revocations that were repeated after the restore. */
async function readGrants({ client, signal }: ManageSession) {
  const [keys, identity] = await Promise.all([
    client.gateways.list({ signal }),
    client.identity.get({ signal }),
  ]);
  const networks = [];
  for await (const { name, tenant } of client.networks.list({ signal }))
    networks.push({ name, tenant: tenant || null });
  let hosts = 0;
  for await (const _ of client.hosts.list({ signal })) hosts += 1;
  return {
    hosts,
    gateway_keys: keys.map(({ name, fingerprint, created }) => ({ name, fingerprint, created })),
    networks,
    identity_issuer: identity.settings?.issuer ?? null,
  };
}

function describe(backup: UnconfirmedRestore, grants: Awaited<ReturnType<typeof readGrants>>): string {
  const { version, last_write: time } = backup;
  if (backup.salvaged)
    return `The state was salvaged at version ${version}, and has lost rows. Without them, a guest may read a wider range or a lower layer.\nFirst write the lost rows again: see "A corrupt state" in docs/operations/incidents.md.`;
  const { hosts, gateway_keys: keys, networks, identity_issuer: issuer } = grants;
  const listed = (lines: readonly string[]) => [
    ...lines.slice(0, MAX_LISTED).map((line) => `    ${printable(line)}`),
    ...(lines.length > MAX_LISTED ? [`    and ${lines.length - MAX_LISTED} more`] : []),
  ];
  return [
    `The cluster was restored from a backup of version ${version}.`,
    time === null
      ? 'The backup does not say how old it is.'
      : `The last write in the backup was made ${ago(time)}, at ${shortTime(time)}.`,
    'All later changes are lost, including revocations. A confirmation makes this access valid again:',
    `  the addresses, rules and tenants of ${plural(hosts, 'host')}, and all ranges (metadctl host list, metadctl range list)`,
    '  the mappings and rules of all addresses without a host (metadctl host list)',
    '  all exposures to other tenants (metadctl exposure list)',
    `  ${plural(keys.length, 'gateway key')}, with the assigned VLANs (metadctl gateway list)`,
    ...listed(
      keys.map((key) => `${key.name} ${key.fingerprint.slice(0, 12)}, created ${shortTime(key.created)}`),
    ),
    `  the tenants and proxies of ${plural(networks.length, 'network')} (metadctl network list)`,
    ...listed(networks.map(({ name, tenant }) => (tenant ? `${name}, of the tenant ${tenant}` : name))),
    ...(issuer === null ? [] : [`  the identity tokens of hosts, from the issuer ${printable(issuer)}`]),
    'If a key was revoked, or an address or a network got a new owner since the backup, repeat that change first.',
  ].join('\n');
}
