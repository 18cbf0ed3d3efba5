import { randomUUID } from 'node:crypto';
import { networkNameOf, type StateView } from '@metad/kv-store/internal';
import type { Issuer, SigningAlgorithm } from '@metad/kv-store/internal/vm';
import { backdatingSeconds } from '../../client/vm/backdating.ts';
import { type Checked, ok, type Problem, REASSIGNED, refuse } from '../../core/http/problem.ts';
import { UNCONFIRMED_RESTORE, unconfirmedRestoreIn } from '../../core/metadata/restore-hold.ts';

/** `POST` creates an identity token here: a JWT that identifies the guest's host. `GET` reads data, like everywhere. */
export const IDENTITY_PATH = '/identity/token';

/** A guest's request for an identity token, as a node hands it to its signer or forwards it to a voter. */
export interface SigningRequest {
  /** `ADDRESS` or `ADDRESS@NETWORK`. */
  readonly client: string;
  /**
   * The id of the address lease ("tenure") when the request arrived. It is new each time that a host gets the address.
   */
  readonly tenure: string;
  readonly audience: string;
  readonly algorithm: SigningAlgorithm;
}

/** Signs tokens, or lets a voter do that. `cluster-api` implements it. */
export interface TokenSigner {
  /** Returns a JWT. The caller must have passed a read barrier since the request arrived. */
  sign(request: SigningRequest): Promise<Checked<string>>;
}

export interface TokenClaims {
  readonly [name: string]: string | number;
  readonly sub: string;
  readonly aud: string;
  readonly exp: number;
  readonly jti: string;
  readonly name: string;
}

/** A token is valid this long before it was signed, for verifiers whose clocks are behind. */
const EARLY_SECONDS = 60;

export const NO_IDENTITY: Problem = {
  reason: 'forbidden',
  message:
    'this client is not allowed to get identity tokens for that audience; an admin can replace the list of allowed audiences with metadctl host edit --audience',
};

/**
 * Returns the JWT claims of the requested token, or a problem if the host has lost the address or does not have the
 * audience. They come only from the host's record, which no guest can write. `now` is in ms since 1970.
 */
export function readTokenClaims(
  view: StateView,
  { client, tenure: leaseId, audience }: SigningRequest,
  { issuer, now }: { readonly issuer: Issuer; readonly now: number },
): Checked<TokenClaims> {
  if (unconfirmedRestoreIn(view)) return refuse(UNCONFIRMED_RESTORE);
  const registry = view.registry();
  const binding = registry.binding(client);
  if (binding?.tenure !== leaseId) return refuse(REASSIGNED);
  const host = registry.host(binding.host);
  if (!host?.identity?.audiences.includes(audience)) return refuse(NO_IDENTITY);
  const signed = Math.floor(now / 1000);
  const issued = signed - backdatingSeconds(issuer.lifetimeSeconds);
  return ok({
    ...Object.fromEntries(host.identity.claims),
    iss: issuer.url,
    sub: host.id,
    aud: audience,
    iat: issued,
    nbf: signed - EARLY_SECONDS,
    exp: issued + issuer.lifetimeSeconds,
    jti: randomUUID(),
    name: binding.host,
    network: networkNameOf(client),
  });
}
