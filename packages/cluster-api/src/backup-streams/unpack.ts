import { pipeline, Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { StoreError } from '@metad/kv-store';

type Chunks = AsyncIterable<Buffer>;

/** Decrypts a file in the age format. Throws a StoreError about `name`, or the error of the input. */
export type Decrypt = (input: Chunks, name: string) => Chunks;

/** Number of bytes at the start of a file that is enough to recognize each format. */
export const HEAD_BYTES = 512;

const AGE_MAGIC = 'age-encryption.org/';
const SQLITE_MAGIC = 'SQLite format 3\0';
const SQLITE_HEADER = { bytes: 100, pageSizeAt: 16, pageCountAt: 28 };

/** Compressions and archives, their magic numbers in hex, and the commands that unpack them to standard output. */
const PACKINGS = [
  { format: 'gzip', at: 0, magic: '1f8b', command: 'gzip -dc' },
  { format: 'age', at: 0, magic: hexOf(AGE_MAGIC), command: 'age -d' },
  { format: 'armored age', at: 0, magic: hexOf('-----BEGIN AGE ENCRYPTED FILE'), command: 'age -d' },
  { format: 'zstd', at: 0, magic: '28b52ffd', command: 'zstd -dc' },
  { format: 'xz', at: 0, magic: 'fd377a585a00', command: 'xz -dc' },
  { format: 'bzip2', at: 0, magic: '425a68', command: 'bzip2 -dc' },
  { format: 'lz4', at: 0, magic: '04224d18', command: 'lz4 -dc' },
  { format: 'zip', at: 0, magic: '504b0304', command: 'unzip -p' },
  { format: 'tar', at: 257, magic: '7573746172', command: 'tar -xOf' },
] as const;

function hexOf(text: string): string {
  return Buffer.from(text).toString('hex');
}

export function findPacking(head: Buffer): (typeof PACKINGS)[number] | undefined {
  return PACKINGS.find(({ at, magic }) => head.toString('hex', at).startsWith(magic));
}

/**
 * Yields the unpacked bytes of a backup, which is an SQLite database. The input may be gzipped, encrypted with age, or
 * both (gzip first). The size in the SQLite header limits the output, so that other input can't fill the disk. Throws a
 * StoreError about `name`, or the error of the input.
 */
export async function* unpack(
  input: Chunks,
  name: string,
  {
    decrypt,
    mustBeEncrypted,
  }: { readonly decrypt?: Decrypt | undefined; readonly mustBeEncrypted?: boolean } = {},
): Chunks {
  let outer = await peek(input);
  if (findPacking(outer.head)?.format === 'age') {
    const advice = 'pass its private key to metadctl verify or metadctl restore with --identity';
    if (decrypt === undefined) throw new StoreError('io', `${name} is encrypted; ${advice}`);
    outer = await peek(decrypt(outer.all, name));
  } else if (mustBeEncrypted && !AGE_MAGIC.startsWith(outer.head.toString('latin1'))) {
    // An empty input, or one that ends within age's magic text, is reported by `declaredBytes` instead.
    const advice =
      'it could be forged, so check who has write access to the backup location. To use this backup anyway, or an older one, specify its full path or URL';
    throw new StoreError('io', `${name} is not encrypted, although --identity is given; ${advice}`);
  }
  const isGzip = findPacking(outer.head)?.format === 'gzip';
  const { head, all } = isGzip ? await peek(gunzip(outer.all, name)) : outer;
  const expected = declaredBytes(head, name);
  let bytes = 0;
  for await (const chunk of all) {
    bytes += chunk.length;
    if (bytes > expected)
      throw refusal(`${name} is damaged: more data follows the expected ${expected} bytes`);
    yield chunk;
  }
  if (bytes < expected) throw refusal(`${name} is truncated: it has ${bytes} of ${expected} bytes`);
}

async function* gunzip(input: Chunks, name: string): Chunks {
  try {
    // Each error also destroys the last stream, so the iteration throws it.
    yield* pipeline(Readable.from(input), createGunzip(), () => undefined);
  } catch (error) {
    if (!(error instanceof Error && 'code' in error && String(error.code).startsWith('Z_'))) throw error;
    throw refusal(
      `${name} is ${error.code === 'Z_BUF_ERROR' ? 'truncated' : 'damaged'}: gzip: ${error.message}`,
    );
  }
}

/** Returns the size of the backup according to its SQLite header. Throws a StoreError if there is no such header. */
function declaredBytes(head: Buffer, name: string): number {
  if (head.length === 0) throw refusal(`${name} is empty`);
  const packing = findPacking(head);
  if (packing !== undefined) {
    const advice = `unpack it with "${packing.command}", and pass the result as a file or through a pipe`;
    throw new StoreError('damaged', `${name} is packed with ${packing.format}; ${advice}`);
  }
  if (AGE_MAGIC.startsWith(head.toString('latin1')))
    throw refusal(`${name} is truncated: it ends within its header`);
  if (!SQLITE_MAGIC.startsWith(head.toString('latin1', 0, SQLITE_MAGIC.length)))
    throw refusal(`${name} is not a backup of metad`);
  if (head.length < SQLITE_HEADER.bytes) throw refusal(`${name} is truncated: it ends within its header`);
  return head.readUInt16BE(SQLITE_HEADER.pageSizeAt) * head.readUInt32BE(SQLITE_HEADER.pageCountAt);
}

/** Reads the first bytes of the input as `head`. `all` yields the whole input, including those bytes. */
async function peek(input: Chunks): Promise<{ readonly head: Buffer; readonly all: Chunks }> {
  const rest = input[Symbol.asyncIterator]();
  let start = Buffer.alloc(0);
  while (start.length < HEAD_BYTES) {
    const next = await rest.next();
    if (next.done) break;
    start = Buffer.concat([start, next.value]);
  }
  async function* all(): Chunks {
    yield start;
    yield* { [Symbol.asyncIterator]: () => rest };
  }
  return { head: start.subarray(0, HEAD_BYTES), all: all() };
}

function refusal(fault: string): StoreError {
  return new StoreError('damaged', `${fault}; check the command that wrote it, or use another backup`);
}
