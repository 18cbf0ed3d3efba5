import { formatMs } from '@metad/cluster-api/internal';
import { DEFAULT_NETWORK, networkNameOf } from '@metad/kv-store/internal';
import { allAddressesOf } from '@metad/kv-store/internal/vm';
import type { HostReport } from '@metad/metad-api/client';
import { addressOf, canonicalClient } from '@metad/metad-api/internal';
import type { Command } from 'commander';
import { readNetworksIfAllowed } from '../../../operator-shared/src/hosts/held-networks.ts';
import { printable } from '../../../operator-shared/src/text.ts';
import { parseNetwork } from '../framework/argument-parsers.ts';
import { CommandError, notFound } from '../framework/command-error.ts';
import { timeoutOption } from '../framework/flag-parser.ts';
import { type ManageSession, manageCommand } from '../framework/manage-command.ts';
import { formatTable } from '../framework/output.ts';
import { waitUntil } from '../framework/progress.ts';
import { HOST_ARGUMENT, OR_BY_VM, selectExistingHost, UnknownName } from './find-host.ts';

/** The `host` commands for reports: the SSH host keys and the Windows password that a guest posts after its boot. */
export const REPORT_COMMANDS = [waitCommand, reportCommand, knownHostsCommand, passwordCommand, resetCommand];

function waitCommand(): Command {
  return manageCommand('wait', 'Wait until a host reports to the cluster that it has booted.')
    .argument(...HOST_ARGUMENT)
    .option(
      '--password',
      'Wait until the host posts its encrypted Windows password, instead of waiting for its boot report',
    )
    .addOption(timeoutOption('How long to wait, such as 90s or 10m', 600_000))
    .sessionAction(async (session, text: string, flags: { password?: true; timeout: number }) => {
      const endsAt = performance.now() + flags.timeout;
      const name = await awaitName(text, flags.timeout, session);
      const part = flags.password ? 'password' : 'boot';
      const findObstacle = (report: HostReport): string | null => {
        if (report[part] !== null) return null;
        if (!report.allowed) throw reportsOff(report);
        return `${printable(name)} has not reported its ${part}`;
      };
      // One read may take as long as the whole wait, so that the command outlasts a lost quorum.
      const read = () => readReport(name, session, Math.max(endsAt - performance.now(), LAST_READ_MS));
      const report = await waitUntil(read, findObstacle, {
        signal: session.signal,
        patienceMs: endsAt - performance.now(),
        giveUp: (obstacle) => new CommandError(`${obstacle} within ${formatMs(flags.timeout)}`),
      });
      showReport(report, session);
    });
}

const LAST_READ_MS = 5000;

/** A VM that has just started has no host yet. So if a network enrolls, an unknown name is worth the wait. */
async function awaitName(text: string, patienceMs: number, session: ManageSession): Promise<string> {
  const read = () =>
    nameOf(text, session, OR_BY_VM).catch(async (error: unknown) => {
      if (error instanceof UnknownName && (await readNetworksIfAllowed(session)).some(({ enroll }) => enroll))
        return '';
      throw error;
    });
  return await waitUntil(
    read,
    (name) => (name === '' ? `no host or automatically registered VM is called "${printable(text)}"` : null),
    {
      signal: session.signal,
      patienceMs,
      giveUp: (obstacle) => notFound(`${obstacle} after ${formatMs(patienceMs)}`),
    },
  );
}

function reportCommand(): Command {
  return manageCommand(
    'report',
    'Show what a host reported after booting, such as its hostname and SSH host key types.',
  )
    .argument(...HOST_ARGUMENT)
    .sessionAction(async (session, text: string) =>
      showReport(await readReport(await nameOf(text, session, OR_BY_VM), session), session),
    );
}

function passwordCommand(): Command {
  return manageCommand('password', 'Print the encrypted Windows password of a host, in base64.')
    .argument(...HOST_ARGUMENT)
    .sessionAction(async (session, text: string) => {
      const { name, password } = await readReport(await nameOf(text, session, OR_BY_VM), session);
      if (password === null) throw notFound(`${printable(name)} has not reported a password`);
      const print = () => printable(password.encrypted);
      session.show(password, { table: print, value: print });
    });
}

