import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { readUserText, reasonOf } from '@metad/cluster-api/internal';
import { createDirectory, writeDurably } from '@metad/kv-store/internal';
import { SIGNING_ALGORITHMS } from '@metad/kv-store/internal/vm';
import type { Discovery } from '@metad/metad-api/client';
import { CONFIGURATION_PATH, KEY_SET_PATH } from '@metad/metad-api/internal/vm';
import type { Command } from 'commander';
import type { errors as JoseErrors, JWTVerifyOptions } from 'jose';
import { printable } from '../../../operator-shared/src/text.ts';
import { CommandError, notFound } from '../framework/command-error.ts';
import { manageCommand, withClient } from '../framework/manage-command.ts';
import { formatTable } from '../framework/output.ts';

// `identity export` and `identity verify` use only the public OpenID configuration and key set (JWKS). So they need no
// credential.

export const IDENTITY_OFF = 'identity is off; turn it on with metadctl identity setup --issuer URL';

const MAX_TOKEN_FILE_BYTES = 1024 * 1024;
const TIME_CLAIMS = ['iat', 'nbf', 'exp'];

export function exportCommand(): Command {
  return manageCommand(
    'export',
    'Write the OpenID configuration and the public signing keys (JWKS) as static files for a web server.',
  )
    .argument(
      '<folder>',
      'Folder to write the files to. Your web server must serve this folder at the issuer URL',
    )
    .sessionAction(async (session, folder: string) => {
      const keyFile = join(folder, KEY_SET_PATH);
      const discovery = await session.client.identity.discovery({ signal: session.signal });
      // Otherwise the web server would show the withdrawn keys for ever.
      if (discovery === null && existsSync(keyFile)) {
        publish(keyFile, { keys: [] });
        session.warn(`removed all keys from ${printable(keyFile)}, because identity tokens are disabled`);
      }
      const { configuration, keySet } = enabled(discovery);
      const files = [publish(keyFile, keySet), publish(join(folder, CONFIGURATION_PATH), configuration)];
      const text = () => files.map(printable).join('\n');
      session.show({ files }, { table: text, value: text });
    });
}

/** Replaces a file in one step, so that the server never shows a part of it. */
function publish(file: string, document: object): string {
  createDirectory(dirname(file), 'the folder', 0o777);
  try {
    writeDurably(file, `${JSON.stringify(document, null, 2)}\n`, { mode: 0o666 });
    return file;
  } catch (error) {
    throw new CommandError(`cannot write ${file}: ${reasonOf(error)}`);
  }
}

export function verifyCommand(): Command {
  return manageCommand(
    'verify',
    "Check the signature, issuer and validity period of an identity token (JWT), and show the token's claims.",
  )
    .argument('<file>', 'File with the token, or - for standard input')
    .option(
      '--audience <audience>',
      'Also check that the token was issued for this audience (the "aud" claim)',
    )
    .action((file: string, { audience }: { readonly audience?: string }, command: Command) => {
      const token = readUserText(file, MAX_TOKEN_FILE_BYTES).trim();
      return withClient(command, async (session) => {
        const discovery = await session.client.identity.discovery({ signal: session.signal });
        const claims = await verify(token, enabled(discovery), audience);
        const rows = Object.entries(claims).map(([name, value]) =>
          [
            `${name}:`,
            TIME_CLAIMS.includes(name) ? new Date(Number(value) * 1000).toISOString() : String(value),
          ].map(printable),
        );
        session.show(claims, { table: () => formatTable(rows), value: () => String(claims.sub) });
      });
    });
}

async function verify(
  token: string,
  { configuration: { issuer }, keySet }: Discovery,
  audience: string | undefined,
): Promise<Readonly<Record<string, unknown>>> {
  const { createLocalJWKSet, errors, jwtVerify } = await import('jose');
  const keys = createLocalJWKSet({ keys: [...keySet.keys] });
  const expected = {
    issuer,
    algorithms: [...SIGNING_ALGORITHMS],
    ...(audience !== undefined && { audience }),
  };
  try {
    return (await jwtVerify(token, keys, expected)).payload;
  } catch (error) {
    if (!(error instanceof errors.JOSEError)) throw error;
    let reason = error.message;
    if (error instanceof errors.JWTClaimValidationFailed) reason = describeTokenClaim(error, expected);
    if (error instanceof errors.JWTExpired) reason = 'it has expired';
    if (error instanceof errors.JWKSNoMatchingKey)
      reason = 'its signing key was withdrawn, has expired, or belongs to another cluster';
    throw new CommandError(`the token is not valid: ${printable(reason)}`);
  }
}

/** Says which JWT claim is wrong, in a token whose signature is valid. */
function describeTokenClaim(
  { claim, payload }: JoseErrors.JWTClaimValidationFailed,
  expected: JWTVerifyOptions,
): string {
  if (claim === 'iss') return `its issuer is ${payload.iss}, not ${expected.issuer}`;
  if (claim === 'aud') return `its audience is ${payload.aud}, not ${expected.audience}`;
  return claim === 'nbf' ? "it is not valid yet; check this machine's clock" : `its claim ${claim} is wrong`;
}

function enabled(discovery: Discovery | null): Discovery {
  if (discovery === null) throw notFound(IDENTITY_OFF);
  return discovery;
}
