import type { Explanation } from '@metad/metad-api/client';
import { useState } from 'preact/hooks';
import { describeExposed, planExposure } from '../../../operator-shared/src/exposures.ts';
import { Review } from '../changes/review.tsx';
import { Notice } from '../parts/notice.tsx';

/** Lists what a client may see of other tenants, and offers to withdraw it. */
export function Exposed({ explanation: { ip, range, exposed } }: { readonly explanation: Explanation }) {
  const [isWithdrawing, setWithdrawing] = useState(false);
  if (exposed === undefined) return null;
  return (
    <Notice tone="warn" title="The client may see data of other tenants">
      {describeExposed(exposed).map((line) => (
        <p key={line}>{line}</p>
      ))}
      <button type="button" onClick={() => setWithdrawing(true)}>
        Withdraw
      </button>
      {isWithdrawing && (
        <Review
          title="Hide the data of other tenants?"
          words={['Withdraw', 'Withdrew the exposure']}
          isRemoval
          plan={async ({ client, signal }) => {
            const { items, version } = await client.exposures.page({ reader: range ?? ip, signal });
            return planExposure(items[0]?.reader ?? range ?? ip, { present: items[0], version }, {});
          }}
          onDone={() => setWithdrawing(false)}
          onClose={() => setWithdrawing(false)}
        />
      )}
    </Notice>
  );
}
