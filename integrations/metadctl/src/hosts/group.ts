import type { ManagedGroup } from '@metad/metad-api/client';
import { Command } from 'commander';
import { ago, listUpTo, printable } from '../../../operator-shared/src/text.ts';
import { notFound } from '../framework/command-error.ts';
import { confirm } from '../framework/confirm.ts';
import { type ManageSession, manageCommand } from '../framework/manage-command.ts';
import { formatTable } from '../framework/output.ts';
import { type WriteFlags, writeCommand } from '../framework/write.ts';

const MAX_LISTED = 3;

const NOTES = `
A group is declared as data. For example:

  metadctl put /_metad/groups/shop/profile shop
  metadctl put /_metad/groups/shop/presence /live/shop
  metadctl put /_metad/groups/shop/slots 1`;

const FREE_NOTES = `
The next member then installs the change. If the change has broken this host, it
may break that member too. To fix or revert a change, write the data instead: the
holder of the slot applies the newer version, and returns its slot.`;

export function groupCommand(): Command {
  const list = manageCommand(
    'list',
    'List the groups with their settings, reload slots and warnings.',
  ).sessionAction(listGroups);
  const show = manageCommand(
    'show',
    'Show which members of a group are present, and which hold a reload slot.',
  )
    .argument('<name>', 'Name of the group')
    .sessionAction(showGroup);
  const free = writeCommand('free', 'Take the reload slot from a host, so that the next member can reload.')
    .argument('<host>', 'Name of the host that holds the slot')
    .addHelpText('after', FREE_NOTES)
    .sessionAction(freeSlot);
  return new Command('group')
    .description('Show which members of a group are present or reloading.')
    .addHelpText('after', NOTES)
    .addCommand(list)
    .addCommand(show)
    .addCommand(free);
}

function readGroups({ client, signal }: ManageSession): Promise<ManagedGroup[]> {
  return Array.fromAsync(client.groups.list({ signal }));
}

function warnOf(groups: readonly ManagedGroup[], { warn }: ManageSession): void {
  for (const { name, warning } of groups) if (warning !== null) warn(printable(`group ${name}: ${warning}`));
}

function tableOf(headings: string[], rows: readonly string[][]): string {
  return formatTable([headings, ...rows.map((row) => row.map((cell) => printable(cell) || '-'))]);
}

async function listGroups(session: ManageSession): Promise<void> {
  const groups = await readGroups(session);
  const rows = groups.map(({ name, profile, hosts, presence, ttl, slots, holders }) => [
    name,
    listUpTo(MAX_LISTED, [...(profile === null ? [] : [`profile ${profile}`]), ...hosts]),
    presence ?? '',
    presence === null ? '' : `${ttl}s`,
    String(slots ?? ''),
    listUpTo(
      MAX_LISTED,
      holders.map(({ host }) => host),
    ),
  ]);
  session.show(groups, {
    table: () =>
      rows.length === 0
        ? 'There are no groups. metadctl group --help shows how to declare one.'
        : tableOf(['NAME', 'MEMBERS', 'PRESENCE', 'TTL', 'SLOTS', 'HOLDERS'], rows),
    value: () => groups.map(({ name }) => name).join('\n'),
  });
  warnOf(groups, session);
}

async function showGroup(session: ManageSession, name: string): Promise<void> {
  const { client, signal } = session;
  const group = (await readGroups(session)).find((one) => one.name === name);
  if (group === undefined)
    throw notFound(`there is no group ${printable(name)}; metadctl group list shows all groups`);
  const members = await Array.fromAsync(client.groups.members.list({ group: name, signal }));
  const rows = members.map(({ host, state, since }) => {
    const slot = group.holders.find((holder) => holder.host === host);
    return [host, state, since === null ? '' : ago(since), slot ? `taken ${ago(slot.since)}` : ''];
  });
  session.show(
    { ...group, members },
    {
      table: () =>
        rows.length === 0 ? 'The group has no members.' : tableOf(['HOST', 'STATE', 'SINCE', 'SLOT'], rows),
      value: () => members.flatMap(({ host, state }) => (state === 'present' ? host : [])).join('\n'),
    },
  );
  warnOf([group], session);
  if (members.some(({ state }) => state === 'excluded'))
    session.warn(
      'an excluded host has another tenant than the setting "tenant" of the group, or is in another group',
    );
}

async function freeSlot(session: ManageSession, host: string, flags: WriteFlags): Promise<void> {
  const { client, signal, show } = session;
  const group = (await readGroups(session)).find(({ holders }) => holders.some((one) => one.host === host));
  if (group === undefined) throw notFound(`${printable(host)} holds no reload slot`);
  const result = { group: group.name, host };
  const value = () => host;
  if (flags.dry_run) {
    const effect = `${printable(host)} would lose its slot, and the next member of ${group.name} would reload.`;
    return show(result, { table: () => `${effect}\nThis was a dry run; nothing was changed.`, value });
  }
  if (!flags.yes)
    await confirm(
      `Take the slot from ${printable(host)}, and let the next member of ${group.name} reload?`,
      signal,
    );
  await client.groups.freeSlot(host, { signal });
  show(result, { table: () => `Freed the slot of ${printable(host)}.`, value });
}
