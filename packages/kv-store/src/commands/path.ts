export const ROOT = '/';

/**
 * The form in which a path is stored: with a leading slash, without a trailing slash, without empty and `.` segments,
 * and with `..` resolved, but never above the root.
 */
export function canonicalPath(path: string): string {
  if (isSurelyCanonical(path)) return path;
  const segments: string[] = [];
  for (const segment of path.split('/')) {
    if (segment === '..') segments.pop();
    else if (segment !== '' && segment !== '.') segments.push(segment);
  }
  return `/${segments.join('/')}`;
}

/**
 * Says why a write must refuse a path whose canonical form may be another path than the writer meant; null if it is
 * fine. The result completes a sentence that begins with the path. An empty variable in `/nodes/$NAME` leaves a final
 * slash, which only a merge can tolerate, and not that of a list, because a list replaces the old items at its path.
 */
export function findNameFault(path: string, { mayEndInSlash = false } = {}): string | null {
  if (/(?:^|\/)\.\.?(?:\/|$)/.test(path)) return 'has "." or ".." as a name; specify the path directly';
  if (path === '') return 'is empty; for the whole tree, write "/"';
  if (path.includes('//')) return DOUBLE_SLASH;
  return mayEndInSlash || path === ROOT || !path.endsWith('/') ? null : FINAL_SLASH;
}

const FINAL_SLASH = 'ends with "/", as if a variable were empty; add the missing name, or remove the slash';
const DOUBLE_SLASH = 'has "//", as if a variable were empty; add the missing name, or remove one slash';

/** Like `findNameFault`, for a key of a document, which may be a relative path or a URL. */
export function findKeyFault(key: string, value: unknown): string | null {
  if (/(?:^|\/)\.\.(?:\/|$)/.test(key)) return 'has ".." as a name; specify the path directly';
  if (/^\/*$/.test(key)) return 'is an empty key; name it or remove it';
  if (/(?<![:/])\/\//.test(key)) return DOUBLE_SLASH;
  return Array.isArray(value) && key.endsWith('/') && !key.includes('://') ? FINAL_SLASH : null;
}

export function isCanonicalPath(path: string): boolean {
  return isSurelyCanonical(path) || canonicalPath(path) === path;
}

/**
 * A quick check that is true for most canonical paths. It is false for the root and for names that start with a dot.
 */
function isSurelyCanonical(path: string): boolean {
  return path.startsWith('/') && !path.endsWith('/') && !path.includes('//') && !path.includes('/.');
}

/** The names in a canonical path; none for the root. */
export function segmentsOf(path: string): string[] {
  if (path === ROOT) return [];
  // `split` is a call from compiled code into V8's runtime, and takes twice as long for a few names.
  const segments: string[] = [];
  let start = 1;
  for (let end = path.indexOf('/', 1); end >= 0; end = path.indexOf('/', start)) {
    segments.push(path.slice(start, end));
    start = end + 1;
  }
  segments.push(path.slice(start));
  return segments;
}

/** Joins two canonical paths: `/a` and `/b/c` make `/a/b/c`. */
export function joinPath(parent: string, below: string): string {
  if (parent === ROOT) return below;
  return below === ROOT ? parent : parent + below;
}

/** The path one level up; null for the root. */
export function parentOf(path: string): string | null {
  if (path === ROOT) return null;
  // `lastIndexOf` is a call into V8's runtime.
  let slash = path.length - 1;
  while (slash >= 0 && path[slash] !== '/') slash -= 1;
  return slash === 0 ? ROOT : path.slice(0, slash);
}

export function isAtOrBelow(path: string, ancestor: string): boolean {
  return (
    ancestor === ROOT || path === ancestor || (path.startsWith(ancestor) && path[ancestor.length] === '/')
  );
}

/**
 * The range of all paths below `path` in byte order, without `path` itself: `from` is inclusive, `to` is exclusive. `0`
 * is the character after `/`.
 */
export function rangeBelow(path: string): { readonly from: string; readonly to: string } {
  return path === ROOT ? { from: '/', to: '0' } : { from: `${path}/`, to: `${path}0` };
}

/**
 * Whether a list may replace a branch whose children have these names. The branch must be a list, with the names 0 to
 * n-1, so that a map of ports or ids is safe. A list with empty items is stored with gaps, and may be written again.
 */
export function listMayReplace(names: ReadonlySet<string>, isInNewList: (name: string) => boolean): boolean {
  return [...names].every((_, index) => names.has(String(index))) || [...names].every(isInNewList);
}
