import type { Logger } from 'pino';
import type { Backups } from '../api/routes/backups.ts';
import type { NodeConfig } from '../config/node-config.ts';
import type { CallRouter } from '../node/calls/call-router.ts';
import type { Node } from '../node/consensus/node.ts';
import type { DataChecks } from '../node/integrity/data-checks.ts';
import { quarantineMessage, writeQuarantine } from '../node/membership/data-directory.ts';
import type { Snapshots } from '../node/snapshots/snapshots.ts';
import type { TcpTransport } from '../peers/tcp-transport.ts';
import type { TaskGroup } from '../process/task-group.ts';

interface StoppedParts {
  readonly tasks: { readonly untilNodeStops: TaskGroup };
  readonly node: Pick<Node, 'id' | 'state' | 'quarantine'>;
  readonly backups: Pick<Backups, 'stop'>;
  readonly dataChecks: Pick<DataChecks, 'stop'>;
  readonly router: Pick<CallRouter, 'close'>;
  readonly snapshots: Pick<Snapshots, 'stop'>;
  readonly transport: Pick<TcpTransport, 'stop'>;
}

interface QuarantineOptions {
  readonly config: Pick<NodeConfig, 'dataDir' | 'start'>;
  readonly logger: Logger;
  /** Called if the quarantine can't be recorded on disk. The process must then end with this reason. */
  readonly onFault: (error: unknown) => void;
}

/**
 * Puts this node into quarantine: when its data are wrong and it can't repair them, or when its disk or the disks of
 * other nodes were rolled back. The node stops voting, acknowledging and serving, and so does every later process on
 * this data directory. The process stays up to report the reason.
 */
export class Quarantine {
  readonly #parts: StoppedParts;
  readonly #options: QuarantineOptions;

  /** The fields of `parts` need not exist yet. */
  constructor(parts: StoppedParts, options: QuarantineOptions) {
    this.#parts = parts;
    this.#options = options;
  }

  /**
   * Enters the quarantine after the current turn of the event loop, because the caller may be inside the consensus
   * loop. Only the first reason is recorded.
   */
  enterSoon(message: string): void {
    setImmediate(() => {
      if (this.#parts.node.state.quarantine === null) this.#enter(message);
    });
  }

  enterForWrongState(reason: string): void {
    const { backups, node } = this.#parts;
    // The state of this node is wrong, so its backups would be too.
    backups.stop("this node is in quarantine, and its data can't be trusted");
    const isInvited = this.#options.config.start.type === 'invited';
    this.enterSoon(quarantineMessage(node.id, reason, { isInvited }));
  }

  #enter(message: string): void {
    const { tasks, node, dataChecks, router, snapshots, transport } = this.#parts;
    const { config, logger, onFault } = this.#options;
    tasks.untilNodeStops.stop();
    node.quarantine(message);
    router.close();
    void dataChecks.stop();
    void snapshots.stop();
    void transport.stop(`this node is ${message}`);
    logger.fatal(`this node is ${message}`);
    try {
      writeQuarantine(config.dataDir, message);
    } catch (error) {
      onFault(error);
    }
  }
}
