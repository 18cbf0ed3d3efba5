import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Random } from '@metad/raft-core/simulation';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { SEED } from '../../effort.ts';
import { GO_LIMIT_MS } from '../../harness/go.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { skipFor } from '../../skips.ts';
import { Hypervisor, MANAGE, whyNoHypervisor } from './hypervisor.ts';

// Two tenants have VMs with the same MAC address. Each file and value begins with the name of its profile, so the answer that
// a guest gets through the gateway shows where it comes from.

const TENANTS = ['red', 'blue'];
const MAC = '52:54:00:00:00:01';
const ROUNDS = 8;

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
    const contents = new Map<string, string>();
    let lists: string[][] = [];
    for (let round = 0; round < ROUNDS; round += 1) {
      const write = randomWrite(random, round);
      const body = JSON.stringify({ do: write.operations });
      const version = await manage('batch', `-o /dev/null -w '%header{x-metad-version}' -d '${body}'`);
      if (round > 0 && write.profiles.length > 0 && random.chance(0.4)) {
        await manage('undo', `-d '{"version": ${version}}'`);
      } else {
        lists = write.lists;
        for (const name of write.profiles) contents.set(name, `#!${name} ${round}`);
      }
      if (round === ROUNDS / 2) {
        await hypervisor.stopService('run');
        await hypervisor.startService('run');
      }
      for (const [at, vm] of TENANTS.entries()) {
        const last = lists[at]?.at(-1) ?? '';
        const { profileFiles } = JSON.parse(await manage(`hosts/${vm}`));
        const got = [await ask(vm, '/nocloud/user-data'), await ask(vm, '/self/profile/value')];
        const content = contents.get(last);
        expect([profileFiles, ...got], `${vm} in round ${round}`).toEqual([
          { 'user-data': [last] },
          content,
          content,
        ]);
      }
    }
  });
});
