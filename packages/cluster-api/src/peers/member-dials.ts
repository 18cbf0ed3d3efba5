import { type DialOptions, type DialOutcome, dial } from './dial.ts';
import type { LinkSecurity } from './handshake/cluster-credentials.ts';
import type { ClusterToken } from './handshake/cluster-token.ts';
import { checkAnswer, type DialPurpose, dialHeaders, type ExpectedPeer } from './handshake/handshake.ts';
import type { Admission, PeerIdentity } from './handshake/peer-identity.ts';
import type { IdentifyOutcome, PeerHandlers } from './transport.ts';
import type { ProtocolRange } from './wire/protocol.ts';

export interface MemberDialsOptions {
  readonly handlers: Pick<PeerHandlers, 'identity' | 'admit'>;
  readonly token: ClusterToken;
  readonly security: LinkSecurity;
  readonly protocols: ProtocolRange;
  /** Time limit for opening a link. */
  readonly timeoutMs: number;
}

/** Dials other nodes with the identity of this node, and checks the identity of the node that responds. */
export class MemberDials {
  readonly #options: MemberDialsOptions;
  /** Each function ends one `identify` that has no response yet. */
  readonly #identifying = new Set<() => void>();
  #isStopped = false;

  constructor(options: MemberDialsOptions) {
    this.#options = options;
  }

  /**
   * Opens a connection to a member. Calls `settle` once and asynchronously, unless the returned function cancels the
   * dial first. `member` is called again when a node has responded, as the membership may have changed by then.
   */
  dial(
    member: () => ExpectedPeer,
    settle: (outcome: Exclude<DialOutcome, { type: 'identified' }>) => void,
  ): () => void {
    const dialled = member();
    const { timeoutMs } = this.#options;
    const options = this.#dialOptions(dialled.record.addr, { type: 'link', ...dialled }, timeoutMs);
    return dial(options, (outcome) => {
      if (outcome.type === 'identified') return settle(NOT_OPENED);
      if (outcome.type !== 'opened') return settle(outcome);
      const admission = this.#admit(outcome.peer, member());
      if (admission.type === 'admitted') return settle(outcome);
      outcome.socket.destroy();
      settle(admission);
    });
  }

  /** Asks the node at an address for its identity, without opening a link. */
  identify(addr: string, timeoutMs: number): Promise<IdentifyOutcome> {
    if (this.#isStopped) return Promise.resolve(STOPPING);
    return new Promise((resolve) => {
      const cancel = dial(this.#dialOptions(addr, { type: 'identify' }, timeoutMs), (outcome) => {
        this.#identifying.delete(giveUp);
        resolve(toIdentifyOutcome(addr, outcome));
      });
      const giveUp = (): void => {
        cancel();
        resolve(STOPPING);
      };
      this.#identifying.add(giveUp);
    });
  }

  /** Cancels each pending `identify`. The caller of `dial` cancels its own dials. */
  stop(): void {
    this.#isStopped = true;
    for (const giveUp of this.#identifying) giveUp();
    this.#identifying.clear();
  }

  #dialOptions(addr: string, purpose: DialPurpose, timeoutMs: number): DialOptions {
    const { handlers, token, security, protocols } = this.#options;
    const self = handlers.identity(purpose.type === 'link' ? purpose.node : undefined);
    return {
      addr,
      headers: dialHeaders(self, purpose, protocols),
      protocols,
      token: token.value,
      ways: security.waysToConnect(purpose.type === 'link' ? purpose.node : null),
      timeoutMs,
    };
  }

  #admit(found: PeerIdentity, member: ExpectedPeer): Admission {
    const mismatch = checkAnswer(found, member);
    return mismatch === null
      ? this.#options.handlers.admit(found, 'dialled')
      : { type: 'refused', reason: mismatch, without: null };
  }
}

const NOT_OPENED = {
  type: 'failed',
  reason: 'the node responded with its identity, but did not open a peer connection',
} as const;
const STOPPING: IdentifyOutcome = { type: 'failed', reason: 'this node is stopping' };

function toIdentifyOutcome(addr: string, outcome: DialOutcome): IdentifyOutcome {
  switch (outcome.type) {
    case 'identified':
      return { type: 'identified', identity: outcome.peer };
    case 'opened':
      outcome.socket.destroy();
      return { type: 'failed', reason: `${addr} opened a connection instead of sending its identity` };
    case 'refused':
      return { type: 'failed', reason: `${addr} refused this node: ${outcome.reason}` };
    case 'failed':
      return { type: 'failed', reason: `${addr} can't be reached: ${outcome.reason}` };
  }
}
