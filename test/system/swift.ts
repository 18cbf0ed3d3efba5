import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Program } from '../harness/script-process.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { install } from './debian.ts';
import { BUCKET, type Keys, type S3Server, signedCurl } from './s3-server.ts';
import { sh } from './shell.ts';

const SWIFT = 'swift==2.38.3';
const PYTHON = '/var/cache/metad-tests/swift-2.38.3';

const OWNER: Keys = { AWS_ACCESS_KEY_ID: 'site:owner', AWS_SECRET_ACCESS_KEY: 'secret-of-the-owner' };
const DROPPER: Keys = { AWS_ACCESS_KEY_ID: 'site:dropper', AWS_SECRET_ACCESS_KEY: 'secret-of-the-dropper' };

/** The servers behind the proxy server, with their ports. */
const STORES = { account: 6202, container: 6201, object: 6200 };

const common = (port: number): string => `[DEFAULT]
bind_ip = 127.0.0.1
bind_port = ${port}
workers = 0
user = root
devices = /etc/swift/devices
mount_check = false
fallocate_reserve = 0
# For a busy machine.
conn_timeout = 60
node_timeout = 120
container_update_timeout = 60
error_suppression_interval = 0
`;

const PROXY_SERVER = `${common(8080)}
[pipeline:main]
pipeline = catch_errors gatekeeper cache listing_formats s3api tempauth copy slo dlo versioned_writes symlink proxy-server
[app:proxy-server]
use = egg:swift#proxy
account_autocreate = true
[filter:tempauth]
use = egg:swift#tempauth
user_site_owner = ${OWNER.AWS_SECRET_ACCESS_KEY} .admin
user_site_dropper = ${DROPPER.AWS_SECRET_ACCESS_KEY}
[filter:versioned_writes]
use = egg:swift#versioned_writes
allow_object_versioning = true
[filter:cache]
use = egg:swift#memcache
connect_timeout = 60
io_timeout = 60
pool_timeout = 60
${['catch_errors', 'gatekeeper', 'listing_formats', 's3api', 'copy', 'slo', 'dlo', 'symlink']
  .map((name) => `[filter:${name}]\nuse = egg:swift#${name}`)
  .join('\n')}
`;

/** Installs OpenStack Swift from PyPI, and starts it with s3api on the loopback of a namespace without a way out. */
export async function startSwift(): Promise<S3Server> {
  await install('curl', 'iproute2', 'liberasurecode-dev', 'memcached', 'socat');
  await sh('python3 -m venv "$1" && "$1/bin/pip" install "$2"', PYTHON, SWIFT);
  const folder = mkdtempSync('/var/tmp/metad-swift-');
  const socket = join(folder, 's3.sock');
  const write = (name: string, text: string) => writeFileSync(join(folder, name), text);
  write('swift.conf', '[swift-hash]\nswift_hash_path_suffix = metad\n');
  write('proxy.conf', PROXY_SERVER);
  for (const [name, port] of Object.entries(STORES))
    write(
      `${name}.conf`,
      `${common(port)}[pipeline:main]\npipeline = ${name}-server\n[app:${name}-server]\nuse = egg:swift#${name}\n`,
    );
  const stores = Object.entries(STORES).map(
    ([name, port]) => `
    (for step in 'create 4 1 1' 'add r1z1-127.0.0.1:${port}/disk 1' rebalance; do swift-ring-builder ${name}.builder $step; done) &
    ring+=" $!"`,
  );
  const script = `
    exec &> log
    ip link set lo up
    # Swift has this path built in.
    mkdir -p /etc/swift devices/disk
    mount --bind . /etc/swift
    PATH=${PYTHON}/bin:$PATH
    ${stores.join('')}
    wait $ring
    memcached -u root -l 127.0.0.1 &
    for name in ${Object.keys(STORES).join(' ')} proxy; do swift-$name-server $name.conf --verbose & done
    socat UNIX-LISTEN:${socket},fork TCP:127.0.0.1:8080`;
  // No process outlives the first one of its namespace.
  const isolated = ['unshare', '--net', '--mount', '--pid', '--kill-child', 'bash', '-ec', script];
  const server = new Program('setpriv', ['--pdeathsig', 'KILL', ...isolated], { cwd: folder });
  const stop = async (): Promise<void> => {
    await server.end('SIGKILL');
    rmSync(folder, { recursive: true, maxRetries: 10 });
  };
  const curl = signedCurl(socket, OWNER);
  // S3 has no request that gives one user a right on a bucket of Swift, so this uses Swift's own API.
  const letDropperWrite = `
    ask() { curl -sSf --noproxy '*' --unix-socket ${socket} "$@"; }
    token=$(ask -H 'X-Auth-User: ${OWNER.AWS_ACCESS_KEY_ID}' -H 'X-Auth-Key: ${OWNER.AWS_SECRET_ACCESS_KEY}' -w '%header{x-auth-token}' http://127.0.0.1/auth/v1.0)
    ask -X PUT -H "X-Auth-Token: $token" -H 'X-Container-Write: ${DROPPER.AWS_ACCESS_KEY_ID}' http://127.0.0.1/v1/AUTH_site/${BUCKET}`;
  try {
    await waitUntil(() => sh(letDropperWrite).then(() => true), 'the bucket', 600_000);
    await waitUntil(() => curl('/ready', '-X', 'PUT', '-d', 'x').then(() => true), 'an object', 600_000);
  } catch (error) {
    console.error(readFileSync(join(folder, 'log'), 'utf8').slice(-5_000));
    await stop();
    throw error;
  }
  return { socket, owner: OWNER, dropper: DROPPER, curl, stop };
}
