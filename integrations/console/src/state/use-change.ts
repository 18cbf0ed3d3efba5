import { MetadError } from '@metad/metad-api/client';
import { useLayoutEffect, useState } from 'preact/hooks';
import { isKind, useSession } from './session.ts';
import { announce } from './toast.ts';

export const NO_QUORUM = new MetadError('unavailable', 'Nothing was saved, because this node has no quorum');

const ABANDONED = {
  text: 'You closed the form before the cluster responded.',
  warnings: ['The change is not sent again, but it may have been applied. Check before you repeat it.'],
};

/**
 * Returns the function through which a component sends each request that changes something. Without a quorum, it fails
 * at once. The client repeats a request until its time limit, so closing the component cancels the request.
 */
export function useChange(): <T>(send: (signal: AbortSignal) => Promise<T>) => Promise<T> {
  const { contact } = useSession();
  const [closing] = useState(() => new AbortController());
  useLayoutEffect(() => () => closing.abort(), []);
  return async (send) => {
    if (contact === 'alone') throw NO_QUORUM;
    try {
      return await send(closing.signal);
    } catch (error) {
      if (closing.signal.aborted) announce(ABANDONED);
      if (!isKind(error, 'unavailable')) throw error;
      throw new MetadError('unavailable', `Nothing was saved. The cause: ${error.message}`);
    }
  };
}
