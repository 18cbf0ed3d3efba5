import { type Version, version } from '@metad/kv-store';
import type { Format } from './negotiate.ts';

/**
 * The ETag of a response: the version of the state and the format. It is a strong ETag: for one client and one URL, the
 * same ETag means the same bytes.
 */
export function etagOf(version: Version, format: Format): string {
  return `"${version}.${format}"`;
}

/**
 * The ETag of an envelope with `"stale":true`, whose bytes differ from those of a current one. The mark is a zero before
 * the version, because the nodes and gateways of all releases still read the version from such an ETag.
 */
export function staleEtagOf(etag: string): string {
  return `"0${etag.slice(1)}`;
}

export function hasStaleEtag(header: string): boolean {
  return /"0\d/.test(header);
}

/** An ETag of metad that a client sent. */
interface Etag {
  readonly version: Version;
  /** Null when the client sent only the version: it matches every format. */
  readonly format: Format | null;
}

/** The value of `If-Match` or `If-None-Match`. */
type EtagList =
  /** `*` */
  | { readonly type: 'any' }
  /** Well-formed ETags of other servers match nothing. They are left out. */
  | { readonly type: 'tags'; readonly tags: readonly Etag[] }
  | { readonly type: 'malformed' };

/** This length is enough for several hundred ETags. */
const MAX_HEADER_LENGTH = 8192;
/** RFC 9110, section 8.8.3: visible ASCII characters except the quote, and bytes above 0x7f. */
const TAG = /^(?:W\/)?"([\x21\x23-\x7e\x80-\xff]*)"$/;
const METAD_ETAG = /^(\d{1,16})(?:\.(text|json|yaml))?$/;

/** Parses a list of ETags. A weak ETag is treated like a strong one, because the version identifies the content. */
export function readEtags(header: string): EtagList {
  const list = header.trim();
  if (list === '*') return { type: 'any' };
  if (list.length > MAX_HEADER_LENGTH) return { type: 'malformed' };
  // An ETag of another server may contain a comma.
  const elements = list.match(/(?:"[^"]*"|[^",])+/g)?.map((element) => element.trim()) ?? [];
  const tags: Etag[] = [];
  let found = 0;
  for (const element of elements) {
    if (element === '') continue;
    const opaque = TAG.exec(element)?.[1];
    if (opaque === undefined) return { type: 'malformed' };
    found += 1;
    const tag = readMetadEtag(opaque);
    if (tag !== null) tags.push(tag);
  }
  const hasStrayQuote = (list.match(/"/g)?.length ?? 0) % 2 === 1;
  return found === 0 || hasStrayQuote ? { type: 'malformed' } : { type: 'tags', tags };
}

/** The newest version in a list of ETags; `any` for `*`; null for none. With `format`, it ignores the ETags of other formats. */
export function newestEtag(header: string | undefined, format?: Format): Version | 'any' | null {
  const list = header === undefined ? null : readEtags(header);
  if (list?.type === 'any') return 'any';
  if (list?.type !== 'tags') return null;
  let newest: Version | null = null;
  for (const tag of list.tags) {
    const fits = format === undefined || tag.format === null || tag.format === format;
    if (fits && (newest === null || tag.version > newest)) newest = tag.version;
  }
  return newest;
}

function readMetadEtag(opaque: string): Etag | null {
  const [, digits, format] = METAD_ETAG.exec(opaque) ?? [];
  const number = Number(digits);
  if (digits === undefined || !Number.isSafeInteger(number)) return null;
  return { version: version(number), format: (format as Format | undefined) ?? null };
}