function resetCommand(): Command {
  return manageCommand(
    'reset-report',
    'Permanently delete the boot report (SSH host keys and password) of a host, so that the host can post a new report.',
  )
    .argument(...HOST_ARGUMENT)
    .sessionAction(async (session, text: string) => {
      const name = await nameOf(text, session);
      await session.client.reports.delete(name, { signal: session.signal });
      session.show(
        { name },
        { table: () => `${printable(name)} can report again.`, value: () => printable(name) },
      );
    });
}

function knownHostsCommand(): Command {
  return manageCommand(
    'known-hosts',
    'Print the SSH host keys that hosts reported after booting, in known_hosts format.',
  )
    .argument(
      '[hosts...]',
      'Names, addresses or IDs of the hosts. Default: all hosts that have reported SSH host keys',
    )
    .option(
      '--network <network>',
      'Print only the hosts in this network, with their IP addresses in this network. ' +
        'Default: print hosts of any network, but only IP addresses in the default network',
      parseNetwork,
    )
    .sessionAction(async (session, texts: string[], { network }: { network?: string }) => {
      const entries: KnownHost[] = [];
      if (texts.length === 0)
        for await (const report of session.client.reports.list({ signal: session.signal }))
          entries.push(...knownHostsOf(report, network));
      for (const text of texts) {
        const found = knownHostsOf(await readReport(await nameOf(text, session), session), network);
        if (found.length === 0)
          throw notFound(
            network === undefined
              ? `${printable(text)} has no reported SSH host key`
              : `${printable(text)} has no reported SSH host key in the network ${network}`,
          );
        entries.push(...found);
      }
      const print = () => entries.map(({ names, key }) => `${names.join()} ${printable(key)}`).join('\n');
      session.show(entries, { table: print, value: print });
    });
}

interface KnownHost {
  readonly names: readonly string[];
  readonly key: string;
}

/**
 * Returns the known_hosts entries of a report. They use only the name and the addresses that the operator chose: with
 * its self-reported hostname, a guest could pose as any machine. The addresses come from one network, because another
 * network may use the same addresses for other machines.
 */
function knownHostsOf(
  { name, addresses, macs = [], boot }: HostReport,
  network: string | undefined,
): KnownHost[] {
  const ipsInNetwork = addresses
    .filter((one) => networkNameOf(one) === (network ?? DEFAULT_NETWORK))
    .map(addressOf);
  if (network !== undefined && ![...addresses, ...macs].map(networkNameOf).includes(network)) return [];
  // A mapping to /nodes/NAME creates a host with any NAME, even one that ssh would take for a pattern or an address.
  const isNameSafeForSsh = /^[\w.-]+$/.test(name) && canonicalClient(name) === null;
  const names = isNameSafeForSsh ? [name, ...ipsInNetwork] : ipsInNetwork;
  return names.length === 0 ? [] : (boot?.keys ?? []).map((key) => ({ names, key }));
}

async function nameOf(text: string, session: ManageSession, how?: typeof OR_BY_VM): Promise<string> {
  const { name } = (await selectExistingHost(text, session, how)).host;
  if (name === null) throw notFound(`${text} belongs to no host`);
  return name;
}

async function readReport(
  name: string,
  { client, signal }: ManageSession,
  timeoutMs?: number,
): Promise<HostReport> {
  const state = await client.reports.get(name, { signal, timeoutMs });
  if (!state.found) throw notFound(`the host ${printable(name)} was removed`);
  return state.value;
}

function reportsOff({ name, ...host }: HostReport): CommandError {
  const [first = ''] = allAddressesOf(host);
  const network = first === '' ? 'NETWORK' : networkNameOf(first);
  return new CommandError(
    `no network of ${printable(name)} allows guests to post boot reports; run metadctl network set ${network} --reports true`,
  );
}

function showReport(report: HostReport, session: ManageSession): void {
  const { name, boot, password } = report;
  const origin = (part: HostReport['boot' | 'password']) =>
    part === null ? 'not reported' : `${part.time.slice(0, 19).replace('T', ' ')} UTC from ${part.address}`;
  const rows = [
    ['boot', origin(boot)],
    ['hostname', boot?.hostname ?? ''],
    ['fqdn', boot?.fqdn ?? ''],
    ['host keys', boot?.keys.map((key) => key.split(' ')[0]).join(' ') ?? ''],
    ['password', origin(password)],
  ] as const;
  const cells = rows
    .filter(([, value]) => value !== '')
    .map(([label, value]) => [`  ${label}:`, printable(value)]);
  session.show(report, {
    table: () => `${printable(name)}\n${formatTable(cells)}`,
    value: () => boot?.time ?? '',
  });
}
