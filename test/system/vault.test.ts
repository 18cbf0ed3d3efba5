import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { compilePreload } from '../faults/causes/preload.ts';
import { skipFor } from '../runner/skips.ts';
import { install } from './debian.ts';
import { commandsIn } from './document.ts';
import { ROOT, sh } from './shell.ts';

// The page runs as written, in a network namespace. Each further attempt prints one line: `NAME: RESULT`.

const hasVault = (await sh('command -v vault || true')).trim() !== '';

const PROGRAMS = ['metad', 'metadctl']
  .map((name) => `${name}() { '${process.execPath}' '${ROOT}/packages/cluster-api/bin/${name}.js' "$@"; }`)
  .join('\n');

const clock = compilePreload('jumping-clock');

const ATTEMPTS = String.raw`
echo
ask() { curl -sf --retry 5 --interface "$1" -H 'Content-Type: application/json' -d "$2" http://127.0.0.1:8080/identity/token; }
login() { curl -s -d "{\"role\": \"web\", \"jwt\": \"$(cat "$1")\"}" $VAULT_ADDR/v1/auth/jwt/login; }
try() {
  echo "vault, $1: $(login "$2")"
  echo "pyjwt, $1: $(/usr/bin/python3 '${import.meta.dirname}/verify-token.py' http://127.0.0.1:9611 vault "$2")"
}
try 'the right host' token

echo -4 > clock
ask 127.0.0.11 '{"audience": "vault"}' > fresh
LD_PRELOAD='${'library' in clock ? clock.library : ''}' FAULT_CLOCK=clock try 'a clock that is behind' fresh
echo "renewed for: $(VAULT_TOKEN=$login vault token renew -increment=700h -format=json | grep lease_duration | tail -1)"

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
while login short | grep client_token > /dev/null; do sleep 1; done
try expired short

metadctl identity withdraw all --yes
refresh_keys
try withdrawn token

metadctl identity setup --lifetime 5m
id=$(metadctl host show web-1 -o json | grep -o 'h-[0-9a-f]\{24\}' | head -1)
VAULT_TOKEN=root vault write auth/jwt/role/web role_type=jwt bound_subject="$id"
ask 127.0.0.11 '{"audience": "vault"}' > bound
try 'the bound host' bound
metadctl host remove web-1 --yes
metadctl host add web-1 127.0.0.11 --audience vault --claim role=web
ask 127.0.0.11 '{"audience": "vault"}' > later
try 'a later host of the name' later

metadctl identity disable --yes
echo "off, cached: $(login bound)"
refresh_keys
echo "off, fetched: $(login bound)"
`;

describe(
  'the page on Vault',
  skipFor(
    hasVault ? ('missing' in clock ? clock.missing : null) : 'vault is not on the PATH; conda-forge has it',
  ),
  () => {
    let output = '';
    const resultOf = (name: string) => output.split('\n').find((line) => line.startsWith(`${name}: `));

    beforeAll(async () => {
      await install('python3-jwt', 'python3-cryptography', 'curl', 'iproute2');
      const folder = mkdtempSync(join(tmpdir(), 'metad-vault-'));
      const script = [
        'ip link set lo up',
        PROGRAMS,
        ...commandsIn('docs/operations/identity.md', '## Log in to Vault'),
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

    test('a Vault token cannot be renewed beyond ten minutes', () => {
      const seconds = Number(/\d+/.exec(resultOf('renewed for') ?? '')?.[0]);
      expect(seconds).toBeGreaterThan(0);
      expect(seconds).toBeLessThanOrEqual(600);
    });

    test('after identity disable, Vault accepts a token until it is made to fetch the key set', () => {
      expect(resultOf('off, cached')).toContain('"client_token"');
      expect(resultOf('off, fetched')).toContain('error verifying token signature');
    });

    test.for([
      ['a clock that is behind', '"client_token"', 'RS256 web-1 default web'],
      ['the bound host', '"client_token"', 'RS256 web-1 default web'],
      ['a later host of the name', 'invalid subject', 'RS256 web-1 default web'],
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
