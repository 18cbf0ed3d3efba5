import type { BootFile, ManagedHost, MetadManageClient } from '@metad/metad-api/client';
import { useState } from 'preact/hooks';
import { Switch } from '../parts/controls.tsx';
import { Card } from '../parts/layout.tsx';
import { Loaded } from '../parts/notice.tsx';
import { Block } from '../parts/text.tsx';
import { useSession } from '../state/session.ts';
import { type ReadOptions, useRead } from '../state/use-read.ts';

const BINARY = 'This file is not text.';

interface Machine {
  readonly host: ManagedHost;
  readonly address: string | undefined;
}

export function BootFiles({ host, address }: Machine) {
  const [chosen, setChosen] = useState<BootFile>('user-data');
  // The node makes meta-data for every host that has boot files.
  const files = [
    ...new Set<BootFile>([...host.files, ...(address === undefined ? [] : ['meta-data' as const])]),
  ];
  const file = files.includes(chosen) ? chosen : host.files[0];
  if (host.files.length === 0 || file === undefined)
    return (
      <Card title="Boot files">
        <p class="padded muted">
          None. Give it some with <code>metadctl host edit NAME --cloud_init FOLDER</code>.
        </p>
      </Card>
    );
  return (
    <Card
      title="Boot files"
      actions={<Switch label="Boot file" options={files} value={file} onChange={setChosen} />}
    >
      <Content host={host} address={address} file={file} />
    </Card>
  );
}

function Content({ file, ...machine }: Machine & { readonly file: BootFile }) {
  const { client } = useSession();
  const read = useRead(`${machine.address} ${file}`, (options) =>
    readFile(client, { ...machine, file }, options),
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

/** Prefers the file as it is served, because the node completes some of them. */
async function readFile(
  client: MetadManageClient,
  { host, address, file }: Machine & { readonly file: BootFile },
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
  const stored = await client.hosts.file(host.name, file, options);
  if (!stored.found) return { text: null, origin: 'This file is missing.' };
  const text = new TextDecoder().decode(stored.value);
  return text.includes('\ufffd') ? { text: null, origin: BINARY } : { text, origin: 'As it is stored.' };
}
