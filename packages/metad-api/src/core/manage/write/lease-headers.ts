import type { Operations } from '@metad/kv-store';
import { canonicalPath, type LeaseId, type WriteLease } from '@metad/kv-store/internal';
import { z } from 'zod';
import type { Identity } from '../../credentials/credential.ts';
import { findLack } from '../../credentials/permission.ts';
import { badRequest, type Checked, ok, type Problem, refuse } from '../../http/problem.ts';

const MAX_NAME_CHARACTERS = 256;

const BAD_LEASE_NAME = badRequest(
  `the name of a lease must be a path of at most ${MAX_NAME_CHARACTERS} characters, with only ASCII letters, digits and "._~@:+=-"`,
);

function isLeaseName(name: string): boolean {
  return name.length <= MAX_NAME_CHARACTERS && /^\/[\w.~@:+=/-]+$/.test(name) && canonicalPath(name) === name;
}

/** The form of an acquisition in a header: `17/locks/db`. */
export function formatLeaseId({ name, token }: LeaseId): string {
  return `${token}${name}`;
}

function parseLeaseId(id: string): LeaseId | null {
  const [, digits, name = ''] = /^(\d+)(\/.*)$/.exec(id) ?? [];
  const token = Number(digits);
  return Number.isSafeInteger(token) && isLeaseName(name) ? { name, token } : null;
}

const LEASE_ID = z.string().refine(parseLeaseId, 'expected the id of a lease, such as 17/locks/db');

export const LEASE_HEADERS = {
  'x-metad-if-lease': LEASE_ID.describe('Apply the write only if the lease with this id is held').optional(),
  'x-metad-lease': LEASE_ID.describe('Like X-Metad-If-Lease, and the values end with the lease').optional(),
};

/** Returns the lease that the headers of a write specify, or null if they specify none. */
export function readWriteLease(
  { 'x-metad-if-lease': fence, 'x-metad-lease': owner }: z.output<z.ZodObject<typeof LEASE_HEADERS>>,
  { identity, operations }: { readonly identity: Identity; readonly operations: Operations },
): Checked<WriteLease | null> {
  const sent = owner ?? fence;
  const id = sent === undefined ? null : parseLeaseId(sent);
  if (id === null) return ok(null);
  if (fence !== undefined && fence !== sent)
    return refuse(badRequest('X-Metad-Lease and X-Metad-If-Lease must not specify different leases'));
  const ownsValues = owner !== undefined;
  if (ownsValues && operations.some((one) => !('tree' in one) || one.tree !== 'data'))
    return refuse(badRequest('only data can belong to a lease; to fence this write, use X-Metad-If-Lease'));
  const problem = findLeaseProblem(id.name, identity);
  return problem === null ? ok({ ...id, ownsValues }) : refuse(problem);
}

/** Returns the reason why the sender cannot acquire or use this lease, or null. */
export function findLeaseProblem(name: string, identity: Identity): Problem | null {
  return isLeaseName(name) ? findLack(identity, { scopes: ['write'], path: name }) : BAD_LEASE_NAME;
}
