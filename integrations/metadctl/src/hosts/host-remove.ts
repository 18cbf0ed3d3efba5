import { dataPathOf } from '@metad/kv-store/internal/vm';
import type { Command } from 'commander';
import { dataDifference } from '../../../operator-shared/src/differences.ts';
import { grantOf } from '../../../operator-shared/src/grant.ts';
import { nameIn } from '../../../operator-shared/src/hosts/host.ts';
import { planChange, planRemoval } from '../../../operator-shared/src/hosts/host-changes.ts';
import { printable } from '../../../operator-shared/src/text.ts';
import { targetOf } from '../../../operator-shared/src/values.ts';
import { conflict, usageError } from '../framework/command-error.ts';
import type { ManageSession } from '../framework/manage-command.ts';
import { leavesOf } from '../framework/output.ts';
import { type PlannedWrite, type WriteFlags, writeCommand, writeRetrying } from '../framework/write.ts';
import { HOST_ARGUMENT, type SelectedHost, selectExistingHost } from './find-host.ts';

interface RemoveFlags extends WriteFlags {
  readonly data?: true;
}

const MAX_NAMED_READERS = 5;

export function removeCommand(): Command {
  return writeCommand(
    'remove',
    'Remove a host. If the host has several addresses and you specify one of them, only that address is removed.',
  )
    .argument(...HOST_ARGUMENT)
    .option('--data', "Also delete the host's data at /nodes/NAME")
    .sessionAction((session, text: string, flags: RemoveFlags) =>
      writeRetrying(
        async () => planOf(await selectExistingHost(text, session), flags, session),
        flags,
        session,
      ),
    );
}

async function planOf(
  selected: SelectedHost,
  { data }: RemoveFlags,
  session: ManageSession,
): Promise<PlannedWrite> {
  const { host } = selected;
  const addressGrants = host.addressGrants.filter((one) => !selected.addressGrants.includes(one));
  const plan = addressGrants.length === 0 ? planRemoval(host) : planChange({ before: host, addressGrants });
  if (!data) return plan;
  if (host.name === null)
    throw usageError(
      '--data: this address belongs to no host, so it has no data at /nodes/NAME; omit --data',
    );
  await expectNoReaders(host.name, selected, session);
  const path = dataPathOf(host.name);
  const state = await session.client.data.get(path, { signal: session.signal });
  const removed = (state.found ? leavesOf(state.value) : []).map(([below, value]) =>
    dataDifference(below === '/' ? path : `${path}${below}`, { from: value, to: null }),
  );
  return {
    differences: [...plan.differences, ...removed],
    batch: { ...plan.batch, do: [...plan.batch.do, { delete: targetOf('/v1/data', path) }] },
  };
}

/**
 * Throws a CommandError if an address that is not removed still has the mapping key `node` that leads to the host's
 * data at /nodes/NAME.
 */
async function expectNoReaders(
  name: string,
  { host, addressGrants }: SelectedHost,
  session: ManageSession,
): Promise<void> {
  const readers = host.addressGrants.map((one) => one.address);
  for await (const unnamed of session.client.clients.list({ signal: session.signal }))
    if (nameIn(grantOf(unnamed).mapping) === name) readers.push(unnamed.address);
  const others = readers.filter((address) => !addressGrants.some((one) => one.address === address));
  if (others.length === 0) return;
  const list = others.slice(0, MAX_NAMED_READERS).join(', ');
  throw conflict(
    `--data: ${list} still reads the data of ${printable(name)}; omit --data, or remove those addresses first`,
  );
}
