import type { WriteOptions, WriteResult } from '@metad/metad-api/client';
import { useEffect, useRef, useState } from 'preact/hooks';
import { mayHaveApplied } from '../../../operator-shared/src/error-texts.ts';
import { isKind, useSession } from './session.ts';
import { announce } from './toast.ts';
import { useChange } from './use-change.ts';
import { warningsIn } from './wording.ts';

export interface Write {
  readonly isBusy: boolean;
  /** The failure of the last attempt, or null. */
  readonly error: unknown;
  /** Forgets the error. */
  readonly clear: () => void;
  /** Resolves to the result, or to null after a failure. `done` starts the toast after a success, such as `Saved`. */
  readonly send: (
    done: string,
    write: (options: WriteOptions) => Promise<WriteResult>,
  ) => Promise<WriteResult | null>;
}

/**
 * The hook by which forms write. `request` must describe the write fully. If the user repeats an equal request after a
 * lost response, it gets the same idempotency key, so the cluster applies it only once.
 */
export function useWrite(request: unknown): Write {
  const { session } = useSession();
  const change = useChange();
  const [state, setState] = useState<{ isBusy: boolean; error: unknown }>({ isBusy: false, error: null });
  // The last write while its outcome is unknown, with its idempotency key.
  const pendingWrite = useRef<{ readonly request: string; readonly key: string } | null>(null);
  const send: Write['send'] = async (done, write) => {
    const text = JSON.stringify(request);
    const key = pendingWrite.current?.request === text ? pendingWrite.current.key : newKey();
    pendingWrite.current = { request: text, key };
    setState({ isBusy: true, error: null });
    try {
      const result = await change((signal) => write({ idempotencyKey: key, signal }));
      const { version, isFinal } = result;
      pendingWrite.current = null;
      setState({ isBusy: false, error: null });
      const warnings = warningsIn(result);
      // Such a write creates no version, so `version` is that of another write.
      if (result.isUnchanged) announce({ text: 'Nothing was changed.', warnings });
      else
        announce({
          text: `${done} as version ${version}.${isFinal ? " It can't be undone." : ''}`,
          warnings,
          version,
        });
      return result;
    } catch (error) {
      if (!mayHaveApplied(error) && !isKind(error, 'unavailable')) pendingWrite.current = null;
      // An earlier attempt may have been applied, even if this one has saved nothing.
      const isStillUnknown = isKind(error, 'unavailable') && mayHaveApplied(state.error);
      setState({ isBusy: false, error: isStillUnknown ? state.error : error });
      return null;
    } finally {
      session.noteChange();
    }
  };
  return { ...state, send, clear: () => setState((last) => ({ ...last, error: null })) };
}

/**
 * Closes a form whose write seemed to fail, once the live page shows that it was applied (`isApplied`). The form must
 * `clear` the write on each edit. Otherwise an edit back to the present state would be mistaken for that success.
 */
export function useLateSuccess({ error }: Write, isApplied: boolean, close: () => void): void {
  const hasSucceededLate = isApplied && error !== null;
  useEffect(() => {
    if (!hasSucceededLate) return;
    announce({ text: 'Saved. Your change was applied despite the error.', warnings: [] });
    close();
  }, [hasSucceededLate]);
}

function newKey(): string {
  return `console-${crypto.getRandomValues(new BigUint64Array(2)).join('-')}`;
}
