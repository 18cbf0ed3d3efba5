import { type CallOptions, MetadError, MetadManageClient, type OwnCredential } from '@metad/metad-api/client';
import { createContext } from 'preact';
import { useContext } from 'preact/hooks';

const PULSE_MS = 1000;
/** Longer than an election, which is no reason to alarm anybody. */
const QUORUM_TIMEOUT_MS = 3000;
const LOCAL_TIMEOUT_MS = 2000;
const CALL_TIMEOUT_MS = 15_000;

/** `alone`: the node answers, but can't confirm with a quorum that its data are current. */
export type Contact = 'live' | 'alone' | 'lost';

export interface Pulse extends OwnCredential {
  readonly contact: Contact;
}

/**
 * The connection to the one node that served the page. It asks each second for the version and the scopes. A long poll would
 * download a whole branch for each change, and hold one of the six connections that a browser allows for all tabs.
 */
export class Session {
  readonly client: MetadManageClient;
  readonly hasToken: boolean;
  #change = Promise.withResolvers<void>();

  constructor(token: string | null) {
    this.hasToken = token !== null;
    this.client = new MetadManageClient({
      endpoints: [new URL('..', location.origin + location.pathname).href],
      token: token ?? undefined,
      // The history names it where the token has no name of its own.
      author: 'console',
      timeoutMs: CALL_TIMEOUT_MS,
      maxBackoffMs: PULSE_MS,
    });
  }

  /** Resolves when the state may differ from all earlier answers. */
  get nextChange(): Promise<void> {
    return this.#change.promise;
  }

  noteChange(): void {
    this.#change.resolve();
    this.#change = Promise.withResolvers();
  }

  /** Needs no quorum, so that an operator can sign in during an outage. */
  identify(options: CallOptions = {}): Promise<OwnCredential> {
    return this.client.credentials.whoami({ ...options, consistency: 'local' });
  }

  /** Yields each new pulse. Throws when the node refuses the token, or when the signal is aborted. */
  async *follow(first: Pulse, signal: AbortSignal): AsyncGenerator<Pulse, never> {
    for (let last = first; ; await pause(PULSE_MS)) {
      signal.throwIfAborted();
      if (document.hidden) continue;
      const pulse = await this.#takePulse(last, signal);
      if (JSON.stringify(pulse) === JSON.stringify(last)) continue;
      last = pulse;
      this.noteChange();
      yield pulse;
    }
  }

  async #takePulse(last: Pulse, signal: AbortSignal): Promise<Pulse> {
    const confirmed = await ifAvailable(
      this.client.credentials.whoami({ timeoutMs: QUORUM_TIMEOUT_MS, signal }),
    );
    if (confirmed !== null) return { ...confirmed, contact: 'live' };
    const local = await ifAvailable(this.identify({ timeoutMs: LOCAL_TIMEOUT_MS, signal }));
    return local === null ? { ...last, contact: 'lost' } : { ...local, contact: 'alone' };
  }
}

async function ifAvailable<T>(call: Promise<T>): Promise<T | null> {
  try {
    return await call;
  } catch (error) {
    if (isKind(error, 'forbidden')) throw error;
    return null;
  }
}

export function isKind(error: unknown, kind: MetadError['kind']): error is MetadError {
  return error instanceof MetadError && error.kind === kind;
}

export function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

export interface SignedIn extends Pulse {
  readonly session: Session;
  readonly client: MetadManageClient;
}

export const SessionContext = createContext<SignedIn | null>(null);

export function useSession(): SignedIn {
  const signedIn = useContext(SessionContext);
  if (signedIn === null) throw new Error('bug: a page is shown without a session');
  return signedIn;
}
