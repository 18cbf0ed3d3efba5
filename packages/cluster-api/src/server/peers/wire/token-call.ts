import { SIGNING_ALGORITHMS, WireError, type WireReader } from '@metad/kv-store/internal';
import type { Checked } from '@metad/metad-api';
import type { TokenOrder } from '@metad/metad-api/internal';

// A node asks a voter to sign an identity token. That needs feature level 3, so no earlier release gets these frames.

/** A JWT, or the voter's reason to refuse. After `unavailable`, another voter may be asked. */
export type TokenOutcome = Checked<string>;

export function unsigned(message: string): TokenOutcome {
  return { type: 'problem', problem: { reason: 'unavailable', message } };
}

export function writeTokenOrder({ client, tenure, audience, algorithm }: TokenOrder): unknown[] {
  return [client, tenure, audience, algorithm];
}

export function readTokenOrder(reader: WireReader): TokenOrder {
  reader.tuple(4);
  const [client, tenure, audience, named] = [
    reader.string(),
    reader.string(),
    reader.string(),
    reader.string(),
  ];
  const algorithm = SIGNING_ALGORITHMS.find((one) => one === named);
  if (algorithm === undefined) throw new WireError('unknown signing algorithm');
  return { client, tenure, audience, algorithm };
}

/** Encoded as `[type, text]`. */
export function writeTokenOutcome(outcome: TokenOutcome): unknown[] {
  if (outcome.type === 'ok') return ['signed', outcome.value];
  const { reason, message } = outcome.problem;
  return [reason === 'forbidden' ? reason : 'unavailable', message];
}

export function readTokenOutcome(reader: WireReader): TokenOutcome {
  reader.tuple(2);
  const [type, text] = [reader.string(), reader.string()];
  if (type === 'signed') return { type: 'ok', value: text };
  if (type === 'forbidden' || type === 'unavailable')
    return { type: 'problem', problem: { reason: type, message: text } };
  throw new WireError('unknown outcome of a request for a token');
}
