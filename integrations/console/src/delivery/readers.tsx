import type { Reader } from '@metad/metad-api/client';
import { useState } from 'preact/hooks';
import { Pages } from '../parts/controls.tsx';
import { Table } from '../parts/layout.tsx';
import { Empty, Loaded } from '../parts/notice.tsx';
import { DataLink, MachineLink, shortened, Text } from '../parts/text.tsx';
import { useSession } from '../state/session.ts';
import { useRead } from '../state/use-read.ts';

const PAGE_READERS = 50;

/** Lists the hosts, addresses and ranges that can see a value at or below a path. */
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
          <span class="muted">{value === null ? '–' : 'its mapping or profile'}</span>
        )}
      </td>
      <td>{value === null ? bootFiles.join(', ') : <DataLink path={value} />}</td>
    </tr>
  );
}
