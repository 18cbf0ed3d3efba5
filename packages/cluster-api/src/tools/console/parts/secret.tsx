import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';
import { useMasking } from '../state/mask.ts';

/** While values are masked, the children enter the page only after a click. Another text in `of` masks them again. */
export function Secret({ of, children }: { readonly of: string; readonly children: ComponentChildren }) {
  const isMasking = useMasking();
  const [revealed, setRevealed] = useState<string | null>(null);
  useLayoutEffect(() => setRevealed(null), [isMasking]);
  if (!isMasking || revealed === of) return <>{children}</>;
  return (
    <button type="button" class="masked" aria-label="Show the value" onClick={() => setRevealed(of)}>
      ••••••••
    </button>
  );
}
