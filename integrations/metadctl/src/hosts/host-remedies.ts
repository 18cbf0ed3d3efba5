import { isMacClient } from '@metad/kv-store/internal';
import { UUID } from '@metad/metad-api/internal/vm';
import { type Command, InvalidArgumentError } from 'commander';
import { recordDifferences } from '../../../operator-shared/src/differences.ts';
import { printable } from '../../../operator-shared/src/text.ts';
import { targetOf } from '../../../operator-shared/src/values.ts';
import { collect, parseAddress } from '../framework/argument-parsers.ts';
import { conflict, rethrowConflict } from '../framework/command-error.ts';
import { type ManageSession, manageCommand } from '../framework/manage-command.ts';
import { type PlannedWrite, type WriteFlags, writeCommand, writeRetrying } from '../framework/write.ts';
import { HOST_ARGUMENT, readCondition, readOwner, selectExistingHost } from './find-host.ts';

// The commands that give a running VM a host: a new one, or the one that it had.

export function enrollCommand(): Command {
  return manageCommand(
    'enroll',
    'Register a running VM that has no host record, for example after a restore.',
  )
    .argument('<nic>', "MAC address and network of one of the VM's NICs, as MAC@NETWORK", parseNic)
    .sessionAction(async (session, nic: string) => {
      const { version, warnings = [] } = await session.client.hosts
        .enroll(nic, { signal: session.signal })
        .catch(rethrowConflict);
      warnings.forEach(session.warn);
      const { name = '', profiles = [] } = (await readOwner(nic, session)).record ?? {};
      const text = `${nic} is enrolled as the host ${name}, with the profiles: ${profiles.join(', ') || 'none'}.`;
      session.show(
        { version, name, profiles },
        { table: () => printable(text), value: () => printable(name) },
      );
    });
}

export function reattachCommand(): Command {
  return writeCommand(
    'reattach',
    "Link an automatically registered host to its VM again after the VM's MAC address or UUID has changed.",
  )
    .argument(...HOST_ARGUMENT)
    .argument('<uuid>', 'The current UUID of the VM', parseUuid)
    .argument(
      '<nics...>',
      "Current MAC addresses of the VM, each as MAC@NETWORK. These addresses replace the host's stored MAC addresses",
      collect(parseNic),
    )
    .sessionAction((session, text: string, uuid: string, nics: string[], flags: WriteFlags) =>
      writeRetrying(() => planReattach(text, { uuid, nics }, session), flags, session),
    );
}

async function planReattach(
  text: string,
  { uuid, nics }: { readonly uuid: string; readonly nics: readonly string[] },
  session: ManageSession,
): Promise<PlannedWrite> {
  const { record, conditions } = (await selectExistingHost(text, session)).host;
  if (!record?.enrolled)
    throw conflict(
      `${printable(text)} was registered manually, so it cannot be reattached to a VM; to give it a new address, use metadctl host bind`,
    );
  const { name, enrolled, macs = [], instanceId } = record;
  const found = (await readCondition(name, session))?.vm;
  const vm = found?.uuid === uuid && nics.every((nic) => found.nics.includes(nic)) ? found : null;
  const proof = vm?.proof || undefined;
  const warnings = vm
    ? []
    : [`no gateway has confirmed the VM's UUID and NICs; check them with metadctl host show ${name}`];
  // A guest that boots from a drive takes its instance id from there, and ignores the UUID.
  const hasDrive = vm?.drive === 'snippet' || vm?.drive === 'plain';
  const isDriveUnknown = vm === null || vm.drive === 'unknown';
  if (uuid !== enrolled.uuid && uuid !== instanceId && !hasDrive)
    warnings.push(
      `the instance id does not change, so cloud-init does not set the guest up again. ${isDriveUnknown ? 'Unless the guest boots from a cloud-init drive, its' : "The guest's"} reboots depend on the cluster being reachable; to fix that, follow docs/operations/reboots.md#protect-existing-vms`,
    );
  const macOf = (nic: string) => nic.split('@')[0];
  const hasNewMac = nics.some((nic) => !macs.map(macOf).includes(macOf(nic)));
  if (hasNewMac && (vm?.drive === 'snippet' || isDriveUnknown))
    warnings.push(
      `with Proxmox's cloud-init drive, a new MAC address makes cloud-init set the guest up again, as at a first boot. If the guest reports its boot, run metadctl host reset-report ${name}. If cloud-init status --wait shows an error in the guest, also run cloud-init clean --reboot there, because a reboot alone does not fetch its boot files; see docs/operations/drives.md#a-new-mac-address-or-uuid`,
    );
  return {
    warnings,
    differences: recordDifferences(
      `host ${name}`,
      { uuid: enrolled.uuid, macs, proof: enrolled.proof },
      { uuid, macs: nics, proof },
    ),
    batch: {
      if: conditions,
      do: [
        {
          patch: targetOf('/v1/hosts', `/${name}`),
          value: { macs: nics, reattach: { uuid, ...(proof && { proof }) } },
        },
      ],
    },
  };
}

function parseUuid(text: string): string {
  if (UUID.test(text.toLowerCase())) return text.toLowerCase();
  throw new InvalidArgumentError('Expected a UUID, as metadctl host show prints it.');
}

function parseNic(text: string): string {
  const nic = parseAddress(text);
  if (isMacClient(nic)) return nic;
  throw new InvalidArgumentError('Expected a MAC address, such as 52:54:00:00:00:13@lan.');
}
