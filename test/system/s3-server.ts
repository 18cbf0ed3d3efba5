import { sh } from './shell.ts';

export const BUCKET = 'backups';

export interface Keys extends NodeJS.ProcessEnv {
  readonly AWS_ACCESS_KEY_ID: string;
  readonly AWS_SECRET_ACCESS_KEY: string;
}

/** A real S3 server with the bucket `BUCKET`. */
export interface S3Server {
  /** Its S3 API. */
  readonly socket: string;
  /** This key may do everything. */
  readonly owner: Keys;
  /** This key may store objects, but neither list nor read them. */
  readonly dropper: Keys;
  /** Sends signed requests with curl. `path` may have curl's ranges, such as `[1-9]`. Returns the bodies. */
  curl(path: string, ...flags: string[]): Promise<string>;
  stop(): Promise<void>;
}

export function signedCurl(socket: string, keys: Keys): S3Server['curl'] {
  // curl ends the user at the first colon, but decodes it from a URL.
  const user = `${encodeURIComponent(keys.AWS_ACCESS_KEY_ID)}:${keys.AWS_SECRET_ACCESS_KEY}`;
  return (path, ...flags) =>
    sh(
      `curl --silent --show-error --fail-with-body --fail-early --noproxy '*' --unix-socket ${socket} \\
        --aws-sigv4 aws:amz:us-east-1:s3 -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' "$@"`,
      ...flags,
      `http://${user}@127.0.0.1/${BUCKET}${path}`,
    );
}
