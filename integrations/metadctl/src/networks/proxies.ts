import { isAddressRange } from '@metad/metad-api/internal';
import { isAmong } from '@metad/metad-api/internal/vm';
import { InvalidArgumentError, Option } from 'commander';
import { printable } from '../../../operator-shared/src/text.ts';
import { conflict, usageError } from '../framework/command-error.ts';

export interface ProxyFlags {
  readonly proxies?: readonly string[];
  readonly add_proxies?: readonly string[];
  readonly remove_proxies?: readonly string[];
}

/** The flags of `network set` for the proxies that are trusted to send requests on behalf of the network's clients. */
export function proxyOptions(flag: string, help: string): Option[] {
  const edit = (flags: string, description: string): Option =>
    new Option(flags, description).argParser(collectProxies).conflicts('proxies');
  return [
    new Option(`${flag} <addresses>`, help).argParser(splitList),
    edit(
      '--add_proxies <addresses>',
      "Add these IP addresses or CIDR ranges, separated by commas, to the network's trusted proxies",
    ),
    edit(
      '--remove_proxies <addresses>',
      "Remove these IP addresses or CIDR ranges, separated by commas, from the network's trusted proxies",
    ),
  ];
}

/**
 * Returns the list of proxies after the flags are applied. Throws if a removed proxy would stay trusted through an
 * overlapping entry.
 */
export function editProxies(before: readonly string[], flags: ProxyFlags): readonly string[] {
  const { proxies, add_proxies: added = [], remove_proxies: removed = [] } = flags;
  if (proxies !== undefined) return proxies;
  const after = before.filter((one) => !isListed(one, removed));
  for (const one of removed) {
    if (isListed(one, added)) throw usageError(`${one} can't be both added and removed`);
    const kept = after.find((other) => isAmong(one, [other]) || isAmong(other, [one]));
    if (kept !== undefined)
      throw conflict(
        `${one} overlaps the proxy ${kept}, which would stay trusted; remove ${kept} too, and add back the addresses that you still need`,
      );
  }
  for (const one of added) if (!isListed(one, after)) after.push(one);
  return after;
}

/** `10.0.9.2` and `10.0.9.2/32` are one proxy, and so are the spellings of an IPv6 address. */
function isListed(one: string, list: readonly string[]): boolean {
  return list.some((other) => isAmong(one, [other]) && isAmong(other, [one]));
}

function splitList(text: string): string[] {
  return text.split(',').flatMap((one) => one.trim() || []);
}

function collectProxies(text: string, others: readonly string[] = []): string[] {
  const proxies = splitList(text);
  const wrong = proxies.length === 0 ? text : proxies.find((one) => !isAddressRange(one));
  if (wrong === undefined) return [...others, ...proxies];
  throw new InvalidArgumentError(
    `"${printable(wrong)}" is not an IP address, or a range such as 10.0.9.0/28.`,
  );
}
