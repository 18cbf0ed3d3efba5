import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Program } from '../harness/script-process.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { skipFor } from '../runner/skips.ts';
import { BUCKET, type Keys, type S3Server, signedCurl } from './s3-server.ts';
import { sh } from './shell.ts';

const hasWeed = (await sh('command -v weed || true')) !== '';
export const WITH_SEAWEED = skipFor(
  hasWeed ? null : 'weed is not on the PATH, but in conda-forge: seaweedfs',
);

/** The first key may do everything. The second is no admin, so the bucket's policy binds it. */
export const OWNER = { AWS_ACCESS_KEY_ID: 'your-key-id', AWS_SECRET_ACCESS_KEY: 'your-secret-key' };
export const WRITER = { AWS_ACCESS_KEY_ID: 'writer', AWS_SECRET_ACCESS_KEY: 'secret-of-the-writer' };
export const READER = { AWS_ACCESS_KEY_ID: 'reader', AWS_SECRET_ACCESS_KEY: 'secret-of-the-reader' };
const DROPPER = { AWS_ACCESS_KEY_ID: 'dropper', AWS_SECRET_ACCESS_KEY: 'secret-of-the-dropper' };

const identityOf = (name: string, key: Keys) => ({
  name,
  credentials: [{ accessKey: key.AWS_ACCESS_KEY_ID, secretKey: key.AWS_SECRET_ACCESS_KEY }],
});

/** Without identities, SeaweedFS would accept every request. */
const CONFIG = {
  identities: [
    { ...identityOf('owner', OWNER), actions: ['Admin', 'Read', 'Write', 'List'] },
    { ...identityOf('writer', WRITER), actions: ['Read', 'Write', 'List'] },
    { ...identityOf('reader', READER), actions: ['Read', 'List'] },
    { ...identityOf('dropper', DROPPER), actions: ['Write'] },
  ],
};

const NO_DELETION = {
  Version: '2012-10-17',
  Statement: [
    {
      Effect: 'Deny',
      Principal: '*',
      Action: 's3:DeleteObject',
      Resource: `arn:aws:s3:::${BUCKET}/locked/*`,
    },
  ],
};

/** Starts SeaweedFS on the loopback of a namespace without a way out. Its bucket forbids deletion below `locked/`. */
export async function startSeaweed(): Promise<S3Server> {
  const folder = mkdtempSync('/var/tmp/metad-seaweed-');
  const socket = join(folder, 's3.sock');
  writeFileSync(join(folder, 's3.json'), JSON.stringify(CONFIG));
  const script = `
    ip link set lo up
    # It makes further socket files in /tmp, with fixed names. The program itself may be there too.
    exec 9< "$(command -v weed)"
    mount -t tmpfs tmp /tmp
    exec /proc/self/fd/9 server -dir=. -ip=127.0.0.1 -ip.bind=127.0.0.1 -master.telemetry=false -master.volumeSizeLimitMB=2000 -volume.max=50 \\
      -filer -filer.localSocket=${folder}/filer.sock -s3 -s3.config=s3.json -s3.localSocket=${socket} -s3.port.iceberg=0 &> log`;
  const isolated = ['unshare', '--net', '--mount', 'bash', '-ec', script];
  const server = new Program('setpriv', ['--pdeathsig', 'KILL', ...isolated], { cwd: folder });
  const curl = signedCurl(socket, OWNER);
  await waitUntil(async () => typeof (await curl('', '-X', 'PUT')) === 'string', 'the bucket', 120_000);
  await curl(
    '?policy=',
    '-X',
    'PUT',
    '-H',
    'content-type: application/json',
    '--data-binary',
    JSON.stringify(NO_DELETION),
  );
  return {
    socket,
    owner: OWNER,
    dropper: DROPPER,
    curl,
    async stop() {
      await server.end('SIGKILL');
      rmSync(folder, { recursive: true });
    },
  };
}
