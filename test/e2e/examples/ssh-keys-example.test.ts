import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { buildAgent, missingGo } from '../../harness/agent.ts';
import { useCluster } from '../../harness/cluster.ts';
import { ROOT } from '../../runner/parts.ts';
import { skipFor } from '../../runner/skips.ts';

// The template of examples/ssh-keys. test/system/agent-boot.test.ts logs in with its keys.

const cluster = useCluster();

describe('the file of SSH keys', skipFor(missingGo), () => {
  let agent: string;
  let folder: string;

  beforeAll(async () => {
    [agent] = await Promise.all([buildAgent(), cluster.form(1)]);
    folder = mkdtempSync(join(tmpdir(), 'metad-ssh-keys-'));
    cpSync(join(ROOT, 'examples/ssh-keys/etc/confd'), folder, { recursive: true });
    const resource = join(folder, 'conf.d/ssh-keys.toml');
    writeFileSync(resource, readFileSync(resource, 'utf8').replace(/^dest = .*/m, `dest = "${folder}/keys"`));
    writeFileSync(join(folder, 'keys'), '');
    return () => rmSync(folder, { recursive: true });
  });

  /** Runs the agent once. Returns its exit code and the file. */
  function apply(): [number | null, string] {
    const node = `127.0.0.1:${cluster.node(1).ports.metadata}`;
    const flags = ['--once', '--retry-for', '0', '--node', node, '--confdir', folder, '--state-dir', folder];
    return [spawnSync(agent, flags).status, readFileSync(join(folder, 'keys'), 'utf8')];
  }

  async function write(method: string, path: string, body?: unknown): Promise<void> {
    expect((await cluster.manage(1, method, `/v1/${path}`, body)).status).toBe(200);
  }

  const addHost = (data: object): Promise<void> =>
    write('PUT', 'hosts/web', { addresses: ['127.0.0.1'], data });

  test('loses each revoked key, also the last value of its host', async () => {
    await addHost({ 'ssh-keys': { ann: 'A', bob: 'B' } });
    expect(apply()).toEqual([0, 'A\nB\n']);
    await write('DELETE', 'data/nodes/web/ssh-keys/ann');
    expect(apply()).toEqual([0, 'B\n']);
    await write('DELETE', 'data/nodes/web/ssh-keys/bob');
    expect(apply()).toEqual([0, '']);
  });

  test('keeps its keys if the host is unknown, and if no node answers', async () => {
    await addHost({ 'ssh-keys': { ann: 'A' } });
    expect(apply()).toEqual([0, 'A\n']);
    await write('DELETE', 'hosts/web');
    expect(apply()).toEqual([1, 'A\n']);
    await cluster.kill9(1);
    expect(apply()).toEqual([1, 'A\n']);
  });
});
