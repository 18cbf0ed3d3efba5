import { useEffect, useMemo, useState } from 'preact/hooks';
import { Loading } from '../parts/notice.tsx';
import { claimDrafts, dropDrafts, hasDrafts } from '../state/drafts.ts';
import { isKind, type Pulse, Session, SessionContext } from '../state/session.ts';
import { recall, store } from '../state/storage.ts';
import { Shell } from './shell.tsx';
import { SignIn } from './sign-in.tsx';

type State =
  | { readonly type: 'starting' }
  /** `error` is null if nothing went wrong. */
  | { readonly type: 'signedOut'; readonly error: unknown }
  | { readonly type: 'signedIn'; readonly session: Session; readonly first: Pulse };

export function App() {
  const [state, setState] = useState<State>({ type: 'starting' });
  const signOut = (error: unknown): void => {
    // A token that was not refused stays, so that a reload can try it again.
    if (error === null || isKind(error, 'forbidden')) store('sessionStorage', 'token', null);
    setState({ type: 'signedOut', error });
  };
  const signIn = async (token: string | null): Promise<void> => {
    const session = new Session(token);
    try {
      const first: Pulse = { ...(await session.identify()), contact: 'live' };
      store('sessionStorage', 'token', token);
      claimDrafts(first.name);
      setState({ type: 'signedIn', session, first });
    } catch (error) {
      const asksForToken = token === null && isKind(error, 'forbidden') && error.status === 401;
      signOut(asksForToken ? null : error);
    }
  };
  useEffect(() => void signIn(recall('sessionStorage', 'token')), []);
  if (state.type === 'signedIn') return <Live {...state} onEnd={signOut} />;
  if (state.type === 'signedOut') return <SignIn error={state.error} onToken={signIn} />;
  return (
    <main class="gate">
      <Loading />
    </main>
  );
}

function Live({
  session,
  first,
  onEnd,
}: {
  readonly session: Session;
  readonly first: Pulse;
  readonly onEnd: (error: unknown) => void;
}) {
  const [pulse, setPulse] = useState(first);
  useEffect(() => {
    const leaving = new AbortController();
    const follow = async () => {
      for await (const next of session.follow(first, leaving.signal)) setPulse(next);
    };
    follow().catch((error: unknown) => leaving.signal.aborted || onEnd(error));
    return () => {
      leaving.abort();
      session.client.close();
    };
  }, [session]);
  const signedIn = useMemo(() => ({ ...pulse, session, client: session.client }), [pulse, session]);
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
