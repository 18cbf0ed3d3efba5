import { generateHybridIdentity, generateX25519Identity, identityToRecipient } from 'age-encryption';
import { expect, test } from 'vitest';
import { encrypterFor } from '../../src/backups/age-encryption.ts';

test('each kind of key is accepted alone, and a mix is refused with its cause', async () => {
  const identities = await Promise.all([generateHybridIdentity(), generateX25519Identity()]);
  const recipients = await Promise.all(identities.map(identityToRecipient));
  for (const recipient of recipients) await expect(encrypterFor([recipient])).resolves.toBeTypeOf('function');
  await expect(encrypterFor(recipients)).rejects.toThrow('post-quantum keys cannot be mixed');
});
