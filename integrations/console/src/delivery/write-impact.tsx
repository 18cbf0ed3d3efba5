import type { WritePreview } from '@metad/metad-api/client';
import type { ComponentChildren } from 'preact';
import type { Difference } from '../../../operator-shared/src/differences.ts';
import { describeReach } from '../../../operator-shared/src/reach.ts';
import { plural } from '../../../operator-shared/src/text.ts';
import { groupsOf, groupsOfDifferences, VERBS } from '../parts/change-groups.ts';

const LIST = new Intl.ListFormat('en');
const TITLES = { added: 'Adds', changed: 'Changes', removed: 'Removes' };

/**
 * The summary at the top of every review: what a write adds, changes and removes, its reach, and who gains or loses
 * access. If the write takes anything away, the element has the class `destructive`. The style sheet then colours the
 * button of the surrounding dialog or card red.
 */
export function WriteImpact({
  preview,
  differences,
  children,
}: {
  readonly preview: WritePreview | null;
  readonly differences: readonly Difference[];
  readonly children?: ComponentChildren;
}) {
  const previewed = preview === null ? [] : groupsOf(preview.changes, preview.records);
  const groups = previewed.length > 0 ? previewed : groupsOfDifferences(differences);
  const { reach, effects = [], truncated = false } = preview ?? {};
  const refused = reach?.refused ?? 0;
  const [gains, losses] = [effectText(preview, 'gains'), effectText(preview, 'losses')];
  const isDestructive =
    groups.some(({ verb }) => verb === 'removed') ||
    refused > 0 ||
    effects.some((one) => one.losses.count > 0);
  return (
    <section class={isDestructive ? 'size destructive' : 'size'} aria-label="Size of the change">
      <p class="row">
        {VERBS.map((verb) => {
          const parts = groups
            .filter((one) => one.verb === verb)
            .map(({ names, noun }) => plural(names.length, noun));
          return (
            parts.length > 0 && (
              <strong key={verb} class={verb}>
                {`${TITLES[verb]} ${truncated ? 'at least ' : ''}${LIST.format(parts)}`}
              </strong>
            )
          );
        })}
        {truncated && groups.length === 0 && (
          <strong class="changed">Changes more than a preview lists</strong>
        )}
      </p>
      <p>
        {reach ? describeReach(reach) : 'Your token is not allowed to see which hosts this change affects.'}
      </p>
      {refused > 0 && (
        <p class="bad">
          <strong>{`${reach?.refusedExact ? '' : 'At least '}${plural(refused, 'guest')} would be refused.`}</strong>
        </p>
      )}
      {preview?.undo === false && (
        <p class="bad">
          <strong>This change cannot be undone, because the cluster cannot keep so many old values.</strong>
        </p>
      )}
      {gains && <p>{gains}</p>}
      {losses && <p>{losses}</p>}
      {children}
    </section>
  );
}

/**
 * Returns a sentence such as `2 clients gain access to as many as 3 values each.` Null if nobody gains or loses on this
 * side.
 */
function effectText(preview: WritePreview | null, side: 'gains' | 'losses'): string | null {
  const lists = preview?.effects?.map((effect) => effect[side]).filter((list) => list.count > 0) ?? [];
  if (lists.length === 0) return null;
  const verb = side === 'gains' ? 'gain' : 'lose';
  const most = plural(Math.max(...lists.map((list) => list.count)), 'value');
  const more = lists.every(({ exact }) => exact) ? '' : ' or more';
  const who = `${preview?.effectsTruncated ? 'At least ' : ''}${plural(lists.length, 'client')}`;
  return lists.length === 1
    ? `${who} ${verb}s access to ${most}${more}.`
    : `${who} ${verb} access to as many as ${most}${more} each.`;
}
