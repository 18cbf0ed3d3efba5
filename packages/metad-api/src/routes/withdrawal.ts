import { allows, type Identity, SCOPES } from '../credentials/credential.ts';
import type { StreamedAnswer } from '../http/answer.ts';
import type { Problem } from '../http/problem.ts';

/** Returns a problem if the sender of an open request has lost a right since the request began. */
export type FindWithdrawal = () => Problem | null;

/** How soon a request that is only waiting learns of a withdrawal. Nothing is sent to it in between. */
const CHECK_INTERVAL_MS = 200;

const NARROWED: Problem = {
  reason: 'forbidden',
  message: 'the credential has lost a scope since this request began; send it again',
};

/** Compares what the guard says now with the identity that it found at the start of the request. */
export function withdrawalBetween(first: Identity, now: Identity | Problem): Problem | null {
  if ('reason' in now) return now;
  const keepsAll =
    now === first ||
    SCOPES.every((scope) => (first.scopes[scope] ?? []).every((path) => allows(now, scope, path)));
  return keepsAll ? null : NARROWED;
}

/** Resolves to the result of a read, or to a problem as soon as its sender loses a right. */
export function whileTrusted<T>(
  reading: Promise<T>,
  findWithdrawal: FindWithdrawal,
  discard?: (unsent: T) => void,
): Promise<T | Problem> {
  return new Promise((resolve, reject) => {
    let withdrawal: Problem | null = null;
    const check = (): void => {
      withdrawal ??= findWithdrawal();
      if (withdrawal !== null) resolve(withdrawal);
    };
    const timer = setInterval(
      () => void Promise.resolve().then(check).catch(reject),
      CHECK_INTERVAL_MS,
    ).unref();
    reading
      .finally(() => clearInterval(timer))
      .then((result) => {
        check();
        if (withdrawal === null) resolve(result);
        else discard?.(result);
      })
      .catch(reject);
  });
}

/** Passes a stream on while its receiver keeps its rights. Then calls `cut`, which must close the connection. */
export function streamWhileTrusted(
  { headers, stream }: StreamedAnswer,
  findWithdrawal: FindWithdrawal,
  cut: () => void,
): StreamedAnswer {
  const gate = new TransformStream<Uint8Array, Uint8Array>({
    transform(chunk, controller) {
      const withdrawal = findWithdrawal();
      if (withdrawal === null) return controller.enqueue(chunk);
      cut();
      controller.error(new Error(withdrawal.message));
    },
  });
  return { headers, stream: stream.pipeThrough(gate) };
}
