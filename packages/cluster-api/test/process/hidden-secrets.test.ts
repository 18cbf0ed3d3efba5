import { generateKeyPairSync, randomBytes } from 'node:crypto';
import { nodeId } from '@metad/raft-core';
import { expect, onTestFinished, test, vi } from 'vitest';
import { runCommandLine } from '../../../../integrations/metadctl/src/command-line.ts';
import { loadConfig } from '../../src/config/load-config.ts';
import { formatInvitation } from '../../src/invitations/invitation-text.ts';
import { newSecret } from '../../src/invitations/key-pair.ts';
import { withoutTokens } from '../../src/process/hidden-secrets.ts';

const voters = [{ id: nodeId(1), addr: '127.0.0.1:1', key: newSecret() }];
const SECRETS = {
  invitation: formatInvitation({ secret: newSecret(), roster: { cluster: 'ours', serial: 1, voters } }),
  credential: `metad_A${randomBytes(24).toString('base64url').slice(1)}`,
  hex: randomBytes(32).toString('hex'),
  base64: randomBytes(32).toString('base64'),
  key: String(generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' })),
};
const middleOf = (secret: string) => secret.slice(secret.length / 2, secret.length / 2 + 12);

function errorOf(...args: string[]): string {
  const outcome = loadConfig(args, {});
  return outcome.type === 'exit' ? outcome.output : '';
}

test.for(['invitation_file', 'join', 'data_dir'])('an invitation as --%s says where it belongs', (name) => {
  expect(errorOf(`--${name}`, SECRETS.invitation).split('\n').slice(0, 2)).toEqual([
    'metad: the configuration has an error:',
    `  ${name} (--${name}): the value is an invitation; save it in a file, and start with --invitation_file FILE`,
  ]);
});

test.for(Object.entries(SECRETS))('metad repeats no %s', ([, secret]) => {
  const names = ['invitation_file', 'join', 'config', 'cluster_token_file', 'tls_key', 'listen'];
  for (const word of [secret, ...names.map((name) => `--${name}=${secret}`)]) {
    expect(errorOf(word)).toContain('the configuration has');
    expect(errorOf(word)).not.toContain(middleOf(secret));
  }
});

test.for([
  ['invitation', 'member'],
  ['invitation', 'member remove'],
  ['credential', 'status --timeout'],
  ['credential', 'status --endpoints 127.0.0.1:1 --token_file'],
  ['hex', 'status --endpoints 127.0.0.1:1 --token_file'],
] as const)('metadctl repeats no %s after %s', async ([kind, line]) => {
  const written = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  onTestFinished(() => written.mockRestore());
  const options = { print: () => undefined, interruption: () => new AbortController().signal };
  expect(await runCommandLine([...line.split(' '), SECRETS[kind]], options)).not.toBe(0);
  expect(written.mock.calls.join()).toContain('metadctl: ');
  expect(written.mock.calls.join()).not.toContain(middleOf(SECRETS[kind]));
});

test('the names of files and metrics stay', () => {
  const text = `/run/${SECRETS.hex}/token metad_invitation_file metad_${'a_'.repeat(16)}`;
  expect(withoutTokens(text)).toBe(text);
});
