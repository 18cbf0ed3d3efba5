import type { Batch } from '@metad/metad-api/client';
import type { Difference } from '../../../operator-shared/src/differences.ts';
import { findUncovered, type Uncovered } from '../../../operator-shared/src/hidden-values.ts';
import { plural } from '../../../operator-shared/src/text.ts';
import { deletionOf } from '../../../operator-shared/src/values.ts';
import { Differences } from '../parts/differences.tsx';
import { asSentence, Failure, Notice } from '../parts/notice.tsx';
import { useSession } from '../state/session.ts';
import { ONCE, type Read, useRead } from '../state/use-read.ts';
import type { Content } from './content.ts';

// The editor and the delete dialog also delete the hidden values that they would uncover (see shared/hidden-values.ts).

/** Finds the hidden values that these changes would show again. The write must wait for the result. */
export function useUncovered(
  { path, values, version }: Content,
  changes: readonly Difference[],
): Read<Uncovered> {
  const { client } = useSession();
  return useRead(
    JSON.stringify([path, changes.map(({ place, to }) => [place, to === null])]),
    (options) => findUncovered(client, { roots: [path], values, version }, changes, options),
    // The read does not follow changes, because a retry must repeat the same write. The write's conditions detect
    // changes.
    ONCE,
  );
}

/** Extends a batch so that it also deletes the hidden values that it would uncover. */
export function withUncovered(batch: Batch, { conditions, branches }: Uncovered): Batch {
  return { if: [...(batch.if ?? []), ...conditions], do: [...branches.map(deletionOf), ...batch.do] };
}

/** Lists the hidden values that the write also deletes, and warns of those that the token may not delete. */
export function UncoveredValues({ read: { value, error } }: { readonly read: Read<Uncovered> }) {
  if (value === undefined) return <Failure error={error} />;
  const { differences, warnings } = value;
  return (
    <>
      {differences.length > 0 && (
        <Notice tone="warn" title={`This also deletes ${plural(differences.length, 'hidden value')}`}>
          <p>
            These values are hidden by the values that you are deleting. Clients could otherwise read them
            again.
          </p>
          <Differences of={differences} first={10} />
        </Notice>
      )}
      {warnings.map((warning) => (
        <Notice key={warning} tone="warn" title={asSentence(warning)} />
      ))}
    </>
  );
}
