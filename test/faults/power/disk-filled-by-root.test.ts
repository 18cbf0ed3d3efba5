import { execFileSync, spawnSync } from 'node:child_process';
import { chownSync, existsSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { METAD } from '../../harness/script-process.ts';
import { Database } from '../../harness/sqlite.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { skipFor } from '../../runner/skips.ts';
import { PowerDisk, whyNoPowerLoss } from '../causes/power-loss.ts';

// ext4 reserves 5% of its blocks for root. Once root has used them, no block that an ordinary user frees comes back.

const NOBODY = 65_534;
/** The capability lets the user read this checkout. It gives no access to the reserved blocks. */
const AS_NOBODY = `setpriv --reuid ${NOBODY} --regid ${NOBODY} --clear-groups --securebits +no_setuid_fixup --inh-caps +dac_override --ambient-caps +dac_override`;

const cluster = useCluster();

describe('an ordinary user on an ext4 that root has filled', skipFor(whyNoPowerLoss()), () => {
  let disk: PowerDisk;
  const at = (name: string) => join(disk.folder, name);

  function fill(): void {
    execFileSync('sync', ['--file-system', disk.folder]);
    // This fails, but keeps the blocks that it could allocate.
    spawnSync('fallocate', ['--length', '1G', at('filler')]);
    expect(statfsSync(disk.folder).bavail).toBe(0);
  }

  function readWithSqlite(): unknown {
    const db = new Database(at('state.db'), { readonly: true, timeout: 0 });
    try {
      return db.prepare("SELECT count(*) FROM data WHERE path = '/kept'").pluck().get();
    } finally {
      db.close();
    }
  }

  beforeAll(async () => {
    disk = new PowerDisk((await cluster.add(1)).dataDir, 'ext4');
    chownSync(disk.folder, NOBODY, NOBODY);
    const script = join(cluster.scratch('user'), 'metad.sh');
    writeFileSync(
      script,
      `NODE_DISABLE_COMPILE_CACHE=1 exec ${AS_NOBODY} '${process.execPath}' '${METAD}' "$@"`,
    );
    cluster.install(1, script);
    await cluster.start(1);
    for (const key of ['kept', 'first', 'second']) await cluster.write(1, key, 'yes');
  });

  afterAll(async () => {
    await cluster.kill9(...cluster.runningIds);
    disk?.remove();
  });

  test('restarts after a kill and after a stop, and serves reads and deletions', async () => {
    // The node allocates space for a restart in its periodic check of the disk, which also creates this file.
    await waitUntil(() => existsSync(at('disk-reserve')), 'the reserve');
    for (const key of ['first', 'second']) {
      fill();
      await waitUntil(
        async () => (await cluster.manage(1, 'PUT', '/v1/data/more', 'a')).status === 507,
        'a refusal',
      );
      await (key === 'first' ? cluster.kill9(1) : cluster.stop(1));
      fill();
      await cluster.start(1);
      expect(await cluster.read(1, 'kept')).toBe('yes');
      expect((await cluster.manage(1, 'DELETE', `/v1/data/${key}`)).status).toBe(200);
    }
    await expect.poll(() => cluster.process(1).log).toContain('starting on a full disk');
  });

  test('accepts writes when space is free, and keeps other programs out of the state until a restart', async () => {
    rmSync(at('filler'));
    const large = Object.fromEntries(Array.from({ length: 12_000 }, (_, key) => [key, 'x']));
    await waitUntil(
      async () => (await cluster.manage(1, 'PUT', '/v1/data/large', large)).status === 200,
      'a write',
    );
    expect(readWithSqlite).toThrow('database is locked');
    await cluster.kill9(1);
    await cluster.start(1);
    expect([await cluster.read(1, 'large/11999'), readWithSqlite()]).toEqual(['x', 1]);
  });

  test('serves its last state if it has no space even for its vote, and catches up later', async () => {
    await cluster.stop(1);
    for (const name of ['log.db-wal', 'state.db-wal']) rmSync(at(name));
    fill();
    cluster.launch(1, '--last_state_after', '1s');
    await waitUntil(
      async () => (await cluster.manage(1, 'GET', '/v1/data/kept?consistency=local')).text.includes('yes'),
      'a read',
    );
    await expect.poll(() => cluster.process(1).log).toContain('serving its last known data');
    rmSync(at('filler'));
    await cluster.ready(1);
  });
});
