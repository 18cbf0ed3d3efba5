import type { ManagedRange } from '@metad/metad-api/client';
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { grantOf } from '../../../operator-shared/src/grant.ts';
import { ruleText } from '../../../operator-shared/src/text.ts';
import { Review } from '../changes/review.tsx';
import { Pages } from '../parts/controls.tsx';
import { Card, Table } from '../parts/layout.tsx';
import { Loaded } from '../parts/notice.tsx';
import { DataLink, shortened, Text } from '../parts/text.tsx';
import { useDraft } from '../state/drafts.ts';
import { hasScope } from '../state/scopes.ts';
import { useSession } from '../state/session.ts';
import { useRead } from '../state/use-read.ts';
import { NEW_RANGE, planRangeChange, type RangeDraft, RangeEditor, rangeDraft } from './edit-range.tsx';

const PAGE_RANGES = 50;
const MAX_LISTED = 10;

/** The card that lists and edits the ranges of one network, or of all networks if `network` is undefined. */
export function Ranges({ network }: { readonly network: string | undefined }) {
  const { client, scopes } = useSession();
  const [cursors, setCursors] = useState<readonly string[]>([]);
  const [draft, setDraft] = useDraft<RangeDraft>('range');
  const [removing, setRemoving] = useState<RangeDraft | null>(null);
  const cursor = cursors.at(-1);
  const read = useRead(`${cursor}`, (options) =>
    client.ranges.page({ ...options, network, cursor, pageSize: PAGE_RANGES }),
  );
  const mayChange = hasScope(scopes, 'rules');
  const add = mayChange && (
    <button type="button" disabled={draft !== null} onClick={() => setDraft({ ...NEW_RANGE, network })}>
      Add a range
    </button>
  );
  const buttonsOf = (one: ManagedRange) => (
    <td class="changes">
      <button
        type="button"
        aria-label={`Edit ${one.range}`}
        disabled={draft !== null}
        onClick={() => setDraft(rangeDraft(one))}
      >
        Edit
      </button>
      <button
        type="button"
        class="bad"
        aria-label={`Remove ${one.range}`}
        onClick={() => setRemoving(rangeDraft(one))}
      >
        Remove
      </button>
    </td>
  );
  return (
    <>
      {draft && <RangeEditor draft={draft} onChange={setDraft} />}
      <Card title={network === undefined ? 'Ranges' : `Ranges in ${network}`} actions={add}>
        <Loaded read={read}>
          {({ items, cursor: next }) => (
            <>
              {items.length === 0 ? (
                <p class="padded muted">
                  There are no ranges. A range, such as 10.0.8.0/24, gives one mapping to all its addresses
                  that belong to no host.
                </p>
              ) : (
                <Table
                  label="All ranges"
                  heads={['Range', 'Keys in /self', 'Rules', ...(mayChange ? ['Change'] : [])]}
                >
                  {items.map((one) => (
                    <RangeRow key={one.range} range={one}>
                      {mayChange && buttonsOf(one)}
                    </RangeRow>
                  ))}
                </Table>
              )}
              <Pages cursors={cursors} next={next} onChange={setCursors} />
            </>
          )}
        </Loaded>
      </Card>
      {removing && (
        <Review
          title={`Remove the range ${removing.range}?`}
          words={['Remove the range', 'Removed the range']}
          isRemoval
          plan={(context) => planRangeChange(removing, null, context)}
          onDone={() => setRemoving(null)}
          onClose={() => setRemoving(null)}
        />
      )}
    </>
  );
}

function RangeRow({
  range,
  children,
}: {
  readonly range: ManagedRange;
  readonly children: ComponentChildren;
}) {
  const { mapping, rules } = grantOf(range);
  const keys = [...mapping].map(([key, target]) => (
    <div key={key}>
      <bdi>{shortened(key.slice(1))}</bdi> <span class="muted">→</span>
      {[target].flat().map((path, i) => (
        <span key={i}>
          {i > 0 && ','} <DataLink path={path} />
        </span>
      ))}
    </div>
  ));
  const lines = rules?.map((rule, i) => (
    <div key={i}>
      <Text of={ruleText(rule)} />
    </div>
  ));
  return (
    <tr>
      <th scope="row">
        <Text of={range.range} />
      </th>
      <td>{firstOf(keys)}</td>
      <td>{lines === undefined ? <span class="muted">its mapping</span> : firstOf(lines)}</td>
      {children}
    </tr>
  );
}

function firstOf(lines: readonly ComponentChildren[]): ComponentChildren {
  if (lines.length === 0) return <span class="muted">none</span>;
  return [
    ...lines.slice(0, MAX_LISTED),
    lines.length > MAX_LISTED && `and ${lines.length - MAX_LISTED} more`,
  ];
}
