import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { complete } from '../../packages/cluster-api/src/tools/metadctl/completion/completion-candidates.ts';
import { buildProgram } from '../../packages/cluster-api/src/tools/metadctl/program.ts';
import { useCluster } from '../harness/cluster.ts';
import { metadctl, metadctlOk, metadctlWith } from '../harness/metadctl.ts';

const cluster = useCluster();
const files = cluster.scratch('files');
const CLUSTER_TOKEN = join(files, 'cluster-token');
const MANAGE_TOKEN = join(files, 'manage-token');
const OLD_HEAD = /^NODE +ADDRESS +ROLE +VERSION +APPLIED +LAG +LEVEL\n/;

beforeAll(async () => {
  writeFileSync(CLUSTER_TOKEN, 'the-token-of-the-cluster-port\n');
  writeFileSync(MANAGE_TOKEN, 'the-token-of-the-manage-port\n');
  await cluster.form(2, '--cluster_token_file', CLUSTER_TOKEN, '--manage_token_file', MANAGE_TOKEN);
});

function oldFlags(): string[] {
  return ['--endpoint', `http://${cluster.node(1).addr}/`, '--token-file', CLUSTER_TOKEN];
}

test('status, snapshot and backup use the cluster port and its token, whatever the variables say', async () => {
  const env = { METADCTL_TOKEN_FILE: MANAGE_TOKEN, METADCTL_OUTPUT: 'json', METADCTL_CONTEXT: 'none' };
  const status = await metadctlWith(env, 'status', ...oldFlags());
  expect(status).toEqual({ code: 0, output: expect.stringMatching(OLD_HEAD) });
  expect(status.output.match(/^\d +\S+ +(leader|follower)( +\d+){4}$/gm)).toHaveLength(2);
  expect(await metadctlOk('snapshot', ...oldFlags())).toMatch(
    /^took a snapshot up to log index \d+: version/,
  );
  expect(await metadctlOk('backup', join(files, 'copy'), ...oldFlags())).toMatch(/^wrote .+ s, checked\n/);
});

test('failures end with 1, and mixed flags with 2', async () => {
  const [closed] = await cluster.ports(1);
  const failure = (code: number, text: string) => ({ code, output: expect.stringContaining(text) });
  expect(await metadctl('status', '--endpoint', `127.0.0.1:${closed}`)).toEqual(
    failure(1, 'cannot be reached'),
  );
  expect(await metadctl('snapshot', ...oldFlags(), '--token_file', MANAGE_TOKEN)).toEqual(
    failure(1, 'answers 401'),
  );
  expect(await metadctl('status', '--wait', ...oldFlags())).toEqual(failure(2, '--wait does not work'));
});

/** Runs `status` without an address. The defaults are replaced by ports of this test. */
async function statusAtDefaults(managePort: number, tokenFile: string): Promise<string> {
  vi.stubEnv('METADCTL_CONFIG', '/dev/null');
  onTestFinished(() => void vi.unstubAllEnvs());
  const lines: string[] = [];
  const program = buildProgram({
    print: (text) => lines.push(text),
    interruption: () => new AbortController().signal,
  });
  const status = program.commands.find((command) => command.name() === 'status');
  const endpoint = status?.options.find(({ long }) => long === '--endpoint');
  status?.setOptionValueWithSource('endpoint', endpoint?.parseArg?.(cluster.node(1).addr, null), 'default');
  status?.setOptionValueWithSource('endpoints', `127.0.0.1:${managePort}`, 'default');
  await program.parseAsync(['status', '--token_file', tokenFile], { from: 'user' });
  return lines.join('\n');
}

test('a call without an address uses the cluster port only if the manage port cannot serve it', async () => {
  const { manage } = cluster.node(1).ports;
  const [closed = 0] = await cluster.ports(1);
  expect(await statusAtDefaults(manage, MANAGE_TOKEN)).toContain('RELEASE');
  expect(await statusAtDefaults(manage, CLUSTER_TOKEN)).toMatch(OLD_HEAD);
  expect(await statusAtDefaults(closed, CLUSTER_TOKEN)).toMatch(OLD_HEAD);
});

test('help and completion show no deprecated name', async () => {
  const program = buildProgram({ print: () => undefined, interruption: () => AbortSignal.abort() });
  expect(program.helpInformation()).not.toMatch(/^ {2}snapshot/m);
  expect(await complete(program, ['sn'])).toEqual([]);
  for (const name of ['status', 'backup'])
    expect(await complete(program, [name, '--end'])).toEqual(['--endpoints']);
});

test('without a majority, status names the missing member and a local backup works', async () => {
  await cluster.kill9(2);
  expect((await metadctl('status', ...oldFlags())).output).toMatch(
    /^2 +\S+ +voter( +-){4} .+ cannot be reached/m,
  );
  await metadctlOk('backup', join(files, 'copy'), '--force', '--local', ...oldFlags());
});
