import { isList, isYamlMap, Literal, textOf, type Value, valueAt } from '../files/value.ts';
import { readYaml } from '../files/yaml-file.ts';
import { typeByFirstLine } from './format.ts';
import { findJinjaFaultLine, sampleOutput } from './jinja.ts';

// The checks of cloud-init's formats. Each returns null, or the rest of a sentence that starts with the file or the part.

export const MAX_CHECKED_TOKENS = 4000;
const MAX_TEMPLATE_CHARACTERS = 64 * 1024;

/** Returns why cloud-init would ignore a text of this MIME type, or fail on it. */
export function findCloudInitFault(type: string, text: string): string | null {
  if (/^#[^\n\\]*\\n[^\n]*\n?$/.test(text))
    return 'has "\\n" in place of its line breaks; store it with real line breaks';
  if (type === 'text/jinja2') return findTemplateFault(text);
  if (isMeantAsTemplate(text))
    return 'is not rendered by jinja; it needs "## template: jinja" as its first line, and the type text/jinja2 if it is a MIME part';
  if (type === 'text/cloud-config') return findConfigFault(text);
  if (type === 'text/cloud-config-archive') return findYamlFault(text, findArchiveFault);
  if (type === 'text/cloud-boothook')
    return findScriptFault(text.replace(/^(?:#cloud-boothook)?[^\S\ufeff]*/, ''));
  if (/^text\/x-shellscript(?:-per-(?:boot|instance|once))?$/.test(type)) return findScriptFault(text);
  if (/^text\/x-include(?:-once)?-url$/.test(type))
    return /^(?![\t ]*(?:#|\/|\w+:\/\/|$))/m.test(text)
      ? 'has a line that is not a URL, so #include fails'
      : null;
  if (type === 'text/part-handler')
    return text.includes('list_types')
      ? null
      : 'is a part handler without list_types, so cloud-init ignores it';
  if (type === 'text/cloud-config-jsonp') return null;
  return 'has a type that cloud-init does not know, so it is ignored';
}

/**
 * Whether a text looks like a jinja template, although its type is another. Variables alone don't prove that: a script
 * may write a template to a file, or pass one to `cloud-init query`.
 */
function isMeantAsTemplate(text: string): boolean {
  if (!/\{[{%]/.test(text)) return false;
  if (/^(?:#.*\r?\n|\r?\n){0,5}#+ *template: *jinja/i.test(text)) return true;
  return /\{\{ *(?:ds\.meta_data|v1\.)/.test(text) && !/template: *jinja|cloud-init query/i.test(text);
}

/** cloud-init converts CRLF, and then has Linux run the file. */
function findScriptFault(text: string): string | null {
  if (/^#![^\r\n]*\r(?!\n)/.test(text))
    return 'has CR line endings, so Linux does not run it; save it with LF';
  if (/^#![\t ]*[\w.]*\/\S/.test(text)) return null;
  return 'does not run: a script must start with a line such as #!/bin/sh, without a space or an empty line before it';
}

function findTemplateFault(text: string): string | null {
  const [first] = /^##[\t ]*template:[\t ]*jinja[\t\r ]*(?=\n|$)/i.exec(text) ?? [];
  if (first === undefined)
    return 'must have exactly "## template: jinja" as its first line, or cloud-init ignores it';
  const body = text.slice(first.length);
  if (body.length > MAX_TEMPLATE_CHARACTERS) return null;
  const line = findJinjaFaultLine(body);
  if (line !== null)
    return `has invalid jinja in line ${line}, so cloud-init ignores it; check brackets and filters, write "_" instead of "-" in variable names, and put literal braces in {% raw %}`;
  // The template may compute its own first line.
  if (/^\s*\{[{%#]/.test(body)) return null;
  const type = typeByFirstLine(body);
  if (type === 'text/x-shellscript') return findScriptFault(body.slice(1));
  if (type === 'text/cloud-boothook') return 'is a boothook with jinja, which cloud-init 22.4 ignores';
  if (type !== 'text/cloud-config')
    return 'needs #cloud-config or #!/bin/sh after "## template: jinja", or cloud-init ignores it';
  return findConfigFault(sampleOutput(body) ?? '');
}

function findConfigFault(text: string): string | null {
  if (/^\s*#cloud-config[\t ]*[\w-]+:/.test(text)) return 'needs a line break after #cloud-config';
  return findYamlFault(text, (value, [repeated]) => {
    if (!isYamlMap(value)) return 'must have lines such as "packages: [nginx]" after #cloud-config';
    if (value.has('machine') && value.get('version') === 'v1alpha1')
      return 'starts with #cloud-config, so Talos ignores it';
    if (valueAt(value, 'network', 'version') !== undefined)
      return 'has the key "network", which cloud-init ignores here; move these settings to network-config';
    const keys = value.get('ssh_authorized_keys');
    if (isList(keys) && keys.some((key) => !textOf(key)))
      return 'has an entry without a key in ssh_authorized_keys; write an SSH public key there, or remove the entry';
    for (const key of ['bootcmd', 'runcmd']) {
      const commands = value.get(key);
      if (isList(commands) && commands.some(isYamlMap))
        return `has a command with ": " in ${key}, so cloud-init runs none of the commands; put that command in quotes`;
    }
    return repeated === undefined ? null : `has a key twice (${repeated}); only the last one is used`;
  });
}

type ValueCheck = (value: Value, repeated: readonly string[]) => string | null;

function findYamlFault(text: string, check: ValueCheck): string | null {
  const file = readYaml(Buffer.from(text), MAX_CHECKED_TOKENS);
  if (file.type !== 'read') return file.type === 'invalid' ? file.reason : null;
  return file.oddSpace ?? file.findCloudInitFault() ?? check(file.value, file.repeated);
}

/** All entries are parsed in one step, so only this many are checked. */
const MAX_ENTRIES = 8;

function findArchiveFault(archive: Value): string | null {
  if (!isList(archive))
    return 'must be a list of entries with "type" and "content" after #cloud-config-archive';
  for (const [i, entry] of archive.slice(0, MAX_ENTRIES).entries()) {
    // cloud-init skips an empty entry, and nothing is lost.
    if (entry instanceof Literal && entry.text === '') continue;
    const text = textOf(valueAt(entry, 'content') ?? entry);
    if (text === undefined) return `has no text as the "content" of entry ${i + 1}`;
    const declaredType = textOf(valueAt(entry, 'type'))?.split(';', 1)[0];
    const type = declaredType?.toLowerCase() ?? typeByFirstLine(text) ?? 'text/cloud-config';
    if (type === 'text/part-handler') break;
    // cloud-init follows neither an archive nor an include from here.
    const fault = findCloudInitFault(/archive|include/.test(type) ? '' : type, text);
    if (fault !== null) return `has an entry (number ${i + 1}) that ${fault}`;
  }
  return null;
}
