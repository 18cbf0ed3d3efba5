import { SIGNING_ALGORITHMS } from '@metad/kv-store/internal/vm';
import type { IdentityState, ManagedKey, SigningAlgorithm } from '@metad/metad-api/client';
import { readDuration } from '@metad/metad-api/internal';
import { keyLeadTimeMs } from '@metad/metad-api/internal/vm';
import { Command, InvalidArgumentError } from 'commander';
import { printable } from '../../../operator-shared/src/text.ts';
import { notFound, usageError } from '../framework/command-error.ts';
import { confirm } from '../framework/confirm.ts';
import { Listing } from '../framework/listing.ts';
import { type ManageSession, manageCommand } from '../framework/manage-command.ts';
import { formatTable } from '../framework/output.ts';
import { type WriteFlags, writeCommand } from '../framework/write.ts';
import { exportCommand, IDENTITY_OFF, verifyCommand } from './key-set-commands.ts';
import { waitForKeys } from './wait-for-keys.ts';

type Settings = NonNullable<IdentityState['settings']>;

const HEADINGS = ['ID', 'NODE', 'ALGORITHM', 'STATE', 'PUBLISHED', 'SIGNS UNTIL', 'EXPIRES'];
const UNIT_SECONDS = { d: 86_400, h: 3600, m: 60, s: 1 } as const;

/** The cluster is the OpenID issuer of identity tokens, and each voter signs with keys of its own. */
export function identityCommand(): Command {
  const identity = new Command('identity').description('Manage the signed identity tokens (JWTs) of hosts.');
  const commands = [setupCommand, showCommand, keysCommand, rotateCommand, withdrawCommand];
  for (const make of [...commands, exportCommand, verifyCommand, disableCommand]) identity.addCommand(make());
  return identity;
}

function setupCommand(): Command {
  return manageCommand(
    'setup',
    'Enable identity tokens (JWTs with which hosts prove their identity), or change their settings. ' +
      'Settings that you omit keep their values.',
  )
    .option(
      '--issuer <url>',
      'Issuer URL of the tokens, from which other services fetch the public keys. ' +
        "The URL must lead to a node's manage port, or to a web server with the files from metadctl identity export. " +
        'Required at the first setup',
    )
    .option(
      '--algorithms <names>',
      'Signing algorithms: RS256, ES256, or both separated by a comma. ' +
        'The first algorithm is used unless a host requests the other. Default at the first setup: RS256',
      parseAlgorithms,
    )
    .option(
      '--lifetime <duration>',
      'How long each identity token is valid, at most 1h. Default at the first setup: 5m',
      parseSeconds,
    )
    .option(
      '--rotation <duration>',
      'How long a signing key is used before it is replaced automatically. Default at the first setup: 30d',
      parseSeconds,
    )
    .sessionAction(async (session, flags: Partial<Settings>) => {
      const { client, signal } = session;
      const { settings: before } = await readState(session);
      const {
        issuer = before?.issuer,
        algorithms = before?.algorithms,
        lifetime = before?.lifetime,
        rotation = before?.rotation,
      } = flags;
      if (issuer === undefined)
        throw usageError('--issuer is required the first time that you run identity setup');
      const { warnings = [] } = await client.identity.put(
        { issuer, algorithms, lifetime, rotation },
        { signal },
      );
      for (const warning of warnings) session.warn(warning);
      await waitForKeys(session);
      showSettings((await readEnabled(session)).settings, session);
    });
}

function showCommand(): Command {
  return manageCommand(
    'show',
    'Show the issuer URL and the other settings for identity tokens.',
  ).sessionAction(async (session) => showSettings((await readEnabled(session)).settings, session));
}

function showSettings(settings: Settings, { show }: ManageSession): void {
  const { issuer, algorithms, lifetime, rotation } = settings;
  const rows = [
    ['issuer:', printable(issuer)],
    ['algorithms:', algorithms.join(' ')],
    ['lifetime:', formatSeconds(lifetime)],
    ['rotation:', formatSeconds(rotation)],
  ];
  show(settings, { table: () => formatTable(rows), value: () => issuer });
}

function keysCommand(): Command {
  return manageCommand(
    'keys',
    'List the public keys that verify identity tokens. Each voter has its own keys.',
  ).sessionAction(async (session) => {
    const { keys } = await readEnabled(session);
    const listing = new Listing(session, HEADINGS);
    listing.add(keys.map((key) => ({ document: key, cells: cellsOf(key), value: key.id })));
    listing.end('No voter has published a signing key yet.');
  });
}

function cellsOf({ id, node, algorithm, state, published, signsUntil, expires }: ManagedKey): string[] {
  const times = [published, signsUntil, expires].map((time) => time.replace(/\.\d+Z$/, 'Z'));
  return [id, String(node), algorithm, state, ...times].map(printable);
}

