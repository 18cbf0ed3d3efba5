import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { onTestFinished } from 'vitest';
import { BUILD_FLAGS } from '../../release/go.ts';
import { runGo } from '../harness/go.ts';
import { ROOT } from '../runner/parts.ts';

// Runs the decision code of metad-gateway: see integrations/gateway/decisions_test.go.

/** What a hypervisor has at one time. The members are those of `moment` in the Go code. */
export interface Moment {
  readonly assignment: object;
  readonly files: Readonly<Record<string, string>>;
  readonly taps: readonly object[];
  readonly move?: number | undefined;
}

export interface Decision {
  readonly Index: number;
  readonly NIC: Readonly<
    Record<'tap' | 'vm' | 'uuid' | 'mac' | 'state', string> &
      Partial<Record<'network' | 'segment' | 'reason' | 'pinnedNetwork' | 'newNetwork', string>>
  >;
  readonly Place: { readonly Since?: number };
  readonly Facts: {
    readonly NICs: readonly string[] | null;
    readonly OtherMACs?: readonly string[] | null;
    readonly Proof: string;
    readonly Home?: string;
  };
}

export type Decide = (history: readonly Moment[]) => Promise<readonly Decision[]>;

export async function startGateways(): Promise<Decide> {
  const program = join(ROOT, 'node_modules/.cache/gateway-decisions');
  await runGo('go', 'test', ...BUILD_FLAGS, '-vet=off', '-c', '-o', program, './gateway');
  const folder = mkdtempSync(join(tmpdir(), 'decisions-'));
  const env = { METAD_TEST_DECISIONS: folder, GOMAXPROCS: '1' };
  const child = spawn(program, { env, stdio: ['pipe', 'pipe', 'inherit'] });
  onTestFinished(() => {
    child.kill();
    rmSync(folder, { recursive: true });
  });
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  return async (history) => {
    child.stdin.write(`${JSON.stringify(history)}\n`);
    return JSON.parse((await lines.next()).value ?? '');
  };
}

/** Returns the rows of the gateway's report. `vlans` has the VLAN of each tap, by its index. */
export function rowsOf(decisions: readonly Decision[], vlans: ReadonlyMap<number, number>) {
  const vms = decisions
    .filter(({ NIC }) => NIC.state === 'served')
    .map(({ NIC: { mac, network, segment, vm, uuid }, Facts }) => ({
      ...{ nic: `${mac}@${network}`, segment, name: vm, uuid, key: vm, tags: '' },
      ...{ proof: Facts.Proof, otherMacs: Facts.OtherMACs ?? undefined, home: Facts.Home || undefined },
    }));
  const unserved = decisions
    .filter(({ NIC }) => NIC.state !== 'served')
    .map(({ Index, NIC, Place }) => {
      const { tap, mac, uuid, state, reason, network = '', pinnedNetwork, newNetwork } = NIC;
      const [segment, since] = [`br:${vlans.get(Index)}`, state === 'ignored' ? Place.Since : undefined];
      return {
        tap,
        mac,
        uuid,
        name: NIC.vm,
        state,
        reason,
        network,
        pinnedNetwork,
        newNetwork,
        segment,
        since,
      };
    });
  return { vms, unserved };
}
