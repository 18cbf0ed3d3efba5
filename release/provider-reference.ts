import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { cpSync, globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { BUILD_FLAGS, GO_ENV, MODULE, pathOf } from './go.ts';

// Generates the provider's reference in integrations/docs with tfplugindocs: `node release/provider-reference.ts`.
//
// The tool takes half a minute to download and compile. So CI compares only a checksum of its input and its output.

export const CHECKSUM_FILE = join(MODULE, 'tools/reference.sha256');
export const SCHEMA_COMMAND = ['run', ...BUILD_FLAGS, './provider/schemajson'] as const;

/** The texts of the files below these folders, by their paths. */
export function readTexts(root: string, ...folders: readonly string[]): Record<string, string> {
  const patterns = folders.map((folder) => `${folder}/**/*.{md,tmpl,tf,sh,mod}`);
  const paths = globSync(patterns, { cwd: root }).sort();
  return Object.fromEntries(paths.map((path) => [path, readFileSync(join(root, path), 'utf8')]));
}

/** Covers the pages and all that they are made of. */
export function referenceChecksum(schema: string): string {
  const files = readTexts(MODULE, 'docs', 'examples', 'templates', 'tools');
  return `${createHash('sha256').update(schema).update(JSON.stringify(files)).digest('hex')}\n`;
}

/** Copies the tool's input to the empty folder `work`. Returns the arguments of `go` that write the pages to `work/docs`. */
export function stageReference(schema: string, work: string): string[] {
  for (const folder of ['examples', 'templates'])
    cpSync(join(MODULE, folder), join(work, folder), { recursive: true });
  const file = join(work, 'schema.json');
  writeFileSync(file, schema);
  const flags = ['--provider-name=metad', `--provider-dir=${work}`, `--providers-schema=${file}`];
  return ['-C', 'tools', 'tool', 'tfplugindocs', 'generate', ...flags];
}

function writeReference(): void {
  const go = (args: readonly string[]) =>
    execFileSync(pathOf('go'), args, { cwd: MODULE, env: GO_ENV, encoding: 'utf8' });
  const schema = go(SCHEMA_COMMAND);
  const work = mkdtempSync(join(tmpdir(), 'metad-reference-'));
  try {
    go(stageReference(schema, work));
    rmSync(join(MODULE, 'docs'), { recursive: true, force: true });
    cpSync(join(work, 'docs'), join(MODULE, 'docs'), { recursive: true });
    writeFileSync(CHECKSUM_FILE, referenceChecksum(schema));
  } finally {
    rmSync(work, { recursive: true });
  }
}

if (import.meta.main) writeReference();