function rotateCommand(): Command {
  return manageCommand(
    'rotate',
    'Replace all keys that sign identity tokens. Tokens that were already issued stay valid.',
  )
    .option(
      '--after <duration>',
      'How long the current keys may continue to sign tokens before the new keys take over. Default: 1m',
      parseSeconds,
    )
    .sessionAction(async (session, { after = 60 }: { readonly after?: number }) => {
      const { settings, keys } = await readEnabled(session);
      const { version } = await session.client.identity.rotate({ after, signal: session.signal });
      // A voter publishes its next key only `keyLeadTimeMs` before that key must sign. So the command waits for the new
      // keys only if they are due at once.
      if (after * 1000 <= keyLeadTimeMs({ rotationSeconds: settings.rotation }))
        await waitForKeys(session, keys);
      showDone(
        version,
        `The voters generate new keys, and start signing with them in ${formatSeconds(after)} at the latest.`,
        session,
      );
    });
}

function withdrawCommand(): Command {
  return writeCommand(
    'withdraw',
    'Revoke a signing key immediately. ' +
      'Identity tokens signed with the key become invalid, and the node that owned the key generates a new key.',
  )
    .argument(
      '<id>',
      'ID of the signing key, as shown by metadctl identity keys, or "all" to revoke every key',
    )
    .sessionAction(async (session, id: string, flags: WriteFlags) => {
      const { keys: all } = await readEnabled(session);
      const keys = all.filter((key) => id === 'all' || key.id === id);
      if (keys.length === 0 && id !== 'all')
        throw notFound(`there is no signing key ${printable(id)}; see metadctl identity keys`);
      if (!(await mayWithdraw(keys, flags, session))) return;
      const { version } = await session.client.identity.withdraw(id, { signal: session.signal });
      await waitForKeys(
        session,
        all.filter((key) => keys.some((withdrawn) => isNoReplacement(key, withdrawn))),
      );
      showDone(
        version,
        'Revoked. Services that verify identity tokens may still accept the affected tokens until they fetch the key set again.',
        session,
      );
    });
}

/**
 * Whether `key` has the node and the algorithm of `withdrawn`, and stops signing no later. Such a key is not considered
 * a replacement for `withdrawn`.
 */
function isNoReplacement(key: ManagedKey, withdrawn: ManagedKey): boolean {
  return (
    key.node === withdrawn.node &&
    key.algorithm === withdrawn.algorithm &&
    key.signsUntil <= withdrawn.signsUntil
  );
}

function disableCommand(): Command {
  return writeCommand(
    'disable',
    "Disable identity tokens, and revoke all signing keys. Each host's list of allowed token audiences is kept.",
  ).sessionAction(async (session, flags: WriteFlags) => {
    if (!(await mayWithdraw((await readState(session)).keys, flags, session))) return;
    const { version } = await session.client.identity.delete({ signal: session.signal });
    showDone(version, 'Identity is off.', session);
  });
}

/** Shows the keys and asks the user, unless `--yes` is given. Returns false for a dry run. */
async function mayWithdraw(
  keys: readonly ManagedKey[],
  flags: WriteFlags,
  session: ManageSession,
): Promise<boolean> {
  const table = () => (keys.length === 0 ? '' : formatTable([HEADINGS, ...keys.map(cellsOf)]));
  if (flags.dry_run) session.show(keys, { table, value: () => keys.map(({ id }) => id).join('\n') });
  else if (!flags.yes && keys.length > 0) {
    process.stderr.write(`${table()}\n`);
    await confirm('Invalidate all tokens that were signed with these keys?', session.signal);
  }
  return !flags.dry_run;
}

function showDone(version: number, text: string, { show }: ManageSession): void {
  show({ version }, { table: () => text, value: () => String(version) });
}

async function readState(session: ManageSession): Promise<IdentityState> {
  return await session.client.identity.get({ signal: session.signal });
}

async function readEnabled(session: ManageSession): Promise<IdentityState & { readonly settings: Settings }> {
  const { settings, keys } = await readState(session);
  if (settings === null) throw notFound(IDENTITY_OFF);
  return { settings, keys };
}

function parseAlgorithms(text: string): SigningAlgorithm[] {
  return text.split(',').map((name) => {
    const algorithm = SIGNING_ALGORITHMS.find((one) => one === name.trim().toUpperCase());
    if (algorithm === undefined)
      throw new InvalidArgumentError('Expected RS256, ES256, or both with a comma.');
    return algorithm;
  });
}

function parseSeconds(text: string): number {
  const seconds = readDuration(text) / 1000;
  if (Number.isNaN(seconds))
    throw new InvalidArgumentError('Expected a duration such as 90s, 5m, 12h or 30d.');
  if (!Number.isInteger(seconds)) throw new InvalidArgumentError('Expected a duration of whole seconds.');
  return seconds;
}

function formatSeconds(seconds: number): string {
  const [name, size] = Object.entries(UNIT_SECONDS).find(
    ([, one]) => seconds >= one && seconds % one === 0,
  ) ?? ['s', 1];
  return `${seconds / size}${name}`;
}
