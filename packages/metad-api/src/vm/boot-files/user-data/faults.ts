import { isUtf8 } from 'node:buffer';
import { findCloudInitFault } from './cloud-init.ts';
import { HEAD_BYTES, isGzip, isTalosConfig, MAX_UNPACKED_BYTES, typeByFirstLine, unpack } from './format.ts';
import { type MimePart, mimeParts } from './mime.ts';
import { findOtherAgentsFault, findTalosFault, findWindowsFault } from './other-agents.ts';

/** Maximum number of MIME parts or YAML documents that are checked. */
export const MAX_PARTS = 50;

/**
 * Yields why guest agents would ignore `user-data` or `vendor-data`, or a part of it, or fail on it. It yields null for
 * a sound part, so that the caller can pause after each.
 */
export function* userDataFaults(bytes: Buffer): Iterable<string | null> {
  const content = unpack(bytes);
  if (content === 'tooLarge') return;
  if (content === 'damaged') return yield 'the file is a damaged gzip file';
  const [text, head] = [content.toString(), content.toString('latin1', 0, HEAD_BYTES)];
  if (/^(?:\xff\xfe|\xfe\xff)/.test(head)) yield `the file ${BOM}`;
  else if (!isUtf8(content)) yield `the file ${NOT_UTF8}`;
  else if (isTalosConfig(content)) {
    const documents = text.split(/^(?=---\s)/m, MAX_PARTS);
    for (const [i, document] of documents.entries())
      yield about(documents.length > 1 ? `document ${i + 1}` : 'the file', findTalosFault(document));
  } else if (isMime(head, text)) yield* multipartFaults(content);
  else yield about('the file', findFileFault(text));
}

/** cloud-init looks for MIME-Version anywhere in the head. cloudbase-init looks only for the Content-Type. */
function isMime(head: string, text: string): boolean {
  if (/mime-version:/i.test(head))
    return !text.startsWith('\ufeff') && findOtherAgentsFault(text) === undefined;
  return head.startsWith('Content-Type: multipart') && /^#ps1|^rem cmd|\.(?:ps1|cmd)\b/m.test(text);
}

const BOM = 'starts with a byte order mark, so cloud-init ignores it; save it as UTF-8 without BOM';
const NOT_UTF8 = 'is not UTF-8 text, so cloud-init ignores it';

function about(subject: string, fault: string | null): string | null {
  return fault === null ? null : `${subject} ${fault}`;
}

function findFileFault(text: string): string | null {
  const type = typeByFirstLine(text);
  const other = type === undefined || type === 'text/jinja2' ? findOtherAgentsFault(text) : undefined;
  if (other !== undefined) return other;
  return type === undefined ? whyUnknown(text) : findCloudInitFault(type, text);
}

/** Explains a text whose first line cloud-init does not know. */
export function whyUnknown(text: string): string | null {
  if (text.trim() === '') return null;
  if (text.startsWith('\ufeff')) return BOM;
  // The base64 of `#cloud-config`, of `#!/`, of two MIME headers, and of the start of a gzip file.
  if (/^(?:I2Nsb3VkLWNvbmZpZ|IyEv|Q29udGVudC1UeXBl|TUlNRS1WZXJz|H4sI)/.test(text))
    return 'is base64, which NoCloud and OpenStack do not decode; store the decoded file';
  if (/^\s*#+ *template/i.test(text)) return findCloudInitFault('text/jinja2', '');
  if (/^Content-Type: *multipart/i.test(text))
    return 'is missing the header "MIME-Version: 1.0", so cloud-init ignores it';
  return 'has no first line such as #cloud-config or #!/bin/sh, so cloud-init ignores it';
}

function* multipartFaults(content: Buffer): Iterable<string | null> {
  const scripts = new Set<string>();
  let [number, bytes] = [0, 0];
  for (const found of mimeParts(content.toString('latin1'))) {
    if (typeof found === 'string') return yield `the file ${found}`;
    number += 1;
    const part = withRealType(found);
    bytes += part.content.length;
    if (number > MAX_PARTS || bytes > MAX_UNPACKED_BYTES) return;
    yield about(`part ${number}`, findPartFault(part));
    // A part handler may take over any later part.
    if (part.type === 'text/part-handler') return;
    if (part.filename === undefined || !/shellscript|boothook/.test(part.type)) continue;
    if (scripts.has(`${part.type} ${part.filename}`))
      yield `part ${number} has the filename of an earlier script, and replaces it; give each script its own filename`;
    scripts.add(`${part.type} ${part.filename}`);
  }
}

const GZIP_TYPE =
  /^application\/(?:gzip(?:-compressed|ped)?|x-(?:compress(?:ed)?|gunzip|gzip(?:-compressed)?))$/;
/** The types of OpenStack Heat and of Amazon's nodeadm, which read their parts by themselves. */
const FOREIGN_TYPE = /^(?:text\/x-cfninitdata|application\/node\.eks\.aws)$/;

/** cloud-init unpacks a part with a type of gzip. For these and a few other types, the first line decides. */
export function withRealType(part: MimePart): MimePart {
  if (GZIP_TYPE.test(part.type) && isGzip(part.content)) {
    const content = unpack(part.content);
    if (content === 'damaged') return part;
    const unpacked = content === 'tooLarge' ? Buffer.alloc(0) : content;
    return withRealType({ ...part, type: 'text/plain', content: unpacked, isEncoded: false });
  }
  if (!/^text\/(?:plain|x-not-multipart|x-shellscript)$/.test(part.type)) return part;
  return { ...part, type: typeByFirstLine(part.content.toString()) ?? part.type };
}

function findPartFault({ type, filename, content, isEncoded, hasInvalidBase64 }: MimePart): string | null {
  if (hasInvalidBase64)
    return 'has characters outside of ASCII in its base64 text, so cloud-init may fail to decode it; encode the part again';
  const text = content.toString();
  if (GZIP_TYPE.test(type)) return 'is not valid gzip in base64, so cloud-init fails';
  if (text.trim() === '' || FOREIGN_TYPE.test(type)) return null;
  if (!isUtf8(content)) return NOT_UTF8;
  if (/\P{ASCII}/u.test(type))
    return 'has characters outside of ASCII in its Content-Type, so cloud-init may ignore the part; remove those characters, which may be invisible';
  if (type === 'text/x-shellscript') {
    if (/\.(?:ps1|cmd)$/i.test(filename ?? '')) return null;
    const fault = findWindowsFault(text);
    if (fault !== undefined)
      return filename === undefined ? 'has no filename, so cloudbase-init fails on it' : fault;
  }
  if (isTalosConfig(content))
    return 'is a Talos configuration, but Talos does not read MIME; store it as the whole file';
  if (type === 'text/plain') return whyUnknown(text);
  // Python turns characters up to U+00FF into invalid UTF-8. It turns others into escapes, which are harmless only in a
  // comment.
  if (!isEncoded && /[\x80-\xff]|^(?![\t ]*#).*\P{ASCII}/mu.test(text))
    return 'has characters outside of ASCII, which cloud-init damages in a MIME part; encode the part as base64, without gzip';
  return findCloudInitFault(type, text);
}
