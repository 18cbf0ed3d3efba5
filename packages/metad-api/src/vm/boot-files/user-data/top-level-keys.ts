import { isYamlMap } from '../files/value.ts';
import { readYaml } from '../files/yaml-file.ts';
import { MAX_CHECKED_TOKENS } from './cloud-init.ts';
import type { MimePart } from './mime.ts';

/**
 * Whether a part is a cloud-config with this top-level key. In block style, the indentation decides, which also works
 * for templates. A file in JSON style is parsed. If that fails, as for a large file, a key at any depth matches.
 */
export function hasTopLevelKey({ type, content }: MimePart, key: string): boolean {
  if (!/config|jinja/.test(type) || !content.includes(key)) return false;
  const lines = content
    .toString()
    .split(/[\r\n]/)
    .filter((line) => !/^\s*(?:#|\{[%#]|---\s*(?:#|$)|$)/.test(line));
  const has = (before: string) => {
    const pattern = new RegExp(`${before}["']?${key}["']? *:`);
    return lines.some((line) => pattern.test(line));
  };
  const [, indent = '', brace] = /^( {0,64})((?:--- +)?\{(?!\{))?/.exec(lines[0] ?? '') ?? [];
  if (brace === undefined) return has(`^(?:${indent})?`);
  const file = readYaml(content, MAX_CHECKED_TOKENS);
  return file.type === 'read' && isYamlMap(file.value) ? file.value.has(key) : has('(?:^|[{,])\\s*');
}
