import type { HostIdentity } from '@metad/kv-store/internal/vm';
import { z } from 'zod';
import { type Document, record } from '../../core/render/document.ts';

const MAX_AUDIENCES = 16;
const MAX_JWT_CLAIMS = 16;

/** The JWT claims that the cluster sets. A host's identity must not use these names. */
const RESERVED_JWT_CLAIMS = ['iss', 'sub', 'aud', 'exp', 'nbf', 'iat', 'jti', 'name', 'network'];

const EXPECTED_AUDIENCE = 'expected 1 to 255 visible ASCII characters';
const EXPECTED_AUDIENCES = `expected a list of 1 to ${MAX_AUDIENCES} audiences`;
const EXPECTED_NAME = 'expected a letter, then up to 127 letters, digits, "_", ".", ":", "/" and "-"';
const EXPECTED_VALUE = 'expected a string of up to 255 printable characters';

export const AUDIENCE = z.string(EXPECTED_AUDIENCE).regex(/^[!-~]{1,255}$/, EXPECTED_AUDIENCE);

/** For the OpenAPI document. */
export const IDENTITY_SHAPE = z.object({
  audiences: z.array(z.string()).describe('The audiences for which the guest may request identity tokens'),
  claims: z.record(z.string(), z.string()).describe("Additional JWT claims in the host's identity tokens"),
});

function findJwtClaimsFault(claims: unknown): string | null {
  if (typeof claims !== 'object' || claims === null || Array.isArray(claims)) return 'expected an object';
  const names = Object.keys(claims);
  if (names.length > MAX_JWT_CLAIMS) return `expected at most ${MAX_JWT_CLAIMS} claims`;
  const reservedName = names.find((name) => RESERVED_JWT_CLAIMS.includes(name));
  if (reservedName !== undefined)
    return `the cluster sets the claim "${reservedName}" itself; choose another name`;
  const invalidName = names.find((name) => !/^[A-Za-z][\w.:/-]{0,127}$/.test(name));
  return invalidName === undefined ? null : `${JSON.stringify(invalidName.slice(0, 130))}: ${EXPECTED_NAME}`;
}

/**
 * The schema of a host's identity in a write: the audiences for which its guest may get identity tokens (JWTs), and further
 * JWT claims. The lengths are checked first, because zod would create an error for each wrong item of a huge list.
 */
export const HOST_IDENTITY = z.strictObject({
  audiences: z
    .custom(
      (list) => Array.isArray(list) && list.length > 0 && list.length <= MAX_AUDIENCES,
      EXPECTED_AUDIENCES,
    )
    .pipe(z.array(AUDIENCE)),
  claims: z
    .custom((claims) => findJwtClaimsFault(claims) === null, {
      error: ({ input }) => findJwtClaimsFault(input) ?? '',
    })
    .pipe(z.record(z.string(), z.string(EXPECTED_VALUE).regex(/^\P{C}{0,255}$/u, EXPECTED_VALUE)))
    .default({}),
});

/** Returns the identity in its stored form. It is sorted, so that equal identities have equal records. */
export function storedIdentity({ audiences, claims }: z.output<typeof HOST_IDENTITY>): HostIdentity {
  return {
    audiences: [...new Set(audiences)].sort(),
    claims: Object.entries(claims).sort(([a], [b]) => (a < b ? -1 : 1)),
  };
}

export function identityDocument({ audiences, claims }: HostIdentity): Document {
  return record({ audiences, claims: new Map(claims) });
}
