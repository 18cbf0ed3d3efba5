import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';
import { useMasking } from '../state/mask.ts';

/**
 * Masks its children if the user has turned masking on: they enter the DOM only after a click. `of` is the text that
 * they show. When it changes, they are masked again.
 */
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
