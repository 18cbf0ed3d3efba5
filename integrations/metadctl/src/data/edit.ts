import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { readUserText } from '@metad/cluster-api/internal';
import type { MetadataValue } from '@metad/metad-api/client';
import type { Command } from 'commander';
import { formatYaml } from '../../../operator-shared/src/files/format-yaml.ts';
import { asParsed, type Parsed } from '../../../operator-shared/src/files/tree.ts';
import { valuesAt } from '../../../operator-shared/src/values.ts';
import { parseMergedPath } from '../framework/argument-parsers.ts';
import { CommandError, notFound } from '../framework/command-error.ts';
import { parseDocument, withoutLastBreak } from '../framework/document-file.ts';
import { type WriteFlags, write, writeCommand } from '../framework/write.ts';
import { planChanges } from './data-changes.ts';
import { readContent } from './selection.ts';

export function editCommand(): Command {
  return writeCommand('edit', 'Change a value, or everything below a path, in $EDITOR.')
    .argument('<path>', 'Path in the metadata, such as /nodes/web-1', parseMergedPath)
    .sessionAction(async (session, path: string, flags: WriteFlags) => {
      const { client, signal } = session;
      const state = await client.data.get(path, { signal });
      if (!state.found)
        throw notFound(`there is nothing at ${path}; create it with metadctl put ${path} VALUE`);
      const before = valuesAt(path, asParsed(state.value, path));
      const content = {
        ...(await readContent(client, path, signal)),
        values: before,
        version: state.version,
      };
      await withDraft(path, state.value, async (edited) => {
        const after = valuesAt(path, edited);
        const plan = await planChanges([{ path, before, after }], content, session, {
          requiresUnchanged: true,
        });
        await write(plan, flags, session);
        return !flags.dry_run;
      });
    });
}

/** Lets the user edit the content in a file. Removes the file if `save` returns true, or if the user changed nothing. */
async function withDraft(
  path: string,
  content: MetadataValue,
  save: (edited: Parsed) => Promise<boolean>,
): Promise<void> {
  const isValue = typeof content === 'string';
  const original = isValue ? `${content}\n` : formatYaml(content);
  const file = join(mkdtempSync(join(tmpdir(), 'metadctl-')), isValue ? 'value.txt' : 'content.yaml');
  writeFileSync(file, original, { mode: 0o600 });
  let isSaved = false;
  try {
    await openEditor(file);
    const isUnchanged = existsSync(file) && readFileSync(file, 'utf8') === original;
    isSaved = await save(isUnchanged ? asParsed(content, path) : readDraft(file, isValue));
  } finally {
    const keepsDraft = !isSaved && existsSync(file) && readFileSync(file, 'utf8') !== original;
    if (keepsDraft)
      process.stderr.write(
        `Your edits were not stored, but are kept in ${file}. ${adviceFor(path, file, isValue)}\n`,
      );
    else rmSync(dirname(file), { recursive: true });
  }
}

function readDraft(file: string, isValue: boolean): Parsed {
  const text = readUserText(file);
  if (isValue) return asParsed(withoutLastBreak(text), file);
  const parsed = parseDocument(text, file);
  // The form `words` is plain text without any YAML structure. It becomes one value.
  return parsed.form === 'words' ? asParsed(withoutLastBreak(text), file) : parsed;
}

function adviceFor(path: string, file: string, isValue: boolean): string {
  const source = isValue ? `"$(cat ${file})"` : `-f ${file} --replace`;
  return `To store them, run metadctl put ${path} ${source}; add --dry-run to see the differences first.`;
}

async function openEditor(file: string): Promise<void> {
  const { VISUAL, EDITOR } = process.env;
  const editor = VISUAL || EDITOR || 'vi';
  // The variable may contain options, as in "code --wait".
  const child = spawn('sh', ['-c', `${editor} "$1"`, 'sh', file], { stdio: 'inherit' });
  const [code] = await once(child, 'close');
  if (code !== 0)
    throw new CommandError(`${editor} failed, so nothing was changed; set EDITOR to your editor`);
}
