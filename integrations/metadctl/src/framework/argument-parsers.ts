import { isIP } from 'node:net';
import { canonicalPath, findNameFault } from '@metad/kv-store/internal/portable';
import { HOST_NAME, MAX_HOST_PROFILES, PROFILE_NAME } from '@metad/kv-store/internal/vm/host-model';
import { clientInAnySpelling, NETWORK_NAME, readRange } from '@metad/metad-api/internal';
import { InvalidArgumentError } from 'commander';
import { printable } from '../../../operator-shared/src/text.ts';

// Parsers for the host names, addresses, networks and ranges in arguments and files. They return the spelling that the
// cluster stores.

export function parseWrittenPath(text: string): string {
  return unlessFaulty(text, findNameFault(text));
}

/** For a path at which a final slash cannot lead to the removal of more data. */
export function parseMergedPath(text: string): string {
  return unlessFaulty(text, findNameFault(text, { mayEndInSlash: true }));
}

export function unlessFaulty(path: string, fault: string | null): string {
  if (fault !== null) throw new InvalidArgumentError(`The path ${fault}.`);
  return canonicalPath(path);
}

export function isHostName(text: string): boolean {
  return HOST_NAME.test(text) && isIP(text) === 0;
}

const NAME_RULE = 'A name has up to 253 letters, digits, dots and hyphens';

export function parseHostName(text: string): string {
  if (isHostName(text)) return text;
  throw new InvalidArgumentError(
    `${NAME_RULE}, and must not be an IP address. If you also pass an address, put the name first.`,
  );
}

/** Parses a host name from a file. Its error leaves out the advice on the order of arguments. */
export function parseListedHostName(text: string): string {
  if (isHostName(text)) return text;
  throw new InvalidArgumentError(`${NAME_RULE}, and must not be an IP address.`);
}

export function parseProfileName(text: string): string {
  if (PROFILE_NAME.test(text)) return text;
  throw new InvalidArgumentError(
    'A profile name has up to 63 letters, digits, ".", "_" and "-", and starts with a letter or a digit.',
  );
}

/** Parses a list such as `base,web`, and adds it to the earlier ones. */
export function parseProfiles(
  text: string,
  earlier: readonly string[] = [],
  max = MAX_HOST_PROFILES,
): string[] {
  const names = [...earlier, ...(text.match(/[^\s,;]+/g) ?? []).map(parseProfileName)];
  if (names.length <= max && new Set(names).size === names.length) return names;
  throw new InvalidArgumentError(`Expected at most ${max} profiles, and each only once.`);
}

export function parseAddress(text: string): string {
  const address = clientInAnySpelling(text);
  if (address !== null) return address;
  throw new InvalidArgumentError(
    text.includes('/')
      ? 'Expected one address. For a range, use metadctl range replace.'
      : 'Expected an IP address, such as 10.0.0.13, or 10.0.0.13@red in the network red; or a MAC address, such as 52:54:00:00:00:13@red.',
  );
}

export function parseNetwork(text: string): string {
  if (NETWORK_NAME.test(text)) return text;
  throw new InvalidArgumentError(
    'A network name has up to 63 lower-case letters, digits, ".", "_" and "-", and starts with a letter or a digit.',
  );
}

export function parseRange(text: string): string {
  const range = readRange(text);
  if (range.type === 'ok') return range.value;
  throw new InvalidArgumentError(`${printable(range.problem.message)}.`);
}

export function collect(parse: (text: string) => string) {
  return (text: string, others: readonly string[] = []): string[] => [...new Set([...others, parse(text)])];
}
