import type { BootFile, ManagedHost } from '@metad/metad-api/client';
import { useState } from 'preact/hooks';
import { Review } from '../changes/review.tsx';
import { MAX_FILE_CHARACTERS, textIn } from '../parts/boot-text.ts';
import { Switch } from '../parts/controls.tsx';
import { Card } from '../parts/layout.tsx';
import { Loaded } from '../parts/notice.tsx';
import { Block } from '../parts/text.tsx';
import { bootPathOf, mayAccess, mayChangeBootFiles } from '../state/scopes.ts';
import { type SignedIn, useSession } from '../state/session.ts';
import { type ReadOptions, useRead } from '../state/use-read.ts';
import { planFile } from './boot-plans.ts';
import { type FileDraft, missingFiles } from './edit-boot-file.tsx';

const BINARY = 'This file is not text.';

/**
 * A host, and the address for which its boot files are shown as the node would serve them. The address is undefined if
 * the host has none.
 */
interface HostAtAddress {
  readonly host: ManagedHost;
  readonly address: string | undefined;
}

/** The card on a host's page that shows its boot files (cloud-init's `user-data` and the like), one at a time. */
export function BootFiles({
  host,
  address,
  onEdit,
}: HostAtAddress & { readonly onEdit: (draft: FileDraft) => void }) {
  const mayChange = mayChangeBootFiles(useSession().scopes, host);
  const [chosen, setChosen] = useState<BootFile>('user-data');
  // The node makes meta-data for every host that has boot files.
  const files = [
    ...new Set<BootFile>([...host.files, ...(address === undefined ? [] : ['meta-data' as const])]),
  ];
  const file = host.files.length > 0 && files.includes(chosen) ? chosen : host.files[0];
  const [missing] = missingFiles(host.files);
  const actions = (
    <>
      {file && <Switch label="Boot file" options={files} value={file} onChange={setChosen} />}
      {mayChange && file && host.files.includes(file) && (
        <FileButtons key={file} host={host.name} file={file} onEdit={onEdit} />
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
        <p class="padded muted">None. With user-data, cloud-init sets the machine up at its first boot.</p>
      ) : (
        <Content host={host} address={address} file={file} />
      )}
    </Card>
  );
}

/**
 * The Edit and Remove buttons of a boot file. An edit begins with the stored file, which may differ from the served
 * one.
 */
function FileButtons({
  host,
  file,
  onEdit,
}: {
  readonly host: string;
  readonly file: BootFile;
  readonly onEdit: (draft: FileDraft) => void;
}) {
  const { client } = useSession();
  const [isRemoving, setRemoving] = useState(false);
  const { value: text } = useRead(file, async (options) => {
    const stored = await client.hosts.file(host, file, options);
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
          plan={(context) => planFile(host, { file, base: null, text: null }, context)}
          onDone={() => setRemoving(false)}
          onClose={() => setRemoving(false)}
        />
      )}
    </>
  );
}

function Content({ file, ...hostAtAddress }: HostAtAddress & { readonly file: BootFile }) {
  const signedIn = useSession();
  const read = useRead(`${hostAtAddress.address} ${file}`, (options) =>
    readFile(signedIn, { ...hostAtAddress, file }, options),
  );
  return (
    <Loaded read={read}>
      {({ text, origin }) => (
        <>
          {text !== null && <Block label={file} of={text} />}
          <footer class="muted">{origin}</footer>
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
  { host, address, file }: HostAtAddress & { readonly file: BootFile },
  options: ReadOptions,
): Promise<{ readonly text: string | null; readonly origin: string }> {
  const path = file === 'network_data.json' ? `/openstack/latest/${file}` : `/nocloud/${file}`;
  const served = address === undefined ? null : await client.explain({ ip: address, path }, options);
  if (served?.bootFiles !== undefined && served.answer.status === 200) {
    const { document } = served.answer;
    return typeof document === 'string'
      ? { text: document, origin: `As it is served at ${path}.` }
      : { text: null, origin: `${BINARY} It is served at ${path}.` };
  }
  if (!mayAccess(scopes, 'read', bootPathOf(host.name)))
    return { text: null, origin: 'This file is not served now, and your token may not read the stored one.' };
  const stored = await client.hosts.file(host.name, file, options);
  if (!stored.found) return { text: null, origin: 'This file is missing.' };
  const text = textIn(stored.value);
  return { text, origin: text === null ? BINARY : 'As it is stored.' };
}
