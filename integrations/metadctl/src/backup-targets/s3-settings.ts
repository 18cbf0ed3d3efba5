import { isIP } from 'node:net';
import { readUserBytes } from '@metad/cluster-api/internal';
import { usageError } from '../framework/command-error.ts';
import { proxyFor, type S3Proxy } from './s3-proxy.ts';

export interface S3Settings {
  /** The URL of the bucket. It ends in `/`. */
  readonly base: string;
  /** The host and the port of the endpoint. Undefined: it is Amazon S3, where the name of a bucket is unique. */
  readonly server: string | undefined;
  /** Whether the path of the endpoint ends in the bucket. The server then takes that name for a part of each key. */
  readonly repeatsBucket: boolean;
  readonly proxy: S3Proxy | undefined;
  /** The headers of an upload that request server-side encryption. */
  readonly encryption: Readonly<Record<string, string>>;
  readonly region: string;
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
  readonly ca?: Buffer;
}

export const ENCRYPTION_HEADER = 'x-amz-server-side-encryption';

/** Amazon's partitions with a domain of their own, by the first part of their regions' names. */
const DOMAINS = new Map([
  ['cn', 'amazonaws.com.cn'],
  ['eusc', 'amazonaws.eu'],
]);

const MAX_CA_BYTES = 1024 * 1024;

/**
 * Reads the settings for a bucket from the AWS_ environment variables. Throws a CommandError or a FileError.
 *
 * Unlike the AWS SDK, it tries no other provider of credentials. On a machine of this cluster, the instance metadata
 * address may be metad itself, or a service with somebody else's keys.
 */
export function readS3Settings(bucket: string, env: NodeJS.ProcessEnv): S3Settings {
  const accessKeyId = readVariable(env, 'AWS_ACCESS_KEY_ID');
  const secretAccessKey = readVariable(env, 'AWS_SECRET_ACCESS_KEY');
  if (accessKeyId === undefined || secretAccessKey === undefined)
    throw usageError(
      'a bucket needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY; AWS profiles and instance roles are not used',
    );
  const region = readVariable(env, 'AWS_REGION') ?? readVariable(env, 'AWS_DEFAULT_REGION') ?? 'us-east-1';
  if (!/^[\w-]{1,64}$/.test(region))
    throw usageError(`AWS_REGION: expected a name such as eu-central-1, not ${JSON.stringify(region)}`);
  const sessionToken = readVariable(env, 'AWS_SESSION_TOKEN');
  const endpoint = readEndpoint(env);
  const base = baseOf(bucket, endpoint, region, env);
  return {
    base,
    server: endpoint?.host,
    repeatsBucket: endpoint?.pathname.replace(/\/?$/, '/').endsWith(`/${bucket}/`) ?? false,
    proxy: proxyFor(new URL(base), env),
    encryption: readEncryption(env),
    region,
    accessKeyId,
    secretAccessKey,
    ...(sessionToken !== undefined && { sessionToken }),
    ...(env.AWS_CA_BUNDLE ? { ca: readUserBytes(env.AWS_CA_BUNDLE, MAX_CA_BYTES) } : {}),
  };
}

/**
 * Reads and trims a variable: a Kubernetes Secret that was created from a file often ends in a line break. The value
 * may be secret, so the error does not repeat it.
 */
function readVariable(env: NodeJS.ProcessEnv, name: string): string | undefined {
  const value = env[name]?.trim() || undefined;
  if (value === undefined || /^[!-~]{1,8192}$/.test(value)) return value;
  throw usageError(`${name}: expected up to 8192 visible ASCII characters without spaces`);
}

/** No AWS tool has variables for this, so the names follow `AWS_S3_ADDRESSING_STYLE`. */
function readEncryption(env: NodeJS.ProcessEnv): S3Settings['encryption'] {
  const key = readVariable(env, 'AWS_S3_SSE_KMS_KEY_ID');
  const method = readVariable(env, 'AWS_S3_SSE') ?? (key && 'aws:kms');
  if (method === undefined) return {};
  if (!['AES256', 'aws:kms', 'aws:kms:dsse'].includes(method))
    throw usageError('AWS_S3_SSE: expected AES256, aws:kms or aws:kms:dsse');
  if (key === undefined) return { [ENCRYPTION_HEADER]: method };
  if (method === 'AES256') throw usageError('AWS_S3_SSE_KMS_KEY_ID needs AWS_S3_SSE=aws:kms, not AES256');
  return { [ENCRYPTION_HEADER]: method, [`${ENCRYPTION_HEADER}-aws-kms-key-id`]: key };
}

/** Returns undefined for Amazon S3. */
function readEndpoint(env: NodeJS.ProcessEnv): URL | undefined {
  const given = readVariable(env, 'AWS_ENDPOINT_URL_S3') ?? readVariable(env, 'AWS_ENDPOINT_URL');
  // An empty variable is probably a mistake in a template. It must not send the backup to Amazon.
  if (given === undefined && (env.AWS_ENDPOINT_URL ?? env.AWS_ENDPOINT_URL_S3) !== undefined)
    throw usageError(
      'AWS_ENDPOINT_URL is empty; set it to the URL of the S3 server, or unset it to use Amazon S3',
    );
  if (given === undefined) return undefined;
  const url = URL.parse(given);
  if (url === null || !/^https?:$/.test(url.protocol) || url.username || url.password || url.search)
    throw usageError('AWS_ENDPOINT_URL: expected https://HOST or http://HOST, with an optional port');
  return url;
}

function baseOf(bucket: string, given: URL | undefined, region: string, env: NodeJS.ProcessEnv): string {
  const domain = DOMAINS.get(region.split('-')[0] ?? '') ?? 'amazonaws.com';
  const url = given ?? new URL(`https://s3.${region}.${domain}`);
  const root = url.pathname.replace(/\/?$/, '/');
  // Amazon's certificate does not cover a bucket name with dots.
  const usual = given === undefined && /^[a-z\d-]+$/.test(bucket) ? 'virtual' : 'path';
  const style = readVariable(env, 'AWS_S3_ADDRESSING_STYLE') ?? usual;
  if (style === 'path') return `${url.origin}${root}${bucket}/`;
  if (style !== 'virtual')
    throw usageError(`AWS_S3_ADDRESSING_STYLE: expected path or virtual, not ${JSON.stringify(style)}`);
  if (isIP(url.hostname.replace(/^\[|\]$/g, '')) !== 0)
    throw usageError(
      'AWS_S3_ADDRESSING_STYLE: virtual needs a host name in AWS_ENDPOINT_URL, not an IP address',
    );
  return `${url.protocol}//${bucket}.${url.host}${root}`;
}
