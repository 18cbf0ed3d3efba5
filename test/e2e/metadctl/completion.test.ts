import { execFile } from 'node:child_process';
import { chmodSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { metadctl, metadctlOk } from '../../harness/metadctl.ts';
import { METADCTL } from '../../harness/script-process.ts';

const cluster = useCluster();

beforeAll(async () => {
  await cluster.form(1);
  await cluster
    .client()
    .data.merge('/', { nodes: { 'web-1': { ip: '10.0.0.1' }, 'web 2': { ip: 'x' } }, name: 'x' });
});

/** The words that can stand in place of the last one. */
async function offered(...words: string[]): Promise<string[]> {
  const { code, output } = await metadctl('complete', '--', ...words);
  expect(code).toBe(0);
  return output.split('\n').slice(0, -1);
}

function endpoints(): string[] {
  return ['--endpoints', `127.0.0.1:${cluster.node(1).ports.manage}`];
}

test('completes commands, options and their values', async () => {
  expect(await offered('tok')).toEqual(['token']);
  expect(await offered('token', '')).toEqual(['create', 'list', 'revoke']);
  expect(await offered('token', 'create', '--exp')).toEqual(['--expires']);
  expect(await offered('get', '-o', 'j')).toEqual(['json']);
  expect(await offered('get', '--ca', '')).toEqual([':files']);
});

test('offers options with hyphens, and understands both spellings', async () => {
  for (const start of ['--dry', '--dry-', '--dry_'])
    expect(await offered('put', start)).toEqual(['--dry-run']);
  for (const flag of ['--token-file', '--token_file'])
    expect(await offered('get', flag, '')).toEqual([':files']);
});

test('offers only the current name of a command', async () => {
  expect(await offered('range', '')).toEqual(['replace', 'list', 'show', 'edit', 'remove']);
  expect(await offered('fo')).toEqual([]);
});

test('completes paths from the cluster', async () => {
  expect(await offered('get', ...endpoints(), '')).toEqual(['/name', '/nodes/']);
  expect(await offered('get', ...endpoints(), '/nodes/web-')).toEqual(['/nodes/web-1/']);
  expect(await offered('get', ...endpoints(), '/nodes/web-1/ip')).toEqual(['/nodes/web-1/ip']);
  expect(await offered('get', ...endpoints(), '/nothing/')).toEqual([]);
  expect(await offered('get', '--endpoints', '127.0.0.1:9', '/')).toEqual([]);
});

test('completes hosts, ranges and networks from the cluster', async () => {
  const { hosts, ranges, networks } = cluster.client();
  for (const name of ['db-1', 'web-1']) await hosts.put(name, { addresses: [] });
  await ranges.put('10.0.8.0/24', { mapping: {} });
  await networks.put('red', {});
  expect(await offered('host', 'show', ...endpoints(), 'w')).toEqual(['web-1']);
  expect(await offered('get', ...endpoints(), '--as', '')).toEqual(['db-1', 'web-1']);
  expect(await offered('range', 'show', ...endpoints(), '10.')).toEqual(['10.0.8.0/24']);
  expect(await offered('host', 'list', ...endpoints(), '--network', '')).toEqual(['red']);
});

test.each([
  ['get /nodes/', '-o nospace\n-o nospace\n/nodes/web\\ 2/\n/nodes/web-1/\n'],
  ['get /nodes/web\\ ', '-o nospace\n/nodes/web\\ 2/\n'],
  ['get --output=json /na', '/name\n'],
  ['token ', 'create\nlist\nrevoke\n'],
])('bash completes "metadctl %s"', async (typed, expected) => {
  const folder = cluster.scratch('completion');
  const command = join(folder, 'metadctl');
  writeFileSync(command, `#!/bin/sh\nexec '${process.execPath}' '${METADCTL}' "$@"\n`);
  chmodSync(command, 0o755);
  const script = `${await metadctlOk('completion', 'bash')}
    compopt() { echo "$@"; }
    COMP_LINE='metadctl ${typed}' COMP_POINT=999
    _metadctl
    printf '%s\\n' "\${COMPREPLY[@]}"`;
  const env = {
    PATH: `${folder}:${process.env.PATH}`,
    METADCTL_CONFIG: '/dev/null',
    METADCTL_ENDPOINTS: endpoints()[1],
  };
  const { stdout } = await promisify(execFile)('bash', ['-c', script], { env });
  expect(stdout).toBe(expected);
});
