import type { ValueList, WritePreview } from '@metad/metad-api/client';
import { amountOf, MORE_EFFECTS, subjectOf } from '../../../operator-shared/src/reach.ts';
import { Text } from '../parts/text.tsx';

const MAX_UNFOLDED = 2;

/**
 * Lists the values that a write would show or hide, for each host, address and range whose access it changes.
 */
export function Effects({ of }: { readonly of: Pick<WritePreview, 'effects' | 'effectsTruncated'> | null }) {
  const { effects = [], effectsTruncated } = of ?? {};
  const all = (
    <>
      {effects.map((effect) => (
        <section key={subjectOf(effect)} class="effects" aria-label={subjectOf(effect)}>
          <p class="muted">
            How the access of <Text of={subjectOf(effect)} /> to existing values changes:
          </p>
          <div class="effect">
            <Paths verb="Gains" tone="good" values={effect.gains} />
            <Paths verb="Loses" tone="bad" values={effect.losses} />
          </div>
        </section>
      ))}
      {effectsTruncated && <p class="muted">{MORE_EFFECTS}</p>}
    </>
  );
  if (effects.length <= MAX_UNFOLDED) return all;
  return (
    <details>
      <summary>Access that each client gains and loses</summary>
      <div class="stack">{all}</div>
    </details>
  );
}

function Paths({
  verb,
  tone,
  values,
}: {
  readonly verb: string;
  readonly tone: string;
  readonly values: ValueList;
}) {
  const { paths, count } = values;
  return (
    <div>
      <h3 class={count === 0 ? 'muted' : tone}>{`${verb} ${amountOf(values)}`}</h3>
      <ul aria-label={verb}>
        {paths.map((path) => (
          <li key={path}>
            <Text of={path} />
          </li>
        ))}
        {count > paths.length && <li class="muted">and {count - paths.length} more</li>}
      </ul>
    </div>
  );
}
