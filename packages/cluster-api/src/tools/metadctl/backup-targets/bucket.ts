import { createHash } from 'node:crypto';
import { PassThrough, type Readable } from 'node:stream';
import { StoreError } from '@metad/kv-store';
import { withTemporaryCopy } from '../../../common/backup-streams/temporary-copy.ts';
import { CommandError, EXIT } from '../framework/command-error.ts';
import { type BackupTarget, type TargetFile, withFileErrors, writePrivately } from './backup-target.ts';
import { describeConnectionError, documentOf, requestS3, S3Refusal, textsIn } from './s3-request.ts';
import { readS3Settings, type S3Settings } from './s3-settings.ts';

/** S3's limit for one PUT. There is no multipart upload. */
const MAX_OBJECT_BYTES = 5 * 1024 ** 3;
/** An S3 key has at most 1,024 bytes, and must also hold the name of a backup. */
const MAX_PREFIX_BYTES = 800;
const MAX_PAGES = 200;

const NO_S3 = 'check that AWS_ENDPOINT_URL is an S3 endpoint';

/** A backup target that is a prefix in an S3 bucket. It is treated as a folder, whether or not it ends in `/`. */
export class Bucket implements BackupTarget {
  readonly location: string;
  readonly #prefix: string;
  readonly #server: { readonly settings: S3Settings; readonly signal: AbortSignal };

  /** Throws a CommandError if the URL or the AWS variables are invalid. */
  constructor(url: string, signal: AbortSignal) {
    const [, bucket, path = ''] = /^s3:\/\/([a-z\d][\w.-]{1,254})(?:\/(.*))?$/i.exec(url) ?? [];
    if (bucket === undefined)
      throw new CommandError(
        'expected a path or s3://BUCKET/PREFIX; other URLs are not supported',
        EXIT.usage,
      );
    this.#prefix = path === '' ? '' : path.replace(/\/?$/, '/');
    // Servers and URL parsers disagree about such keys.
    if (/(?:^|\/)\.{0,2}\/|\p{C}/u.test(this.#prefix) || Buffer.byteLength(this.#prefix) > MAX_PREFIX_BYTES)
      throw new CommandError(
        `s3://${bucket}: a prefix has at most ${MAX_PREFIX_BYTES} bytes, no control characters, and no part that is empty, "." or ".."`,
        EXIT.usage,
      );
    this.location = `s3://${bucket}/${this.#prefix}`;
    this.#server = { settings: readS3Settings(bucket, process.env), signal };
  }

  async list(namePrefix: string): Promise<TargetFile[]> {
    const failure = `cannot list ${this.location}`;
    const first = { 'list-type': '2', prefix: this.#prefix + namePrefix, delimiter: '/' };
    const files: TargetFile[] = [];
    let query: Readonly<Record<string, string>> = first;
    for (let pages = 0; pages < MAX_PAGES; pages += 1) {
      const page = await requestS3(this.#server, { method: 'GET', key: '', query, failure }, documentOf);
      if (!page.includes('</ListBucketResult>'))
        throw new CommandError(`${failure}: the answer is no listing; ${NO_S3}`);
      files.push(...this.#filesIn(page, first.prefix));
      if (textsIn(page, 'IsTruncated')[0] !== 'true') return files;
      const [token] = textsIn(page, 'NextContinuationToken');
      if (!token) throw new CommandError(`${failure}: the server does not support ListObjectsV2`);
      query = { ...first, 'continuation-token': token };
    }
    throw new CommandError(
      `${failure}: the listing has more than ${MAX_PAGES} pages; remove old backups, or use another prefix`,
    );
  }

  #filesIn(page: string, keyPrefix: string): TargetFile[] {
    return page
      .split('<Contents>')
      .slice(1)
      .flatMap((item) => {
        const [key = ''] = textsIn(item, 'Key');
        const name = key.slice(this.#prefix.length);
        const isDirectChild = key.startsWith(keyPrefix) && !name.includes('/');
        return isDirectChild ? [{ name, bytes: Number(textsIn(item, 'Size')[0] ?? 0) }] : [];
      });
  }

  /**
   * Uploads with one signed PUT. Its headers need the size and the hashes of the body, so the content goes into a
   * temporary file first.
   */
  store(name: string, content: AsyncIterable<Uint8Array>): Promise<number> {
    const failure = `cannot store ${this.location}${name}`;
    const [sha256, md5] = [createHash('sha256'), createHash('md5')];
    let bytes = 0;
    async function* measured(): AsyncIterable<Uint8Array> {
      for await (const chunk of content) {
        bytes += chunk.length;
        if (bytes > MAX_OBJECT_BYTES)
          throw new CommandError(`${failure}: it is larger than 5 GiB; back up to a folder`);
        sha256.update(chunk);
        md5.update(chunk);
        yield chunk;
      }
    }
    return withTemporaryCopy({ name }, async (file) => {
      await withFileErrors(file, () => writePrivately(file, measured()));
      const body = { file, bytes, sha256: sha256.digest('hex'), md5: md5.digest('base64') };
      await requestS3(
        this.#server,
        { method: 'PUT', key: this.#prefix + name, body, failure },
        async (response) => {
          await documentOf(response);
          // The web console of a store may answer every request with 200.
          if (response.headers.etag === undefined || response.headers['content-type']?.includes('html'))
            throw new CommandError(`${failure}: the server has not confirmed the object; ${NO_S3}`);
        },
      );
      return bytes;
    });
  }

  async remove(name: string): Promise<void> {
    const failure = `cannot remove ${this.location}${name}`;
    try {
      await requestS3(this.#server, { method: 'DELETE', key: this.#prefix + name, failure }, documentOf);
    } catch (error) {
      if (!(error instanceof S3Refusal && error.code === 'NoSuchKey')) throw error;
    }
  }

  async read(name: string): Promise<Readable> {
    const failure = `cannot read ${this.location}${name}`;
    const request = { method: 'GET', key: this.#prefix + name, failure } as const;
    const response = await requestS3(this.#server, request, (arrived) => arrived);
    const body = new PassThrough().once('close', () => response.destroy());
    response.on('error', (error) =>
      body.destroy(new StoreError('io', `${failure}: ${describeConnectionError(error)}; try again`)),
    );
    return response.pipe(body);
  }
}
