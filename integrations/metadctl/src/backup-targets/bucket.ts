import { createHash } from 'node:crypto';
import { PassThrough, type Readable } from 'node:stream';
import { withTemporaryCopy } from '@metad/cluster-api/internal';
import { StoreError } from '@metad/kv-store';
import { CommandError, usageError } from '../framework/command-error.ts';
import {
  type BackupTarget,
  type TargetFile,
  toPlaceName,
  withFileErrors,
  writePrivately,
} from './backup-target.ts';
import {
  describeConnectionError,
  documentOf,
  requestS3,
  S3Refusal,
  type S3Server,
  s3ServerOf,
  textsIn,
} from './s3-request.ts';
import { ENCRYPTION_HEADER, readS3Settings } from './s3-settings.ts';

/** S3's limit for one PUT. There is no multipart upload. */
const MAX_OBJECT_BYTES = 5 * 1024 ** 3;
/** An S3 key has at most 1,024 bytes, and must also hold the name of a backup. */
const MAX_PREFIX_BYTES = 800;
const MAX_PAGES = 200;

const NO_S3 = 'check that AWS_ENDPOINT_URL is an S3 endpoint';
const NO_BUCKET_IN_ENDPOINT = 'AWS_ENDPOINT_URL must name only the server, without the bucket';

/** A backup target that is a prefix in an S3 bucket. It is treated as a folder, whether or not it ends in `/`. */
export class Bucket implements BackupTarget {
  readonly location: string;
  /** The listings of Amazon S3 are current, but those of OpenStack Swift may lag. */
  readonly listingPausesMs = [500, 2_000, 5_000, 10_000];
  readonly missingAdvice: string;
  readonly #prefix: string;
  readonly #server: S3Server;

  /** Throws a CommandError if the URL or the AWS variables are invalid. */
  constructor(url: string, signal: AbortSignal) {
    const [, bucket, path = ''] = /^s3:\/\/([a-z\d][\w.-]{1,254})(?:\/(.*))?$/i.exec(url) ?? [];
    if (bucket === undefined)
      throw usageError('expected a path or s3://BUCKET/PREFIX; other URLs are not supported');
    this.#prefix = path === '' ? '' : path.replace(/\/?$/, '/');
    // Servers and URL parsers disagree about such keys.
    if (/(?:^|\/)\.{0,2}\/|\p{C}/u.test(this.#prefix) || Buffer.byteLength(this.#prefix) > MAX_PREFIX_BYTES)
      throw usageError(
        `s3://${bucket}: a prefix must have at most ${MAX_PREFIX_BYTES} bytes, no control characters, and no part that is empty, "." or ".."`,
      );
    this.location = `s3://${bucket}/${this.#prefix}`;
    this.#server = s3ServerOf(readS3Settings(bucket, process.env), signal);
    this.missingAdvice = this.#server.settings.repeatsBucket
      ? NO_BUCKET_IN_ENDPOINT
      : 'check AWS_ENDPOINT_URL, and whether something else removes objects from the bucket';
  }

  /** Two providers may each have a bucket of this name. */
  async placeName(): Promise<string> {
    const { server } = this.#server.settings;
    return toPlaceName(server === undefined ? this.location : `${this.location}@${server}`);
  }

  async list(namePrefix: string): Promise<TargetFile[]> {
    const failure = `cannot list ${this.location}`;
    const first = { 'list-type': '2', prefix: this.#prefix + namePrefix, delimiter: '/' };
    const files: TargetFile[] = [];
    let query: Readonly<Record<string, string>> = first;
    for (let pages = 0; pages < MAX_PAGES; pages += 1) {
      const page = await this.#readPage(query, failure);
      if (!page.includes('</ListBucketResult>'))
        throw new CommandError(
          `${failure}: the response is not a bucket listing; ${this.#server.settings.repeatsBucket ? NO_BUCKET_IN_ENDPOINT : NO_S3}`,
        );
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

  async #readPage(query: Readonly<Record<string, string>>, failure: string): Promise<string> {
    try {
      return await requestS3(this.#server, { method: 'GET', key: '', query, failure }, documentOf);
    } catch (error) {
      // If AWS_ENDPOINT_URL ends in the bucket's name, the server reads our listing as a request for an object of that
      // name. It returns NoSuchKey, or 403 if the access key may not list. Blame the URL then, not a missing
      // permission.
      const isMisread =
        error instanceof S3Refusal &&
        (error.code === 'NoSuchKey' || (this.#server.settings.repeatsBucket && error.status < 500));
      throw isMisread ? new CommandError(`${error.message}; ${NO_BUCKET_IN_ENDPOINT}`) : error;
    }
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
  store(name: string, content: AsyncIterable<Uint8Array>, warn: (text: string) => void): Promise<number> {
    const failure = `cannot store ${this.location}${name}`;
    const [sha256, md5] = [createHash('sha256'), createHash('md5')];
    let bytes = 0;
    async function* measured(): AsyncIterable<Uint8Array> {
      for await (const chunk of content) {
        bytes += chunk.length;
        if (bytes > MAX_OBJECT_BYTES)
          throw new CommandError(
            `${failure}: the backup is larger than the upload limit of 5 GiB; back up to a folder`,
          );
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
          // PutObject succeeds with a status and no document. Its Content-Type means nothing: Swift sends text/html.
          // But the web console of a store may respond to every request with 200 and a page.
          if (/<(?:!doctype html|html|error)\b/i.test(await documentOf(response)))
            throw new CommandError(`${failure}: the server did not confirm the upload; ${NO_S3}`);
          if (ENCRYPTION_HEADER in this.#server.settings.encryption && !response.headers[ENCRYPTION_HEADER])
            warn(
              'the server has not confirmed the server-side encryption that AWS_S3_SSE requests, so it may not have applied that encryption',
            );
        },
      );
      return bytes;
    });
  }

  /** It deletes no version: versioning is there to protect the backups from whoever has this key. */
  async remove(name: string): Promise<'removed' | 'hidden'> {
    const failure = `cannot remove ${this.location}${name}`;
    const request = { method: 'DELETE', key: this.#prefix + name, failure } as const;
    try {
      return await requestS3(this.#server, request, async (response) => {
        await documentOf(response);
        const { 'x-amz-delete-marker': isMarker, 'x-amz-version-id': version = 'null' } = response.headers;
        return isMarker === 'true' || version !== 'null' ? 'hidden' : 'removed';
      });
    } catch (error) {
      if (error instanceof S3Refusal && error.code === 'NoSuchKey') return 'removed';
      throw error;
    }
  }

  async read(name: string): Promise<Readable> {
    const failure = `cannot read ${this.location}${name}`;
    const request = { method: 'GET', key: this.#prefix + name, failure } as const;
    const response = await requestS3(this.#server, request, (arrived) => arrived).catch((error: unknown) => {
      if (!(error instanceof S3Refusal && error.code === 'NoSuchKey')) throw error;
      throw new CommandError(`${error.message}; if this is a prefix, add a trailing /`);
    });
    const body = new PassThrough().once('close', () => response.destroy());
    response.on('error', (error) =>
      body.destroy(new StoreError('io', `${failure}: ${describeConnectionError(error)}; try again`)),
    );
    return response.pipe(body);
  }
}
