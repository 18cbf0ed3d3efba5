import type { Batch, BatchOperation, BatchPatch } from '@metad/metad-api/client';
import type { Difference } from '../../shared/differences.ts';
import { messageOf, Warnings } from '../parts/notice.tsx';
import { MachineLink, Text } from '../parts/text.tsx';
import { maySeeHosts } from '../state/scopes.ts';
import { useSession } from '../state/session.ts';
import { ONCE, useRead } from '../state/use-read.ts';
import { warningsIn } from '../state/wording.ts';
import { WriteImpact } from './write-impact.tsx';

const MAX_NAMED = 8;

/**
 * Previews a batch in a dry run, and shows how large it is, its reach (the hosts, addresses and ranges that it affects)
 * and the cluster's warnings. With `path`, it also lists the current readers of that path.
 */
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
  const maySeeReach = maySeeHosts(scopes);
  // The conditions are left out: they change with each version, and the write itself checks them.
  const { value, error } = useRead(
    JSON.stringify(batch.do),
    async ({ signal }) => ({
      preview: await client.dryRun.batch({ do: batch.do }, { signal, reach: maySeeReach }),
      readers:
        maySeeReach && path !== undefined
          ? await client.audience.readersPage(path, { signal, pageSize: MAX_NAMED })
          : null,
    }),
    ONCE,
  );
  if (value === undefined)
    return (
      <p class={error === undefined ? 'reach muted' : 'reach warn'} role="status">
        {error === undefined
          ? 'Checking which hosts this change affects…'
          : `The preview failed: ${messageOf(error)}`}
      </p>
    );
  const { preview, readers } = value;
  const distinctReaders = [
    ...new Map(readers?.items.map((one) => [one.host ?? one.address ?? one.range, one])),
  ];
  return (
    <>
      <WriteImpact preview={preview} differences={differences}>
        {distinctReaders.length > 0 && (
          <p>
            Current readers of <Text of={path ?? ''} />:{' '}
            {distinctReaders.map(([name, reader], i) => (
              <span key={name}>
                {i > 0 && ', '}
                <MachineLink of={reader} />
              </span>
            ))}
            {readers?.cursor ? ' and more.' : '.'}
          </p>
        )}
      </WriteImpact>
      <Warnings of={warningsIn(preview)} />
    </>
  );
}
