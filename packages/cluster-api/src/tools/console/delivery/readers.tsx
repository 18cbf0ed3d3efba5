import type { Batch, BatchOperation, BatchPatch, Reader } from '@metad/metad-api/client';
import { useState } from 'preact/hooks';
import type { Difference } from '../../shared/differences.ts';
import { Size } from '../changes/size.tsx';
import { Pages } from '../parts/controls.tsx';
import { Table } from '../parts/layout.tsx';
import { Empty, Loaded, messageOf, Warnings } from '../parts/notice.tsx';
import { DataLink, MachineLink, shortened, Text } from '../parts/text.tsx';
import { maySeeHosts } from '../state/scopes.ts';
import { useSession } from '../state/session.ts';
import { ONCE, useRead } from '../state/use-read.ts';
import { warningsIn } from '../state/wording.ts';

const PAGE_READERS = 50;
const MAX_NAMED = 8;

/** The hosts, addresses and ranges that can see a value at or below a path. */
export function Readers({ path }: { readonly path: string }) {
  const { client } = useSession();
  const [cursors, setCursors] = useState<readonly string[]>([]);
  const cursor = cursors.at(-1);
  const read = useRead(
    `${cursor} ${path}`,
    (options) => client.audience.readersPage(path, { ...options, cursor, pageSize: PAGE_READERS }),
    { isCostly: true },
  );
  return (
    <Loaded read={read}>
      {({ items, cursor: next }) =>
        items.length === 0 && cursor === undefined ? (
          <Empty icon="lock" title="Nobody can read this">
            <p>No host, address or range can see a value at or below this path.</p>
          </Empty>
        ) : (
          <>
            <div class="readers">
              <Table
                label="Readers"
                heads={['Reader', 'Address', 'Keys in /self', 'Allowed by', 'Sees, for example']}
              >
                {items.map((reader) => (
                  <ReaderRow key={reader.address ?? reader.range ?? reader.host} reader={reader} />
                ))}
              </Table>
            </div>
            <Pages cursors={cursors} next={next} onChange={setCursors} />
          </>
        )
      }
    </Loaded>
  );
}

function ReaderRow({ reader }: { readonly reader: Reader }) {
  const { address, range, keys, rule, value, bootFiles } = reader;
  return (
    <tr>
      <th scope="row">
        <MachineLink of={reader} />
      </th>
      <td>
        {address === null ? (
          <span class="muted">{range === null ? 'none now' : 'a range'}</span>
        ) : (
          <Text of={address} />
        )}
      </td>
      <td>
        <bdi>{shortened(keys.map((key) => key.slice(1)).join(', ')) || '–'}</bdi>
      </td>
      <td>
        {rule !== null ? (
          <Text of={rule} />
        ) : (
          <span class="muted">{value === null ? '–' : 'its mapping'}</span>
        )}
      </td>
      <td>{value === null ? bootFiles.join(', ') : <DataLink path={value} />}</td>
    </tr>
  );
}

/** Says, before a write, how large it is, whom it reaches and what the cluster warns of. With `path`, it also names the present readers. */
export function Reach({
  batch,
  differences = [],
  path,
}: {
  readonly batch: Batch<BatchOperation | BatchPatch>;
  readonly differences?: readonly Difference[];
  readonly path?: string;
}) {
  const { client, scopes } = useSession();
  const mayAsk = maySeeHosts(scopes);
  // The conditions are left out: they change with each version, and the write itself checks them.
  const { value, error } = useRead(
    JSON.stringify(batch.do),
    async ({ signal }) => ({
      preview: await client.dryRun.batch({ do: batch.do }, { signal, reach: mayAsk }),
      readers:
        mayAsk && path !== undefined
          ? await client.audience.readersPage(path, { signal, pageSize: MAX_NAMED })
          : null,
    }),
    ONCE,
  );
  if (value === undefined)
    return (
      <p class={error === undefined ? 'reach muted' : 'reach warn'} role="status">
        {error === undefined ? 'Asking whom this reaches…' : `The preview failed: ${messageOf(error)}`}
      </p>
    );
  const { preview, readers } = value;
  const named = [...new Map(readers?.items.map((one) => [one.host ?? one.address ?? one.range, one]))];
  return (
    <>
      <Size preview={preview} differences={differences}>
        {named.length > 0 && (
          <p>
            Present readers of <Text of={path ?? ''} />:{' '}
            {named.map(([name, reader], i) => (
              <span key={name}>
                {i > 0 && ', '}
                <MachineLink of={reader} />
              </span>
            ))}
            {readers?.cursor ? ' and more.' : '.'}
          </p>
        )}
      </Size>
      <Warnings of={warningsIn(preview)} />
    </>
  );
}
