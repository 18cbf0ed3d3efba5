import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { type AddressInfo, connect, createServer } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { gzipSync, zstdCompressSync } from 'node:zlib';
import { afterEach, beforeAll, beforeEach, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { metadctlOk, metadctlWith, type Ran } from '../../harness/metadctl.ts';
import { METAD, METADCTL, ScriptProcess } from '../../harness/script-process.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { skipFor } from '../../runner/skips.ts';

const VALUE = 'x'.repeat(60_000);
const cluster = useCluster();
let whole: Buffer;
let folder: string;
let temporary: string;

beforeAll(async () => {
  await cluster.form(1);
  // More than a pipe holds.
  for (let key = 0; key < 20; key += 1) await cluster.write(1, `k${key}`, VALUE);
  const file = join(cluster.scratch('whole'), 'backup');
  await metadctlOk('backup', file, ...cluster.endpoints(1));
  whole = readFileSync(file);
});

beforeEach(() => {
  folder = cluster.scratch('work');
  temporary = cluster.scratch('tmp');
});

afterEach(() => expect(readdirSync(temporary)).toEqual([]));

function startShell(commands: string): ScriptProcess {
  const bin = cluster.scratch('bin');
  writeFileSync(join(bin, 'metadctl'), `#!/bin/sh\nexec "${process.execPath}" "${METADCTL}" "$@"`, {
    mode: 0o700,
  });
  writeFileSync(join(bin, 'run.sh'), `set -eo pipefail; cd "${folder}"; ${commands}`);
  return new ScriptProcess(join(bin, 'run.sh'), [], {
    PATH: `${bin}:${process.env.PATH}`,
    METADCTL_CONFIG: '/dev/null',
    TMPDIR: temporary,
    METADCTL_ENDPOINTS: cluster.endpoints(1)[1],
  });
}

async function shell(commands: string): Promise<Ran> {
  const running = startShell(commands);
  return { code: (await running.exited).code, output: running.log };
}

test.each([
  'metadctl backup - | gzip > b.gz; metadctl verify b.gz <(gzip -dc b.gz)',
  'metadctl backup /dev/stdout > b; metadctl verify /dev/stdin < b',
  'metadctl backup >(gzip) | metadctl verify -',
  'mkfifo f; metadctl verify f & metadctl backup f --force; wait $!; test -p f',
])('%s', async (commands) => {
  expect(await shell(commands)).toEqual({ code: 0, output: expect.stringContaining('is intact') });
});

test('a node serves a backup that was restored from a pipe', async () => {
  const { dataDir, addr } = await cluster.add(2);
  const restore = `metadctl restore - --data_dir "${dataDir}" --id 2 --advertise_cluster ${addr}`;
  expect(await shell(`metadctl backup - | gzip | ${restore}`)).toEqual({
    code: 0,
    output: expect.stringContaining('Restore on this node only'),
  });
  await cluster.start(2);
  expect(await cluster.read(2, 'k19')).toBe(VALUE);
  await cluster.kill9(2);
});

test('metad --restore reads a gzipped backup from standard input', async () => {
  await cluster.add(3);
  writeFileSync(join(folder, 'b.gz'), gzipSync(whole));
  const node = startShell(
    `exec "${process.execPath}" "${METAD}" ${cluster.args(3).join(' ')} --restore - < <(cat b.gz)`,
  );
  await waitUntil(async () => node.exit ?? (await cluster.read(3, 'k19')) === VALUE, 'the restored data');
  expect(await node.end('SIGTERM'), node.log).toMatchObject({ code: 0 });
});

test.each<[string, () => Buffer]>([
  ['is empty', () => gzipSync('')],
  ['is truncated: it has', () => whole.subarray(0, -4096)],
  ['is truncated: gzip', () => gzipSync(whole).subarray(0, -1)],
  ['is damaged: more data', () => gzipSync(Buffer.concat([whole, whole]))],
  ['is damaged: its bytes', () => Buffer.from(whole.toString('latin1').replace('xxxx', 'xyxx'), 'latin1')],
  ['is not a backup', () => gzipSync(Buffer.alloc(1_000_000))],
  ['is packed with zstd', () => zstdCompressSync(whole)],
])('a restore leaves nothing behind if its input %s', async (reason, make) => {
  const input = join(folder, 'input');
  execFileSync('mkfifo', [input]);
  // The restore may close the pipe before its end.
  const written = writeFile(input, make()).catch(() => undefined);
  expect(
    await metadctlWith({ TMPDIR: temporary }, 'restore', input, '--data_dir', join(folder, 'new/data')),
  ).toEqual({
    code: 1,
    output: expect.stringContaining(`metadctl: ${input} ${reason}`),
  });
  await written;
  expect(readdirSync(folder)).toEqual(['input']);
});

test('a restore leaves nothing behind if standard input is truncated', async () => {
  writeFileSync(join(folder, 'input'), whole.subarray(0, -4096));
  expect(await shell('cat input | metadctl restore - --data_dir new/data')).toEqual({
    code: 1,
    output: expect.stringContaining('metadctl: standard input is truncated: it has'),
  });
  expect(readdirSync(folder)).toEqual(['input']);
});

test('a backup fails if its reader leaves early', async () => {
  expect(await shell('metadctl backup - | head -c 10 > start')).toEqual({
    code: 1,
    output: expect.stringMatching(/^metadctl: cannot write standard output: .*EPIPE/),
  });
});

const hasScript = process.platform === 'linux' && existsSync('/usr/bin/script');

test.each(['backup', 'verify'])(
  '%s refuses a terminal',
  skipFor(hasScript ? null : 'script of util-linux is missing'),
  async (command) => {
    const { code, output } = await shell(`script -qec 'metadctl ${command} -' /dev/null`);
    expect(output).toContain('is a terminal');
    expect(code).toBe(command === 'backup' ? 2 : 1);
  },
);

test('backup list is refused, and backup ./list writes a file of that name', async () => {
  expect(await shell('metadctl backup list')).toEqual({
    code: 2,
    output: expect.stringMatching(/no subcommand "list".*including secrets.*pass \.\/list\n$/),
  });
  expect(readdirSync(folder)).toEqual([]);
  expect(await shell('metadctl backup ./list')).toMatchObject({ code: 0 });
  expect(readdirSync(folder)).toEqual(['list']);
});

const temporaryEntries = () => readdirSync(temporary, { recursive: true, encoding: 'utf8' });

async function expectPrivateCopy(): Promise<void> {
  await waitUntil(() => temporaryEntries().length === 2, 'a temporary copy');
  const modes = temporaryEntries().map((name) => statSync(join(temporary, name)).mode & 0o777);
  expect(modes).toEqual([0o700, 0o600]);
}

async function expectInterruption(running: ScriptProcess): Promise<void> {
  expect(await running.end('SIGTERM')).toMatchObject({ code: 1 });
  expect(running.log).toBe('metadctl: interrupted\n');
}

test('verify has a private copy, and stops while the pipe stalls', async () => {
  const running = startShell('mkfifo f; exec metadctl verify f');
  await expectPrivateCopy();
  await expectInterruption(running);
});

test('backup has a private copy, and stops while the pipe stalls', async () => {
  // The copy has a name only until it is verified. So a proxy holds back the second half of the download.
  const released = Promise.withResolvers<void>();
  async function* holdSecondHalf(chunks: AsyncIterable<Buffer>): AsyncIterable<Buffer> {
    let bytes = 0;
    for await (const chunk of chunks) {
      if (bytes > whole.length / 2) await released.promise;
      bytes += chunk.length;
      yield chunk;
    }
  }
  await using proxy = createServer((client) => {
    const node = connect(cluster.node(1).ports.manage, '127.0.0.1');
    pipeline(client, node, holdSecondHalf, client, () => undefined);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  const { port } = proxy.address() as AddressInfo;

  const running = startShell(`mkfifo f; METADCTL_ENDPOINTS=127.0.0.1:${port} exec metadctl backup - 1<>f`);
  await expectPrivateCopy();
  released.resolve();
  await waitUntil(() => temporaryEntries().length === 0, 'the copy to be verified and unlinked');
  await expectInterruption(running);
});
