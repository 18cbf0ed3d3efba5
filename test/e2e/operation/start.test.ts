import { existsSync, writeFileSync } from 'node:fs';
import net from 'node:net';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { type ClusterMetrics, useCluster } from '../../harness/cluster.ts';
import { json, send } from '../../harness/http.ts';
import { METAD, Program, spawnMetad } from '../../harness/script-process.ts';
import { missingScript } from '../../harness/terminal.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { LINUX_ONLY, skipFor } from '../../runner/skips.ts';

// A node that cannot run with its settings exits with one error message, which names the cause.

const cluster = useCluster();

beforeAll(async () => {
  await cluster.form(1);
  await cluster.write(1, 'kept', 'as it is');
  await cluster.add(2);
});

async function expectRefusal(args: readonly string[], exitCode: number, ...reasons: RegExp[]): Promise<void> {
  const process = spawnMetad(args, {});
  const { code, signal } = await waitUntil(() => process.exit, `metad ${args.join(' ')} to end`).finally(() =>
    process.signal('SIGKILL'),
  );
  expect(signal, process.log).toBeNull();
  expect(code, process.log).toBe(exitCode);
  for (const reason of reasons) expect(process.log).toMatch(reason);
  expect(process.log, 'no stack trace').not.toMatch(/^\s+at .*:\d+:\d+\)?$/m);
}

/** The tests of the configuration cover all kinds of mistakes. These only check how the program ends. */
describe('bad configuration', () => {
  test.for([
    ['an unknown flag, with a suggestion', ['--lissten', ':80'], [/lissten/, /--listen/]],
    [
      'an open cluster port',
      ['--listen_cluster', '0.0.0.0:2'],
      [/listen_cluster/, /cluster_token/, /insecure/],
    ],
    ['a file that is missing', ['--config', '/nonexistent/metad.yaml'], [/\/nonexistent\/metad\.yaml/]],
  ] as const)('%s', async ([, words, reasons]) => {
    await expectRefusal([...cluster.args(2), ...words].filter(firstWins(words)), 2, ...reasons);
  });

  test('an unknown key and a wrong value in the file are both named', async () => {
    const file = join(cluster.scratch('config'), 'metad.yaml');
    writeFileSync(file, 'lissten: ":80"\nlog_level: loud\n');
    await expectRefusal([...cluster.args(2), '--config', file], 2, /lissten/, /log_level/, /loud/);
    writeFileSync(file, 'listen: [":80"\n');
    await expectRefusal([...cluster.args(2), '--config', file], 2, /metad\.yaml/);
  });
});

/** Drops a node's own values of the flags that a test sets, because a flag may be given only once. */
function firstWins(
  words: readonly string[],
): (word: string, index: number, all: readonly string[]) => boolean {
  const isSet = (word: string | undefined, index: number, length: number): boolean =>
    word !== undefined && index < length - words.length && words.includes(word);
  return (word, index, all) =>
    !isSet(word, index, all.length) && !isSet(all[index - 1], index - 1, all.length);
}

describe('a conflict:', () => {
  test('a second process on the same data directory is refused, and the first continues', async () => {
    const { dataDir } = cluster.node(1);
    const args = cluster
      .args(2)
      .map((word, index, all) => (all[index - 1] === '--data_dir' ? dataDir : word));
    const sameId = args.map((word, index, all) => (all[index - 1] === '--id' ? '1' : word));
    await expectRefusal(sameId, 1, new RegExp(dataDir), /in use|another process|locked|already/i);
    await cluster.write(1, 'still', 'served');
    await cluster.stop(1);
    await cluster.start(1);
    expect(await cluster.readAll(1)).toEqual(
      new Map([
        ['kept', 'as it is'],
        ['still', 'served'],
      ]),
    );
  });

  test.for(['--listen', '--listen_manage', '--listen_cluster'])('the port of %s is in use', async (flag) => {
    const port = Number(cluster.args(2)[cluster.args(2).indexOf(flag) + 1]?.split(':')[1]);
    const other = net.createServer();
    await new Promise<void>((resolve) => other.listen(port, '127.0.0.1', resolve));
    try {
      await expectRefusal(cluster.args(2), 1, new RegExp(`\\b${port}\\b`), /in use|taken|EADDRINUSE/i);
      expect(existsSync(cluster.node(2).dataDir), 'no data directory was created').toBe(false);
    } finally {
      await new Promise((resolve) => other.close(resolve));
    }
  });

  test('a data directory that cannot be created is reported with the reason', LINUX_ONLY, async () => {
    const file = join(cluster.scratch('taken'), 'file');
    writeFileSync(file, 'not a directory');
    for (const [dataDir, reason] of [
      [file, `${file} is not a directory`],
      [join(file, 'deep', 'data'), `${file} is not a directory`],
      ['/dev/null/data', '/dev/null is not a directory'],
      // There the system refuses new names as if /proc itself did not exist.
      ['/proc/metad/data', ''],
    ] as const) {
      const args = cluster
        .args(2)
        .map((word, index, all) => (all[index - 1] === '--data_dir' ? dataDir : word));
      await expectRefusal(args, 1, new RegExp(`cannot create the data directory ${dataDir}: ${reason}`));
    }
  });
});

test('the built program writes text to a terminal', skipFor(missingScript), async () => {
  const ports = ['listen', 'listen_manage', 'listen_cluster'].map((name) => `--${name} 127.0.0.1:0`);
  const command = ['exec', process.execPath, METAD, '--data_dir', cluster.scratch('terminal'), ...ports];
  // `script` passes SIGTERM on to the node.
  const terminal = new Program('script', ['-qec', command.join(' '), '/dev/null'], { killSignal: 'SIGTERM' });
  try {
    await expect.poll(() => terminal.log).toMatch(/INFO.*metad is up/);
  } finally {
    await terminal.end('SIGTERM');
  }
});

/** The address of a port in the log line `metad is up`. */
function loggedAddress(log: string, name: string): { readonly host: string; readonly port: number } {
  const [, host = '', port = ''] = new RegExp(`"${name}":"([^"]*):(\\d+)".*"metad is up"`).exec(log) ?? [];
  return { host, port: Number(port) };
}

test.for(['127.0.0.1', '0.0.0.0'])(
  'port 0 on %s: the log shows the ports that the system has chosen',
  async (host) => {
    const process = spawnMetad([
      ...['--data_dir', cluster.scratch('data'), '--insecure', '--found'],
      ...['--listen', `${host}:0`, '--listen_manage', `${host}:0`, '--listen_cluster', `${host}:0`],
    ]);
    try {
      await waitUntil(
        () => /metad is up/.test(process.log) && /caught up/.test(process.log),
        'the node to serve',
      );
      for (const name of ['metadata', 'manage', 'cluster']) {
        const address = loggedAddress(process.log, name);
        expect(address).toEqual({ host, port: expect.any(Number) });
        const reply = await waitUntil(
          () => send({ port: address.port, path: '/health' }),
          `the ${name} port`,
        );
        // The metadata port has no such path.
        expect(reply.status, name).toBe(name === 'metadata' ? 404 : 200);
      }
      const { port } = loggedAddress(process.log, 'cluster');
      const { Ok } = json(await send({ port, path: '/metrics' })) as ClusterMetrics;
      expect(Ok.membership_config.membership.nodes[1]).toEqual({ addr: `127.0.0.1:${port}` });
    } finally {
      await process.end('SIGTERM');
    }
  },
);
