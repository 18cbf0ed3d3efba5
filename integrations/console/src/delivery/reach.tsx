import type { Batch, BatchOperation, BatchPatch } from '@metad/metad-api/client';
import type { Difference } from '../../../operator-shared/src/differences.ts';
import { Check } from '../parts/controls.tsx';
import { messageOf, Warnings } from '../parts/notice.tsx';
import { MachineLink, Text } from '../parts/text.tsx';
import { maySeeHosts } from '../state/scopes.ts';
import { useSession } from '../state/session.ts';
import { ONCE, useRead } from '../state/use-read.ts';
import { EXPOSE_LABEL, hasRemedy, warningsIn } from '../state/wording.ts';
import { Effects } from './effects.tsx';
import { WriteImpact } from './write-impact.tsx';

const MAX_NAMED = 8;

/**
 * Previews a batch in a dry run, and shows its size, its reach, the cluster's warnings, and the access that clients gain
 * and lose. With `path`, it also lists the current readers of that path. With `onExpose`, it offers to override
 * the refusal of access to another tenant.
 */
export function Reach({
  batch,
  differences = [],
  path,
  onExpose,
}: {
  readonly batch: Batch<BatchOperation | BatchPatch>;
  readonly differences?: readonly Difference[];
  readonly path?: string;
  readonly onExpose?: (expose: boolean) => void;
}) {
  const { client, scopes } = useSession();
  // The conditions are left out: they change with each version, and the write itself checks them.
  const tried = { do: batch.do, expose: batch.expose };
  const { value: preview, error } = useRead(
    JSON.stringify(tried),
    ({ signal }) => client.dryRun.batch(tried, { signal, reach: maySeeHosts(scopes) }),
    ONCE,
  );
  const consent = onExpose && (batch.expose || hasRemedy(error, 'exposeTenant')) && (
    <Check label={EXPOSE_LABEL} checked={batch.expose ?? false} onChange={onExpose} />
  );
  if (preview === undefined)
    return (
      <>
        <p class={error === undefined ? 'reach muted' : 'reach warn'} role="status">
          {error === undefined
            ? 'Checking which hosts this change affects…'
            : `The preview failed: ${messageOf(error)}`}
        </p>
        {consent}
      </>
    );
  return (
    <>
      <WriteImpact preview={preview} differences={differences}>
        {path !== undefined && <CurrentReaders path={path} />}
      </WriteImpact>
      <Warnings of={warningsIn(preview)} />
      <Effects of={preview} />
      {consent}
    </>
  );
}

/** Lists the first readers of a path, if the token may see them. */
export function CurrentReaders({ path }: { readonly path: string }) {
  const { client, scopes } = useSession();
  const { value: readers } = useRead(
    path,
    async (options) =>
      maySeeHosts(scopes) ? client.audience.readersPage(path, { ...options, pageSize: MAX_NAMED }) : null,
    ONCE,
  );
  const distinct = [...new Map(readers?.items.map((one) => [one.host ?? one.address ?? one.range, one]))];
  if (distinct.length === 0) return null;
  return (
    <p>
      Current readers of <Text of={path} />:{' '}
      {distinct.map(([name, reader], i) => (
        <span key={name}>
          {i > 0 && ', '}
          <MachineLink of={reader} />
        </span>
      ))}
      {readers?.cursor ? ' and more.' : '.'}
    </p>
  );
}
