import type { MimePart } from './mime.ts';

// cloud-init runs the scripts of a folder in the order of their names, and stores `runcmd` there as a script of that name.
// So the names in a joined file must sort first by file, and then like the original names.
//
// A guest that fetches its files at each boot keeps its old scripts, and would run a renamed per-boot script twice. So a
// new release must not change a name unless the order is wrong.

export interface SplitFile {
  readonly parts: readonly (MimePart & { readonly originalName: string })[];
  readonly hasRuncmd: boolean;
}

const USER_SCRIPTS = 'text/x-shellscript';

/** The name under which cloud-init would store a part if its file were not joined. */
export function originalNameOf({ filename, extendedName }: MimePart, index: number): string {
  const name = filename || extendedName || `part-${String(index + 1).padStart(3, '0')}`;
  return name.replaceAll('/', '_').replace(/[^\w.()-]/g, '');
}

/** Returns the parts of all files, with their names in the joined `user-data` or `vendor-data`. */
export function nameParts(bootFile: string, files: readonly SplitFile[]): MimePart[] {
  // A guest that includes both boot files keeps all their scripts in one folder.
  const letter = bootFile === 'vendor-data' ? 'a' : 'b';
  const followsRuncmd = (part: SplitFile['parts'][number]) =>
    bootFile === 'user-data' && folderOf(part) === USER_SCRIPTS && part.originalName > 'runcmd';
  // There is only one joined `runcmd`. A file that has a `runcmd` keeps each of its scripts on the same side of it. The
  // scripts of any other file follow the scripts of all earlier files.
  const firstLate = files.findIndex(({ hasRuncmd, parts }) => hasRuncmd && parts.some(followsRuncmd));
  return files.flatMap((file, at) =>
    nameWithinFile(file).map((part) => {
      const isInLaterFile = firstLate >= 0 && at > firstLate && folderOf(part) === USER_SCRIPTS;
      const prefix = (file.hasRuncmd ? followsRuncmd(part) : isInLaterFile) ? 'script' : 'part';
      return { ...part, filename: `${prefix}-${letter}${twoDigits(at)}-${part.filename}` };
    }),
  );
}

function nameWithinFile({ parts }: SplitFile): SplitFile['parts'] {
  const named = parts.map((part, i) => ({
    ...part,
    filename: `${(part.filename ?? 'part').replace(/[^\w.-]/g, '_').slice(0, 64)}-${twoDigits(i)}`,
  }));
  for (const [folder, scripts] of Map.groupBy(named, folderOf)) {
    scripts.sort((a, b) => Number(a.originalName > b.originalName) - Number(a.originalName < b.originalName));
    if (folder === null || scripts.every(({ filename }, i) => filename > (scripts[i - 1]?.filename ?? '')))
      continue;
    for (const [rank, script] of scripts.entries()) script.filename = `${twoDigits(rank)}-${script.filename}`;
  }
  return named;
}

/** Each type of script has its own folder, so this returns that type. It returns null if the part is not a script. */
function folderOf({ type, content }: MimePart): string | null {
  if (type === 'text/jinja2')
    return /^#(?:!|cloud-)/m.exec(content.toString())?.[0] === '#cloud-' ? null : USER_SCRIPTS;
  return type.startsWith(USER_SCRIPTS) ? type : null;
}

function twoDigits(index: number): string {
  return String(index + 1).padStart(2, '0');
}
