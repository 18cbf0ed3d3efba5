import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { json, send, versionOf } from '../../harness/http.ts';
import { metadctlWith } from '../../harness/metadctl.ts';
import { releasePorts, reserveRow } from '../../harness/ports.ts';
import { ScriptProcess } from '../../harness/script-process.ts';
import { waitUntil } from '../../harness/wait-until.ts';

// Runs the script of `npm start` with other ports and its own data directory.

const START = fileURLToPath(new URL('../../../examples/three-nodes/start.mjs', import.meta.url));

/** Provides a temporary directory. The nodes belong to the script. */
const cluster = useCluster();
const scripts: ScriptProcess[] = [];
let ports: number[];

beforeAll(async () => {
  ports = await reserveRow(9);
});

afterAll(async () => {
  for (const script of scripts) {
    await script.end('SIGTERM');
  }
  releasePorts(ports);
});

const port = (api: 'metadata' | 'manage' | 'cluster', id: number): number =>
  (ports[0] ?? 0) + { metadata: 0, manage: 3, cluster: 6 }[api] + id - 1;

function start(dataDir: string, ...flags: string[]): ScriptProcess {
  const first = ['metadata', 'manage', 'cluster'] as const;
  const portFlags = first.flatMap((api) => [`--${api}_port`, String(port(api, 1))]);
  const script = new ScriptProcess(START, ['--data_dir', dataDir, ...portFlags, ...flags]);
  scripts.push(script);
  return script;
}

async function untilUp(script: ScriptProcess): Promise<void> {
  await waitUntil(() => {
    if (script.exit) throw new Error(`it ended: ${script.log}`);
    return script.log.includes('Ctrl-C stops');
  }, 'the overview of npm start');
}

async function read(api: 'metadata' | 'manage', id: number, path: string): Promise<unknown> {
  return json(await send({ port: port(api, id), path, headers: { Accept: 'application/json' } }));
}

describe('npm start', () => {
  test('runs three nodes with sample data, prints their addresses, keeps the data, and stops on Ctrl-C', async () => {
    const dataDir = cluster.scratch('npm-start');
    const first = start(dataDir);
    await untilUp(first);
    expect(first.log).toMatch(/Node [123] leads/);
    for (const id of [1, 2, 3]) expect(first.log).toContain(`http://127.0.0.1:${port('metadata', id)}`);
    expect(first.log).toContain(`Web console: http://127.0.0.1:${port('manage', 1)}/console/\n`);
    expect(first.log.match(/^ {2}curl /gm)).toHaveLength(3);
    expect(await read('manage', 1, '/v1/states')).toMatchObject({ total: { served: 3, silent: 0 } });
    const [, endpoints] =
      /^ {2}export PATH=".*node_modules\/\.bin:\$PATH" METADCTL_ENDPOINTS=(.+)$/m.exec(first.log) ?? [];
    expect(await read('metadata', 1, '/self')).toEqual(expect.any(Object));

    // The script suggests this: a write through one node ends a wait on another.
    const path = '/self/cluster/release';
    const before = versionOf(await send({ port: port('metadata', 2), path }));
    const waiting = read('metadata', 2, `${path}?wait=true&prev_version=${before}`);
    const put = ['put', '/clusters/shop/release', '2.5.1'];
    expect(await metadctlWith({ METADCTL_ENDPOINTS: endpoints }, ...put)).toMatchObject({ code: 0 });
    expect(await waiting).toBe('2.5.1');

    // npm forwards a Ctrl-C, so two signals arrive. These differ, because the kernel could merge equal ones.
    first.signal('SIGTERM');
    expect(await first.end('SIGINT')).toEqual({ code: 0, signal: null });
    expect(first.log).toMatch(/Stopped/);
    for (const id of [1, 2, 3])
      expect(readFileSync(`${dataDir}/node-${id}.log`, 'utf8')).toContain('"msg":"stopped"');

    const second = start(dataDir);
    await untilUp(second);
    expect(await read('manage', 1, '/v1/data/clusters/shop/release')).toBe('2.5.1');
    expect(await second.end('SIGINT')).toEqual({ code: 0, signal: null });
  });

  test('runs one node with new data, and reports a port in use', async () => {
    const dataDir = cluster.scratch('npm-start-one');
    const one = start(dataDir, '--nodes', '1', '--fresh');
    await untilUp(one);
    expect(await read('metadata', 1, '/self')).toEqual(expect.any(Object));

    const other = start(cluster.scratch('npm-start-other'));
    await waitUntil(() => other.exit, 'the second cluster to give up');
    expect(other.exit?.code).toBe(1);
    expect(other.log).toContain(String(port('metadata', 1)));
    expect(one.exit, 'the first continues').toBeNull();
    expect(await one.end('SIGINT')).toEqual({ code: 0, signal: null });
  });

  test('explains its flags', async () => {
    const help = new ScriptProcess(START, ['--help']);
    expect(await help.exited).toEqual({ code: 0, signal: null });
    expect(help.log).toContain('--nodes');
    const wrong = new ScriptProcess(START, ['--nodes', 'many']);
    expect((await wrong.exited).code).toBe(2);
    expect(wrong.log).toContain('--nodes');
  });
});
