import { unescape as decodePercent } from 'node:querystring';

// Splits a MIME message as Python's `email` package does, which cloud-init and cloudbase-init use. Libraries for mail
// repair the very mistakes that make these agents lose a part.

export interface MimePart {
  /** In lower case, without parameters. */
  readonly type: string;
  readonly filename: string | undefined;
  /** The name in `filename*` (RFC 2231), which Python uses for names that are not ASCII. */
  readonly extendedName?: string | undefined;
  readonly content: Buffer;
  /** Whether the content was written as base64 or quoted-printable. */
  readonly isEncoded: boolean;
  /** Whether the part is declared as base64, but has characters outside of ASCII. `content` omits those characters. */
  readonly hasInvalidBase64?: boolean;
}

const MAX_DEPTH = 8;
const MAX_HEADER_BYTES = 16 * 1024;
/** The headers end at the first line that does not look like one, even if it is not empty. */
const HEADERS = /^(?:(?:From |[!-9;-~]*:|[\t ]).*(?:\r\n?|\n|$))*(?:\r\n?|\n)?/;
/** In a body, this header shows that the parser has missed the start of a part. */
const LOST_HEADER = /^Content-Type: *text\/(?:cloud-|x-shellscript|x-include|jinja2|part-handler)/im;
const LOST_PART =
  'has a part that cloud-init does not find; start each part with "--" and the boundary, followed at once by its headers';

/**
 * Yields the parts of a message, and a text for each mistake in its structure. Such a text completes a sentence that
 * starts with the name of the file. `text` has one character for each byte.
 */
export function* mimeParts(text: string, depth = 0): Generator<MimePart | string> {
  const [head = ''] = HEADERS.exec(text.slice(0, MAX_HEADER_BYTES)) ?? [];
  const [headers, body] = [head.replace(/\r?\n(?=[\t ])/g, ''), text.slice(head.length)];
  const header = (name: string) => new RegExp(`^${name}:[\t ]*(.*)`, 'im').exec(headers)?.[1] ?? '';
  const contentType = header('content-type');
  const [written = ''] = contentType.toLowerCase().split(';', 1);
  const type = written.split('/').length === 2 ? written.trim() : 'text/plain';
  if (depth > MAX_DEPTH) yield `has parts nested deeper than ${MAX_DEPTH} levels, which are not checked`;
  else if (type.startsWith('multipart/')) yield* split(body, parameter(contentType, 'boundary'), depth + 1);
  else if (LOST_HEADER.test(body) && (depth > 0 || !body.startsWith('#')))
    yield depth > 0 ? LOST_PART : 'must start with the header "Content-Type: multipart/mixed; boundary=…"';
  else if (/^[a-z_]+:/m.test(headers) && type === 'text/cloud-config')
    yield 'has a part whose YAML is read as headers; put an empty line before it';
  else {
    const encoding = header('content-transfer-encoding').toLowerCase();
    const decoded = decode(body, encoding);
    const filename = parameter(header('content-disposition'), 'filename') ?? parameter(contentType, 'name');
    const extended = parameter(header('content-disposition'), 'filename\\*');
    const extendedName = extended && decodePercent(extended.replace(/^.*'/, ''));
    const isEncoded = decoded !== null && !/[\x80-\xff]/.test(body);
    const hasInvalidBase64 = encoding === 'base64' && !isEncoded;
    yield {
      type,
      filename,
      extendedName,
      content: decoded ?? Buffer.from(body, 'latin1'),
      isEncoded,
      hasInvalidBase64,
    };
  }
}

function* split(body: string, boundary: string | undefined, depth: number): Generator<MimePart | string> {
  if (boundary === undefined)
    return yield 'has no boundary="…" in its Content-Type, so cloud-init finds no part';
  const escaped = boundary.replace(/[$()*+.?[\\\]^{|}]/g, '\\$&');
  const misspelt = `^(?!--${escaped}[\t ]*$).{0,4}${escaped}.{0,4}\r?\n(?:Content-|MIME-|\r?\n#[!c])`;
  const isLost = (outside: string) => LOST_HEADER.test(outside) || /^#(?:!|cloud-)/m.test(outside);
  if (new RegExp(misspelt, 'im').test(body)) return yield LOST_PART;
  let start: number | undefined;
  for (const line of body.matchAll(new RegExp(`^--${escaped}(--)?[\t ]*(?:\r\n?|\n|$)`, 'gm'))) {
    const before = body.slice(start, line.index).replace(/\r?\n$/, '');
    if (start !== undefined) yield* mimeParts(before, depth);
    else if (line[1] !== undefined) break;
    else if (isLost(before)) yield LOST_PART;
    start = line.index + line[0].length;
    if (line[1] === undefined) continue;
    if (isLost(body.slice(start)))
      yield 'has a part after the closing boundary (which ends in "--"), so cloud-init ignores that part';
    return;
  }
  if (start === undefined) yield 'has no line with "--" and its boundary, so cloud-init finds no part';
  else yield* mimeParts(body.slice(start), depth);
}

function parameter(header: string, name: string): string | undefined {
  const pattern = `;\\s*${name}\\s*=\\s*(?:"([^"]{0,255})"\\s*(?:;|$)|([^;]{0,255}))`;
  const found = new RegExp(pattern, 'i').exec(header);
  return (found?.[1] ?? found?.[2])?.trimEnd();
}

function decode(body: string, encoding: string): Buffer | null {
  if (encoding === 'base64') {
    const digits = body.replace(/[^A-Za-z\d+/]/g, '');
    return digits.length % 4 === 1 ? Buffer.from(digits) : Buffer.from(digits, 'base64');
  }
  if (encoding !== 'quoted-printable') return null;
  const byteOf = (_: string, hex?: string) => (hex ? String.fromCharCode(Number.parseInt(hex, 16)) : '');
  return Buffer.from(body.replace(/=(?:([\da-f]{2})|\r?\n|$)/gi, byteOf), 'latin1');
}
