import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Random } from '@metad/raft-core/simulation';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { GO_LIMIT_MS } from '../../harness/go.ts';
import { Hypervisor, MANAGE, whyNoHypervisor } from '../../harness/hypervisor.ts';
import { METADCTL } from '../../harness/script-process.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { SEED } from '../../runner/effort.ts';
import { skipFor } from '../../runner/skips.ts';

// Two tenants have VMs with the same MAC address. Each file and value begins with the name of its profile, so the answer that
// a guest gets through the gateway shows where it comes from.

const TENANTS = ['red', 'blue'];
const MAC = '52:54:00:00:00:01';
const ROUNDS = 8;
/** The round in which each event follows the write. */
const AT = { backup: 1, outage: 2, gatewayRestart: 4, restore: 5 };

let folder: string;
let hypervisor: Hypervisor;
const manage = (target: string, options = ''): Promise<string> =>
  hypervisor.run(
    `curl -sS --fail-with-body -H 'Accept: application/json' ${options} '${MANAGE}/v1/${target}'`,
  );
const ask = (vm: string, path: string): Promise<string> =>
  waitUntil(() => hypervisor.run(`on ${vm} curl -sf -m 5 http://169.254.169.254${path}`), `${path} of ${vm}`);

/** Gives each tenant a random list of profiles, and new content to some profiles. */
function randomWrite(random: Random, round: number) {
  const lists = TENANTS.map((tenant) => random.shuffled(['base', tenant]).slice(0, 1 + random.below(2)));
  const profiles = ['base', ...TENANTS].filter(() => round === 0 || random.chance(0.5));
  const operations = [
    ...profiles.map((name) => ({
      put: `/v1/profiles/${name}`,
      value: { cloudInit: { 'user-data': `#!${name} ${round}` }, data: { value: `#!${name} ${round}` } },
    })),
    ...TENANTS.map((tenant, at) => ({
      put: `/v1/hosts/${tenant}`,
      value: { macs: [`${MAC}@${tenant}`], tenant, profiles: lists[at] },
    })),
  ];
  return { lists, profiles, operations };
}

/** Kills the node, lets each guest ask for its user-data, and starts the node. Returns what these requests get. */
async function bootInOutage(dataDir: string, ...flags: string[]): Promise<string[]> {
  await hypervisor.stopService('node', 'KILL');
  const answers = Promise.all(
    TENANTS.map((vm) =>
      hypervisor.run(`on ${vm} curl -sSf -m 60 http://169.254.169.254/nocloud/user-data`).catch(String),
    ),
  );
  // In /proc/net/tcp, this is an established connection to 169.254.169.254:80.
  for (const vm of TENANTS)
    await waitUntil(() => hypervisor.run(`on ${vm} grep 'FEA9FEA9:0050 01' /proc/net/tcp`), `${vm} to ask`);
  await hypervisor.startNode(join(folder, dataDir), ...flags);
  return await answers;
}

describe('profiles behind a gateway', skipFor(whyNoHypervisor()), () => {
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'metad-gateway-'));
    hypervisor = await Hypervisor.start(folder, ['red=red', 'blue=blue']);
    for (const name of TENANTS)
      await hypervisor.run(
        `ip link add ${name} up type bridge; boot ${name} ${name} tap-${name} ${MAC} 10.0.0.5`,
      );
    await hypervisor.startService('run');
  }, GO_LIMIT_MS);

  afterAll(async () => {
    await hypervisor?.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  test('a guest gets the file and the data of the profile that the node names', async () => {
    const random = new Random(SEED);
    const backup = join(folder, 'metad.backup');
    let state = { lists: [] as string[][], contents: {} as Record<string, string> };
    let saved = state;
    for (let round = 0; round < ROUNDS; round += 1) {
      const write = randomWrite(random, round);
      const body = JSON.stringify({ do: write.operations });
      const version = await manage('batch', `-o /dev/null -w '%header{x-metad-version}' -d '${body}'`);
      if (round > 0 && write.profiles.length > 0 && random.chance(0.4)) {
        await manage('undo', `-d '{"version": ${version}}'`);
      } else {
        const written = Object.fromEntries(write.profiles.map((name) => [name, `#!${name} ${round}`]));
        state = { lists: write.lists, contents: { ...state.contents, ...written } };
      }
      let held: string[] | undefined;
      if (round === AT.backup) {
        await hypervisor.run(`${process.execPath} ${METADCTL} backup ${backup} --endpoints ${MANAGE}`);
        saved = state;
      } else if (round === AT.outage) {
        held = await bootInOutage('data');
      } else if (round === AT.restore) {
        held = await bootInOutage('restored', '--trust_backup', '--restore', backup);
        state = saved;
      } else if (round === AT.gatewayRestart) {
        await hypervisor.stopService('run');
        await hypervisor.startService('run');
      }
      for (const [at, vm] of TENANTS.entries()) {
        const last = state.lists[at]?.at(-1) ?? '';
        const { profileFiles } = JSON.parse(await manage(`hosts/${vm}`));
        const got = [await ask(vm, '/nocloud/user-data'), await ask(vm, '/self/profile/value')];
        const content = state.contents[last];
        expect([profileFiles, ...got], `${vm} in round ${round}`).toEqual([
          { 'user-data': [last] },
          content,
          content,
        ]);
        if (held) expect(held[at], `${vm} in the outage of round ${round}`).toBe(content);
      }
    }
  });
});
