import type { NodeId } from '@metad/raft-core';
import type { Logger } from 'pino';
import { LogLimit } from '../process/log-limit.ts';

/** The end that opened a connection: `dialled` by this node, `accepted` from the peer. */
export type LinkDirection = 'dialled' | 'accepted';

/** Events of peer connections, for the log and the metrics. Reasons are one line of printable text. */
export type PeerEvent =
  | {
      readonly type: 'linkOpened';
      readonly node: NodeId;
      readonly direction: LinkDirection;
      readonly remote: string;
      /** The peer protocol that both ends have agreed on. */
      readonly protocol: number;
    }
  | {
      readonly type: 'linkClosed';
      readonly node: NodeId;
      readonly direction: LinkDirection;
      readonly reason: string;
    }
  /** The token or the certificate of an open link is no longer trusted. `linkClosed` follows. */
  | {
      readonly type: 'linkDistrusted';
      readonly node: NodeId;
      readonly direction: LinkDirection;
      readonly reason: string;
    }
  /** One end has refused the other. `node` is null if the dialling node did not identify itself. */
  | {
      readonly type: 'linkRefused';
      readonly node: NodeId | null;
      readonly direction: LinkDirection;
      readonly remote: string;
      readonly reason: string;
      /** Set by the end that was dialled, if the two belong to different clusters. */
      readonly isOtherCluster?: true;
    }
  /** No node responded in time. Reported once per attempt. */
  | { readonly type: 'dialFailed'; readonly node: NodeId; readonly remote: string; readonly reason: string }
  /** The peer sent an invalid frame. Its connection is closed. */
  | { readonly type: 'frameRejected'; readonly node: NodeId; readonly reason: string }
  /** Raft messages could not be sent. Raft tolerates that, and sends them again. */
  | {
      readonly type: 'messagesDropped';
      readonly node: NodeId;
      readonly count: number;
      readonly reason: 'queueFull' | 'tooLarge';
    };

/** Maximum number of remembered problems. An unknown client must not be able to fill the memory. */
const MAX_REMEMBERED = 256;
type Problem = Extract<PeerEvent, { type: 'linkRefused' | 'dialFailed' | 'frameRejected' }>;

/**
 * Returns the fields of a log line. `node` is logged as `peer`, because in the log `node` is the node that writes the
 * line.
 */
function fieldsOf({ node, ...others }: PeerEvent): object {
  return { peer: node, ...others };
}

/**
 * Logs changes of the connections to peers. A link that can't be opened is retried every two seconds. Its problem is
 * logged once, and again when the reason changes or the link has worked in between.
 */
export class PeerEventLog {
  readonly #logger: Logger;
  /** The last problem that was logged, by peer and direction. */
  readonly #logged = new Map<string, string>();
  readonly #limit: LogLimit;

  constructor(logger: Logger) {
    this.#logger = logger;
    this.#limit = new LogLimit(logger);
  }

  write(event: PeerEvent): void {
    switch (event.type) {
      case 'linkOpened':
        this.#logOpened(event);
        return;
      case 'linkRefused':
        this.#logProblem(`${event.node} ${event.direction}`, event, 'a peer connection was refused');
        return;
      case 'dialFailed':
        this.#logProblem(`${event.node} dialled`, event, `node ${event.node} can't be reached`);
        return;
      case 'frameRejected':
        this.#warn(event, 'a peer sent an invalid frame');
        return;
      case 'linkDistrusted':
        this.#logger.warn(
          fieldsOf(event),
          `closed a connection with node ${event.node}, whose token or certificate is no longer trusted`,
        );
        return;
      case 'linkClosed':
      case 'messagesDropped':
        this.#logger.debug(fieldsOf(event), 'peer connection');
        return;
    }
  }

  /** Logs how many lines were left out, and clears the timers. */
  stop(): void {
    this.#limit.stop();
  }

  #logOpened(event: Extract<PeerEvent, { type: 'linkOpened' }>): void {
    const hadProblem = this.#logged.delete(`${event.node} ${event.direction}`);
    this.#logger[hadProblem ? 'info' : 'debug'](fieldsOf(event), `connected with node ${event.node}`);
  }

  /**
   * Logs a problem as a warning, unless it is a repetition. A problem that the rate limit drops is not remembered, so
   * it is logged the next time.
   */
  #logProblem(key: string, event: Problem, message: string): void {
    if (this.#logged.get(key) === event.reason) {
      this.#logger.debug(fieldsOf(event), message);
      return;
    }
    if (!this.#warn(event, message)) return;
    if (this.#logged.size >= MAX_REMEMBERED) this.#logged.clear();
    this.#logged.set(key, event.reason);
  }

  /** Logs a warning. Returns false if the rate limit has dropped it. */
  #warn(event: Problem, message: string): boolean {
    // Dials of this node have a limit of their own, so that refused connections from other nodes can't use it up.
    const kind = event.type === 'linkRefused' ? `${event.type} ${event.direction}` : event.type;
    if (!this.#limit.allows(kind)) return false;
    this.#logger.warn(fieldsOf(event), message);
    return true;
  }
}
