import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { buildProgram } from '../../harness/agent.ts';
import { ROOT } from '../../runner/parts.ts';

// model.go defines the meaning of these types.

/** Values by their absolute paths. */
export type Values = Readonly<Record<string, string>>;

export type Condition = { readonly path: string } & (
  | { readonly absent: true }
  | { readonly present: true }
  | { readonly equals: string }
  | { readonly version: number }
);

export interface Edit {
  readonly kind: 'merge' | 'replace' | 'delete' | 'deleteKey';
  readonly path: string;
  readonly values?: Values;
}

export interface Input {
  readonly kind: 'write' | 'readTree' | 'readStored' | 'readKey';
  readonly path?: string;
  readonly atVersion?: number;
  readonly conditions?: readonly Condition[];
  readonly edits?: readonly Edit[];
  readonly key?: string;
  readonly isStrict?: true;
}

export interface Output {
  readonly status: 'ok' | 'replayed' | 'conditionFailed' | 'conflict' | 'unknown';
  readonly version?: number;
  readonly values?: Values;
}

export interface Operation {
  readonly client: number;
  readonly call: number;
  readonly return: number;
  readonly label: string;
  readonly input: Input;
  readonly output: Output;
}

/** A separate module, so that no released program depends on Porcupine. */
export const CHECKER_MODULE = import.meta.dirname;
const REPORTS = join(ROOT, 'dist/porcupine');

let built: Promise<string> | undefined;

export function buildChecker(): Promise<string> {
  built ??= buildProgram('porcupine', '.', CHECKER_MODULE);
  return built;
}

/** Unless the result is `Ok`, `folder` is kept, and contains `history.json` and `visualization.html`. */
export async function check(
  firstVersion: number,
  operations: readonly Operation[],
): Promise<{ result: string; folder: string }> {
  mkdirSync(REPORTS, { recursive: true });
  const folder = mkdtempSync(join(REPORTS, 'run-'));
  writeFileSync(join(folder, 'history.json'), JSON.stringify({ firstVersion, operations }));
  const { stdout } = await promisify(execFile)(await buildChecker(), ['history.json', 'visualization.html'], {
    cwd: folder,
  });
  const result = stdout.trim();
  if (result === 'Ok') rmSync(folder, { recursive: true });
  return { result, folder };
}
