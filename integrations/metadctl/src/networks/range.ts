import { Command } from 'commander';
import { type Grant, grantOf, isEmpty, NO_GRANT } from '../../../operator-shared/src/grant.ts';
import { editGrant, type GrantFlags } from '../../../operator-shared/src/grant-edit.ts';
import { planRange, type Range } from '../../../operator-shared/src/hosts/range-changes.ts';
import { printable } from '../../../operator-shared/src/text.ts';
import { parseNetwork, parseRange } from '../framework/argument-parsers.ts';
import { notFound, usageError } from '../framework/command-error.ts';
import { Listing } from '../framework/listing.ts';
import { type ManageCommand, type ManageSession, manageCommand } from '../framework/manage-command.ts';
import { type WriteFlags, writeCommand, writeRetrying } from '../framework/write.ts';
import { addGrantOptions, expectRemovable, REMOVE_RULE } from '../hosts/grant-flags.ts';
import { formatGrant, GRANT_HEADINGS, grantCells, shownGrant } from '../hosts/grant-output.ts';

const RANGE = [
  '<range>',
  'IP range in CIDR notation, such as 10.0.8.0/24, or 10.0.8.0/24@red for a range in the network "red"',
  parseRange,
] as const;

type RangeFlags = WriteFlags & GrantFlags;

export function rangeCommand(): Command {
  // Completes a command that writes. `change` returns the range's new grant, or null to remove the range.
  const writing = (command: ManageCommand, change: (range: Range, flags: RangeFlags) => Grant | null) =>
    command.argument(...RANGE).sessionAction((session, range: string, flags: RangeFlags) => {
      const plan = async () => {
        const before = await readRange(range, session);
        return planRange(before, change(before, flags));
      };
      return writeRetrying(plan, flags, session);
    });
  const replace = addGrantOptions(
    writeCommand(
      'replace',
      'Create an IP range, or replace its /self mapping and access rules. ' +
        'A range applies to clients that have no host, mapping or rules of their own.',
    ),
  );
  const edit = addGrantOptions(
    writeCommand('edit', 'Change individual /self keys or access rules of an IP range, and keep the rest.'),
  );
  replace.addHelpText(
    'after',
    '\nUnlike metadctl network set, this command does not keep what you omit: all other /self keys and access rules of the range are removed. To keep them, use metadctl range edit.',
  );
  edit.addHelpText('after', '\nTo create a range, or to replace it whole, use metadctl range replace.');
  return new Command('range')
    .description(
      'Manage IP ranges, which define what clients can read if they are not registered individually.',
    )
    .addCommand(writing(replace, (_, flags) => newGrant(flags)))
    .addCommand(listCommand())
    .addCommand(showCommand())
    .addCommand(
      writing(edit.option(...REMOVE_RULE), (range, flags) => {
        expectRemovable([expectGrant(range)], flags);
        return editGrant(expectGrant(range), flags);
      }),
    )
    .addCommand(
      writing(
        writeCommand('remove', 'Remove an IP range, with its /self mapping and access rules.'),
        (range) => expectGrant(range) && null,
      ),
    );
}

function newGrant(flags: GrantFlags): Grant {
  const grant = editGrant(NO_GRANT, flags);
  if (!isEmpty(grant)) return grant;
  throw usageError(
    'a range needs a mapping or a rule; pass --path KEY=PATH, or --forbid / to deny all access',
  );
}

async function readRange(range: string, session: ManageSession): Promise<Range> {
  const state = await session.client.ranges.get(range, { signal: session.signal });
  return { range, grant: state.found ? grantOf(state.value) : null, version: state.version };
}

function expectGrant({ range, grant }: Range): Grant {
  if (grant !== null) return grant;
  throw notFound(`there is no range ${range}; metadctl range list shows all ranges`);
}

function listCommand(): Command {
  return manageCommand('list', 'List the IP ranges, with their /self mappings and access rules.')
    .option('--network <network>', 'List only the IP ranges in this network', parseNetwork)
    .sessionAction(async (session, { network }: { network?: string }) => {
      const listing = new Listing(session, ['RANGE', ...GRANT_HEADINGS]);
      let cursor: string | null | undefined;
      while (cursor !== null && !session.isOutputClosed()) {
        const page = await session.client.ranges.page({ network, cursor, signal: session.signal });
        listing.add(page.items.map((item) => entryOf(item.range, grantOf(item))));
        cursor = page.cursor;
      }
      listing.end(
        network === undefined
          ? 'There are no ranges. To create a range, run metadctl range replace RANGE --path KEY=PATH.'
          : `There are no ranges in the network ${network}. To list the ranges of all networks, omit --network.`,
      );
    });
}

function entryOf(range: string, grant: Grant) {
  return {
    document: { range, ...shownGrant(grant) },
    cells: [printable(range), ...grantCells(grant)],
    value: range,
  };
}

function showCommand(): Command {
  return manageCommand('show', 'Show the /self mapping and access rules of an IP range.')
    .argument(...RANGE)
    .sessionAction(async (session, range: string) => {
      const grant = expectGrant(await readRange(range, session));
      session.show(entryOf(range, grant).document, {
        table: () => [range, ...formatGrant(grant)].join('\n'),
        value: () => range,
      });
    });
}
