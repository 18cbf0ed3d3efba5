import {
  bootPathOf,
  JOINED_FILES,
  profileNameOf,
  profilePathOf,
} from '@metad/kv-store/internal/vm/host-model';
import type { BootFile, ManagedHost } from '@metad/metad-api/client';
import { useState } from 'preact/hooks';
import { readStoredFile } from '../../../operator-shared/src/hosts/stored-files.ts';
import { Review } from '../changes/review.tsx';
import { MAX_FILE_CHARACTERS, textIn } from '../parts/boot-text.ts';
import { Switch } from '../parts/controls.tsx';
import { Card } from '../parts/layout.tsx';
import { Loaded } from '../parts/notice.tsx';
import { Block, ProfileLinks } from '../parts/text.tsx';
import { mayAccess } from '../state/scopes.ts';
import { type SignedIn, useSession } from '../state/session.ts';
import { type ReadOptions, useRead } from '../state/use-read.ts';
import { planFile } from './boot-plans.ts';
import { type FileDraft, missingFiles } from './edit-boot-file.tsx';

const BINARY = 'This file is not text.';

interface FileSource {
  /** The name of a host, or the path of a profile. */
  readonly owner: string;
  readonly of: Pick<ManagedHost, 'files' | 'profileFiles'>;
  /** The address for which the files are shown as the node would serve them. Without one, they show as stored. */
  readonly address?: string | undefined;
}

/** The card that shows the boot files of a host or a profile, one at a time. */
export function BootFiles({
  mayChange,
  onEdit,
  ...source
}: FileSource & { readonly mayChange: boolean; readonly onEdit: (draft: FileDraft) => void }) {
  const { owner, of, address } = source;
  const present = [...of.files, ...(Object.keys(of.profileFiles ?? {}) as BootFile[])];
  const [chosen, setChosen] = useState<BootFile>('user-data');
  // The node generates meta-data for every host that has boot files.
  const files = [
    ...new Set<BootFile>([...present, ...(address === undefined ? [] : ['meta-data' as const])]),
  ];
  const file = present.length > 0 && files.includes(chosen) ? chosen : present[0];
  const [missing] = missingFiles(of.files);
  const actions = (
    <>
      {file && <Switch label="Boot file" options={files} value={file} onChange={setChosen} />}
      {mayChange && file && of.files.includes(file) && (
        <FileButtons key={file} owner={owner} file={file} onEdit={onEdit} />
      )}
      {mayChange && missing && (
        <button type="button" onClick={() => onEdit({ file: missing, base: null, text: '' })}>
          Add a file
        </button>
      )}
    </>
  );
  return (
    <Card title="Boot files" actions={actions}>
      {file === undefined ? (
        <p class="padded muted">
          There are no boot files. Add user-data, so that cloud-init configures the machine at its first boot.
        </p>
      ) : (
        <Parts {...source} file={file} />
      )}
    </Card>
  );
}

/**
 * The Edit and Remove buttons of a boot file. An edit begins with the stored file, which may differ from the served
 * one.
 */
function FileButtons({
  owner,
  file,
  onEdit,
}: {
  readonly owner: string;
  readonly file: BootFile;
  readonly onEdit: (draft: FileDraft) => void;
}) {
  const { client } = useSession();
  const [isRemoving, setRemoving] = useState(false);
  const { value: text } = useRead(file, async (options) => {
    const stored = await readStoredFile(client, owner, file, options);
    return stored.found && stored.value.length <= MAX_FILE_CHARACTERS ? textIn(stored.value) : null;
  });
  return (
    <>
      {typeof text === 'string' && (
        <button type="button" aria-label={`Edit ${file}`} onClick={() => onEdit({ file, base: text, text })}>
          Edit
        </button>
      )}
      <button type="button" class="bad" aria-label={`Remove ${file}`} onClick={() => setRemoving(true)}>
        Remove
      </button>
      {isRemoving && (
        <Review
          title={`Remove ${file}?`}
          words={['Remove the file', `Removed ${file}`]}
          isRemoval
          plan={(context) => planFile(owner, { file, base: null, text: null }, context)}
          onDone={() => setRemoving(false)}
          onClose={() => setRemoving(false)}
        />
      )}
    </>
  );
}

/** Shows the files that are joined one by one, because the served file has them in reverse order, or encoded. */
function Parts(source: FileSource & { readonly file: BootFile }) {
  const { file, owner, of } = source;
  const parts = [
    ...(of.profileFiles?.[file] ?? []).map((name) => ({
      key: profilePathOf(name),
      files: [],
      profileFiles: { [file]: [name] },
    })),
    ...(of.files.includes(file) ? [{ key: owner, files: [file] }] : []),
  ];
  if (parts.length < 2 || !JOINED_FILES.includes(file)) return <Content {...source} />;
  return (
    <>
      <p class="padded muted">
        These {parts.length} files are merged. Their lists are concatenated, and for other values the later
        file wins.
      </p>
      {parts.map((part, i) => (
        <Content key={part.key} owner={owner} of={part} file={file} label={`${file}, part ${i + 1}`} />
      ))}
    </>
  );
}

function Content({
  file,
  owner,
  of,
  address,
  label = file,
}: FileSource & { readonly file: BootFile; readonly label?: string }) {
  const signedIn = useSession();
  const isOwn = of.files.includes(file);
  const profiles = of.profileFiles?.[file] ?? [];
  const last = profiles.at(-1);
  const storedAt = isOwn || last === undefined ? owner : profilePathOf(last);
  const read = useRead(`${storedAt} ${address} ${file}`, (options) =>
    readFile(signedIn, { owner: storedAt, address, file }, options),
  );
  return (
    <Loaded read={read}>
      {({ text, origin }) => (
        <>
          {text !== null && <Block label={label} of={text} />}
          <footer class="muted">
            {origin} {isOwn && profileNameOf(owner) === null && 'The host has its own file. '}
            {profiles.length > 0 && (
              <>
                {isOwn ? 'It is merged with that of' : 'It comes from'} the profile
                {profiles.length > 1 && 's'} <ProfileLinks of={profiles} />.
              </>
            )}
          </footer>
        </>
      )}
    </Loaded>
  );
}

/**
 * Reads a boot file, with a note on where the text comes from. It prefers the served file to the stored one, because
 * the node completes some files when it serves them.
 */
async function readFile(
  { client, scopes }: SignedIn,
  { owner, address, file }: Omit<FileSource, 'of'> & { readonly file: BootFile },
  options: ReadOptions,
): Promise<{ readonly text: string | null; readonly origin: string }> {
  const path = file === 'network_data.json' ? `/openstack/latest/${file}` : `/nocloud/${file}`;
  const served = address === undefined ? null : await client.explain({ ip: address, path }, options);
  if (served?.bootFiles !== undefined && served.answer.status === 200) {
    const { document } = served.answer;
    return typeof document === 'string'
      ? { text: document, origin: `Shown as it is served at ${path}.` }
      : { text: null, origin: `${BINARY} It is served at ${path}.` };
  }
  if (!mayAccess(scopes, 'read', bootPathOf(owner)))
    return {
      text: null,
      origin: 'This file is not served now, and your token is not allowed to read the stored file.',
    };
  const stored = await readStoredFile(client, owner, file, options);
  if (!stored.found) return { text: null, origin: 'This file is missing.' };
  const text = textIn(stored.value);
  return { text, origin: text === null ? BINARY : 'Shown as it is stored.' };
}
