import { profileNameOf } from '@metad/kv-store/internal/vm/host-model';
import { finish } from '@metad/metad-api/internal';
import { bootWarningsByFile, readMetaData } from '@metad/metad-api/internal/vm';
import { bootFolderOf, type DesiredState } from '../desired-state/desired-state.ts';
import type { Plan } from './plan.ts';

export interface BootFileFindings {
  readonly refusals: readonly string[];
  readonly warnings: readonly string[];
  /** Whether a warning from the node repeats one of `warnings`. */
  readonly covers: (warning: string) => boolean;
}

/**
 * Checks the boot files that a plan writes. A node runs the same checks, but it does not know the names of the user's
 * files, and it lists only a few warnings.
 */
export function checkBootFiles(
  { hosts, profiles, locations }: DesiredState,
  { parts }: Plan,
): BootFileFindings {
  const changedHosts = new Set(
    parts.flatMap(({ differences }) => differences.flatMap(({ file }) => file?.host ?? [])),
  );
  const [refusals, warnings]: [string[], string[]] = [[], []];
  const nodeWordings: string[] = [];
  for (const host of changedHosts) {
    const profile = profileNameOf(host);
    const files: ReadonlyMap<string, Buffer> =
      (profile === null ? hosts.get(host) : profiles.get(profile))?.cloudInit ?? new Map();
    const locate = (name: string, text: string) =>
      locations.locateFile({ folder: bootFolderOf(host), name }, text);
    const read = readMetaData(files.get('meta-data') ?? Buffer.alloc(0));
    if (read.type === 'problem') refusals.push(locate('meta-data', read.problem.message));
    // If the host keeps MAC addresses that the user's files don't list, only the node can compare them.
    const facts = { name: files.size > 0 ? host : '', macs: hosts.get(host)?.macs ?? [] };
    for (const [name, texts] of finish(
      bootWarningsByFile((file) => files.get(file), profile === null ? facts : 'profile'),
    )) {
      warnings.push(...texts.map((text) => locate(name, text)));
      nodeWordings.push(...texts.flatMap((text) => [text, `${JSON.stringify(host)}: ${text}`]));
    }
  }
  // The node may put the host's name before a warning, and a response header has only the start of a long warning. So
  // both wordings are compared, and only by their start.
  const starts = new Set(nodeWordings.map((text) => text.slice(0, COMPARED_CHARACTERS)));
  const covers = (warning: string) => starts.has(warning.slice(0, COMPARED_CHARACTERS));
  // The hosts of a table may share a file.
  return { refusals: [...new Set(refusals)], warnings: [...new Set(warnings)], covers };
}

const COMPARED_CHARACTERS = 300;
