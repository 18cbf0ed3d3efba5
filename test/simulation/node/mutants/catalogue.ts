import { importPatched } from '../../mutants/patch.ts';
import { ANSWER_MUTANTS } from './answer-mutants.ts';
import { DRIVER_MUTANTS } from './driver-mutants.ts';
import { FORWARDING_MUTANTS } from './forwarding-mutants.ts';
import { LEASE_MUTANTS } from './lease-mutants.ts';
import type { NodeMutant } from './mutant.ts';
import { REPAIR_MUTANTS } from './repair-mutants.ts';
import { SLOWNESS_MUTANTS } from './slowness-mutants.ts';

/** The bugs of the server's loop that its simulation must detect. */
export const NODE_MUTANTS: readonly NodeMutant[] = [
  ...DRIVER_MUTANTS,
  ...ANSWER_MUTANTS,
  ...FORWARDING_MUTANTS,
  ...LEASE_MUTANTS,
  ...REPAIR_MUTANTS,
  ...SLOWNESS_MUTANTS,
];

export const NODE = new URL('../../../../packages/cluster-api/src/node/', import.meta.url).href;
const SIMULATION = new URL('..', import.meta.url).href;

export async function loadNodeMutant(mutant: NodeMutant): Promise<typeof import('../simulation.ts')> {
  // The file may be outside `NODE`, in the links or in raft-core.
  const folder = new URL('.', new URL(mutant.file, NODE)).href;
  const sources = {
    engine: `${SIMULATION}simulation.ts`,
    patched: NODE,
    reloaded: [SIMULATION, NODE, folder],
  };
  return (await importPatched(mutant, sources)) as typeof import('../simulation.ts');
}
