// A secret that is given in the wrong place must not get into a message, and from there into a journal or a bug report.

/** Its body is JSON in base64url, so a file with a similar name is none. */
const INVITATION = /metad_invitation_eyJ[\w-]*/g;
/** The capital letter tells it from the name of a metric. */
const CREDENTIAL = /\bmetad_(?=[\w-]*[A-Z])[\w-]{32}(?![\w-])/g;
const PRIVATE_KEY = /-----BEGIN [A-Z ]*PRIVATE KEY-----[\w\s+/=\\]*(?:-----END [A-Z ]*-----)?/g;
const AGE_KEY = /AGE-SECRET-KEY-(?:PQ-)?1[A-Z\d]+/gi;
/** What `openssl rand` prints, in hex or base64. It may end a path, because file names are made absolute. */
const RANDOM_TOKEN = /(?<!\w)(?:[\da-f]{32,}|[A-Za-z\d+/]{22,}=+)(?![\w/.=-])/g;

const HIDDEN = '[redacted]';

export function hasInvitation(text: string): boolean {
  return text.search(INVITATION) !== -1;
}

/** Hides the secrets that have a form of their own. */
export function withoutSecrets(text: string): string {
  return text
    .replace(INVITATION, HIDDEN)
    .replace(CREDENTIAL, HIDDEN)
    .replace(PRIVATE_KEY, HIDDEN)
    .replace(AGE_KEY, HIDDEN);
}

/** Hides tokens as well. They look like checksums, so use it only for a message that has none. */
export function withoutTokens(text: string): string {
  return withoutSecrets(text).replace(RANDOM_TOKEN, HIDDEN);
}
