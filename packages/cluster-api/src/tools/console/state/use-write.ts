import type { WriteOptions, WriteResult } from '@metad/metad-api/client';
import { useEffect, useRef, useState } from 'preact/hooks';
import { isKind, useSession } from './session.ts';
import { announce } from './toast.ts';
import { warningsIn } from './wording.ts';

export interface Write {
  readonly isBusy: boolean;
  /** The failure of the last attempt, or null. */
  readonly error: unknown;
  readonly clear: () => void;
  /** Resolves to the result, or to null after a failure. `done` is the message for a success. */
  readonly send: (
    done: string,
    write: (options: WriteOptions) => Promise<WriteResult>,
  ) => Promise<WriteResult | null>;
}

/** Sends a write. `request` must describe it fully: after a lost answer, the same request is repeated with the same key. */
export function useWrite(request: unknown): Write {
  const { session } = useSession();
  const [state, setState] = useState<{ isBusy: boolean; error: unknown }>({ isBusy: false, error: null });
  const unsettled = useRef<{ readonly request: string; readonly key: string } | null>(null);
  const send: Write['send'] = async (done, write) => {
    const text = JSON.stringify(request);
    const key = unsettled.current?.request === text ? unsettled.current.key : newKey();
    unsettled.current = { request: text, key };
    setState({ isBusy: true, error: null });
    try {
      const result = await write({ idempotencyKey: key });
      const { version, isFinal } = result;
      unsettled.current = null;
      setState({ isBusy: false, error: null });
      announce({
        text: `${done} as version ${version}.${isFinal ? " It can't be undone." : ''}`,
        warnings: warningsIn(result),
        version,
      });
      return result;
    } catch (error) {
      if (!isKind(error, 'unknownOutcome') && !isKind(error, 'unavailable')) unsettled.current = null;
      setState({ isBusy: false, error });
      return null;
    } finally {
      session.noteChange();
    }
  };
  return { ...state, send, clear: () => setState((last) => ({ ...last, error: null })) };
}

/** After a failure, the live page may show that an attempt was applied. Then the form closes as usual. Each edit must `clear` the write. */
export function useLateSuccess({ error }: Write, isApplied: boolean, close: () => void): void {
  const isSettled = isApplied && error !== null;
  useEffect(() => {
    if (!isSettled) return;
    announce({ text: 'Saved. The node has your change already.', warnings: [] });
    close();
  }, [isSettled]);
}

function newKey(): string {
  return `console-${crypto.getRandomValues(new BigUint64Array(2)).join('-')}`;
}
