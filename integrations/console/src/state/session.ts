import { type CallOptions, MetadError, MetadManageClient, type OwnCredential } from '@metad/metad-api/client';
import { createContext } from 'preact';
import { useContext } from 'preact/hooks';

const POLL_MS = 1000;
/** Longer than an election, so that a change of the leader does not show as "No quorum". */
const QUORUM_TIMEOUT_MS = 3000;
const LOCAL_TIMEOUT_MS = 2000;
const CALL_TIMEOUT_MS = 15_000;

/**
 * The state of the connection to the node.
 * - `live`: the node responds, and a quorum confirms that its data are current.
 * - `alone`: the node responds, but gets no such confirmation.
 * - `lost`: the node does not respond.
 */
export type Contact = 'live' | 'alone' | 'lost';

/** The result of one status poll: the token's name and scopes, the version of the state, and the connection. */
export interface SessionStatus extends OwnCredential {
  readonly contact: Contact;
}

/**
 * The connection to the one node that served the page. Its status poll queries `/v1/whoami` each second for the version
 * of the cluster's state, the token's scopes and a quorum. When the response changes, each `useRead` without an
 * interval of its own reads again.
 *
 * The console uses no long polls. Each would download a whole branch for each change, and hold one of the six
 * connections that a browser allows for all tabs.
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
      // The history shows this author if the token has no name of its own.
      author: 'console',
      timeoutMs: CALL_TIMEOUT_MS,
      maxBackoffMs: POLL_MS,
    });
  }

  /** Resolves at the next sign that the state may have changed: a new status, or a write from this tab. */
  get nextChange(): Promise<void> {
    return this.#change.promise;
  }

  noteChange(): void {
    this.#change.resolve();
    this.#change = Promise.withResolvers();
  }

  /**
   * Queries who the token belongs to. The request needs no quorum, so that an operator can sign in during an outage.
   */
  identify(options: CallOptions = {}): Promise<OwnCredential> {
    return this.client.credentials.whoami({ ...options, consistency: 'local' });
  }

  /**
   * Polls the status while the tab is visible, and yields it whenever it changes. Throws when the node refuses the
   * token, or when the signal is aborted.
   */
  async *follow(first: SessionStatus, signal: AbortSignal): AsyncGenerator<SessionStatus, never> {
    for (let last = first; ; await pause(POLL_MS)) {
      signal.throwIfAborted();
      if (document.hidden) continue;
      const status = await this.#pollStatus(last, signal);
      if (JSON.stringify(status) === JSON.stringify(last)) continue;
      last = status;
      this.noteChange();
      yield status;
    }
  }

  async #pollStatus(last: SessionStatus, signal: AbortSignal): Promise<SessionStatus> {
    const confirmed = await ifAvailable(
      this.client.credentials.whoami({ timeoutMs: QUORUM_TIMEOUT_MS, signal }),
    );
    if (confirmed !== null) return { ...confirmed, contact: 'live' };
    const local = await ifAvailable(this.identify({ timeoutMs: LOCAL_TIMEOUT_MS, signal }));
    return local === null ? { ...last, contact: 'lost' } : { ...local, contact: 'alone' };
  }
}

/** Returns null if the call fails, except that a refusal of the token is thrown. */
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

/** The value of `useSession`: the latest status, and the client for all calls. */
export interface SignedIn extends SessionStatus {
  readonly session: Session;
  readonly client: MetadManageClient;
}

export const SessionContext = createContext<SignedIn | null>(null);

export function useSession(): SignedIn {
  const signedIn = useContext(SessionContext);
  if (signedIn === null) throw new Error('bug: a page is shown without a session');
  return signedIn;
}
