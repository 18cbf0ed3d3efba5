import type { Logger } from 'pino';
import type { CallRouter } from '../node/calls/call-router.ts';
import type { DigestCheck } from '../node/checks/digest-check.ts';
import type { Node } from '../node/consensus/node.ts';
import { writeQuarantine } from '../node/membership/data-directory.ts';
import type { Snapshots } from '../node/snapshots/snapshots.ts';
import type { TcpTransport } from '../peers/tcp-transport.ts';

interface StoppedParts {
  readonly node: Pick<Node, 'state' | 'quarantine'>;
  readonly digests: Pick<DigestCheck, 'stop'>;
  readonly router: Pick<CallRouter, 'close'>;
  readonly snapshots: Pick<Snapshots, 'stop'>;
  readonly transport: Pick<TcpTransport, 'stop'>;
}

interface QuarantineOptions {
  readonly dataDir: string;
  readonly logger: Logger;
  /** The quarantine can't be recorded: the process must end with this reason. */
  readonly onFault: (error: unknown) => void;
}

/**
 * For a node whose data can't be trusted, or that of the other nodes. It stops voting, acknowledging and serving, and so
 * does every later process on this data directory. The process stays up to report the reason.
 */
export class Quarantine {
  readonly #parts: StoppedParts;
  readonly #options: QuarantineOptions;

  /** The members of `parts` need not exist yet. */
  constructor(parts: StoppedParts, options: QuarantineOptions) {
    this.#parts = parts;
    this.#options = options;
  }

  /** Waits for the end of the current turn: the caller may be inside the consensus loop. Only the first reason counts. */
  enterSoon(message: string): void {
    setImmediate(() => {
      if (this.#parts.node.state.quarantine === null) this.#enter(message);
    });
  }

  #enter(message: string): void {
    const { node, digests, router, snapshots, transport } = this.#parts;
    const { dataDir, logger, onFault } = this.#options;
    digests.stop();
    node.quarantine(message);
    router.close();
    void snapshots.stop();
    void transport.stop(`this node is ${message}`);
    logger.fatal(`this node is ${message}`);
    try {
      writeQuarantine(dataDir, message);
    } catch (error) {
      onFault(error);
    }
  }
}
