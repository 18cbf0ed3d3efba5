import { DEFAULT_NETWORK } from '@metad/kv-store/internal';
import type { ManagedNetwork, NetworkSettings } from '@metad/metad-api/client';
import { readSeconds } from '@metad/metad-api/internal';
import {
  MAX_COUNT,
  MAX_LAG_SECONDS,
  MAX_LISTED_PROFILES,
  NETWORK_SETTINGS,
  type NetworkSetting,
} from '@metad/metad-api/internal/vm/network-settings';
import { Command, InvalidArgumentError, Option } from 'commander';
import { networkDifferences } from '../../../operator-shared/src/differences.ts';
import { printable } from '../../../operator-shared/src/text.ts';
import { COUNT } from '../desired-state/setting-schemas.ts';
import { parseNetwork, parseProfiles } from '../framework/argument-parsers.ts';
import { type CommandError, notFound } from '../framework/command-error.ts';
import { Listing } from '../framework/listing.ts';
import { type ManageSession, manageCommand } from '../framework/manage-command.ts';
import { formatTable } from '../framework/output.ts';
import { type SingleWrite, type WriteFlags, writeCommand, writeRetrying } from '../framework/write.ts';
import { sessionOption } from '../hosts/host-flags.ts';
import { readProfiles } from '../hosts/profiles.ts';
import { warningsOfNoGateway } from '../hosts/unreached-networks.ts';
import { editProxies, type ProxyFlags, proxyOptions } from './proxies.ts';

const NETWORK = [
  '<network>',
  'Name of the network. Addresses that are written without @NETWORK belong to the network "default"',
  parseNetwork,
] as const;
/** The list of proxies can be long, so it comes last. */
const COLUMNS = NETWORK_SETTINGS.toSorted(([a], [b]) => Number(a === 'proxies') - Number(b === 'proxies'));
const ENROLLMENT_COLUMNS = ['enroll', 'enrollChoices', 'enrollLimit', 'enrollFqdn', 'tenant'];
/** The words of flags that stand for another value. */
const FLAG_VALUES: Record<string, boolean | null> = { true: true, false: false, none: null, default: null };

type SetFlags = WriteFlags & ProxyFlags & { readonly enroll?: readonly string[] };

export function networkCommand(): Command {
  const network = new Command('network').description(
    'Manage the settings of networks (named address spaces).',
  );
  for (const make of [setCommand, listCommand, showCommand, removeCommand]) network.addCommand(make());
  return network;
}

function setCommand(): Command {
  const set = writeCommand(
    'set',
    'Change the settings of a network (a named address space). Settings that you omit keep their values.',
  ).argument(...NETWORK);
  for (const [, setting] of NETWORK_SETTINGS) for (const option of optionsOf(setting)) set.addOption(option);
  return set.sessionAction((session, name: string, flags: SetFlags) =>
    writeRetrying(() => planSettings(name, flags, session), flags, session),
  );
}

function optionsOf({ type, flag, description, help = description }: NetworkSetting): Option[] {
  if (type === 'proxies') return proxyOptions(flag, help);
  if (type === 'session') return [sessionOption(flag, help)];
  if (type === 'text') return [new Option(`${flag} <name>`, help)];
  if (type === 'count') return [new Option(`${flag} <count>`, help).argParser(parseCount)];
  if (type === 'profiles') {
    const parse = (text: string, earlier?: string[]) => parseProfiles(text, earlier, MAX_LISTED_PROFILES);
    return [new Option(`${flag} <profiles>`, help).argParser(parse)];
  }
  if (type === 'seconds') return [new Option(`${flag} <seconds>`, help).argParser(parseLag)];
  return [new Option(`${flag} <switch>`, help).choices(['true', 'false'])];
}

async function planSettings(name: string, flags: SetFlags, session: ManageSession): Promise<SingleWrite> {
  const { settings: before, version } = await readNetwork(name, session);
  const proxies = editProxies(before?.proxies ?? [], flags);
  const others: Record<string, unknown> = {};
  for (const [setting, { type, flag }] of NETWORK_SETTINGS) {
    const given = Reflect.get(flags, flag.slice(2));
    if (given !== undefined && type !== 'proxies')
      others[setting] =
        type !== 'text' && typeof given === 'string' && given in FLAG_VALUES ? FLAG_VALUES[given] : given;
  }
  const after = { ...before, proxies, ...others };
  const onlyIf = before === null ? 'absent' : { version };
  // `--remove-proxies` on a network without settings must not create an empty record for it.
  const wouldBeEmpty = before === null && proxies.length === 0 && Object.keys(others).length === 0;
  const hasNothingToChange = flags.remove_proxies !== undefined && wouldBeEmpty;
  const profiles = await readProfiles(flags.enroll, session);
  const configures = profiles.some(({ files }) =>
    files.some((one) => one === 'user-data' || one === 'vendor-data'),
  );
  const warnings = flags.enroll?.length ? await warningsOfNoGateway(name, session) : [];
  if (profiles.length > 0 && !configures)
    warnings.push(
      `the profiles in --enroll have no user-data or vendor-data, so new VMs boot unconfigured; run metadctl profile set ${profiles[0]?.name} --cloud-init FILE`,
    );
  // Any name is accepted, so the result must reveal a typo.
  const isNew = before === null && name !== DEFAULT_NETWORK;
  return {
    ...(isNew && { whenDone: `Done. Created a new network record for "${name}".` }),
    warnings,
    differences: hasNothingToChange ? [] : networkDifferences(name, before, after),
    send: () => session.client.networks.put(name, after, { onlyIf, signal: session.signal }),
    preview: ({ reach }) =>
      session.client.dryRun.network(name, after, { onlyIf, reach, signal: session.signal }),
  };
}

