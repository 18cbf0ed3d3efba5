import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { skipFor } from '../skips.ts';
import { install } from './debian.ts';
import { commandsIn } from './document.ts';
import { ROOT, sh } from './shell.ts';

// The page runs as written, in a network namespace. Each further attempt prints one line: `NAME: RESULT`.

const hasVault = (await sh('command -v vault || true')).trim() !== '';

const PROGRAMS = ['metad', 'metadctl']
  .map((name) => `${name}() { '${process.execPath}' '${ROOT}/packages/cluster-api/bin/${name}.js' "$@"; }`)
  .join('\n');

const ATTEMPTS = String.raw`
echo
ask() { curl -sf --retry 5 --interface "$1" -H 'Content-Type: application/json' -d "$2" http://127.0.0.1:8080/identity/token; }
login() { curl -s -d "{\"role\": \"web\", \"jwt\": \"$(cat "$1")\"}" $VAULT_ADDR/v1/auth/jwt/login; }
try() {
  echo "vault, $1: $(login "$2")"
  echo "pyjwt, $1: $(/usr/bin/python3 '${import.meta.dirname}/verify-token.py' http://127.0.0.1:9611 vault "$2")"
}
try 'the right host' token

metadctl host add db-1 127.0.0.12 --audience vault --claim role=db
ask 127.0.0.12 '{"audience": "vault"}' > other-host
try 'another host' other-host

metadctl host edit web-1 --audience vault --audience aws
ask 127.0.0.11 '{"audience": "aws"}' > other-audience
try 'another audience' other-audience

metadctl identity setup --algorithms RS256,ES256
ask 127.0.0.11 '{"audience": "vault", "algorithm": "ES256"}' > elliptic
try ES256 elliptic

metadctl identity setup --lifetime 5s
ask 127.0.0.11 '{"audience": "vault"}' > short
while login short | grep -q client_token; do sleep 1; done
try expired short

metadctl identity withdraw all --yes
VAULT_TOKEN=root vault write auth/jwt/config oidc_discovery_url=http://127.0.0.1:9611 jwt_supported_algs=RS256,ES256
metadctl identity setup
try withdrawn token
`;

describe(
  'the page on Vault',
  skipFor(hasVault ? null : 'vault is not on the PATH; conda-forge has it'),
  () => {
    let output = '';
    const resultOf = (name: string) => output.split('\n').find((line) => line.startsWith(`${name}: `));

    beforeAll(async () => {
      await install('python3-jwt', 'python3-cryptography', 'curl', 'iproute2');
      const folder = mkdtempSync(join(tmpdir(), 'metad-vault-'));
      const script = [
        'ip link set lo up',
        PROGRAMS,
        ...commandsIn('docs/operations/vault.md'),
        ATTEMPTS,
      ].join('\n');
      // No process outlives these namespaces. Without the environment, nothing uses a proxy or another Vault.
      const isolated = 'timeout 300 unshare --net --pid --fork --kill-child env -i PATH="$PATH" HOME="$1"';
      output = await sh(`cd "$1" && ${isolated} bash -eo pipefail -c "$2"`, folder, script).finally(() =>
        rmSync(folder, { recursive: true }),
      );
    });

    test('ends with the secret', () => {
      expect(output).toMatch(/^correct-horse$/m);
    });

    test.for([
      ['the right host', '"client_token"', 'RS256 web-1 default web'],
      ['ES256', '"client_token"', 'ES256 web-1 default web'],
      ['another host', 'does not match any associated bound claim', 'RS256 db-1 default db'],
      ['another audience', 'invalid audience', 'InvalidAudienceError'],
      ['expired', 'token is expired', 'ExpiredSignatureError'],
      ['withdrawn', 'error verifying token signature', 'PyJWKClientError'],
    ] as const)('%s: Vault says %s, and PyJWT %s', ([name, vault, pyjwt]) => {
      expect(resultOf(`vault, ${name}`)).toContain(vault);
      expect(resultOf(`pyjwt, ${name}`)).toContain(pyjwt);
    });
  },
);
