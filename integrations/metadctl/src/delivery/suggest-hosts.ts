import { isMacClient } from '@metad/kv-store/internal/portable';
import type { GuestRequest } from '@metad/metad-api/client';
import { addressOf, canonicalClient } from '@metad/metad-api/internal';
import { isBootFile } from '@metad/metad-api/internal/vm';
import { enrollmentAdvice } from '@metad/metad-api/internal/vm/not-enrolled';
import { conditionLines } from '../../../operator-shared/src/hosts/conditions.ts';
import { hostNameFor } from '../../../operator-shared/src/hosts/vm-names.ts';
import { printable, shellWord } from '../../../operator-shared/src/text.ts';
import type { ManageSession } from '../framework/manage-command.ts';
import { readCondition } from '../hosts/find-host.ts';

const REBOOT =
  'Then reboot any VM that has already timed out waiting for its boot files (Debian 12 guests time out, for example).';

/** Returns the lines that show how to give the unknown NICs their hosts. */
export async function suggestHosts(
  requests: readonly GuestRequest[],
  session: ManageSession,
): Promise<string[]> {
  // An invited learner may report any text as an address. Valid names and addresses need no quotes in a shell.
  const nics = requests.filter(({ address }) => canonicalClient(address) === address && isMacClient(address));
  // A host from `host add` would not have the network's profiles, or be the VM's second. A NIC has a row for each reason.
  const enrolling = new Set(nics.filter(enrollmentAdvice).map(({ address }) => address));
  const others = nics.filter(({ address }) => !enrolling.has(address));
  return [...(await suggestRemedies(nics, session)), ...(await suggestNew(others, session))];
}

async function suggestRemedies(nics: readonly GuestRequest[], session: ManageSession): Promise<string[]> {
  const commands = nics.flatMap(({ address, notEnrolled }) =>
    notEnrolled?.cause === 'notAsked' ? `  metadctl host enroll ${address}` : [],
  );
  const lines =
    commands.length === 0 ? [] : ['', "To register a VM as a host with its network's profiles:", ...commands];
  for (const host of new Set(nics.flatMap(({ notEnrolled }) => notEnrolled?.host ?? []))) {
    const condition = await readCondition(host, session, 'local');
    if (condition?.remedy) lines.push('', ...conditionLines(host, condition));
  }
  return lines;
}

/**
 * A VM's owner may choose its name, and `host add` gives a NIC the data of an existing host. So a command with a name that
 * is taken is only a comment.
 */
async function suggestNew(
  nics: readonly GuestRequest[],
  { client, signal }: ManageSession,
): Promise<string[]> {
  const suggested = new Set<string>();
  const lines: string[] = [];
  for (const { address, path, vm = '', uuid } of nics) {
    const options = { consistency: 'local', signal } as const;
    // The MAC address of another VM's enrolled host is listed too. Its note has the remedy.
    if ((await client.hosts.page({ address, pageSize: 1, ...options })).items.length > 0) continue;
    const name = hostNameFor(vm) ?? `vm-${addressOf(address).replaceAll(':', '')}`;
    const { found } = await client.hosts.get(name, options);
    const condition = found ? 'the existing host' : suggested.has(name) ? 'the same VM as above' : null;
    // An existing host keeps its instance id, and the VM's owner may have copied that of another host.
    const getsUuid =
      !found &&
      uuid !== undefined &&
      (await client.hosts.page({ instanceId: uuid, pageSize: 1, ...options })).items.length === 0;
    const id = getsUuid ? ` --instance-id ${shellWord(printable(uuid))}` : '';
    // Registering a host without boot files releases a VM that is waiting to boot, and the VM would start unconfigured.
    const boot = isBootFile(path) && !found ? ' --cloud-init FILE' : '';
    lines.push(
      `  ${condition ? `# only if it is ${condition}: ` : ''}metadctl host add ${name} ${address}${id}${boot}`,
    );
    suggested.add(name);
  }
  if (lines.length === 0) return [];
  const reboot = nics.some(({ path }) => isBootFile(path)) ? [REBOOT] : [];
  return ['', 'To register a VM as a host, which may then read /nodes/NAME:', ...lines, ...reboot];
}