function removeCommand(): Command {
  return writeCommand(
    'remove',
    'Remove the settings of a network. The hosts and IP ranges in the network are kept.',
  )
    .argument(...NETWORK)
    .sessionAction((session, name: string, flags: WriteFlags) => {
      const plan = async (): Promise<SingleWrite> => {
        const { settings, version } = await readNetwork(name, session);
        if (settings === null) throw noSettings(name);
        const condition = { onlyIf: { version }, signal: session.signal };
        return {
          differences: networkDifferences(name, settings, null),
          send: () => session.client.networks.delete(name, condition),
          preview: ({ reach }) => session.client.dryRun.network(name, null, { ...condition, reach }),
        };
      };
      return writeRetrying(plan, flags, session);
    });
}

function listCommand(): Command {
  return manageCommand('list', 'List the networks that have settings or hosts.')
    .option(
      '--all',
      'In json, yaml and value output, include networks that have hosts but no settings. Table output always includes these networks',
    )
    .sessionAction(async (session, flags: { readonly all?: true }) => {
      const networks = new Map<string, ManagedNetwork>();
      // Scripts pass the names to commands that need settings, so they get the others only on request.
      if (flags.all || session.output === 'table')
        for (const name of await networksWithHosts(session)) networks.set(name, { name });
      for await (const one of session.client.networks.list({ signal: session.signal }))
        networks.set(one.name, one);
      const sorted = [...networks.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
      const [headings = [], ...rows] = tableOf(sorted);
      const listing = new Listing(session, headings);
      listing.add(sorted.map((one, at) => ({ document: one, cells: rows[at] ?? [], value: one.name })));
      listing.end('No network has settings or hosts. To configure a network, run metadctl network set NAME.');
    });
}

async function networksWithHosts({ client, signal }: ManageSession): Promise<string[]> {
  const { networks } = await client.fleet.counts({ signal });
  return networks.filter(({ hosts }) => hosts > 0).map(({ name }) => name);
}

function showCommand(): Command {
  return manageCommand('show', 'Show the settings of a network.')
    .argument(...NETWORK)
    .sessionAction(async (session, name: string) => {
      const { settings } = await readNetwork(name, session);
      if (settings === null) throw noSettings(name);
      const network = { name, ...settings };
      session.show(network, { table: () => formatTable(tableOf([network])), value: () => name });
    });
}

async function readNetwork(
  name: string,
  session: ManageSession,
): Promise<{ readonly settings: NetworkSettings | null; readonly version: number }> {
  const state = await session.client.networks.get(name, { signal: session.signal });
  if (!state.found) return { settings: null, version: state.version };
  const { name: _, ...settings } = state.value;
  return { settings, version: state.version };
}

function noSettings(name: string): CommandError {
  return notFound(`the network ${name} has no settings`);
}

/** Returns the headings and the rows. A column of enrollment is there only if a network has that setting. */
function tableOf(networks: readonly ManagedNetwork[]): string[][] {
  const columns = COLUMNS.filter(
    ([name]) => !ENROLLMENT_COLUMNS.includes(name) || networks.some((one) => name in one),
  );
  const headings = columns.map(
    ([, one]) => one.column ?? one.flag.slice(2).replaceAll('_', ' ').toUpperCase(),
  );
  return [['NAME', ...headings], ...networks.map((one) => cellsOf(one, columns))];
}

function cellsOf(network: ManagedNetwork, columns: typeof COLUMNS): string[] {
  const cells = columns.map(([name, { type }]) => {
    const value = network[name] ?? null;
    if (type === 'switch') return value ? 'yes' : 'no';
    return type === 'seconds' && value !== null
      ? `${value} s`
      : [value].flat().join(type === 'profiles' ? ',' : ' ') || '-';
  });
  return [network.name, ...cells].map(printable);
}

function parseCount(text: string): number | 'default' {
  if (text === '' || text === 'default') return 'default';
  if (COUNT.safeParse(text).success) return Number(text);
  throw new InvalidArgumentError(`Expected 1 to ${MAX_COUNT}, or "default".`);
}

function parseLag(text: string): number | 'none' {
  if (text === 'none') return text;
  const seconds = readSeconds(text);
  if (seconds <= MAX_LAG_SECONDS) return seconds;
  throw new InvalidArgumentError(`Expected 0 to ${MAX_LAG_SECONDS} seconds, or "none".`);
}
