import { join } from 'node:path';
import { expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { metadctl, metadctlOk } from '../../harness/metadctl.ts';
import { buildPreviousRelease, whyNoPreviousRelease } from '../../harness/previous-release.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { skipFor } from '../../runner/skips.ts';

const cluster = useCluster();
const OPTIONS = { ...skipFor(whyNoPreviousRelease()), timeout: 900_000 };
const GUEST = '10.0.0.5';

test(
  'an upgrade stops at its first node if nodes of the previous release have ignored a restore',
  OPTIONS,
  async () => {
    for (const id of [1, 2]) cluster.install(id, buildPreviousRelease().metad);
    await cluster.form(1);
    await cluster.client().hosts.put('web', { addresses: [GUEST], data: { role: 'web' } });
    const backup = join(cluster.scratch('backup'), 'backup');
    await metadctlOk('backup', backup, ...cluster.endpoints(1));
    await cluster.stop(1);

    const [old, upgraded] = [2, 3];
    const { dataDir, addr } = await cluster.add(old);
    await metadctlOk('restore', backup, '--data_dir', dataDir, '--id', `${old}`, '--advertise_cluster', addr);
    await cluster.start(old);
    const through = (id: number, ...words: string[]) => metadctl(...words, ...cluster.endpoints(id));
    const ended = (code: number, text: string) => ({ code, output: expect.stringContaining(text) });
    expect(await through(old, 'confirm-restore', '--yes')).toEqual(ended(0, 'run this command again'));

    await cluster.add(upgraded, '--standby');
    cluster.launch(upgraded);
    await metadctlOk('member', 'add', `${upgraded}`, cluster.node(upgraded).addr, ...cluster.endpoints(old));
    expect(await through(old, 'status', '--wait')).toEqual(ended(1, 'before you upgrade more nodes'));
    expect(await through(old, 'confirm-restore', '--yes')).toEqual(ended(1, 'only upgraded nodes'));
    expect((await cluster.metadata(upgraded, '/self', GUEST)).status).toBe(503);

    expect(await through(upgraded, 'confirm-restore', '--yes')).toEqual(ended(0, 'Confirmed'));
    await waitUntil(
      async () => (await cluster.metadata(upgraded, '/self', GUEST)).status === 200,
      'a response',
    );
    expect(await through(old, 'status', '--wait')).toMatchObject({ code: 0 });
  },
);
