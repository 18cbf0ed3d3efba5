import { isUtf8 } from 'node:buffer';
import { cachedByContent } from '../files/cached-by-content.ts';
import { MAX_PARTS, whyUnknown, withRealType } from './faults.ts';
import { HEAD_BYTES, typeByFirstLine, unpack } from './format.ts';
import { type MimePart, mimeParts } from './mime.ts';
import { findOtherAgentsFault, isForOtherAgent } from './other-agents.ts';
import { nameParts, originalNameOf, type SplitFile } from './part-names.ts';
import { hasTopLevelKey } from './top-level-keys.ts';

// Joins the `user-data` or the `vendor-data` of several owners into one multi-part file. cloud-init merges the parts,
// because only the guest can render their templates. All nodes must generate the same bytes.

/** Maximum size of each file that is joined, after unpacking. */
export const MAX_JOINED_BYTES = 256 * 1024;

/**
 * cloud-init joins lists only in the mode in which the first value of a key stays. So the last file comes first, and the
 * lists of the others are prepended. With `str()`, an earlier list would replace a later text.
 */
const MERGE_TYPE = 'list(prepend)+dict(no_replace,recurse_list)';
const BOUNDARY = '=_metad_=';
const HEAD = `Content-Type: multipart/mixed; boundary="${BOUNDARY}"\nMIME-Version: 1.0\n\n`;

/** cloud-init would not apply `MERGE_TYPE` to the content of other types, such as includes and archives. */
const JOINABLE =
  /^text\/(?:cloud-config|jinja2|cloud-boothook|x-shellscript(?:-per-(?:boot|instance|once))?)$/;
const TOO_LARGE = `it has more than ${MAX_JOINED_BYTES} bytes when unpacked, or more than ${MAX_PARTS} parts`;
const OTHER_FORMAT =
  "only cloud-init's cloud-configs, scripts and boothooks can be joined, not Ignition, Talos or #include files";
const OWN_RULES = 'its merge_how or merge_type would change the order in which the joined files are applied';

/** Returns why a file can't be joined with others; null if it can. */
export function findJoinObstacle(bytes: Buffer): string | null {
  return split(bytes).obstacle;
}

/**
 * Returns why a write must not join a file; null if it may. This also finds `merge_how` in JSON and in indented YAML.
 * Release 0.8.0 accepted those files, so `joinFiles` still joins them. Otherwise their hosts would lose the other files.
 */
export function findJoinRefusal(bytes: Buffer): string | null {
  const { obstacle, hasOwnRules } = split(bytes);
  return hasOwnRules ? OWN_RULES : obstacle;
}

/**
 * Joins files, of which later ones win. A single file stays unchanged. An undo or an enrollment can bring in a file that
 * can't be joined. That file replaces the earlier ones, and a later one replaces it, as without `merge`.
 */
export function joinFiles(name: string, files: readonly Buffer[]): Buffer | undefined {
  if (files.length <= 1) return files[0];
  const all = files.map(split);
  const joined = all.slice(all.findLastIndex(({ obstacle }) => obstacle !== null) + 1);
  const parts = nameParts(name, joined);
  if (joined.length <= 1 || parts.length === 0) return files.at(-1);
  // Boothooks run in the order of the parts.
  const ordered = [...parts.filter(isBoothook), ...parts.filter((part) => !isBoothook(part)).reverse()];
  return Buffer.from(`${HEAD}${ordered.map(render).join('')}--${BOUNDARY}--\n`);
}

function isBoothook({ type, content }: MimePart): boolean {
  return (
    type === 'text/cloud-boothook' ||
    (type === 'text/jinja2' && /^.*\n\s*#cloud-boothook/.test(content.toString()))
  );
}

function render({ type, filename, content }: MimePart): string {
  const text = content.toString('latin1');
  // cloud-init damages characters outside of ASCII unless they are encoded. Base64 never contains the boundary.
  const isPlain = !/[^\t\n -~]/.test(text) && !text.includes(BOUNDARY);
  return [
    `--${BOUNDARY}`,
    `Content-Type: ${type}`,
    `Content-Disposition: attachment; filename="${filename}"`,
    `Merge-Type: ${MERGE_TYPE}`,
    ...(isPlain
      ? ['', text]
      : ['Content-Transfer-Encoding: base64', '', content.toString('base64').replace(/.{76}/g, '$&\n')]),
    '',
  ].join('\n');
}

const split = cachedByContent(
  (bytes) => {
    const found = partsOf(bytes);
    const parts = typeof found === 'string' ? [] : found;
    const has = (key: string) => parts.some((part) => hasTopLevelKey(part, key));
    return {
      parts,
      hasRuncmd: has('runcmd'),
      hasOwnRules: has('merge_how') || has('merge_type'),
      obstacle: typeof found === 'string' ? found : null,
    };
  },
  ({ parts }) => sizeOf(parts),
);

function sizeOf(parts: readonly MimePart[]): number {
  return parts.reduce((sum, { content }) => sum + content.length, 0);
}

/** Returns the parts of a file that are not blank, or why it can't be joined. */
function partsOf(bytes: Buffer): SplitFile['parts'] | string {
  const content = unpack(bytes);
  if (content === 'damaged') return 'it is a damaged gzip file';
  if (content === 'tooLarge' || content.length > MAX_JOINED_BYTES) return TOO_LARGE;
  const head = content.toString('utf8', 0, HEAD_BYTES);
  const isMime = typeByFirstLine(head) === undefined && /^mime-version:/im.test(head);
  const whole = { type: 'text/plain', filename: undefined, content, isEncoded: false };
  const parts: MimePart[] = [];
  for (const found of isMime ? mimeParts(content.toString('latin1')) : [whole]) {
    if (typeof found === 'string') return `it ${found}`;
    parts.push(withRealType(found));
    if (parts.length > MAX_PARTS || sizeOf(parts) > MAX_JOINED_BYTES || unpack(found.content) === 'tooLarge')
      return TOO_LARGE;
  }
  const filled = parts
    .map((part, i) => ({ ...part, originalName: originalNameOf(part, i) }))
    .filter((part) => part.content.toString().trim() !== '');
  return filled.map(findPartObstacle).find((obstacle) => obstacle !== null) ?? filled;
}

function findPartObstacle({ type, content }: MimePart): string | null {
  const text = content.toString();
  if (!isUtf8(content)) return 'it is not UTF-8 text';
  if (type === 'text/plain' && !isForOtherAgent(content)) return `it ${whyUnknown(text)}`;
  if (!JOINABLE.test(type) || (type === 'text/jinja2' && findOtherAgentsFault(text) !== undefined))
    return OTHER_FORMAT;
  return /config|jinja/.test(type) && /^["']?merge_(?:how|type)["']? *:/m.test(text) ? OWN_RULES : null;
}
