import { isLoopback, parseAddress } from '@metad/cluster-api/internal';
import type { ClusterStatus, Invitation, NewInvitation } from '@metad/metad-api/client';
import { readDuration } from '@metad/metad-api/internal';
import { Command, InvalidArgumentError } from 'commander';
import { formatSpan, printable, shortTime } from '../../../operator-shared/src/text.ts';
import { CommandError, onStatus, usageError } from '../framework/command-error.ts';
import { type ManageSession, manageCommand } from '../framework/manage-command.ts';
import { formatTable } from '../framework/output.ts';

interface InviteFlags {
  readonly uses: string;
  readonly expires: string;
  readonly remove_after: string;
  /** Whether its learners may pass on reports. */
  readonly reports?: true;
  /** Whether its learners may pass on requests for identity tokens. */
  readonly tokens?: true;
}

export function invitationCommand(): Command {
  return new Command('invitation')
    .description('List and revoke the invitations with which learners join the cluster.')
    .addCommand(listInvitationsCommand())
    .addCommand(revokeInvitationCommand())
    .addHelpText('after', '\nTo create an invitation, use metadctl member invite.');
}

export function inviteCommand(): Command {
  return manageCommand(
    'invite',
    'Create an invitation: a secret that lets new nodes join the cluster as learners (read-only, non-voting nodes).',
  )
    .option(
      '--uses <number>',
      'Number of nodes that may join with this invitation, or "unlimited"',
      checkUses,
      '1',
    )
    .option(
      '--expires <when>',
      'When the invitation expires: a duration from now such as 12h, a date such as 2027-01-31, or "never"',
      checkExpiry,
      '1h',
    )
    .option(
      '--remove_after <time>',
      'How long a node that has joined with this invitation may stay disconnected before it is removed from the cluster: a duration such as 10m, or "never"',
      checkSpan,
      '1d',
    )
    .option(
      '--reports',
      'Allow nodes that have joined with this invitation to forward the SSH host keys and passwords that VMs post after booting, and their presence and reload slots',
    )
    .option(
      '--tokens',
      "Allow nodes that have joined with this invitation to forward VMs' requests for identity tokens (JWTs)",
    )
    .addHelpText('after', INVITE_EXAMPLE)
    .sessionAction(async ({ client, signal, show }, flags: InviteFlags) => {
      const terms = {
        uses: isUnlimited(flags.uses) ? null : Number(flags.uses),
        expires: isUnlimited(flags.expires) ? null : flags.expires,
        removeAfter: isUnlimited(flags.remove_after) ? null : flags.remove_after,
        reports: flags.reports ?? false,
        tokens: flags.tokens ?? false,
      };
      const created = await client.cluster.invite(terms, { signal });
      show(created, { table: () => describeCreated(created), value: () => created.invitation });
    });
}

function listInvitationsCommand(): Command {
  return manageCommand(
    'list',
    'List the invitations created by metadctl member invite. The secrets are not shown.',
  ).sessionAction(async ({ client, signal, show }) => {
    const found = await client.cluster.invitations({ signal });
    show(found, {
      table: () => formatTable([HEADINGS, ...found.map(rowOf)]),
      value: () => found.map(({ id }) => id).join('\n'),
    });
  });
}

function revokeInvitationCommand(): Command {
  return manageCommand('revoke', 'Revoke an invitation. Learners that already joined with it remain members.')
    .argument('<invitation>', 'ID of the invitation, as shown by metadctl invitation list', checkId)
    .sessionAction(async ({ client, signal, show }, id: string) => {
      const revoked = await client.cluster.revokeInvitation(id, { signal });
      const text = `revoked the invitation ${id}. Learners that already joined with it remain members; to remove one, run metadctl member remove ID`;
      show(revoked, { table: () => text, value: () => id });
    });
}

const INVITE_EXAMPLE = `
For example, for a group of machines that come and go:

  (umask 077 && metadctl member invite --uses unlimited --expires 90d --remove-after 10m -o value > invitation)
  metad --invitation_file invitation

To set up a learner's machine over SSH too, use metadctl cluster add-learner. An
invited learner never votes; for a node that can vote, use metadctl member add.`;

function isUnlimited(text: string): boolean {
  return text === 'unlimited' || text === 'never';
}

function checked(isValid: (text: string) => boolean, expected: string): (text: string) => string {
  return (text) => {
    if (isValid(text)) return text;
    throw new InvalidArgumentError(`expected ${expected}`);
  };
}

// These parsers check only the syntax. The node checks the limits.
const checkUses = checked(
  (text) => isUnlimited(text) || /^[1-9]\d{0,14}$/.test(text),
  'a number from 1, or unlimited',
);
const checkSpan = checked(
  (text) => isUnlimited(text) || readDuration(text) > 0,
  'a duration such as 10m or 1d, or never',
);
const checkExpiry = checked(
  (text) => isUnlimited(text) || readDuration(text) > 0 || /^\d{4}-\d\d-\d\d/.test(text),
  'a duration such as 1h or 90d, a date such as 2027-01-31, or never',
);

/**
 * Throws a CommandError, because commander would print an invalid argument, and the user may have passed the secret
 * invitation instead of its id.
 */
function checkId(text: string): string {
  if (/^[\da-f]{12}$/.test(text)) return text;
  throw usageError('expected the 12 hex digits of an invitation; see metadctl invitation list');
}

function describeCreated({ id, invitation, uses, expires, addresses }: NewInvitation): string {
  const learners =
    uses === null ? 'any number of learners' : `${uses} ${uses === 1 ? 'learner' : 'learners'}`;
  const end = expires === null ? 'It never expires' : `It expires at ${shortTime(expires)}`;
  const hasOnlyLoopback = addresses
    .map(parseAddress)
    .every((address) => address !== null && isLoopback(address));
  return [
    invitation,
    '',
    `This is the invitation ${id}, for ${learners}. ${end}.`,
    'It is a secret, and is never shown again. Save it in a file on the new machine, and run: metad --invitation_file FILE',
    ...(hasOnlyLoopback
      ? [
          'The voters have loopback addresses, so only learners on the same machine can join; see metad --advertise_cluster.',
        ]
      : []),
  ].join('\n');
}

const HEADINGS = ['ID', 'STATE', 'USED', 'MEMBERS', 'EXPIRES', 'REMOVE AFTER', 'ALLOWS', 'AUTHOR'];

function rowOf(invitation: Invitation): string[] {
  const { id, state, used, uses, learners, expires, removeAfterSeconds, author } = invitation;
  return [
    id,
    state,
    `${used} of ${uses ?? 'unlimited'}`,
    String(learners.length),
    expires === null ? 'never' : shortTime(expires),
    removeAfterSeconds === null ? 'never' : formatSpan(removeAfterSeconds * 1000),
    (['reports', 'tokens'] as const).filter((right) => invitation[right]).join(' ') || '-',
    printable(author) || '-',
  ];
}

/** Returns the ids of the valid invitations, or none if the client may not list them. */
export async function readValidInvitations({ client, signal }: ManageSession): Promise<string[]> {
  const found = await client.cluster.invitations({ signal }).catch(onStatus(403, []));
  return found.filter(({ state }) => state === 'valid').map(({ id }) => id);
}

export function refuseInvited({ invited }: ClusterStatus, id: number, message: string): void {
  if (invited?.[id] !== undefined) throw new CommandError(message);
}
