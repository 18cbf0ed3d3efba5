import { join } from 'node:path';
import { beforeAll, describe, expect, test, vi } from 'vitest';
import { type Cluster, useCluster } from '../../harness/cluster.ts';
import { json, versionOf } from '../../harness/http.ts';
import { metadctlOk } from '../../harness/metadctl.ts';
import { buildPreviousRelease, whyNoPreviousRelease } from '../../harness/previous-release.ts';
import { METAD } from '../../harness/script-process.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { skipFor } from '../../runner/skips.ts';
import { relay } from './relay.ts';
import { host, installProvider, missingTofu, resource, Workspace } from './workspace.ts';

// The provider beside what else happens to a cluster: an undo, a second operator, a restore and an upgrade.

const [single, mixed] = [useCluster(), useCluster()];
vi.setConfig({ testTimeout: 600_000, hookTimeout: 720_000 });

let env: NodeJS.ProcessEnv;
/** The node that `tofu` and the test ask. */
let asked: { readonly cluster: Cluster; readonly id: number };

const portOf = ({ cluster, id } = asked): number => cluster.node(id).ports.manage;
const manage = (method: string, path: string, body?: unknown) =>
  asked.cluster.manage(asked.id, method, path, body);
const read = async (path: string) => json(await manage('GET', path)) as Record<string, unknown>;
const version = async (): Promise<number> => versionOf(await manage('GET', '/v1/fleet'));
const metadctl = (...args: string[]) => metadctlOk(...args, ...asked.cluster.endpoints(asked.id));

function open(configuration: string): Promise<Workspace> {
  const endpoints = { METADCTL_ENDPOINTS: `127.0.0.1:${portOf()}` };
  return Workspace.open(single.scratch('state'), { ...env, ...endpoints }, configuration);
}

const machine = (name: string, address: string, release: number): string =>
  host(
    name,
    `addresses = ["${address}"]
     data = { release = ${release} }
     boot_files = { user-data = "#!/bin/echo ${release}" }`,
  );

