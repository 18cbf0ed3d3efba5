import { dirname, join } from 'node:path';
import { eachAt, type File, type Rule } from './rule.ts';

const REQUIRED = ['.ci', 'LICENSE', 'README.md', 'examples', 'packages', 'test'];
const OPTIONAL = [
  ...['.github', '.gitignore', 'CHANGELOG.md', 'CONTRIBUTING.md', 'SECURITY.md', 'docs', 'release'],
  ...['biome.json', 'package.json', 'pnpm-lock.yaml', 'pnpm-workspace.yaml', 'tsconfig.json'],
  'integrations',
];

/** For the files that Git tracks. */
export const TOP_LEVEL_RULE: Rule = {
  name: 'the top level contains only the expected files',
  breaches(files) {
    const entries = new Set(files.map(({ path }) => path.split('/')[0] ?? ''));
    return [
      ...[...entries].filter((name) => !REQUIRED.includes(name) && !OPTIONAL.includes(name)),
      ...REQUIRED.filter((name) => !entries.has(name)).map((name) => `${name} is missing`),
    ];
  },
  refuses: [{ 'NOTES.md': '' }, { 'scripts/build.sh': '' }, { LICENSE: null }],
};

export const LINK_RULE: Rule = {
  name: 'the documents link only to files and headings that exist',
  breaches(files) {
    const targets = new Set(files.flatMap(({ path }) => withFolders(path)));
    const documents = files.filter(({ path }) => path.endsWith('.md'));
    const anchors = new Map(documents.map(({ path, text }) => [path, anchorsOf(text)]));
    const leadsSomewhere = (from: string, link: string): boolean => {
      const [name = '', anchor] = link.split('#');
      const path = name === '' ? from : join(dirname(from), name).replace(/\/$/, '');
      return targets.has(path) && (anchor === undefined || (anchors.get(path)?.includes(anchor) ?? true));
    };
    return documents.flatMap((file) =>
      linksOf(file)
        .filter((link) => !leadsSomewhere(file.path, link))
        .map((link) => `${file.path}: ${link}`),
    );
  },
  refuses: eachAt(
    'docs/api.md',
    '[design](design.md)',
    '[license](LICENSE#terms)',
    '![logo](../logo.svg)',
    '[design]\n\n[design]: design.md',
    '[usage](../README.md#usage)',
    '[usage](#usage)\n```sh\n# usage\n```',
  ),
};

/** The anchors that GitHub gives to a document: `top`, its headings, and those that it names itself. */
export function anchorsOf(text: string): string[] {
  const headings = text.replace(/^ *```.*?^ *```/gms, '').match(/(?<=^#+ ).+/gm) ?? [];
  const anchors = headings.map((title) =>
    title
      .toLowerCase()
      .replace(/[^\w -]/g, '')
      .replaceAll(' ', '-'),
  );
  return ['top', ...anchors, ...(text.match(/(?<=<a id=")[^"]+/g) ?? [])];
}

function withFolders(path: string): string[] {
  return path === '.' ? [path] : [path, ...withFolders(dirname(path))];
}

/** The targets of inline links, `[text](target)`, and of reference-style links, `[label]: target`. */
function linksOf({ text }: File): string[] {
  const inline = text.matchAll(/\]\((?!https?:)([^)\s]+)[^)]*\)/g);
  const defined = text.matchAll(/^ *\[[^\]\n]+\]: +(?!https?:)(\S+)/gm);
  return [...inline, ...defined].map(([, link]) => link ?? '');
}
