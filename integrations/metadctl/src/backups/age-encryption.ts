import { type Decrypt, nameOfFile, readUserText } from '@metad/cluster-api/internal';
import { FileError } from '@metad/cluster-api/internal/file-error';
import { StoreError } from '@metad/kv-store';
import { usageError } from '../framework/command-error.ts';

// Encrypts and decrypts backups with age (age-encryption.org). In its terms, a recipient is a public key, and an
// identity is a private key.

export type Encrypt = (plain: AsyncIterable<Uint8Array>) => AsyncIterable<Uint8Array>;

const MAX_RECIPIENTS = 32;
const MAX_IDENTITIES = 100;
const MAX_IDENTITY_FILE_BYTES = 1024 * 1024;
/**
 * The library keeps an age header in memory, however long it is. A header for 32 post-quantum recipients has 50 KiB.
 */
const MAX_HEADER_BYTES = 1024 * 1024;

/**
 * Returns a function that encrypts for the values of `--recipient`. Each value has public keys, separated by commas or
 * spaces. An empty value is an error, because an unset variable must not produce an unencrypted backup.
 */
export async function encrypterFor(texts: readonly string[]): Promise<Encrypt> {
  const { Encrypter } = await import('age-encryption');
  const recipients = new Set(texts.flatMap((text) => text.match(/[^\s,]+/g) ?? ['']));
  if (recipients.size > MAX_RECIPIENTS) throw usageError(`--recipient: at most ${MAX_RECIPIENTS} keys`);
  if (new Set([...recipients].map((one) => /^age1(?:tag)?pq1/.test(one))).size > 1)
    throw usageError('--recipient: post-quantum keys cannot be mixed with other keys; pass only one kind');
  const encrypter = new Encrypter();
  for (const recipient of recipients) {
    try {
      encrypter.addRecipient(recipient);
      // Some invalid keys fail only when they are used.
      await encrypter.encrypt('');
    } catch {
      throw usageError(`--recipient: ${describeWrongRecipient(recipient)}`);
    }
  }
  return async function* (plain) {
    yield* await encrypter.encrypt(ReadableStream.from(plain));
  };
}

function describeWrongRecipient(text: string): string {
  if (/^AGE-SECRET-KEY-/i.test(text))
    return 'this is a private key; pass its public key, which age-keygen -y FILE prints';
  if (text.startsWith('ssh-')) return 'SSH keys are not supported; generate a key with age-keygen';
  return `expected a public key from age-keygen, which begins with age1, not ${JSON.stringify(text.slice(0, 100))}`;
}

/**
 * Returns a function that decrypts with the private keys in `files`, which come from age-keygen. Throws a FileError,
 * which never repeats their content.
 */
export async function decrypterFor(files: readonly string[]): Promise<Decrypt> {
  const { Decrypter } = await import('age-encryption');
  const identities = files.flatMap(readIdentities);
  if (identities.length > MAX_IDENTITIES) throw new FileError(`--identity: at most ${MAX_IDENTITIES} keys`);
  const newDecrypter = () => {
    const decrypter = new Decrypter();
    for (const { key, location } of identities) {
      try {
        decrypter.addIdentity(key);
      } catch {
        throw new FileError(`${location}: ${describeWrongIdentity(key)}`);
      }
    }
    return decrypter;
  };
  // Reports an invalid key now, before any backup is read. Each backup then gets a decrypter of its own.
  newDecrypter();
  return async function* (input, name) {
    const decrypter = newDecrypter();
    // Identities are tried in order. So this last one, which throws a helpful error, is reached only if no real key
    // fits.
    decrypter.addIdentity({
      unwrapFileKey() {
        const keys = files.map(nameOfFile).join(' or ');
        throw new StoreError(
          'io',
          `${name} is not encrypted for a key in ${keys}; pass the private key that matches a --recipient of this backup`,
        );
      },
    });
    // Counts the input while the library reads the age header. Null once the header is read: the rest has no limit.
    let headerBytes: number | null = 0;
    let hasInputFailed = false;
    async function* withHeaderLimit(): AsyncIterable<Buffer> {
      try {
        for await (const chunk of input) {
          yield chunk;
          if (headerBytes !== null) headerBytes += chunk.length;
          if ((headerBytes ?? 0) > MAX_HEADER_BYTES) return;
        }
      } catch (error) {
        hasInputFailed = true;
        throw error;
      }
    }
    try {
      const plain = await decrypter.decrypt(ReadableStream.from(withHeaderLimit()));
      headerBytes = null;
      for await (const { buffer, byteOffset, length } of plain) yield Buffer.from(buffer, byteOffset, length);
    } catch (error) {
      if (hasInputFailed || error instanceof StoreError) throw error;
      const part =
        headerBytes === null
          ? 'its encrypted content fails the integrity check'
          : 'its age header is invalid';
      throw new StoreError('damaged', `${name} is damaged or truncated: ${part}; use another backup`);
    }
  };
}

/** Returns the public keys of the private keys in `files`. Skips lines that are none. */
export async function recipientsOf(files: readonly string[]): Promise<string[]> {
  const { identityToRecipient } = await import('age-encryption');
  const outcomes = await Promise.allSettled(
    files.flatMap(readIdentities).map(({ key }) => identityToRecipient(key)),
  );
  return outcomes.flatMap((outcome) => (outcome.status === 'fulfilled' ? outcome.value : []));
}

function readIdentities(file: string): { readonly key: string; readonly location: string }[] {
  const identities = readUserText(file, MAX_IDENTITY_FILE_BYTES)
    .split(/\r\n?|\n/)
    .map((line, at) => ({ key: line.trim(), location: `${nameOfFile(file)}:${at + 1}` }))
    // age-keygen writes the public key to the terminal, from where it may be copied with the rest.
    .filter(({ key }) => !/^(?:$|#|Public key: )/.test(key));
  if (identities.length > 0) return identities;
  throw new FileError(`${nameOfFile(file)} has no private key; pass a file from age-keygen`);
}

function describeWrongIdentity(line: string): string {
  if (line.startsWith('age1'))
    return 'this is a public key; pass the file with the private key, AGE-SECRET-KEY-1…';
  if (line.startsWith('AGE-SECRET-KEY-')) return 'this private key is incomplete, or has a typing error';
  return 'expected a private key, AGE-SECRET-KEY-1…; if decryption needs a passphrase, an SSH key or a plugin, decrypt with age -d and pipe the result to metadctl';
}
