import { BOOT_FILES } from '@metad/kv-store/internal/vm/host-model';
import type { BootFile } from '@metad/metad-api/client';
import { FormCard } from '../changes/form-card.tsx';
import { describeOwner, MAX_FILE_CHARACTERS } from '../parts/boot-text.ts';
import { Select } from '../parts/controls.tsx';
import { Field } from '../parts/fields.tsx';
import { Secret } from '../parts/secret.tsx';
import { shortened } from '../parts/text.tsx';
import { useDraft } from '../state/drafts.ts';
import { type FileEdit, planFile } from './boot-plans.ts';

export interface FileDraft extends FileEdit {
  readonly text: string;
}

export const useFileDraft = (owner: string) => useDraft<FileDraft>(`file ${owner}`);

/** Returns the boot files that a host or a profile could still get. */
export function missingFiles(present: readonly BootFile[]): BootFile[] {
  return BOOT_FILES.filter((file) => !present.includes(file));
}

/** The form that adds or edits a boot file. `present` lists the files that the host or profile already has. */
export function FileEditor({
  owner,
  present,
  draft,
  onChange,
}: {
  readonly owner: string;
  readonly present: readonly BootFile[];
  readonly draft: FileDraft;
  readonly onChange: (draft: FileDraft | null) => void;
}) {
  const { file, base, text } = draft;
  return (
    <FormCard
      title={base === null ? 'Add a boot file' : 'Edit a boot file'}
      isChanged={text !== (base ?? '')}
      review={{
        title: `Save ${file} of ${shortened(describeOwner(owner))}?`,
        words: ['Save', `Saved ${file}`],
        plan: (context) => planFile(owner, draft, context),
        onDone: () => onChange(null),
      }}
      onDiscard={() => onChange(null)}
    >
      {base === null && (
        <div>
          <Select
            label="Name of the file"
            options={missingFiles(present.filter((one) => one !== file))}
            value={file}
            onChange={(next) => onChange({ ...draft, file: next })}
          />
        </div>
      )}
      <Secret of={owner}>
        <Field
          label={file}
          hint="The file is stored exactly as you enter it."
          rows={Math.min(Math.max(text.split('\n', 30).length + 1, 6), 26)}
          keepsCarriageReturns
          limit={MAX_FILE_CHARACTERS}
          value={text}
          onInput={(next) => onChange({ ...draft, text: next })}
        />
      </Secret>
    </FormCard>
  );
}
