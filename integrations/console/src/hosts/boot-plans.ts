import { JOINED_FILES, profileNameOf } from '@metad/kv-store/internal/vm/host-model';
import type { BootFile } from '@metad/metad-api/client';
import { bootFileSubject } from '../../../operator-shared/src/differences.ts';
import { type BootChange, planChange } from '../../../operator-shared/src/hosts/host-changes.ts';
import { planProfile } from '../../../operator-shared/src/hosts/profile-changes.ts';
import { readStoredFiles } from '../../../operator-shared/src/hosts/stored-files.ts';
import { mergeText } from '../changes/merge-text.ts';
import type { Plan, PlanContext } from '../changes/review.tsx';
import { textIn } from '../parts/boot-text.ts';
import { readExisting } from './host-plans.ts';
import { readExistingProfile } from './profile-plans.ts';

export interface FileEdit {
  readonly file: BootFile;
  /** The text when the user began to edit. Null: the file was missing. */
  readonly base: string | null;
  /** The user's new text. Null removes the file. */
  readonly text: string | null;
}

/** Returns the change that gives a new host its `user-data`. */
export function firstUserData(host: string, text: string): BootChange {
  const differences = [{ ...bootFileSubject(host, 'user-data'), from: null, to: text }];
  return { differences, warnings: [], cloudInit: { 'user-data': text }, operations: [] };
}

/** Plans the change of one boot file, such as `user-data`. `owner` is a host's name or a profile's path. */
export async function planFile(owner: string, edit: FileEdit, context: PlanContext): Promise<Plan> {
  const name = profileNameOf(owner);
  if (name !== null) {
    const present = await readExistingProfile(name, context);
    const boot = await changeFile(owner, present.before.files, edit, context);
    return { ...planProfile(present, { boot }), conflicts: boot.conflicts };
  }
  const before = await readExisting(owner, context);
  const boot = await changeFile(owner, before.record?.files ?? [], edit, context);
  // Older hosts keep their cloud-init files (a seed) in the data tree, and map them to `/self/cloud-init`.
  if (edit.text !== null && before.addressGrants.some(({ mapping }) => mapping.has('/cloud-init')))
    boot.warnings.push(
      'The host can still read its old cloud-init files at /self/cloud-init. If they contain secrets, remove the key cloud-init from the mapping.',
    );
  const [replaced] = before.record?.profileFiles?.[edit.file] ?? [];
  const adds = edit.file === 'meta-data' || (before.record?.merge && JOINED_FILES.includes(edit.file));
  if (replaced !== undefined && !adds)
    boot.warnings.push(`The host no longer gets the ${edit.file} of the profile ${replaced}.`);
  return { ...planChange({ before, addressGrants: before.addressGrants, boot }), conflicts: boot.conflicts };
}

/**
 * Merges an edit with a colleague's concurrent change. A write replaces all boot files, so the other `files` are sent
 * back byte for byte.
 */
async function changeFile(
  owner: string,
  files: readonly BootFile[],
  { file, base, text }: FileEdit,
  context: PlanContext,
) {
  const stored = await readStoredFiles(owner, files, context);
  const bytes = stored.get(file);
  // A three-way merge: `base` is the text that the user started from, `text` is the user's result, and `theirs` is the
  // text that is stored now.
  const theirs = bytes && textIn(bytes);
  const from = bytes === undefined ? null : (theirs ?? `(${bytes.length} bytes that are not text)`);
  const merged =
    base !== null && text !== null && typeof theirs === 'string'
      ? mergeText({ base, mine: text, theirs })
      : null;
  const to = merged?.text ?? text;
  const otherFiles = [...stored].flatMap(([one, content]) =>
    one === file ? [] : [[one, { base64: base64Of(content) }]],
  );
  const warnings: string[] = [];
  const conflicts: string[] = [];
  const changed = 'Somebody else has changed this file meanwhile.';
  if (from !== base && merged?.overwritesTheirLines === false)
    warnings.push(`${changed} Both changes are merged.`);
  else if (text !== null && from !== base && from !== to)
    conflicts.push(`${changed} Your change replaces some or all of theirs.`);
  return {
    differences: from === to ? [] : [{ ...bootFileSubject(owner, file), from, to }],
    warnings,
    conflicts,
    cloudInit: Object.fromEntries([...otherFiles, ...(to === null ? [] : [[file, to]])]),
    operations: [],
  };
}

function base64Of(bytes: Uint8Array): string {
  return btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(''));
}
