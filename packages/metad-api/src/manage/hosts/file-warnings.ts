import type { Operations } from '@metad/kv-store';
import { isMacClient, type PutHost } from '@metad/kv-store/internal';
import { warningsOfForeignNics } from '../../boot/network/nics.ts';
import { bootWarnings } from '../../boot/warnings.ts';
import { allows, type Identity } from '../../credentials/credential.ts';
import { inTurns, type Steps } from '../../steps.ts';
import { bootPathOf } from '../../view/boot-files.ts';
import type { ChangeFeed } from '../../wait/change-feed.ts';

/** More warnings don't fit into a response header. */
const MAX_WARNINGS = 30;

type Host = Pick<PutHost, 'name' | 'files' | 'macs'>;
type Check = (host: Host) => Steps<string[]>;

/**
 * Returns the warnings about the boot files in a write. If it has files of several hosts, each warning names its host.
 */
export function warningsOfFiles(operations: Operations, feed: ChangeFeed): Promise<string[]> {
  const hosts = operations.flatMap((one) => (one.type === 'putHost' && one.files?.length ? one : []));
  const steps = review(hosts, hosts.length > 1, ({ name, files, macs }) => {
    const content = new Map(files?.map(([file, base64]) => [file, Buffer.from(base64, 'base64')]));
    return bootWarnings((file) => content.get(file), { name, macs: macs ?? storedMacs(name, feed) });
  });
  return inTurns(steps);
}

/** Warns of stored network files that lack the MAC addresses in a write, if the sender may read those files. */
export function warningsOfNewMacs(
  operations: Operations,
  feed: ChangeFeed,
  sender: Identity,
): Promise<string[]> {
  const hosts = operations.flatMap((one): Host | [] => {
    if (one.type === 'putHost') return one.macs && !one.files ? one : [];
    if ((one.type !== 'bindAddress' && one.type !== 'releaseAddress') || !isMacClient(one.address)) return [];
    const others = storedMacs(one.name, feed).filter((mac) => mac !== one.address);
    return { name: one.name, macs: one.type === 'bindAddress' ? [...others, one.address] : others };
  });
  const steps = review(hosts, operations.length > 1, function* ({ name, macs = [] }) {
    yield;
    if (!allows(sender, 'read', bootPathOf(name))) return [];
    return warningsOfForeignNics((file) => feed.read((view) => view.registry().file(name, file)), macs);
  });
  return inTurns(steps);
}

function storedMacs(name: string, feed: ChangeFeed): readonly string[] {
  return feed.read((view) => view.registry().host(name))?.addresses.filter(isMacClient) ?? [];
}

function* review(hosts: readonly Host[], namesHosts: boolean, check: Check): Steps<string[]> {
  const warnings: string[] = [];
  for (const host of hosts) {
    const prefix = namesHosts ? `${JSON.stringify(host.name)}: ` : '';
    warnings.push(...(yield* check(host)).map((text) => prefix + text));
    if (warnings.length >= MAX_WARNINGS) break;
  }
  return warnings.slice(0, MAX_WARNINGS);
}
