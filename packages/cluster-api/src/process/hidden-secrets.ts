// Redacts secrets in error messages. A user may pass a secret to the wrong setting. It must not get into the message,
// and from there into a journal or a bug report.

/**
 * The body of an invitation is JSON in base64url, which starts with `eyJ`. Requiring these letters keeps a file name
 * such as `metad_invitation_file` from matching.
 */
const INVITATION = /metad_invitation_eyJ[\w-]*/g;
/** The token of a credential. Requiring a capital letter keeps the names of metrics from matching. */
const CREDENTIAL = /\bmetad_(?=[\w-]*[A-Z])[\w-]{32}(?![\w-])/g;
const PRIVATE_KEY = /-----BEGIN [A-Z ]*PRIVATE KEY-----[\w\s+/=\\]*(?:-----END [A-Z ]*-----)?/g;
const AGE_KEY = /AGE-SECRET-KEY-(?:PQ-)?1[A-Z\d]+/gi;
/**
 * The output of `openssl rand`, in hex or base64. It also matches at the end of a path, because a token that is given
 * as a file name is made absolute.
 */
const RANDOM_TOKEN = /(?<!\w)(?:[\da-f]{32,}|[A-Za-z\d+/]{22,}=+)(?![\w/.=-])/g;

const HIDDEN = '[redacted]';

export function hasInvitation(text: string): boolean {
  return text.search(INVITATION) !== -1;
}

/** Redacts the secrets with a recognizable format: invitations, tokens of credentials, and private keys. */
export function withoutSecrets(text: string): string {
  return text
    .replace(INVITATION, HIDDEN)
    .replace(CREDENTIAL, HIDDEN)
    .replace(PRIVATE_KEY, HIDDEN)
    .replace(AGE_KEY, HIDDEN);
}

/**
 * Like `withoutSecrets`, and also redacts random tokens. Checksums look the same, so use it only for messages without
 * checksums.
 */
export function withoutTokens(text: string): string {
  return withoutSecrets(text).replace(RANDOM_TOKEN, HIDDEN);
}
