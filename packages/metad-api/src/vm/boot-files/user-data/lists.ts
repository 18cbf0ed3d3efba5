import { isList, isYamlMap, type Value } from '../files/value.ts';
import { readYaml } from '../files/yaml-file.ts';
import { unpackedText } from './format.ts';

const MAX_LINES = 5000;
const MAX_DEPTH = 8;
/** Only this many maps in braces are parsed, each up to this many tokens. */
const [MAX_INLINE_MAPS, MAX_INLINE_TOKENS] = [16, 500];

/** The keys of a cloud-config that have a list, such as `ntp.servers`. It goes by lines, so it also works on a template. */
export function listsIn(bytes: Buffer | undefined): string[] {
  const lines = linesOf(bytes).filter((line) => !/^\s*\{[%#]/.test(line));
  const lists: string[] = [];
  let parents: { readonly indent: number; readonly key: string; readonly isMap: boolean }[] = [];
  let inlineMaps = 0;
  for (const [i, line] of lines.entries()) {
    const [, { length: indent } = '', key, rest = ''] =
      /^( *)["']?(\w[\w.-]{0,63})["']?:[\t ]*(.*)/.exec(line) ?? [];
    if (key === undefined) continue;
    parents = parents.filter((one) => one.indent < indent);
    // This line is within a list or a text.
    if (parents.length === MAX_DEPTH || parents.some(({ isMap }) => !isMap)) continue;
    const isOpen = /^(?:#|$)/.test(rest);
    const hasList = rest.startsWith('[') || (isOpen && /^ *(?:- |-$|\[)/.test(lines[i + 1] ?? ''));
    parents.push({ indent, key, isMap: isOpen && !hasList });
    const path = parents.map((one) => one.key).join('.');
    if (hasList) lists.push(path);
    if (!rest.startsWith('{') || inlineMaps++ >= MAX_INLINE_MAPS) continue;
    const inline = readYaml(Buffer.from(rest), MAX_INLINE_TOKENS);
    if (inline.type === 'read') lists.push(...listsAt(path, inline.value));
  }
  return lists;
}

/** The top-level keys of a cloud-config that have nothing after them, which YAML reads as null. */
export function emptyKeysIn(bytes: Buffer): string[] {
  return linesOf(bytes).flatMap((line, i, lines) => {
    const key = /^(\w{1,64}):[\t ]*(?:#|$)/.exec(line)?.[1];
    return key !== undefined && /^(?:\w|$)/.test(lines[i + 1] ?? '') ? key : [];
  });
}

/** The lines of a cloud-config, without blank ones and comments. */
function linesOf(bytes: Buffer | undefined): string[] {
  const text = (bytes && unpackedText(bytes)) ?? '';
  if (!/^(?:##[\t ]*template:.*\r?\n)?#cloud-config\s/.test(text)) return [];
  return text.split(/\r?\n/, MAX_LINES).filter((line) => !/^\s*(?:#|$)/.test(line));
}

function listsAt(path: string, value: Value): string[] {
  if (isList(value)) return [path];
  return isYamlMap(value)
    ? [...value].flatMap(([key, one]) => (/^[\w.-]{1,64}$/.test(key) ? listsAt(`${path}.${key}`, one) : []))
    : [];
}
