// Redaction for support bundles. Unlike hidden-secrets.ts, it does not look for secrets, because a stored value can have
// any form. It omits all text that is not known to be safe.

export const OMITTED = '[omitted]';

/** The names of the fields whose strings may appear in a support bundle, at any depth of a document. */
export interface Allowlist {
  /** These fields are copied unchanged. */
  readonly verbatim: readonly string[];
  /** These fields hold messages that begin with metad's own words. They are cut off where the details begin. */
  readonly messages?: readonly string[];
}

/** Plain words and numbers. The match ends at a colon, an equals sign, a quote, a parenthesis, a path or a URL. */
const OPENING_WORDS = /^(?:(?:[A-Za-z][a-z_']{0,23}|TLS|preCandidate|\d[\d.]{0,15})(?:[,;]? |$|(?=: |=)))*/;

/** Copies a document with its field names, numbers and booleans, but only with the strings that `allowed` lists. */
export function redact<T>(document: T, allowed: Allowlist): T {
  const copy = (value: unknown, field: string): unknown => {
    if (typeof value === 'string') {
      if (allowed.verbatim.includes(field)) return value;
      return allowed.messages?.includes(field) ? withoutDetails(value) : OMITTED;
    }
    if (typeof value !== 'object' || value === null) return value;
    if (Array.isArray(value)) return value.map((item) => copy(item, field));
    // Binary data would otherwise be copied as numbers. The second form is a Buffer that was converted to JSON.
    if (ArrayBuffer.isView(value) || ('type' in value && value.type === 'Buffer')) return OMITTED;
    return Object.fromEntries(Object.entries(value).map(([name, item]) => [name, copy(item, name)]));
  };
  return copy(document, '') as T;
}

function withoutDetails(text: string): string {
  const opening = OPENING_WORDS.exec(text)?.[0] ?? '';
  return opening === text ? text : `${opening.trimEnd()} ${OMITTED}`.trimStart();
}
