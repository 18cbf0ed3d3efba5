import { exitNow } from '@metad/cluster-api/internal';
import { ProcessTree } from './process-tree.ts';

// A process that kills the command of `metadctl lock` before the lease can expire, even if metadctl is frozen or killed.

/** metadctl sends this after the command has started, and after each renewal. */
export interface KillOrder {
  readonly mark: string;
  readonly pid: number;
  /** In milliseconds of `process.hrtime`, which all processes of a machine share. */
  readonly killAt: number;
}

let order: KillOrder | undefined;
let timer: NodeJS.Timeout | undefined;

function kill(): void {
  const tree = order && new ProcessTree(order.mark, order.pid);
  // A process may have started another one during the search.
  for (let round = 0; round < 10; round += 1) if (!tree?.signal('SIGKILL')) break;
  exitNow(0);
}

// systemd sends its SIGTERM to all processes of a service. The command may outlive that signal.
process.on('SIGTERM', () => undefined);
process.on('disconnect', kill);
process.on('message', (next: KillOrder) => {
  order = next;
  clearTimeout(timer);
  timer = setTimeout(kill, next.killAt - Number(process.hrtime.bigint()) / 1e6);
});
process.send?.('ready');
