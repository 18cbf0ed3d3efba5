import type { Batch } from '@metad/metad-api/client';
import type { Difference } from '../../shared/differences.ts';
import { findUncovered, type Uncovered } from '../../shared/hidden-values.ts';
import { deletionOf } from '../../shared/values.ts';
import { Differences } from '../parts/differences.tsx';
import { asSentence, Failure, Notice } from '../parts/notice.tsx';
import { count } from '../parts/text.tsx';
import { useSession } from '../state/session.ts';
import { ONCE, type Read, useRead } from '../state/use-read.ts';
import type { Content } from './content.ts';

/** Finds the hidden values that these changes would show again. The write must wait for the result. */
export function useUncovered(
  { path, values, version }: Content,
  changes: readonly Difference[],
): Read<Uncovered> {
  const { client } = useSession();
  return useRead(
    JSON.stringify([path, changes.map(({ place, to }) => [place, to === null])]),
    (options) => findUncovered(client, { roots: [path], values, version }, changes, options),
    // A retry must repeat the same write. Its conditions notice changes.
    ONCE,
  );
}

export function withUncovered(batch: Batch, { conditions, branches }: Uncovered): Batch {
  return { if: [...(batch.if ?? []), ...conditions], do: [...branches.map(deletionOf), ...batch.do] };
}

export function UncoveredValues({ read: { value, error } }: { readonly read: Read<Uncovered> }) {
  if (value === undefined) return <Failure error={error} />;
  const { differences, warnings } = value;
  return (
    <>
      {differences.length > 0 && (
        <Notice tone="warn" title={`This also deletes ${count(differences.length, 'hidden value')}`}>
          <p>Clients could otherwise read them again.</p>
          <Differences of={differences} first={10} />
        </Notice>
      )}
      {warnings.map((warning) => (
        <Notice key={warning} tone="warn" title={asSentence(warning)} />
      ))}
    </>
  );
}