describe('the provider', skipFor(missingTofu), () => {
  beforeAll(async () => {
    env = await installProvider(single.scratch('home'));
    await single.form(1);
    asked = { cluster: single, id: 1 };
  });

  test('follows an undo of its update, its destroy and its creation', async () => {
    const undo = async () => metadctl('undo', String(await version()), '--yes');
    const tofu = await open(machine('undone', '10.1.0.1', 1));
    await tofu.apply();
    const created = await read('/v1/hosts/undone');

    tofu.write(machine('undone', '10.1.0.2', 2));
    await tofu.apply();
    await undo();
    expect(await tofu.plan()).toContain('release = 1 -> 2');
    tofu.write(machine('undone', '10.1.0.1', 1));
    await tofu.expectEmptyPlan();

    await tofu.ok('destroy', '-auto-approve');
    await undo();
    expect(await tofu.fails('apply', '-auto-approve')).toContain('import it');
    await tofu.ok('import', 'metad_host.undone', 'undone');
    await tofu.apply();
    expect(await read('/v1/hosts/undone')).toEqual(created);

    await tofu.ok('destroy', '-auto-approve');
    await tofu.apply();
    await undo();
    expect(await tofu.apply()).toContain('1 added');
  });

  describe('with two operators whose writes arrive together', () => {
    /** Resolves to the output of the one apply that fails, and to the index of the other. */
    async function race(operators: readonly Workspace[]): Promise<{ winner: number; refusal: string }> {
      let arrived = 0;
      const beforeWrite = () => {
        arrived += 1;
        return waitUntil(() => arrived >= operators.length, 'the other write');
      };
      using gate = await relay(portOf(), { beforeWrite });
      for (const tofu of operators) tofu.env.METADCTL_ENDPOINTS = gate.endpoint;
      const before = await version();
      const results = await Promise.allSettled(operators.map((tofu) => tofu.apply()));
      const refusals = results.flatMap((one) => (one.status === 'rejected' ? [String(one.reason)] : []));
      expect(refusals).toHaveLength(1);
      expect(await version()).toBe(before + 1);
      const winner = results.findIndex(({ status }) => status === 'fulfilled');
      return { winner, refusal: refusals.join('').replaceAll(/\s+/g, ' ') };
    }

    test('creates a host for one of them', async () => {
      const operators = await Promise.all([0, 1].map((one) => open(machine('twice', `10.2.${one}.1`, one))));
      const { winner, refusal } = await race(operators);
      expect(refusal).toContain('it already exists. Nothing was written');
      expect(await read('/v1/data/nodes/twice')).toEqual({ release: `${winner}` });
    });

    test('gives an address to one of them', async () => {
      const operators = await Promise.all([0, 1].map((one) => open(machine(`rival-${one}`, '10.2.2.1', 1))));
      const { winner, refusal } = await race(operators);
      expect(refusal).toContain(`10.2.2.1 belongs to the host "rival-${winner}"`);
    });

    test('updates a host for one of them', async () => {
      const operators = [await open(machine('shared', '10.2.3.1', 9)), await open('')] as const;
      await operators[0].apply();
      for (const [one, tofu] of operators.entries()) tofu.write(machine('shared', '10.2.3.1', one));
      await operators[1].ok('import', 'metad_host.shared', 'shared');
      const { winner, refusal } = await race(operators);
      expect(refusal).toContain('these attributes changed in the cluster after the plan was created');
      expect(await read('/v1/data/nodes/shared')).toEqual({ release: `${winner}` });
    });
  });

  describe('after a restore', () => {
    const backup = join(single.scratch('backup'), 'metad.backup');
    const shop = (release: number) =>
      machine('restored', '10.3.0.1', release) +
      resource('metad_data', `path = "/restored"\nvalue = ${release}`);
    const later = machine('later', '10.3.0.2', 1);
    let tofu: Workspace;

    async function restore(): Promise<void> {
      await single.stop(asked.id);
      const { id, dataDir, addr } = await single.add(asked.id + 1);
      await metadctlOk(
        'restore',
        backup,
        '--trust_backup',
        '--data_dir',
        dataDir,
        '--id',
        `${id}`,
        '--advertise_cluster',
        addr,
      );
      await single.start(id);
      asked = { cluster: single, id };
      tofu.env.METADCTL_ENDPOINTS = `127.0.0.1:${portOf()}`;
    }

    test('writes again what the backup lacks', async () => {
      tofu = await open(shop(1));
      await tofu.apply();
      await metadctl('backup', backup);
      tofu.write(shop(2) + later);
      await tofu.apply();
      const [kept, lost] = [await read('/v1/hosts/restored'), await read('/v1/hosts/later')];
      await restore();
      expect(await tofu.apply()).toContain('1 added, 2 changed, 0 destroyed');
      expect(await read('/v1/hosts/restored')).toEqual(kept);
      expect((await read('/v1/hosts/later')).instanceId).not.toBe(lost.instanceId);
      await tofu.expectEmptyPlan();
    });

    test('refuses a plan from before the restore', async () => {
      tofu.write(shop(3) + later);
      await tofu.plan();
      const planned = await version();
      await restore();
      const restored = await version();
      expect(restored).toBeGreaterThan(planned);
      const output = await tofu.fails('apply', 'saved');
      expect(
        output.match(/these attributes changed in the cluster after the plan was created/g),
      ).toHaveLength(2);
      expect(await version()).toBe(restored);
      expect(await tofu.apply()).toContain('1 added, 2 changed, 0 destroyed');
    });

    test('does not take the earlier life of a replaced host for its own', async () => {
      await tofu.apply('-replace=metad_host.restored');
      await restore();
      expect(await tofu.fails('apply', '-auto-approve')).toContain('host "restored"');
      await tofu.ok('import', 'metad_host.restored', 'restored');
      await tofu.apply();
      await tofu.expectEmptyPlan();
    });
  });

  describe('through a node of the previous release', skipFor(whyNoPreviousRelease()), () => {
    const all = (release: number) =>
      machine('old', '10.4.0.1', release) +
      resource('metad_data', `path = "/old"\nvalue = { release = ${release} }`) +
      resource('metad_network', `name = "old"\nmax_lag = ${release}`) +
      resource('metad_range', `range = "10.4.1.0/24"\nmapping = { role = "/roles/${release}" }`);

    beforeAll(async () => {
      mixed.install(3, buildPreviousRelease().metad);
      await mixed.form(3);
      asked = { cluster: mixed, id: 3 };
    });

    test('waits for an address, and names its owner in its own words', async () => {
      const tofu = await open(machine('leaving', '10.4.0.2', 1));
      await tofu.apply();
      const other = await open(machine('coming', '10.4.0.2', 1));
      expect(await other.fails('apply', '-auto-approve')).toContain(
        '10.4.0.2 belongs to the host "leaving". Nothing was written',
      );
      let writes = 0;
      const beforeWrite = async () => ++writes === 2 && manage('DELETE', '/v1/hosts/leaving');
      using releasing = await relay(portOf(), { beforeWrite });
      other.env.METADCTL_ENDPOINTS = releasing.endpoint;
      await other.apply();
    });

    test('creates and updates each resource, and applies a plan from before the upgrade', async () => {
      const tofu = await open('');
      for (const release of [1, 2]) {
        tofu.write(all(release));
        await tofu.apply();
        await tofu.expectEmptyPlan();
      }
      tofu.write(all(3));
      await tofu.plan();
      await mixed.stop(3);
      mixed.install(3, METAD);
      await mixed.start(3);
      expect(await tofu.apply('saved')).toContain('0 added, 4 changed');
      await tofu.expectEmptyPlan();
    });
  });
});
