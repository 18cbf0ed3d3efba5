import { hash } from 'node:crypto';
import { z } from 'zod';
import { KEY } from './key-pair.ts';
import { VOTER_LIST } from './voter-list.ts';

// The text of an invitation is a prefix, JSON in base64url, and a checksum. The cluster stores only the public key that
// belongs to its secret.

// `secret` is the private key of the invitation. `roster` is the voter list at the time when the invitation was
// created. Both field names are part of the text, so they must not change.
const INVITATION = z.object({ secret: KEY, roster: VOTER_LIST });

/** Everything that a learner needs to find the cluster, to verify it, and to be admitted. */
export type Invitation = z.output<typeof INVITATION>;

/** Lets people and secret scanners recognize an invitation. */
const PREFIX = 'metad_invitation_';
const WORD = new RegExp(`${PREFIX}[\\w-]+`, 'g');
const CHECKSUM_CHARS = 8;
export const MAX_INVITATION_BYTES = 64 * 1024;

export function formatInvitation(invitation: Invitation): string {
  const body = Buffer.from(JSON.stringify(INVITATION.parse(invitation))).toString('base64url');
  return `${PREFIX}${body}${checksumOf(body)}`;
}

/**
 * Parses an invitation. Ignores white space, which editors and mail programs add, and the other output of `metadctl
 * member invite`. For any other text it returns an error message, which never quotes the text.
 */
export function parseInvitation(given: string): Invitation | string {
  const joined = given.replace(/\s/g, '');
  if (!joined.includes(PREFIX))
    return 'the file contains no invitation; write the output of metadctl member invite -o value to the file';
  // Either the whole text is one invitation that may be wrapped over lines, or exactly one word in it is an invitation.
  const [word, ...others] = given.match(WORD) ?? [];
  const body = bodyOf(joined) ?? (word !== undefined && others.length === 0 ? bodyOf(word) : null);
  if (body === null) return 'the invitation is incomplete or mistyped; copy it again';
  try {
    return INVITATION.parse(JSON.parse(Buffer.from(body, 'base64url').toString()));
  } catch {
    return "this release can't read the invitation; use the release that the voters run";
  }
}

/** Returns the base64url part, or null unless the text is exactly one invitation with a correct checksum. */
function bodyOf(text: string): string | null {
  const body = text.slice(PREFIX.length, -CHECKSUM_CHARS);
  return text.startsWith(PREFIX) && text.endsWith(checksumOf(body)) ? body : null;
}

function checksumOf(body: string): string {
  return hash('sha256', body).slice(0, CHECKSUM_CHARS);
}
