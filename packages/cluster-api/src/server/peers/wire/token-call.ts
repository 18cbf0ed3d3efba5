import { SIGNING_ALGORITHMS, WireError, type WireReader } from '@metad/kv-store/internal';
import type { Checked, SigningRequest } from '@metad/metad-api/internal';

// A node without a signing key asks a voter to sign an identity token. It sends the client's address, the id of the
// address lease (which is new each time that the address is assigned), and the audience, but never the JWT claims: the
// voter reads those from its own state.

/** A JWT, or the voter's reason to refuse. After `unavailable`, another voter may be asked. */
export type TokenOutcome = Checked<string>;

/** Returns the outcome for a token that this voter could not sign. Another voter may be asked. */
export function signingUnavailable(message: string): TokenOutcome {
  return { type: 'problem', problem: { reason: 'unavailable', message } };
}

export function writeSigningRequest({
  client,
  tenure: leaseId,
  audience,
  algorithm,
}: SigningRequest): unknown[] {
  return [client, leaseId, audience, algorithm];
}

export function readSigningRequest(reader: WireReader): SigningRequest {
  reader.tuple(4);
  const [client, leaseId, audience, algorithmName] = [
    reader.string(),
    reader.string(),
    reader.string(),
    reader.string(),
  ];
  const algorithm = SIGNING_ALGORITHMS.find((one) => one === algorithmName);
  if (algorithm === undefined) throw new WireError('unknown signing algorithm');
  return { client, tenure: leaseId, audience, algorithm };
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
