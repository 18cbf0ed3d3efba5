import { useEffect, useRef, useState } from 'preact/hooks';
import { submitting } from '../parts/controls.tsx';
import { Failure, Notice } from '../parts/notice.tsx';
import { hasDrafts } from '../state/drafts.ts';
import { isKind } from '../state/session.ts';

const MAX_TOKEN_CHARACTERS = 4096;

/**
 * The form that asks for the manage token, or the token of a credential. `error` says why the last attempt or session
 * ended, and is null if nothing failed.
 */
export function SignIn({
  error,
  onToken,
}: {
  readonly error: unknown;
  readonly onToken: (token: string | null) => Promise<void>;
}) {
  const [token, setToken] = useState('');
  const [isBusy, setBusy] = useState(false);
  const input = useRef<HTMLInputElement>(null);
  useEffect(() => {
    document.title = 'Sign in · metad';
    input.current?.focus();
  }, []);
  const attempt = async (given: string | null) => {
    setBusy(true);
    await onToken(given);
    setBusy(false);
  };
  const isRefused = isKind(error, 'forbidden') && error.status === 401;
  return (
    <main class="gate">
      <form class="card stack" onSubmit={submitting(() => attempt(token.trim()))}>
        <h1 class="brand">
          <img src="icon.svg" alt="" />
          Sign in to metad
        </h1>
        {isRefused ? (
          <Notice tone="bad" title="The token is wrong, expired or revoked">
            <p>
              Enter another one.
              {hasDrafts() &&
                ' Your unsaved changes are kept if you sign in with a token that has the same name as your previous token.'}
            </p>
          </Notice>
        ) : (
          <Failure error={error} />
        )}
        {isKind(error, 'unavailable') && (
          <button type="button" disabled={isBusy} onClick={() => location.reload()}>
            Try again
          </button>
        )}
        <div class="field">
          <label for="token">Token</label>
          <input
            id="token"
            ref={input}
            type="password"
            autocomplete="off"
            required
            pattern={`\\s*[!-~]{1,${MAX_TOKEN_CHARACTERS}}\\s*`}
            title={`A token has up to ${MAX_TOKEN_CHARACTERS} visible ASCII characters`}
            value={token}
            onInput={(event) => setToken(event.currentTarget.value)}
          />
          <small>
            The manage token, or a scoped token from <code>metadctl token</code>. The token is stored only in
            this browser tab.
          </small>
        </div>
        <button type="submit" class="primary" disabled={isBusy}>
          Sign in
        </button>
      </form>
    </main>
  );
}
