import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { type AddressInfo, connect } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { createServer } from 'node:tls';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { useCluster } from '../harness/cluster.ts';
import { metadctlProcess } from '../harness/metadctl.ts';
import { install } from './debian.ts';
import { type Relay, relay } from './relay.ts';
import { BUCKET, type Keys, type S3Server } from './s3-server.ts';
import { startSeaweed, WITH_SEAWEED, WRITER } from './seaweed.ts';
import { sh } from './shell.ts';
import { startSwift } from './swift.ts';
import { startTinyproxy } from './tinyproxy.ts';

// Off-site backups of one node, in two unrelated implementations of S3.

/** `useCluster` sets a limit that is too short for an installation, or for 1,100 uploads. */
const timeout = 20 * 60_000;

describe('SeaweedFS', { ...WITH_SEAWEED, timeout }, () => testWithOneNode('SeaweedFS', startSeaweed));
describe('OpenStack Swift', { timeout }, () => testWithOneNode('Swift', startSwift));

function testWithOneNode(name: 'SeaweedFS' | 'Swift', start: () => Promise<S3Server>): void {
  let server: S3Server;
  const cluster = useCluster();
  const files = cluster.scratch('files');
  const key = join(files, 'key');
  let [recipient, id] = ['', ''];
  let link: Relay;

  const runAs = (keys: Keys, ...args: string[]) =>
    metadctlProcess(
      { AWS_ENDPOINT_URL: link.url, METADCTL_ENDPOINTS: cluster.endpoints(1)[1], no_proxy: '*', ...keys },
      ...args,
    );
  const run = (...args: string[]) => runAs(server.owner, ...args);
  const at = (prefix: string): string => `s3://${BUCKET}/${prefix}`;
  const listed = async (prefix: string) =>
    (await run('backups', at(prefix), '-o', 'value')).output.match(/.+/g) ?? [];
  const lastBackup = async () => (await cluster.client().cluster.lastBackup()).last_backup;
  const ended = (code: number, text: string) => ({ code, output: expect.stringContaining(text) });

  beforeAll(async () => {
    await install('age', 'curl', 'iproute2');
    server = await start();
    await cluster.form(1);
    for (let i = 0; i < 20; i += 1) await cluster.write(1, `k${i}`, randomBytes(400_000).toString('base64'));
    id = (await cluster.client().cluster.status()).cluster ?? '';
    recipient = `--recipient=${(await sh(`age-keygen -o ${key}; age-keygen -y ${key}`)).trim()}`;
    link = await relay(server.socket);
    return () => {
      link.close();
      return server.stop();
    };
  }, timeout);

  test('it checks signatures, and each refusal has its cause', async () => {
    const wrong = await runAs(
      { ...server.owner, AWS_SECRET_ACCESS_KEY: 'wrong' },
      'backup',
      at('a'),
      recipient,
    );
    expect(wrong).toEqual(ended(1, '403 SignatureDoesNotMatch'));
    expect(await runAs({ ...server.owner, AWS_ACCESS_KEY_ID: 'nobody' }, 'backups', at('a'))).toEqual(
      ended(1, name === 'Swift' ? '403 SignatureDoesNotMatch' : '403 InvalidAccessKeyId'),
    );
    expect(await run('backups', 's3://missing/a')).toEqual(ended(1, '404 NoSuchBucket'));
    expect([await listed('a'), await lastBackup()]).toEqual([[], null]);
  });

  test.for(['', "ä b+c/r&d's (1)/%41=?"])('the prefix %j is signed and listed', async (prefix) => {
    expect(await run('backup', at(prefix), recipient, '--keep', '1')).toEqual(ended(0, 'recorded it'));
    expect(await run('backup', at(prefix), recipient, '--keep', '1')).toEqual(
      ended(0, 'removed 1 older backup'),
    );
    expect(await run('verify', at(prefix), '--identity', key)).toEqual(ended(0, 'is intact'));
  });

  test("Debian's age and gzip turn the object into the SQLite file", async () => {
    const { output } = await run('backup', at('open'), recipient);
    const [url = ''] = await listed('open');
    await server.curl(`/${url.replace(at(''), '')}`, '-o', join(files, 'object'));
    expect(await sh(`cd ${files}; /usr/bin/age -d -i key object | gzip -d > plain; head -c 15 plain`)).toBe(
      'SQLite format 3',
    );
    expect(await run('verify', join(files, 'plain'))).toEqual(
      ended(0, /checksum +\w+/.exec(output)?.[0] ?? 'a checksum'),
    );
  });

  test('more than 1,000 objects are listed and pruned', async () => {
    await server.curl(
      `/many/metad-${id}-20200101T000000Z-v[1-1100]-00000000.backup.gz.age`,
      '-X',
      'PUT',
      '-d',
      'old',
    );
    await server.curl(
      '/many/metad-other-20190101T000000Z-v1-00000000.backup.gz.age',
      '-X',
      'PUT',
      '-d',
      'old',
    );
    expect(await run('backup', at('many'), recipient)).toMatchObject({ code: 0 });
    expect(await listed('many')).toHaveLength(1102);
    expect(await run('verify', at('many'), '--identity', key, '--cluster', id)).toEqual(
      ended(0, 'is intact'),
    );
    expect(await run('backup', at('many'), recipient, '--keep', '3')).toEqual(
      ended(0, 'removed 1099 older backups'),
    );
    expect((await listed('many')).slice(0, 2)).toEqual([
      expect.stringContaining('other'),
      expect.stringContaining('-v1100-'),
    ]);
  });

  test('a broken connection leaves no object and no data directory, and an upload is repeated', async () => {
    link.cut(3, 2_000_000);
    expect(await run('backup', at('cut'), recipient)).toEqual(ended(1, 'the connection broke'));
    expect(await server.curl('?list-type=2&prefix=cut')).not.toContain('<Key>');
    link.cut(2, 2_000_000);
    expect(await run('backup', at('cut'), recipient)).toEqual(ended(0, 'recorded it'));
    const parent = cluster.scratch('restored');
    const restore = () => run('restore', at('cut'), '--identity', key, '--data_dir', join(parent, 'data'));
    link.cut(1, 2_000_000);
    expect([await restore(), readdirSync(parent)]).toEqual([ended(1, 'the connection broke'), []]);
    expect(await restore()).toEqual(ended(0, 'restored s3://'));
  });

  if (name === 'SeaweedFS')
    test('a bucket that forbids deletion keeps all backups, and the command says so', async () => {
      await runAs(WRITER, 'backup', at('locked'), recipient);
      const { code, output } = await runAs(WRITER, 'backup', at('locked'), recipient, '--keep', '1');
      expect([code, output]).toEqual([
        0,
        expect.stringMatching(/recorded it.*older ones remain: cannot remove .* 403 AccessDenied/s),
      ]);
      expect(await listed('locked')).toHaveLength(2);
    });

  test('an endpoint that ends in the bucket records nothing, whatever the key may do', async () => {
    const before = await lastBackup();
    for (const keys of [server.owner, server.dropper])
      expect(
        await runAs({ ...keys, AWS_ENDPOINT_URL: `${link.url}/${BUCKET}` }, 'backup', at('twice'), recipient),
      ).toEqual(ended(1, 'without the bucket'));
    expect((await lastBackup())?.time).toBe(before?.time);
  });

  test('a key that may only store gets its backups recorded, with a warning', async () => {
    const ran = await runAs(server.dropper, 'backup', at('dropped'), recipient);
    expect(ran).toEqual(ended(0, 'could not list the bucket to check that a restore would find it'));
    expect((await lastBackup())?.location).toBe((await listed('dropped'))[0]);
    expect(await run('verify', at('dropped'), '--identity', key)).toEqual(ended(0, 'is intact'));
  });

  test('tinyproxy carries the requests to the bucket, with and without TLS, and no others', async () => {
    const proxy = await startTinyproxy(files);
    onTestFinished(async () => void (await proxy.stop()));
    await run('cert', 'ca', '--dir', files);
    await run('cert', 'node', '--dir', files, '--id', '1', '--address', '127.0.0.1');
    const [cert, tlsKey] = ['crt', 'key'].map((kind) => readFileSync(join(files, `node-1.${kind}`)));
    const front = createServer({ cert, key: tlsKey }, (socket) =>
      pipeline(socket, connect(server.socket), socket, () => socket.destroy()),
    );
    await once(front.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void front.close());
    const secure = `127.0.0.1:${(front.address() as AddressInfo).port}`;
    for (const [variable, endpoint, target] of [
      ['HTTP_PROXY', link.url, ` ${link.url}/${BUCKET}/`],
      ['HTTPS_PROXY', `https://${secure}`, `CONNECT ${secure}`],
    ] as const) {
      const runWith = (password: string, no_proxy: string, ...args: string[]) => {
        const tls = { AWS_ENDPOINT_URL: endpoint, AWS_CA_BUNDLE: join(files, 'ca.crt') };
        const env = {
          [variable]: `http://metad:${password}@${proxy.host}`,
          [variable.toLowerCase()]: '',
          no_proxy,
        };
        return runAs({ ...server.owner, ...tls, ...env }, ...args);
      };
      const earlier = proxy.requests().length;
      const backUp = ['backup', at(variable), recipient, '--keep', '1'];
      expect(await runWith('wrong', '127.0.0.0/8', ...backUp)).toEqual(ended(0, 'recorded it'));
      expect(await runWith('wrong', 'other', ...backUp)).toEqual(
        ended(1, `the proxy http://${proxy.host} set in ${variable}`),
      );
      expect(await runWith('hush', 'other', ...backUp)).toEqual(ended(0, 'removed 1 older backup'));
      expect(await runWith('hush', 'other', 'verify', at(variable), '--identity', key)).toEqual(
        ended(0, 'is intact'),
      );
      const requests = proxy.requests().slice(earlier);
      expect([requests.length > 2, requests.filter((one) => !one.includes(target))]).toEqual([true, []]);
    }
  });

  if (name === 'SeaweedFS')
    test('the server encrypts an object when it is asked to', async () => {
      const ran = await runAs({ ...server.owner, AWS_S3_SSE: 'AES256' }, 'backup', at('sse'), recipient);
      expect([ran, ran.output.includes('warning')]).toEqual([ended(0, 'recorded it'), false]);
      const [url = ''] = await listed('sse');
      expect(await server.curl(`/${url.replace(at(''), '')}`, '--head')).toMatch(
        /server-side-encryption: AES256/i,
      );
      expect(await run('verify', at('sse'), '--identity', key)).toEqual(ended(0, 'is intact'));
    });

  // Last, because versioning can't be turned off.
  test('with versioning, a pruned backup is not called removed', async () => {
    const enabled = '<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>';
    await server.curl('?versioning=', '-X', 'PUT', '-H', 'content-type: text/xml', '-d', enabled);
    await run('backup', at('versions'), recipient);
    expect(await run('backup', at('versions'), recipient, '--keep', '1')).toEqual(
      ended(0, 'marked 1 older backup as deleted'),
    );
    expect(await listed('versions')).toHaveLength(1);
    expect((await server.curl('?prefix=versions&versions=')).match(/<Version>/g)).toHaveLength(2);
  });
}
