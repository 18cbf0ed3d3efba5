import { globSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { MetadClient, MetadManageClient } from '../../packages/metad-api/src/client/index.ts';
import { ROOT } from '../runner/parts.ts';
import { read, sectionsWithoutRepeats } from './markdown.ts';

// Makes docs/client-reference.md. The names of methods come from real clients, and their descriptions from the comments in
// the sources. `vitest -u` updates the page.

const INTRODUCTION = `# The client's methods and options

This page lists the methods and options of the [Node.js client](client.md), and is generated from the source code. For
the exact types, see the package's TypeScript declarations.

On this page, \`client\` is an instance of \`MetadClient\`, which reads from the metadata port. \`manage\` is an instance of
\`MetadManageClient\`, which reads and writes through the manage port.`;

const FOLDER = 'packages/metad-api/src/client';
const sources = globSync(`${FOLDER}/**/*.ts`, { cwd: ROOT }).sort().map(read).join('\n');
/** These exist at run time, but their public type leaves them out. */
const UNTYPED = ['manage.reports.put'];
/** Captures the text of a doc comment, if there is one. */
const COMMENT = String.raw`(?:/\*\*((?:(?!\*/).)*)\*/\n)?`;

const sectionOf = sectionsWithoutRepeats();

function declarationOf(name: string): string {
  const [found] =
    new RegExp(String.raw`^(?:export )?(?:class|interface) ${name}\b.*?(?:^\}|^\S[^\n]*\{\}$)`, 'ms').exec(
      sources,
    ) ?? [];
  if (found === undefined) throw new Error(`${FOLDER} declares no class or interface ${name}`);
  return found;
}

/** A list item with the first paragraph of a comment. */
function itemOf(name: string, comment = ''): string {
  const [paragraph = ''] = comment
    .replace(/^ *\* ?/gm, '')
    .trim()
    .split('\n\n');
  return `- \`${name}\`${paragraph && `: ${paragraph.replaceAll('\n', ' ')}`}`;
}

/** Turns `(path: string, options: PageOptions & { readonly limit?: number })` into `path, { limit, ...PageOptions }`. */
function parametersIn(text: string): string {
  const parameters = [''];
  let depth = 0;
  for (const character of text.replaceAll('=>', '').slice(1)) {
    depth += Number('({<'.includes(character)) - Number(')}>'.includes(character));
    if (depth < 0) break;
    parameters.push(depth === 0 && character === ',' ? '' : parameters.pop() + character);
  }
  return parameters
    .filter((one) => one.trim() !== '')
    .map(nameOfParameter)
    .join(', ');
}

function nameOfParameter(text: string): string {
  const types = text.match(/\b[A-Z]\w*(?:Options|Query)\b|\b[A-Z]\w*(?= &)/g) ?? [];
  const fields = text.match(/(?<=readonly )\w+(?=\??:)/g) ?? [];
  if (fields.length === 0 && types.length < 2)
    return types[0] ?? /\w+|\{.*?\}/s.exec(text)?.[0].replace(/\s+/g, ' ') ?? '';
  return `{ ${[...fields, ...types.map((type) => `...${type}`)].join(', ')} }`;
}

/** The list item of each method by its name, with the inherited ones. */
function methodsOf(object: object): Record<string, string> {
  const prototype = Object.getPrototypeOf(object);
  if (prototype === Object.prototype) return {};
  const methods = methodsOf(prototype);
  for (const name of Object.getOwnPropertyNames(prototype).filter((one) => one !== 'constructor')) {
    const pattern = new RegExp(String.raw`${COMMENT}^  ((?:\w+ )*)\*?${name}(?:<[^(]*>)?(\(.*)`, 'ms');
    const [, comment, modifiers = '', rest = ''] =
      pattern.exec(declarationOf(prototype.constructor.name)) ?? [];
    if (modifiers.includes('protected')) continue;
    methods[name] = itemOf(modifiers === 'get ' ? name : `${name}(${parametersIn(rest)})`, comment);
  }
  return methods;
}

function optionsOf(type: string): string {
  const declaration = declarationOf(type);
  const base = /^[^{]*\bextends ([^{]+) \{/.exec(declaration)?.[1]?.replace(/\s+/g, ' ');
  const fields = declaration.matchAll(new RegExp(String.raw`${COMMENT}^  readonly (\w+)`, 'gms'));
  const items = [...fields]
    .filter(([, comment]) => !comment?.includes('@internal'))
    .map(([, comment, name = '']) => itemOf(name, comment));
  return sectionOf(type, [...(base ? [`- all options of \`${base}\``] : []), ...items]);
}

test('docs/client-reference.md lists the methods and the options of the client', async () => {
  const options = { endpoints: ['http://127.0.0.1:1'] };
  const [client, manage] = [new MetadClient(options), new MetadManageClient(options)];
  for (const one of [client, manage]) onTestFinished(() => one.close());
  const members = Object.entries(manage).map(([name, member]) => [`manage.${name}`, member] as const);
  const byMethods = Map.groupBy([...Object.entries({ client, manage }), ...members], ([owner, object]) =>
    Object.entries(methodsOf(object))
      .flatMap(([name, item]) => (UNTYPED.includes(`${owner}.${name}`) ? [] : item))
      .join('\n'),
  );
  const named = [read(`${FOLDER}/index.ts`), ...byMethods.keys()].join().match(/\w+(?:Options|Query)\b/g);
  const page = [
    INTRODUCTION,
    '## Methods',
    ...[...byMethods].map(([methods, owners]) =>
      sectionOf(owners.map(([name]) => name).join(', '), methods.split('\n').filter(Boolean)),
    ),
    '## Options',
    ...[...new Set(named)].sort().map(optionsOf),
  ].join('\n\n');
  await expect(`${page}\n`).toMatchFileSnapshot(join(ROOT, 'docs/client-reference.md'));
});
