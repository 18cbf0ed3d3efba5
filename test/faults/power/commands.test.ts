import { execFileSync } from 'node:child_process';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { globSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { CONFIGURATION_PATH, KEY_SET_PATH } from '@metad/metad-api/internal/vm';
import { Random } from '@metad/raft-core/simulation';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { buildAgent, missingGo } from '../../harness/agent.ts';
import { useCluster } from '../../harness/cluster.ts';
import { metadctl, metadctlOk } from '../../harness/metadctl.ts';
import { METADCTL, ScriptProcess } from '../../harness/script-process.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { isLong, SEED } from '../../runner/effort.ts';
import { skipFor } from '../../runner/skips.ts';
import {
  FILE_SYSTEMS,
  isStopped,
  NO_WRITEBACK,
  PowerDisk,
  randomWriteback,
  whyNoPowerLoss,
} from '../causes/power-loss.ts';
import { requirePreload } from '../causes/preload.ts';

// The machine that runs a command loses power. A command that has succeeded must have complete files, and an interrupted
// command must leave nothing that passes for complete.

interface Command {
  readonly args: readonly string[];
  /** The syncs at which the short run cuts the power, counted from 1. The long run cuts at every sync. */
  readonly shortRun?: readonly number[];
  readonly env?: NodeJS.ProcessEnv;
  readonly prepare?: () => Promise<unknown>;
  /** Throws if the files are neither complete, nor missing, nor refused by their reader. */
  readonly isComplete: () => boolean | Promise<boolean>;
}

const [SOURCE, RESTORED] = [1, 2];
const missing = whyNoPowerLoss();
const cluster = useCluster();
const random = new Random(SEED);
let disk: PowerDisk;

const onDisk = (name: string) => join(disk.folder, name);
const source = () => cluster.endpoints(SOURCE);

beforeAll(async () => {
  if (missing) return;
  await cluster.form(1);
  await cluster.add(RESTORED);
  await cluster.write(SOURCE, 'kept', 'yes');
  const cloudInit = { 'user-data': '#cloud-config\n' };
  await cluster
    .client([SOURCE])
    .hosts.put('web', { addresses: ['127.0.0.1'], cloudInit, data: { role: 'web' } });
  await metadctlOk('identity', 'setup', '--issuer', 'https://id.example', ...source());
});

function emptyDisk(): void {
  for (const name of readdirSync(disk.folder)) rmSync(onDisk(name), { recursive: true });
}

/** Cuts the power at the command's Nth sync, or after it has succeeded. Returns whether it has succeeded. */
async function cutAt(sync: number, { args, env, prepare, isComplete }: Command): Promise<boolean> {
  emptyDisk();
  await prepare?.();
  disk.sync();
  const trap = join(cluster.scratch('trap'), 'trap');
  writeFileSync(trap, `${sync} ${disk.folder}`);
  const command = new ScriptProcess(METADCTL, args, {
    LD_PRELOAD: requirePreload('sync-trap'),
    FAULT_SYNC_TRAP: trap,
    ...env,
  });
  await waitUntil(() => command.exit ?? isStopped(command.pid), `sync ${sync} or the end of the command`);
  const { exit } = command;
  disk.cut(exit ? NO_WRITEBACK : randomWriteback(random));
  await command.end('SIGKILL');
  console.info(
    exit ? 'a cut after the command' : `a cut at sync ${sync}`,
    globSync('**', { cwd: disk.folder }),
  );
  const complete = await isComplete();
  if (exit) expect({ code: exit.code, complete }, command.log).toEqual({ code: 0, complete: true });
  return exit !== null;
}

async function expectDurable(command: Command): Promise<void> {
  if (isLong) for (let sync = 1; !(await cutAt(sync, command)); sync += 1);
  // There is no sync 0, so that run completes.
  else for (const sync of [...(command.shortRun ?? []), 0]) await cutAt(sync, command);
}

/** Checks each file that matches the pattern, and returns whether there is one. */
async function hasValid(pattern: string, check: (text: string, file: string) => unknown): Promise<boolean> {
  const files = globSync(onDisk(pattern));
  for (const file of files) await check(readFileSync(file, 'utf8'), file);
  return files.length > 0;
}

/** Returns false if the node refuses its data directory. */
async function startsRestored(): Promise<boolean> {
  const node = cluster.launch(RESTORED);
  const isReady = async () => (await cluster.manage(RESTORED, 'GET', '/ready')).status === 200;
  await waitUntil(() => node.exit !== null || isReady(), 'the node to start or to fail');
  if (node.exit) {
    expect(node.log).toMatch(/a restore was interrupted. empty this directory and run the restore again/);
    return false;
  }
  const content = await cluster.readAll(RESTORED).finally(() => cluster.kill9(RESTORED));
  expect(content.get('kept')).toBe('yes');
  return true;
}

for (const fileSystem of isLong ? FILE_SYSTEMS : (['xfs'] as const)) {
  describe(`a power cut on ${fileSystem}`, skipFor(missing), () => {
    beforeAll(() => {
      disk = new PowerDisk(cluster.node(RESTORED).dataDir, fileSystem);
    });
    afterAll(() => disk.remove());

    test('restore', async () => {
      const backup = join(cluster.scratch('backup'), 'metad.backup');
      await metadctlOk('backup', backup, ...source());
      const node = ['--id', `${RESTORED}`, '--advertise_cluster', cluster.node(RESTORED).addr];
      let cuts = 0;
      await expectDurable({
        args: ['restore', backup, '--data_dir', disk.folder, ...node],
        shortRun: [1, 2, 4],
        // Only the first cut may leave the directory unchanged.
        isComplete: () => (++cuts > 1 || readdirSync(disk.folder).length > 0) && startsRestored(),
      });
    });

    test('backup to a file', () =>
      expectDurable({
        args: ['backup', onDisk('metad.backup'), ...source()],
        shortRun: [1],
        isComplete: () => hasValid('metad.backup', (_, file) => metadctlOk('verify', file)),
      }));

    test('backup to a folder', () =>
      expectDurable({
        args: ['backup', onDisk('new/backups/'), ...source()],
        isComplete: () => hasValid('new/backups/*.gz', (_, file) => metadctlOk('verify', file)),
      }));

    test('a finished backup leaves no unencrypted copy in TMPDIR', () =>
      expectDurable({
        args: ['backup', cluster.scratch('backups'), ...source()],
        env: { TMPDIR: disk.folder },
        isComplete: () => globSync(onDisk('metad-backup-*/*')).length === 0,
      }));

    test('export over an earlier export', async () => {
      const client = cluster.client([SOURCE]);
      const contentOf = (folder: string) =>
        globSync('**/{*.yaml,user-data}', { cwd: folder })
          .sort()
          .map((name) => [name, readFileSync(join(folder, name), 'utf8')]);
      const [earlier, wanted, folder] = [
        cluster.scratch('earlier'),
        cluster.scratch('wanted'),
        onDisk('export'),
      ];
      await client.data.merge('/removed', { later: 'yes' });
      await metadctlOk('export', earlier, ...source());
      await client.data.delete('/removed');
      await metadctlOk('export', wanted, ...source());
      await expectDurable({
        args: ['export', folder, '--force', ...source()],
        shortRun: [2],
        prepare: () => cp(earlier, folder, { recursive: true }),
        async isComplete() {
          const { output } = await metadctl('apply', folder, '--dry_run', ...source());
          if (output.includes('did not finish')) return false;
          expect([contentOf(earlier), contentOf(wanted)]).toContainEqual(contentOf(folder));
          return isDeepStrictEqual(contentOf(folder), contentOf(wanted));
        },
      });
    });

    test('identity export', () =>
      expectDurable({
        args: ['identity', 'export', onDisk('www'), ...source()],
        isComplete: async () =>
          (await hasValid(`www${KEY_SET_PATH}`, (text) => expect(JSON.parse(text)).toHaveProperty('keys'))) &&
          hasValid(`www${CONFIGURATION_PATH}`, (text) => expect(JSON.parse(text)).toHaveProperty('issuer')),
      }));

    test('cert ca', () =>
      expectDurable({
        args: ['cert', 'ca', '--dir', onDisk('new/keys')],
        isComplete: () =>
          hasValid('new/keys/ca.crt', (text) => {
            const key = createPrivateKey(readFileSync(onDisk('new/keys/ca.key')));
            expect(new X509Certificate(text).checkPrivateKey(key)).toBe(true);
          }),
      }));

    test('context add', () =>
      expectDurable({
        args: ['context', 'add', 'staging', ...source()],
        env: { METADCTL_CONFIG: onDisk('config/contexts.yaml') },
        isComplete: () => hasValid('config/contexts.yaml', (text) => expect(text).toContain('staging')),
      }));

    test('a run of the agent', skipFor(missingGo), async () => {
      const config = cluster.scratch('agent');
      for (const name of ['conf.d', 'templates']) mkdirSync(join(config, name));
      const dest = onDisk('etc/app/role');
      writeFileSync(
        join(config, 'conf.d/role.toml'),
        `[template]\nsrc = "role"\ndest = "${dest}"\nkeys = ["/self"]\n`,
      );
      writeFileSync(join(config, 'templates/role'), '{{getv "/self/node/role"}}');
      const node = `http://127.0.0.1:${cluster.node(SOURCE).ports.metadata}`;
      const flags = ['--once', '--node', node, '--confdir', config, '--state-dir', onDisk('var/state')];
      execFileSync(await buildAgent(), flags, { stdio: 'pipe', timeout: 60_000 });
      disk.cut();
      expect(readFileSync(dest, 'utf8')).toBe('web');
      expect(readFileSync(onDisk('var/state/registered'), 'utf8')).toMatch(/^\w{64}\n$/);
    });
  });
}
