import { isMacClient } from '@metad/kv-store/internal/host-model';
import type { GuestRequest } from '@metad/metad-api/client';
import { addressOf, canonicalClient, isBootFile } from '@metad/metad-api/internal';
import { hostNameFor } from '../../shared/hosts/vm-names.ts';
import type { ManageSession } from '../framework/manage-command.ts';

/**
 * Returns the lines that show how to make hosts of the unknown NICs. A VM's owner may choose its name, and `host add`
 * gives a NIC the data of an existing host. So a command with a name that is taken is only a comment.
 */
export async function suggestHosts(
  requests: readonly GuestRequest[],
  { client, signal }: ManageSession,
): Promise<string[]> {
  // An invited learner may report any text as an address. Valid names and addresses need no quotes in a shell.
  const nics = requests.filter(({ address }) => canonicalClient(address) === address && isMacClient(address));
  const suggested = new Set<string>();
  const lines: string[] = [];
  for (const { address, path, vm = '' } of nics) {
    const name = hostNameFor(vm) ?? `vm-${addressOf(address).replaceAll(':', '')}`;
    const { found } = await client.hosts.get(name, { consistency: 'local', signal });
    const condition = found ? 'the existing host' : suggested.has(name) ? 'the same VM as above' : null;
    // A host without boot files ends the wait of a VM that boots, and the VM would start unconfigured.
    const boot = isBootFile(path) && !found ? ' --cloud-init FILE' : '';
    lines.push(
      `  ${condition ? `# only if it is ${condition}: ` : ''}metadctl host add ${name} ${address}${boot}`,
    );
    suggested.add(name);
  }
  return lines.length === 0 ? [] : ['', 'To make a VM a host, which may then read /nodes/NAME:', ...lines];
}
