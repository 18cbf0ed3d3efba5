import { hash } from 'node:crypto';
import { z } from 'zod';
import { KEY } from './key-pair.ts';
import { ROSTER } from './voter-list.ts';

const INVITATION = z.object({ secret: KEY, roster: ROSTER });

/** What a learner needs to find the cluster, to verify it, and to be admitted. */
export type Invitation = z.output<typeof INVITATION>;

/** By it people and secret scanners recognise an invitation. */
const PREFIX = 'metad_invitation_';
const WORD = new RegExp(`${PREFIX}[\\w-]+`, 'g');
const CHECKSUM_CHARS = 8;
export const MAX_INVITATION_BYTES = 64 * 1024;

export function formatInvitation(invitation: Invitation): string {
  const body = Buffer.from(JSON.stringify(INVITATION.parse(invitation))).toString('base64url');
  return `${PREFIX}${body}${checksumOf(body)}`;
}

/**
 * Ignores white space, which editors and mails add, and what else `metadctl member invite` prints. Returns what is wrong with
 * any other text, without quoting it.
 */
export function parseInvitation(given: string): Invitation | string {
  const joined = given.replace(/\s/g, '');
  if (!joined.includes(PREFIX))
    return 'it contains no invitation; save the output of metadctl member invite -o value';
  const [word, ...others] = given.match(WORD) ?? [];
  const body = bodyOf(joined) ?? (word !== undefined && others.length === 0 ? bodyOf(word) : null);
  if (body === null) return 'the invitation is incomplete or mistyped; copy it again';
  try {
    return INVITATION.parse(JSON.parse(Buffer.from(body, 'base64url').toString()));
  } catch {
    return "this release can't read the invitation; use the release that the voters run";
  }
}

/** Null unless the text is one whole invitation. */
function bodyOf(text: string): string | null {
  const body = text.slice(PREFIX.length, -CHECKSUM_CHARS);
  return text.startsWith(PREFIX) && text.endsWith(checksumOf(body)) ? body : null;
}

function checksumOf(body: string): string {
  return hash('sha256', body).slice(0, CHECKSUM_CHARS);
}
