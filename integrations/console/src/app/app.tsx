import { useEffect, useMemo, useState } from 'preact/hooks';
import { Loading } from '../parts/notice.tsx';
import { dropDrafts, hasDrafts, setDraftOwner } from '../state/drafts.ts';
import { isKind, Session, SessionContext, type SessionStatus } from '../state/session.ts';
import { readStored, writeStored } from '../state/storage.ts';
import { Shell } from './shell.tsx';
import { SignIn } from './sign-in.tsx';

type State =
  | { readonly type: 'starting' }
  /** `error` is the reason for the sign-out, or null if nothing went wrong. */
  | { readonly type: 'signedOut'; readonly error: unknown }
  | { readonly type: 'signedIn'; readonly session: Session; readonly firstStatus: SessionStatus };

/**
 * The root component: the sign-in form, or the signed-in console. It first tries the token in the tab's storage, or no
 * token at all, because the manage port may need none.
 */
export function App() {
  const [state, setState] = useState<State>({ type: 'starting' });
  const signOut = (error: unknown): void => {
    // A sign-out or a refusal removes the stored token. After any other error it stays, so that a reload can retry it.
    if (error === null || isKind(error, 'forbidden')) writeStored('sessionStorage', 'token', null);
    setState({ type: 'signedOut', error });
  };
  const signIn = async (token: string | null): Promise<void> => {
    const session = new Session(token);
    try {
      const firstStatus: SessionStatus = { ...(await session.identify()), contact: 'live' };
      writeStored('sessionStorage', 'token', token);
      setDraftOwner(firstStatus.name);
      setState({ type: 'signedIn', session, firstStatus });
    } catch (error) {
      const asksForToken = token === null && isKind(error, 'forbidden') && error.status === 401;
      signOut(asksForToken ? null : error);
    }
  };
  useEffect(() => void signIn(readStored('sessionStorage', 'token')), []);
  if (state.type === 'signedIn') return <SignedInApp {...state} onEnd={signOut} />;
  if (state.type === 'signedOut') return <SignIn error={state.error} onToken={signIn} />;
  return (
    <main class="gate">
      <Loading />
    </main>
  );
}

/**
 * Provides the session to all pages, and polls its status. It calls `onEnd` when the user signs out or the node refuses
 * the token.
 */
function SignedInApp({
  session,
  firstStatus,
  onEnd,
}: {
  readonly session: Session;
  readonly firstStatus: SessionStatus;
  readonly onEnd: (error: unknown) => void;
}) {
  const [status, setStatus] = useState(firstStatus);
  useEffect(() => {
    const leaving = new AbortController();
    const follow = async () => {
      for await (const next of session.follow(firstStatus, leaving.signal)) setStatus(next);
    };
    follow().catch((error: unknown) => leaving.signal.aborted || onEnd(error));
    return () => {
      leaving.abort();
      session.client.close();
    };
  }, [session]);
  const signedIn = useMemo(() => ({ ...status, session, client: session.client }), [status, session]);
  const signOut = (): void => {
    if (hasDrafts() && !confirm('Sign out, and discard your unsaved changes?')) return;
    dropDrafts();
    onEnd(null);
  };
  return (
    <SessionContext.Provider value={signedIn}>
      <Shell onSignOut={signOut} />
    </SessionContext.Provider>
  );
}
