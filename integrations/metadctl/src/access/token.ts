import type { CredentialScopes, ManagedCredential } from '@metad/metad-api/client';
import { Command, InvalidArgumentError } from 'commander';
import { shortTime } from '../../../operator-shared/src/text.ts';
import { manageCommand } from '../framework/manage-command.ts';
import { formatTable } from '../framework/output.ts';

interface CreateFlags {
  readonly scope: CredentialScopes;
  readonly expires?: string;
  readonly certificate?: true;
}

export function tokenCommand(): Command {
  const create = manageCommand(
    'create',
    'Create an access token for the management API. Existing tokens with the same name remain valid.',
  )
    .argument(
      '<name>',
      'Name of the program or person that will use the token. The history shows this name as the author of changes',
    )
    .requiredOption(
      '--scope <scope>',
      `Permission to grant (repeatable): ${SCOPES.join(', ')}. ` +
        'Use read=/PATH or write=/PATH to limit access to the data at and below a path. ' +
        'Use addresses=NETWORK to allow assigning host addresses in only one network',
      addScope,
    )
    .option(
      '--expires <when>',
      'When the token expires: a date such as 2027-01-31, or a duration from now such as 90d or 12h. Default: never',
    )
    .option(
      '--certificate',
      'Instead of creating a token, grant the scopes to TLS client certificates that were issued for this name',
    )
    .addHelpText('after', CREATE_EXAMPLE)
    .sessionAction(
      async ({ client, signal, show }, name: string, { scope, expires, certificate }: CreateFlags) => {
        const wanted = { scopes: scope, expires: expires ?? null, certificate: certificate ?? false };
        const created = await client.credentials.make(name, wanted, { signal });
        const text = { table: () => describeCreated(created), value: () => created.token ?? created.name };
        show(created, text);
      },
    );

  const list = manageCommand(
    'list',
    'List the access tokens and accepted client certificate names, with their scopes and expiration times.',
  ).sessionAction(async ({ client, signal, show }) => {
    const found = await client.credentials.list({ signal });
    const text = {
      table: () => formatTable([HEADINGS, ...found.map(rowOf)]),
      value: () => [...new Set(found.map(({ name }) => name))].join('\n'),
    };
    show(found, text);
  });

  const revoke = manageCommand(
    'revoke',
    'Revoke all tokens with this name, and stop accepting client certificates with this name.',
  )
    .argument('<name>', 'Name of the token or client certificate, as shown by metadctl token list')
    .option(
      '--keep_newest',
      'Keep the newest token with this name and revoke only the older tokens, to finish a token rotation',
    )
    .sessionAction(
      async ({ client, signal, show }, name: string, { keep_newest: keeps }: { keep_newest?: true }) => {
        await client.credentials.revoke(name, { signal, keep: keeps && 'newest' });
        const text = keeps ? `revoked the older tokens of ${name}` : `revoked ${name}`;
        show({ name }, { table: () => text, value: () => name });
      },
    );

  const token = new Command('token').description('Manage access tokens for the management API.');
  for (const command of [create, list, revoke]) token.addCommand(command);
  return token;
}

const CREATE_EXAMPLE = `
For example, a token for a program that reads /apps, writes /apps/web and works for 90 days:

  metadctl token create ci --scope read=/apps --scope write=/apps/web --expires 90d -o value > ci.token`;

const SCOPES = [
  'read',
  'write',
  'rules',
  'addresses',
  'metrics',
  'backup',
  'membership',
  'admin',
] as const satisfies readonly (keyof CredentialScopes)[];

/** Adds a scope, written `metrics`, `read=/apps` or `addresses=red`, to the earlier ones. */
function addScope(written: string, earlier: CredentialScopes = {}): CredentialScopes {
  const [, word, path] = /^([^=]*)(?:=(.*))?$/s.exec(written) ?? [];
  const name = SCOPES.find((scope) => scope === word);
  if (name === undefined) throw new InvalidArgumentError(`expected one of ${SCOPES.join(', ')}`);
  if (path === undefined) return { ...earlier, [name]: true };
  if (name !== 'read' && name !== 'write' && name !== 'addresses')
    throw new InvalidArgumentError(`only read and write can have a path; use --scope ${name}`);
  if (name !== 'addresses' && !path.startsWith('/'))
    throw new InvalidArgumentError(`expected a path that starts with "/", such as ${name}=/apps`);
  const known = earlier[name] ?? [];
  return known === true ? earlier : { ...earlier, [name]: [...known, path] };
}

function describeCreated(created: ManagedCredential & { readonly token?: string }): string {
  const { name, token, expires } = created;
  const end = expires === null ? 'never expires' : `expires at ${shortTime(expires)}`;
  return token === undefined
    ? `client certificates with the name ${name} are accepted now. This authorization ${end}.`
    : `${token}\n\nThis is the token of ${name}. It ${end}. Save it now: it is never shown again.`;
}

const HEADINGS = ['NAME', 'TYPE', 'CREATED', 'EXPIRES', 'SCOPES'];

function rowOf({ name, type, created, expires, scopes }: ManagedCredential): string[] {
  return [
    name,
    type,
    shortTime(created),
    expires === null ? 'never' : shortTime(expires),
    formatScopes(scopes),
  ];
}

/** Writes scopes as `--scope` reads them. */
function formatScopes(scopes: CredentialScopes): string {
  return SCOPES.flatMap((name) => {
    const allowed = scopes[name];
    if (allowed === undefined) return [];
    return allowed === true ? [name] : allowed.map((path) => `${name}=${path}`);
  }).join(' ');
}
