import { execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { writeSyncDelay } from '../../faults/causes/slow-disks.ts';
import { starve } from '../../faults/causes/starve.ts';
import { killNodes } from '../failover/faults.ts';
import { type Node, type Product, untilSettled } from '../failover/products.ts';
import { Proxies } from '../failover/proxies.ts';

const WRAPPER_SOURCE = fileURLToPath(new URL('../../faults/causes/with-slow-disk.c', import.meta.url));

export interface SlowFault {
  readonly syncMs?: number;
  readonly link?: { readonly delayMs?: number; readonly bitsPerSecond?: number };
  readonly isStarved?: true;
}

/** Three nodes of either product that are prepared for one fault. */
export interface SlowCluster extends AsyncDisposable {
  readonly nodes: readonly Node[];
  /** The roles at the start. */
  readonly leader: Node;
  readonly followers: readonly [Node, Node];
  /** The nodes use them only if the fault has a `link`. */
  readonly proxies: Proxies;
  slowDown(...nodes: Node[]): void;
  /** The number of terms since the start. Each election and each leadership transfer starts one. */
  newTerms(): Promise<number>;
}

export async function startSlowCluster(
  product: Product,
  dir: string,
  { syncMs, link, isStarved }: SlowFault,
  flags: readonly string[] = [],
): Promise<SlowCluster> {
  mkdirSync(dir, { recursive: true });
  const program = join(dir, 'with-slow-disk');
  if (syncMs) execFileSync('cc', ['-O2', '-Wall', '-pthread', '-o', program, WRAPPER_SOURCE]);
  const delayFile = (peerPort: number): string => join(dir, `sync-delay-${peerPort}`);
  const wrapper = (peerPort: number): string[] => (syncMs ? [program, delayFile(peerPort)] : []);
  await using cleanUp = new AsyncDisposableStack();
  const proxies = cleanUp.adopt(new Proxies(), (all) => all.close());
  const nodes = await product(dir, link && ((port) => proxies.route(port)), { wrapper, flags });
  cleanUp.defer(async () => void (await killNodes(nodes)));
  const leader = await untilSettled(nodes);
  const firstTerm = (await leader.status()).term;
  const resources = cleanUp.move();
  return {
    nodes,
    leader,
    proxies,
    followers: nodes.filter((node) => node !== leader) as [Node, Node],
    slowDown(...slow) {
      for (const node of slow) {
        if (syncMs) writeSyncDelay(delayFile(node.peerPort), syncMs);
        if (link) proxies.slowDown(node, nodes, link);
        if (isStarved) resources.defer(starve((signal) => node.child().kill(signal)));
      }
    },
    async newTerms() {
      const running = nodes.filter((node) => node.child().signalCode === null);
      const statuses = await Promise.all(running.map((node) => node.status()));
      return Math.max(...statuses.map(({ term }) => term)) - firstTerm;
    },
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}
